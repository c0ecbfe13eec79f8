package raftstore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/storage/durable"
)

// JournalFile is the name of the journal in the data directory.
const JournalFile = "raft.journal"

// The format of the journal, big endian. The file begins with a header of one sector: the
// random id of the journal (8 bytes), and a CRC-32C of the id. The halves follow.
//
// Each append begins at a new sector. A sector begins with the number of its append
// (8 bytes). These numbers are consecutive, and the first one is the id of the journal, so a
// number also tells the sector from those of an earlier journal. The rest of the append's
// sectors, joined, is the length of the body (4 bytes), a CRC-32C of number and length, a
// CRC-32C of the body, the body, and zeros. The body consists of entries
// (appendJournalEntry).
//
// raft.db contains the id, and the number of the append with which the journal begins. That
// append is the first one in its half. Earlier appends are in raft.db, and may be
// overwritten.
//
// If the power fails, some sectors of the last append may have their old content. Their
// numbers show this. If all sectors of an append have its number, but the checksum does not
// match, the file is damaged.
const (
	sectorBytes       = 512
	sectorBody        = sectorBytes - 8
	journalHeadBytes  = 12
	maxEntryHeadBytes = 5*binary.MaxVarintLen64 + 1

	// journalHalfBytes is the size of each half.
	journalHalfBytes = 8 << 20
	// journalStepBytes is by how much a half grows. The new part is filled with zeros, so that
	// later appends do not change the file's metadata, and a sync is faster.
	journalStepBytes = 1 << 20
)

// journal is a file that takes new log entries before they are moved to raft.db. To append
// to it is one write and one sync of a few sectors. An append to raft.db would write several
// pages, and sync twice.
type journal struct {
	file      *os.File
	halfBytes int64
	next      uint64       // the number of the next append
	active    int          // the half that takes new entries
	begins    journalStart // the first append in the active half
	used      int64        // bytes of the active half
	zeroed    [2]int64     // how many bytes of each half exist in the file
	body, buf []byte       // reused by append
}

// journalStart says with which append a journal begins. The zero value means that there is
// no journal.
type journalStart struct {
	id     uint64
	number uint64 // 0 for the journal of an earlier release, which begins with the lower number of both halves
}

func (a journalStart) encode() []byte {
	b := binary.BigEndian.AppendUint64(nil, a.id)
	return binary.BigEndian.AppendUint64(b, a.number)
}

func decodeJournalStart(b []byte) (a journalStart, err error) {
	switch len(b) {
	case 8: // stored by an earlier release
		return journalStart{id: binary.BigEndian.Uint64(b)}, nil
	case 16:
		return journalStart{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])}, nil
	}
	return a, fmt.Errorf("it has %d bytes", len(b))
}

// createJournal creates an empty journal, and replaces an existing one.
func createJournal(path string, id uint64, halfBytes int64) (j *journal, err error) {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, file.Close())
		}
	}()
	head := binary.BigEndian.AppendUint64(make([]byte, 0, sectorBytes), id)
	head = binary.BigEndian.AppendUint32(head, crc32.Checksum(head, crcTable))
	if _, err := file.WriteAt(head[:sectorBytes], 0); err != nil {
		return nil, err
	}
	if err := file.Sync(); err != nil {
		return nil, err
	}
	return &journal{file: file, halfBytes: halfBytes, next: id, begins: journalStart{id, id}}, durable.SyncDir(filepath.Dir(path))
}

// start returns the position of a half in the file.
func (j *journal) start(half int) int64 { return sectorBytes + int64(half)*j.halfBytes }

// appendJournalEntry encodes an entry: index, term, type, the time of the append in
// nanoseconds since 1970 or 0, the length of Extensions, Extensions, the length of the data,
// and the data. The type is one byte, and the numbers are varints.
func appendJournalEntry(b []byte, l *raft.Log) []byte {
	b = binary.AppendUvarint(b, l.Index)
	b = binary.AppendUvarint(b, l.Term)
	b = append(b, byte(l.Type))
	var at int64
	if !l.AppendedAt.IsZero() {
		at = l.AppendedAt.UnixNano()
	}
	b = binary.AppendVarint(b, at)
	b = append(binary.AppendUvarint(b, uint64(len(l.Extensions))), l.Extensions...)
	return append(binary.AppendUvarint(b, uint64(len(l.Data))), l.Data...)
}

// fits reports whether the active half has room for the entries.
func (j *journal) fits(logs []*raft.Log) bool {
	size := int64(journalHeadBytes)
	for _, l := range logs {
		size += maxEntryHeadBytes + int64(len(l.Extensions)+len(l.Data))
	}
	return j.used+sectorsFor(size)*sectorBytes <= j.halfBytes
}

// sectorsFor returns how many sectors the given number of bytes takes.
func sectorsFor(size int64) int64 { return (size + sectorBody - 1) / sectorBody }

// append writes entries to the active half, and syncs the file. They must fit.
func (j *journal) append(logs []*raft.Log) error {
	j.body = append(j.body[:0], make([]byte, journalHeadBytes)...)
	for _, l := range logs {
		j.body = appendJournalEntry(j.body, l)
	}
	binary.BigEndian.PutUint32(j.body, uint32(len(j.body)-journalHeadBytes))
	binary.BigEndian.PutUint32(j.body[4:], headSum(j.next, j.body))
	binary.BigEndian.PutUint32(j.body[8:], crc32.Checksum(j.body[journalHeadBytes:], crcTable))
	j.buf = j.buf[:0]
	for rest := j.body; len(rest) > 0; {
		n := min(len(rest), sectorBody)
		j.buf = append(binary.BigEndian.AppendUint64(j.buf, j.next), rest[:n]...)
		rest = rest[n:]
	}
	j.buf = append(j.buf, make([]byte, -len(j.buf)&(sectorBytes-1))...)
	end := j.used + int64(len(j.buf))
	if zeroed := &j.zeroed[j.active]; end > *zeroed {
		*zeroed = min(j.halfBytes, (end+journalStepBytes-1)/journalStepBytes*journalStepBytes)
		j.buf = append(j.buf, make([]byte, *zeroed-end)...)
	}
	if _, err := j.file.WriteAt(j.buf, j.start(j.active)+j.used); err != nil {
		return err
	}
	if err := durable.SyncData(j.file); err != nil {
		return err
	}
	j.used = end
	j.next++
	return nil
}

// headSum returns the checksum of an append's number and length. The length is the first
// four bytes of head.
func headSum(number uint64, head []byte) uint32 {
	return crc32.Update(crc32.Checksum(binary.BigEndian.AppendUint64(nil, number), crcTable), crcTable, head[:4])
}

// swap makes the other half the active one. All of its entries must be in raft.db.
func (j *journal) swap() {
	j.active, j.used, j.begins.number = 1-j.active, 0, j.next
}
