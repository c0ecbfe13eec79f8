// Package output writes what the commands of holdfast print: tables, JSON, and
// errors and names as one line of text. It knows nothing of clusters.
package output
