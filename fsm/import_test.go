package fsm_test

import (
	"bytes"
	"path/filepath"
	"testing"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/snapshot"
	"github.com/holdfastdb/holdfast/storage"
)

func TestImport_BadSnapshotKeepsOldState(t *testing.T) {
	state := Pair{format.MetaStateKey, format.EncodeMeta(&format.Meta{Cluster: 2, Stamp: Midnight})}
	hashAt := func(index byte) Pair { return Pair{format.MetaHashKey, []byte{0, 0, 0, 0, 0, 0, 0, index}} }
	whole := Forge(t, snapshot.Header{Index: 9}, hashAt(9), state)
	flipped := bytes.Clone(whole)
	flipped[len(flipped)/2] ^= 1
	for name, archive := range map[string][]byte{
		"nothing":                    nil,
		"a flipped bit":              flipped,
		"cut short":                  whole[:len(whole)-5],
		"an operator's archive":      Forge(t, snapshot.Header{Index: 9, Kind: snapshot.Saved}, hashAt(9), state),
		"a state of another hash":    Forge(t, snapshot.Header{Index: 9, Hash: 1}, Pair{format.MetaHashKey, format.EncodeHash(9, 0)}, state),
		"a state without its hash":   Forge(t, snapshot.Header{Index: 9}, state),
		"a hash without its state":   Forge(t, snapshot.Header{Index: 9}, hashAt(9)),
		"a hash pair that is none":   Forge(t, snapshot.Header{Index: 9}, Pair{format.MetaHashKey, []byte{1}}, state),
		"a state beyond its index":   Forge(t, snapshot.Header{Index: 8}, hashAt(9), state),
		"a state that does not read": Forge(t, snapshot.Header{Index: 9}, hashAt(9), Pair{format.MetaStateKey, []byte{1}}),
		"an incarnation that does not read": Forge(t, snapshot.Header{Index: 9}, hashAt(9), state,
			Pair{format.IncarnationKey(1), []byte{1}}),
		"an incarnation without a number": Forge(t, snapshot.Header{Index: 9}, hashAt(9), state,
			Pair{[]byte{format.PrefixIncarnation, 1}, new(format.Incarnation).Encode()}),
	} {
		t.Run(name, func(t *testing.T) {
			l := NewLog(t, 1)
			m := l.Members[0]
			token := m.Login("alice", "").Token
			if err := m.Machine.Import(bytes.NewReader(archive)); err == nil {
				t.Fatal("it was imported")
			}
			m.MustLive(token)
			m.Crash() // the rejected archive must not be on disk either
			if _, _, stamp := m.Machine.Applied(); session.Time(stamp) != Midnight || m.Machine.Cluster() != Cluster {
				t.Errorf("after a restart the machine is of cluster %x", m.Machine.Cluster())
			}
		})
	}
}

func TestImport_AcceptsValidSnapshot(t *testing.T) {
	m := NewTestMachine(t)
	archive := Forge(t, snapshot.Header{Index: 12},
		Pair{format.MetaHashKey, []byte{0, 0, 0, 0, 0, 0, 0, 9}}, Pair{format.MetaStateKey, format.EncodeMeta(&format.Meta{Cluster: 2, Stamp: Midnight})})
	must.Do(t, m.Import(bytes.NewReader(archive)))
	if index, _, stamp := m.Applied(); index != 12 || session.Time(stamp) != Midnight {
		t.Errorf("applied %d at %d", index, stamp)
	}
	empty := NewTestMachine(t)
	if err := empty.Import(bytes.NewReader(Forge(t, snapshot.Header{}))); err != nil {
		t.Error(err)
	}
}

// FuzzImport imports archives with correct checksums and one fuzzed pair. If the argument
// "bare" is true, it imports an archive that is fuzzed as a whole.
func FuzzImport(f *testing.F) {
	seed := NewMember(f)
	seed.Login("alice", `{"n":1}`)
	must.Do(f, seed.Table.Scan([]byte{0}, nil, func(key, value []byte) bool {
		f.Add(bytes.Clone(key), bytes.Clone(value), false)
		return true
	}))
	f.Add([]byte{}, []byte("HOLDFAST"), true)
	table := must.Get(storage.Open(filepath.Join(f.TempDir(), "t.db"), Quiet()))(f)
	f.Cleanup(func() { _ = table.Close() })
	m := must.Get(fsm.Open(table))(f)
	m.Begin(1, 1, int64(Midnight), Cluster)
	f.Fuzz(func(t *testing.T, key, value []byte, bare bool) {
		archive := value
		if !bare {
			if len(key) == 0 || len(key) > snapshot.MaxKeyBytes {
				return
			}
			archive = Forge(t, snapshot.Header{Index: 9}, Pair{format.MetaHashKey, []byte{0, 0, 0, 0, 0, 0, 0, 9}}, Pair{key, value})
		}
		index, hash := m.Hash()
		before, _, err := table.Get(format.MetaStateKey)
		if err != nil {
			t.Fatal(err)
		}
		if err := m.Import(bytes.NewReader(archive)); err == nil {
			m.Begin(1<<20, 1, int64(Midnight), Cluster) // the machine must accept the next entry after an import
			return
		}
		if i, h := m.Hash(); i != index || h != hash {
			t.Fatal("an archive that was refused has taken effect")
		}
		if raw, _, err := table.Get(format.MetaStateKey); err != nil || !bytes.Equal(raw, before) {
			t.Fatalf("an archive that was refused has changed the table: %x, %v", raw, err)
		}
	})
}
