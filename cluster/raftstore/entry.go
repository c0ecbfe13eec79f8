package raftstore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
)

// The format of a log entry, which is the Data of a raft.LogCommand, big endian:
//
//	offset 0  version      1 byte, entryVersion
//	       1  kind         1 byte, KindOpening or KindBatch
//	       2  crc          4 bytes, CRC-32C of all other bytes
//	       6  stamp        8 bytes, time of the entry, milliseconds since 1970
//	      14  opening: cluster id, 8 bytes
//	          batch:   count, uvarint; then for each command its length,
//	                   uvarint, and its bytes
//
// The entry has a checksum because neither raft-boltdb nor bbolt notices a flipped bit. The
// format of an old version never changes.
const (
	entryVersion    = 1
	entryHeaderSize = 14
	openingSize     = entryHeaderSize + 8
)

type entryKind byte

const (
	// KindOpening is the first raft.LogCommand of a term, written by the new leader.
	KindOpening entryKind = 1
	// KindBatch contains commands for the state machine.
	KindBatch entryKind = 2
)

var crcTable = crc32.MakeTable(crc32.Castagnoli)

var (
	errEntryCorrupt = errors.New("log entry is corrupt")
	ErrEntryVersion = errors.New("log entry is of a newer version")
)

// entry is a decoded log entry. Its commands share memory with the encoded bytes.
type entry struct {
	Kind     entryKind
	Stamp    int64
	Cluster  uint64   // opening
	Commands [][]byte // batch
}

func entryCRC(b []byte) uint32 {
	return crc32.Update(crc32.Checksum(b[:2], crcTable), crcTable, b[6:])
}

func putEntryHeader(b []byte, kind entryKind, stamp int64) {
	b[0], b[1] = entryVersion, byte(kind)
	binary.BigEndian.PutUint64(b[6:], uint64(stamp))
}

func setChecksum(b []byte) []byte {
	binary.BigEndian.PutUint32(b[2:], entryCRC(b))
	return b
}

func EncodeOpening(stamp int64, cluster uint64) []byte {
	b := make([]byte, openingSize)
	putEntryHeader(b, KindOpening, stamp)
	binary.BigEndian.PutUint64(b[entryHeaderSize:], cluster)
	return setChecksum(b)
}

// EncodeBatch returns a log entry with copies of the commands, so the caller may reuse
// their memory.
func EncodeBatch(stamp int64, commands [][]byte) []byte {
	size := entryHeaderSize + binary.MaxVarintLen32
	for _, c := range commands {
		size += binary.MaxVarintLen32 + len(c)
	}
	b := make([]byte, entryHeaderSize, size)
	putEntryHeader(b, KindBatch, stamp)
	return setChecksum(AppendCommands(b, commands))
}

func AppendCommands(b []byte, commands [][]byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(commands)))
	for _, c := range commands {
		b = binary.AppendUvarint(b, uint64(len(c)))
		b = append(b, c...)
	}
	return b
}

// checkEntry verifies only the checksum of an encoded entry. The log store uses it to
// reject a damaged entry before the entry is sent to another node.
func checkEntry(b []byte) error {
	if len(b) < entryHeaderSize {
		return fmt.Errorf("%w: %d bytes", errEntryCorrupt, len(b))
	}
	if binary.BigEndian.Uint32(b[2:]) != entryCRC(b) {
		return fmt.Errorf("%w: checksum does not match", errEntryCorrupt)
	}
	return nil
}

func DecodeEntry(b []byte) (entry, error) {
	if err := checkEntry(b); err != nil {
		return entry{}, err
	}
	if b[0] != entryVersion {
		return entry{}, fmt.Errorf("%w: %d, this program knows %d", ErrEntryVersion, b[0], entryVersion)
	}
	e := entry{Kind: entryKind(b[1]), Stamp: int64(binary.BigEndian.Uint64(b[6:]))}
	switch e.Kind {
	case KindOpening:
		if len(b) != openingSize {
			return entry{}, fmt.Errorf("%w: opening of %d bytes", errEntryCorrupt, len(b))
		}
		e.Cluster = binary.BigEndian.Uint64(b[entryHeaderSize:])
		return e, nil
	case KindBatch:
		commands, err := DecodeCommands(b[entryHeaderSize:])
		e.Commands = commands
		return e, err
	default:
		return entry{}, fmt.Errorf("%w: kind %d", ErrEntryVersion, b[1])
	}
}

// DecodeCommands decodes the commands of a batch. They share memory with the encoded bytes.
// It returns an error unless all bytes belong to valid commands.
func DecodeCommands(b []byte) ([][]byte, error) {
	count, n := binary.Uvarint(b)
	// Each command takes at least one byte, so a count above the number of remaining bytes
	// is invalid. Without this check, a damaged count could cause a huge allocation.
	if n <= 0 || count > uint64(len(b)-n) {
		return nil, fmt.Errorf("%w: count", errEntryCorrupt)
	}
	b = b[n:]
	commands := make([][]byte, 0, count)
	for range count {
		size, n := binary.Uvarint(b)
		if n <= 0 || size > uint64(len(b)-n) {
			return nil, fmt.Errorf("%w: command length", errEntryCorrupt)
		}
		commands = append(commands, b[n:n+int(size):n+int(size)])
		b = b[n+int(size):]
	}
	if len(b) != 0 {
		return nil, fmt.Errorf("%w: %d bytes left over", errEntryCorrupt, len(b))
	}
	return commands, nil
}
