package cluster

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/cluster/pki"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestIdentity_DetectsFlippedBit(t *testing.T) {
	whole := identity{Format: identityFormat, NodeID: "n1", Cluster: "51a63d8b9d3b044f"}
	dir := t.TempDir()
	must.Do(t, writeIdentity(dir, whole))
	want, err := readIdentity(dir)
	if err != nil || want.Sum == "" {
		t.Fatal(want, err)
	}
	raw := mustRead(t, filepath.Join(dir, IdentityFile))
	for i := range raw {
		for bit := range 8 {
			changed := append([]byte(nil), raw...)
			changed[i] ^= 1 << bit
			got, err := decodeIdentity(changed)
			if got.Sum = want.Sum; err == nil && !cmp.Equal(got, want) {
				t.Errorf("byte %d, bit %d: %+v", i, bit, got)
			}
		}
	}
	// Older releases write no checksum.
	old := []byte(`{"format": 1, "node_id": "n1", "cluster": "51a63d8b9d3b044f"}`)
	if got, err := decodeIdentity(old); err != nil || !cmp.Equal(got, whole) {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestExamine_ReportsOwnerWithoutWriting(t *testing.T) {
	dir := t.TempDir()
	const ours, theirs = "00000000000000aa", "00000000000000bb"
	if _, err := Examine(dir, "n1", []string{ours}); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("an empty directory: %v", err)
	}
	must.Get(claim(dir, "n1", []string{ours}))(t)
	path := filepath.Join(dir, IdentityFile)
	before := must.Get(os.ReadFile(path))(t)
	for _, c := range []struct {
		node string
		keys []string
		want string
	}{
		{"n1", []string{ours}, ""},
		{"n1", []string{theirs, ours}, ""}, // a rotation is under way
		{"", nil, ""},
		{"n2", []string{ours}, `belongs to node "n1", but this is node "n2"`},
		{"n1", []string{theirs}, "belongs to the cluster with key " + ours},
	} {
		got, err := Examine(dir, c.node, c.keys)
		if got.NodeID != "n1" || got.Key != ours {
			t.Errorf("%s with %v: %+v", c.node, c.keys, got)
		}
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s with %v: %v, want %q", c.node, c.keys, err, c.want)
		}
	}
	if after, err := os.ReadFile(path); err != nil || string(after) != string(before) {
		t.Errorf("the file has changed: %v", err)
	}
	must.Do(t, os.WriteFile(path, []byte(`{"format":99,"node_id":"n1"}`), 0o600))
	if _, err := Examine(dir, "n1", nil); err == nil || !strings.Contains(err.Error(), "newer release") {
		t.Errorf("a directory from the future: %v", err)
	}
}

// The cluster may have rotated its key while a damaged node was out.
func TestOpen_AcceptsNewKeyAfterHeal(t *testing.T) {
	configure, file := withKeyFiles(t)
	simulate(t, 1, configure, func(s *sim) {
		one := s.leader()
		must.Do(t, one.machine.Flush(0, 0))
		s.kill(one.id)
		writeKeys(t, file(one.id), pki.NewKey())
		must.Do(t, os.WriteFile(filepath.Join(one.dir, RejoinFile), nil, 0o600))
		if _, err := Open(s.config(one), one.machine); !errors.Is(err, errOtherKey) {
			t.Fatalf("a node that still has its table: %v", err)
		}
		one.stores, one.disk = raft.NewInmemStore(), new(disk)
		s.start(one.id)
	})
}
