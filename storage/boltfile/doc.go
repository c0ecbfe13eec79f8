// Package boltfile checks the structure of a bbolt file, and compacts a file that has many
// free pages. It also tells where the leaves of a tree are.
//
// The pages of bbolt have no checksum. If a bit of a page has changed, bbolt panics,
// sometimes in a goroutine of its own, or it silently misses pairs. So Check must read the
// whole file before bbolt opens it. It reads the file in large pieces from the beginning to
// the end, so it takes the same time whether or not the file fits into memory.
//
// Invariants:
//   - Check never writes to the file, and reads each page once. Before it uses a number from the file as a position
//     or a length, it checks that the result lies within the file.
//   - StoreFreeList writes only pages that are free, until its last write makes the list valid.
//   - Compact leaves either the old or the new file at the path. It reads the new file back
//     and compares the pairs before it replaces the old one.
//
// The package knows pages, buckets and keys, but not what they contain. It cannot find a
// change within a value: the owner of the file must store a checksum in each value.
package boltfile
