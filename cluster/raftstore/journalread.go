package raftstore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"time"

	"github.com/hashicorp/raft"
)

// readJournal returns the entries of a journal that begins at the given position.
func readJournal(path string, at journalStart, halfBytes int64) (logs []*raft.Log, err error) {
	file, err := os.Open(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("%w: %s is missing, and with it the newest entries", ErrCorrupt, JournalFile)
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()
	b, err := io.ReadAll(io.LimitReader(file, sectorBytes+2*halfBytes))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	if len(b) < sectorBytes || binary.BigEndian.Uint32(b[8:]) != crc32.Checksum(b[:8], crcTable) {
		return nil, fmt.Errorf("%w: %s has a damaged header", ErrCorrupt, JournalFile)
	}
	if binary.BigEndian.Uint64(b) != at.id {
		return nil, fmt.Errorf("%w: %s does not belong to %s", ErrCorrupt, JournalFile, LogFile)
	}
	b = b[sectorBytes:]
	older, newer := b[:min(halfBytes, int64(len(b)))], b[min(halfBytes, int64(len(b))):]
	if at.number == 0 {
		if at.number, err = lowerNumber(older, newer); at.number == 0 || err != nil {
			return nil, err
		}
	}
	if !beginsWith(older, at.number) {
		older, newer = newer, older
	}
	logs, err = readHalves(older, newer, at.number)
	for i := 1; i < len(logs) && err == nil; i++ {
		err = checkFollows(logs[i-1], logs[i])
	}
	return logs, err
}

// lowerNumber returns the number of the append with which the journal of an earlier release
// begins, or 0 if it is empty. These releases fill the first sector of a half with zeros
// when its entries are in raft.db.
func lowerNumber(halves ...[]byte) (lower uint64, err error) {
	for _, half := range halves {
		if len(half) < sectorBytes || len(bytes.Trim(half[:sectorBytes], "\x00")) == 0 {
			continue
		}
		number := binary.BigEndian.Uint64(half)
		if !beginsWith(half, number) {
			return 0, fmt.Errorf("%w: the first append to a half of %s is damaged", ErrCorrupt, JournalFile)
		}
		if lower == 0 || number < lower {
			lower = number
		}
	}
	return lower, nil
}

// beginsWith reports whether the first append in a half has this number.
func beginsWith(half []byte, number uint64) bool {
	return len(half) >= sectorBytes && binary.BigEndian.Uint32(half[8+4:]) == headSum(number, half[8:])
}

// readHalves returns the entries of the append with the given number and of those after it.
func readHalves(older, newer []byte, next uint64) (logs []*raft.Log, err error) {
	for _, half := range [][]byte{older, newer} {
		for rest := half; ; next++ {
			read, size, err := readAppend(rest, next)
			if err != nil {
				return nil, err
			}
			if size == 0 {
				break
			}
			logs, rest = append(logs, read...), rest[size:]
		}
	}
	for _, half := range [][]byte{older, newer} {
		for ; len(half) >= sectorBytes; half = half[sectorBytes:] {
			if later := binary.BigEndian.Uint64(half) - next; 0 < later && later < maxAppends {
				return nil, fmt.Errorf("%w: append %d to %s is damaged, and a later one exists", ErrCorrupt, next, JournalFile)
			}
		}
	}
	return logs, nil
}

// maxAppends is more than the number of appends to one journal. Sectors whose numbers
// differ by more belong to different journals.
const maxAppends = 1 << 48

// readAppend reads the append with the given number at the beginning of b. If it is not
// there, or was not completed before the power failed, the returned size is 0.
func readAppend(b []byte, number uint64) (logs []*raft.Log, size int, err error) {
	if len(b) < sectorBytes {
		return nil, 0, nil
	}
	damaged := fmt.Errorf("%w: append %d to %s does not match its checksum", ErrCorrupt, number, JournalFile)
	if binary.BigEndian.Uint32(b[8+4:]) != headSum(number, b[8:]) {
		if binary.BigEndian.Uint64(b) == number {
			return nil, 0, damaged
		}
		return nil, 0, nil
	}
	length := int64(binary.BigEndian.Uint32(b[8:]))
	sectors := sectorsFor(journalHeadBytes + length)
	if sectors > int64(len(b)/sectorBytes) {
		return nil, 0, nil // the power failed while the file grew
	}
	complete := true // all sectors have the number of the append
	joined := make([]byte, 0, sectors*sectorBody)
	for i := range sectors {
		sector := b[i*sectorBytes:][:sectorBytes]
		complete = complete && binary.BigEndian.Uint64(sector) == number
		joined = append(joined, sector[8:]...)
	}
	body := joined[journalHeadBytes:][:length]
	if binary.BigEndian.Uint32(joined[8:]) != crc32.Checksum(body, crcTable) {
		if complete {
			return nil, 0, damaged
		}
		return nil, 0, nil
	}
	logs, err = decodeJournalEntries(body)
	return logs, int(sectors * sectorBytes), err
}

// decodeJournalEntries decodes the body of an append.
func decodeJournalEntries(b []byte) (logs []*raft.Log, err error) {
	valid := true
	number := func() uint64 {
		v, n := binary.Uvarint(b)
		if n <= 0 {
			valid, n = false, len(b)
		}
		b = b[n:]
		return v
	}
	part := func() []byte {
		size := number()
		if size > uint64(len(b)) {
			valid, size = false, 0
		}
		p := b[:size:size]
		b = b[size:]
		return p
	}
	for valid && len(b) > 0 {
		l := &raft.Log{Index: number(), Term: number()}
		if len(b) == 0 {
			valid = false
			break
		}
		l.Type, b = raft.LogType(b[0]), b[1:]
		at, n := binary.Varint(b)
		if n <= 0 {
			valid = false
			break
		}
		if b = b[n:]; at != 0 {
			l.AppendedAt = time.Unix(0, at)
		}
		l.Extensions, l.Data = part(), part()
		logs = append(logs, l)
	}
	if !valid {
		return nil, fmt.Errorf("%w: an append to the journal is not valid", ErrCorrupt)
	}
	return logs, nil
}
