package snapshot

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// Version is the format version of the archives that this release writes.
const Version = 1

// Limits in bytes. A reader rejects an archive that exceeds one of them.
const (
	MaxHeaderBytes = 1 << 20
	MaxKeyBytes    = 4 << 10
	MaxValueBytes  = 4 << 20
	windowBytes    = 1 << 20 // size of the zstd window; a reader needs this much memory
)

// ErrDamaged means that an archive is incomplete, was changed, or has data after
// its end.
var ErrDamaged = errors.New("the backup is damaged")

// ErrNewer means that a later release has written the archive.
var ErrNewer = errors.New("the backup was written by a later release")

// ErrForeign means that the data is not an archive.
var ErrForeign = errors.New("this is not a Holdfast backup")

// Kind is the purpose of an archive.
type Kind uint8

// Archives contain these numbers, so never change them.
const (
	Member Kind = 1 + iota // sent from one member of a cluster to another
	Saved                  // saved by an operator; contains only what a restore needs, and no encrypted secrets
)

// String returns the name of the kind.
func (k Kind) String() string {
	switch k {
	case Member:
		return "member"
	case Saved:
		return "saved"
	}
	return fmt.Sprintf("unknown (%d)", uint8(k))
}

// Header identifies the state in an archive.
type Header struct {
	Cluster            uint64
	Index              uint64
	Term               uint64
	Stamp              int64 // time of the newest log entry in the state, in milliseconds since 1970
	ConfigurationIndex uint64
	Configuration      []byte // the cluster configuration, which this package does not interpret
	Hash               uint64 // hash of the whole state, which nodes compare
	Kind               Kind
}

const (
	magic         = "HOLDFAST"
	zstdMagic     = "\x28\xb5\x2f\xfd"
	preambleBytes = len(magic) + 2 + 4
	fixedBytes    = 6*8 + 1
)

func (h Header) encode() ([]byte, error) {
	size := fixedBytes + len(h.Configuration)
	if size > MaxHeaderBytes {
		return nil, fmt.Errorf("the header is %d bytes long; the limit is %d", size, MaxHeaderBytes)
	}
	b := binary.BigEndian.AppendUint16([]byte(magic), Version)
	b = binary.BigEndian.AppendUint32(b, uint32(size))
	for _, n := range []uint64{h.Cluster, h.Index, h.Term, uint64(h.Stamp), h.ConfigurationIndex, h.Hash} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return append(append(b, byte(h.Kind)), h.Configuration...), nil
}

// headerSize checks the first bytes of an archive (magic, version and header length), and
// returns the header length.
func headerSize(preamble []byte) (int, error) {
	if string(preamble[:len(magic)]) != magic {
		return 0, ErrForeign
	}
	switch v := binary.BigEndian.Uint16(preamble[len(magic):]); {
	case v == 0, v > 0xff: // tools for text, such as curl -d, drop the version's zero byte
		return 0, ErrDamaged
	case v > Version:
		return 0, fmt.Errorf("version %d: %w", v, ErrNewer)
	}
	size := binary.BigEndian.Uint32(preamble[len(magic)+2:])
	if size < fixedBytes || size > MaxHeaderBytes {
		return 0, fmt.Errorf("a header of %d bytes: %w", size, ErrDamaged)
	}
	return int(size), nil
}

func decodeHeader(b []byte) Header {
	n := func(i int) uint64 { return binary.BigEndian.Uint64(b[i*8:]) }
	h := Header{
		Cluster: n(0), Index: n(1), Term: n(2), Stamp: int64(n(3)), ConfigurationIndex: n(4), Hash: n(5),
		Kind: Kind(b[fixedBytes-1]),
	}
	if len(b) > fixedBytes {
		h.Configuration = b[fixedBytes:]
	}
	return h
}
