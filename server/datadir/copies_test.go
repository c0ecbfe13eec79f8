package datadir

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestHeal_KeepsDataThatDiffersFromTheLeaders(t *testing.T) {
	h, m := Healing{Dir: t.TempDir()}, Marker{Reason: cluster.ErrDiverged.Error()}
	must.Do(t, WriteMarker(h.Dir, m))
	must.Get(h.Diagnose())(t) // without a peers file, which is another reason to keep the data
	must.Do(t, os.WriteFile(filepath.Join(h.Dir, cluster.PeersFile), []byte(`{"peers":[{"id":"n2"},{"id":"n3"}]}`), 0o600))
	if remedy := m.Remedy(h.Dir); !h.Keep || !strings.Contains(remedy, "--keep") {
		t.Errorf("Keep is %t, and the remedy is %q", h.Keep, remedy)
	}
}

func TestRemedy_DeletesOnlyReplicatedData(t *testing.T) {
	for peers, want := range map[string]bool{
		``:                                    false,
		`{"peers":[{"id":"n2"}]}`:             false, // one of two voters is no majority
		`{"peers":[{"id":"n2"},{"id":"n3"}]}`: true,
	} {
		dir := filepath.Join(t.TempDir(), "a b")
		must.Do(t, os.Mkdir(dir, 0o700))
		must.Do(t, os.WriteFile(filepath.Join(dir, cluster.PeersFile), []byte(peers), 0o600))
		got := Remedy(dir)
		if strings.Contains(got, "run holdfast heal --yes --data-dir '"+dir+"'") != want || !strings.Contains(got, "delete nothing: copy '"+dir+"'") {
			t.Errorf("%s: %s", peers, got)
		}
	}
}

// After a recovery or a removal, the peers file still lists the nodes that are gone.
func TestHeal_KeepsDataIfVotersAreUnknown(t *testing.T) {
	h, m := Healing{Dir: t.TempDir()}, Marker{Reason: cluster.ErrCorrupt.Error()}
	must.Do(t, os.WriteFile(filepath.Join(h.Dir, cluster.PeersFile), []byte(`{"peers":[{"id":"n2"},{"id":"n3"}]}`), 0o600))
	must.Do(t, WriteMarker(h.Dir, m))
	must.Get(h.Diagnose())(t)
	if remedy := m.Remedy(h.Dir); !h.Keep || !strings.Contains(remedy, "may be the only copy") {
		t.Errorf("Keep is %t, and the remedy is %q", h.Keep, remedy)
	}
}
