// Package archive downloads, checks and restores backups. It implements `holdfast
// snapshot` with its verbs save, list, inspect and restore.
//
// A downloaded file gets its final name only after it has been read back without an error, and no archive is sent to a
// cluster before it has been checked.
package archive
