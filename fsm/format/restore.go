package format

import (
	"fmt"

	"github.com/holdfastdb/holdfast/session"
)

// RestoreMode says what a restore does with the sessions and items of the archive.
type RestoreMode uint8

// Modes are append-only. The first one is for clusters that have had sessions. The others
// are for clusters that never had any.
const (
	RestoreData RestoreMode = 0 // updates the data of live sessions
	RestoreAll  RestoreMode = 1 // inserts all sessions
	RestoreNone RestoreMode = 2 // inserts no session
)

// RestoreID identifies a restore. It is the beginning of the archive's SHA-256.
type RestoreID [16]byte

// RestoreState is the progress of the last restore. Each chunk of the archive takes
// effect only once, even if chunks are repeated or arrive out of order.
type RestoreState struct {
	ID      RestoreID
	Mode    RestoreMode
	Size    uint64
	Low     uint64 // all chunks below this one are applied
	Mask    uint64 // bit i is set if chunk low+i is applied
	Applied session.RestoreCounts
	Done    bool
	Index   uint64       // log index of the entry that has ended the restore
	Moved   session.Time // when the restore last made progress
}

// restoreWindow limits how far a chunk may be ahead of the first missing chunk.
const restoreWindow = 64

// Has reports whether a chunk was applied. ok is false if the chunk is too far ahead of
// the first missing chunk.
func (r *RestoreState) Has(chunk uint64) (applied, ok bool) {
	switch {
	case chunk < r.Low:
		return true, true
	case chunk-r.Low >= restoreWindow:
		return false, false
	}
	return r.Mask>>(chunk-r.Low)&1 == 1, true
}

// HasRefilled reports whether the restore with this ID has ended, and was that of a lost cluster.
func (r *RestoreState) HasRefilled(id RestoreID) bool {
	return r.ID == id && r.Done && r.Mode != RestoreData
}

// Mark records that a chunk was applied.
func (r *RestoreState) Mark(chunk uint64) {
	r.Mask |= 1 << (chunk - r.Low)
	for r.Mask&1 == 1 {
		r.Mask >>= 1
		r.Low++
	}
}

func (r *RestoreState) fields(f *form) {
	f.fixed(1, r.ID[:])
	small(f, 2, &r.Mode)
	f.uint(3, &r.Size)
	f.uint(4, &r.Low)
	f.uint(5, &r.Mask)
	f.uint(6, &r.Applied.Restored)
	f.uint(7, &r.Applied.Dead)
	f.uint(8, &r.Applied.Unchanged)
	f.bool(9, &r.Done)
	f.uint(10, &r.Index)
	f.time(11, &r.Moved)
}

// EncodeRestore encodes the progress of a restore.
func EncodeRestore(r *RestoreState) []byte {
	f := writeForm(make([]byte, 0, 64))
	r.fields(&f)
	return f.encoded()
}

// DecodeRestore decodes the progress of a restore.
func DecodeRestore(raw []byte) (s RestoreState, err error) {
	f := readForm(raw)
	if s.fields(&f); f.end() != nil {
		return RestoreState{}, fmt.Errorf("restore: %w", errMalformed)
	}
	return s, nil
}

// RestoreBeginBody is the body of the command that begins or continues a restore.
type RestoreBeginBody struct {
	ID   RestoreID
	Mode uint8
	// Size is the approximate size of a chunk in bytes. It is stored, so that a continued
	// restore splits the archive into the same chunks.
	Size uint64
}

// RestoreChunkBody is the body of the command that applies a part of an archive.
type RestoreChunkBody struct {
	ID     RestoreID
	Number uint64   // 0, 1, 2 …
	Pairs  [][]byte // key, value, key, value …, as in the archive
}

// RestoreEndBody is the body of the command that ends a restore.
type RestoreEndBody struct {
	ID      RestoreID
	Chunks  uint64 // number of chunks
	Cluster uint64 // new cluster id, which only clients see
}

func (b *RestoreBeginBody) fields(f *form) {
	f.fixed(1, b.ID[:])
	small(f.always(), 2, &b.Mode)
	f.always().uint(3, &b.Size)
}

func (b *RestoreChunkBody) fields(f *form) {
	f.fixed(1, b.ID[:])
	f.always().uint(2, &b.Number)
	n, ok := f.arrayOrNull(3, len(b.Pairs), b.Pairs == nil)
	if !ok {
		return
	}
	if f.reads {
		b.Pairs = make([][]byte, n)
	}
	for i := range b.Pairs {
		f.bytesElement(&b.Pairs[i])
	}
	f.closeArray()
}

func (b *RestoreEndBody) fields(f *form) {
	f.fixed(1, b.ID[:])
	f.always().uint(2, &b.Chunks)
	f.always().uint(3, &b.Cluster)
}
