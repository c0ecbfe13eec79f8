package raftstore

import (
	"encoding/hex"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// A node must be able to read the journal that an earlier release has left after a crash.
func TestJournal_FormatIsStable(t *testing.T) {
	const (
		header  = "0000000000000007" + "58e2d661"
		entries = "1c83a4c5" + // the checksum of the entries
			"ac02" + "02" + "00" + "8aa8d6b907" + "03" + "73756d" + "09" + "6120636f6d6d616e64" +
			"ad02" + "02" + "01" // and zeros: no time, no checksum, no data
	)
	logs := []*raft.Log{
		{Index: 300, Term: 2, Type: raft.LogCommand, Data: []byte("a command"), Extensions: []byte("sum"), AppendedAt: time.Unix(1, 5)},
		{Index: 301, Term: 2, Type: raft.LogNoop, Data: []byte{}, Extensions: []byte{}},
	}
	for _, c := range []struct {
		name   string
		stored string // what raft.db has about the journal
		number uint64
		head   string // the number of the append, the length of the entries, and a checksum of both
	}{
		{"since feature level 4", "0000000000000007" + "0000000000000007", 7, "0000000000000007" + "0000001e" + "3f30c351"},
		{"at feature level 3", "0000000000000007", 1, "0000000000000001" + "0000001e" + "af57a2b9"},
	} {
		t.Run(c.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), JournalFile)
			j := must.Get(createJournal(path, 7, testHalfBytes))(t)
			defer j.file.Close()
			j.next = c.number
			must.Do(t, j.append(logs))
			content := must.Get(os.ReadFile(path))(t)
			for offset, want := range map[int]string{0: header, sectorBytes: c.head + entries} {
				sector := hex.EncodeToString(content[offset:][:sectorBytes])
				if !strings.HasPrefix(sector, want) || strings.Trim(sector[len(want):], "0") != "" {
					t.Errorf("at %d: %s, want %s", offset, strings.TrimRight(sector, "0"), want)
				}
			}
			stored := must.Get(hex.DecodeString(c.stored))(t)
			at := must.Get(decodeJournalStart(stored))(t)
			got, err := readJournal(path, at, testHalfBytes)
			if diff := cmp.Diff(logs, got); diff != "" || err != nil {
				t.Error(err, diff)
			}
		})
	}
}

// Releases up to feature level 3 fill the first sector of a half with zeros when its entries
// are in raft.db. What follows that sector is old.
func TestJournal_ReadsLevel3HalvesInOrder(t *testing.T) {
	entry := func(index uint64) []*raft.Log {
		return []*raft.Log{{Index: index, Term: 1, Data: []byte("x"), Extensions: []byte{}}}
	}
	for _, c := range []struct {
		name    string
		cleared int // the half whose first sector has zeros
		want    []*raft.Log
	}{
		{"both halves in use", -1, append(append(entry(1), entry(2)...), entry(3)...)},
		{"the older half was moved", 0, entry(3)},
		{"the newer half is empty", 1, append(entry(1), entry(2)...)},
	} {
		t.Run(c.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), JournalFile)
			j := must.Get(createJournal(path, 7, testHalfBytes))(t)
			defer j.file.Close()
			j.next = 1
			for index := range uint64(3) {
				if index == 2 {
					j.swap()
				}
				if index == 2 && c.cleared == 1 {
					break
				}
				must.Do(t, j.append(entry(index+1)))
			}
			if c.cleared >= 0 {
				must.Get(j.file.WriteAt(make([]byte, sectorBytes), j.start(c.cleared)))(t)
			}
			got, err := readJournal(path, journalStart{id: 7}, testHalfBytes)
			if diff := cmp.Diff(c.want, got); diff != "" || err != nil {
				t.Error(err, diff)
			}
		})
	}
}
