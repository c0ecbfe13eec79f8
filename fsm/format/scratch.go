package format

import (
	"bytes"
	"sync"
)

// scratch is reusable memory for encoding a value whose size isn't known in advance. Copying the result costs less than
// allocating too much, or growing.
type scratch struct{ bytes []byte }

var scratches = sync.Pool{New: func() any { return &scratch{make([]byte, 0, 4<<10)} }}

func borrow() *scratch { return scratches.Get().(*scratch) }

// release returns the encoded value in memory of its own. The scratch must not be used afterward.
func (s *scratch) release(encoded []byte) []byte {
	if cap(encoded) == cap(s.bytes) { // otherwise the value has outgrown the scratch
		encoded = bytes.Clone(encoded)
	}
	scratches.Put(s)
	return encoded
}
