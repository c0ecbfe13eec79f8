// Package format defines the bytes of the replicated state: commands and replies, the keys and
// values of the table, and the content of saved archives. All of its functions depend only on their
// arguments.
//
// Every release must read what earlier releases have written, and must write the same values with
// the same bytes. So existing fields, keys and codes never change, and new ones are appended. The
// files in testdata hold the bytes of each release. docs/contributing/formats.md has the rules.
//
// A stored form lists its fields once, in a method "fields" that both encodes and decodes them
// (form.go).
package format
