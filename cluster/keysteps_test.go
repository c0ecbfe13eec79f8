package cluster

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/cluster/pki"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestIdentity_TracksPendingKey(t *testing.T) {
	for _, c := range []struct {
		name          string
		id            identity
		keys          []string
		pending, fail string
	}{
		{"the first key alone", identity{Cluster: "a", Keys: []string{"a"}}, []string{"a"}, "", ""},
		{"installed", identity{Cluster: "a", Keys: []string{"a"}}, []string{"a", "b"}, "b", ""},
		{"installed, of a release without a list", identity{Cluster: "a"}, []string{"a", "b"}, "b", ""},
		{"used", identity{Cluster: "a", Keys: []string{"a", "b"}, Pending: "b"}, []string{"b", "a"}, "", ""},
		{"used, and restarted", identity{Cluster: "b", Keys: []string{"b", "a"}}, []string{"b", "a"}, "", ""},
		{"given up", identity{Cluster: "a", Keys: []string{"a", "b"}, Pending: "b"}, []string{"a"}, "", ""},
		{"installed and used in one", identity{Cluster: "a", Keys: []string{"a"}}, []string{"b", "a"}, "", ""},
		{"removed too early", identity{Cluster: "a", Keys: []string{"a", "b"}, Pending: "b"}, []string{"b"}, "", "refused"},
	} {
		next, ok := c.id.withKeys(c.keys)
		if ok != (c.fail == "") {
			t.Errorf("%s: %v", c.name, ok)
		}
		if ok && (next.Pending != c.pending || next.Cluster != c.keys[0] || !slices.Equal(next.Keys, c.keys)) {
			t.Errorf("%s: %+v", c.name, next)
		}
	}
}

func TestRotateKey_FindsTargetOrNamesConflict(t *testing.T) {
	for _, c := range []struct {
		name   string
		r      rotation
		target string
		says   string
	}{
		{"one key", rotation{{id: "n1", keys: []string{"a"}}, {id: "n2", reason: "does not respond"}}, "a", ""},
		{"half installed", rotation{{id: "n1", keys: []string{"a", "b"}, pending: "b"}, {id: "n2", keys: []string{"a"}}}, "b", ""},
		{"half used", rotation{{id: "n1", keys: []string{"b", "a"}}, {id: "n2", keys: []string{"a", "b"}, pending: "b"}}, "b", ""},
		{"half removed", rotation{{id: "n1", keys: []string{"b"}}, {id: "n2", keys: []string{"b", "a"}}}, "b", ""},
		{"two new keys", rotation{{id: "n1", keys: []string{"a", "b"}, pending: "b"}, {id: "n2", keys: []string{"a", "c"}, pending: "c"}}, "", "n1: a b, n2: a c"},
		{"three keys", rotation{{id: "n1", keys: []string{"a", "b", "c"}}, {id: "n2", keys: []string{"a"}}}, "", "more keys than one rotation needs"},
		{"two first ones, none new", rotation{{id: "n1", keys: []string{"b", "a"}}, {id: "n2", keys: []string{"a", "b"}}}, "", "none of which is new"},
	} {
		target, err := c.r.target()
		if target != c.target || (err == nil) != (c.says == "") || (err != nil && !strings.Contains(err.Error(), c.says)) {
			t.Errorf("%s: %q, %v", c.name, target, err)
		}
	}
}

func TestRotateKey_RejectsMalformedSteps(t *testing.T) {
	configure, file := withKeyFiles(t)
	simulate(t, 3, configure, func(s *sim) {
		leader := s.leader()
		name := leader.node.KeyNames()[0]
		for what, body := range map[string][]byte{
			"nothing": {}, "no key": {stepInstall}, "half a key": append([]byte{stepInstall}, make([]byte, 31)...),
			"an unknown step": {99}, "no step to lead": {stepLead}, "a step that is cut": {stepLead, 9, 'u'},
			"a step and half a key": {stepLead, 3, 'u', 's', 'e', 1}, "an unknown key to use": append([]byte{stepUse}, "0000000000000000"...),
			"an unknown key to keep": append([]byte{stepRemove}, "0000000000000000"...), "an unknown key to give": append([]byte{stepGive}, "0000000000000000"...),
		} {
			if response, err := leader.node.keys.serveKeys(s.t.Context(), "n1", body); err == nil {
				t.Errorf("%s was answered: %q", what, response)
			}
		}
		if _, err := leader.node.keys.serveKeys(s.t.Context(), "nobody", append([]byte{stepGive}, name...)); err == nil {
			t.Error("a key was given to one that is no member")
		}
		s.keysAre(file, name)
	})
}

func TestReloadKeys_AcceptsOnlySafeSteps(t *testing.T) {
	configure, file := withKeyFiles(t)
	simulate(t, 3, configure, func(s *sim) {
		one := s.others(s.leader().id)[0]
		old := must.Get(pki.ParseKeyFile(file(one.id)))(t)
		fresh := pki.NewKey()
		reload := func(keys ...pki.Key) error {
			writeKeys(t, file(one.id), keys...)
			return one.node.ReloadKeys()
		}
		if err := reload(fresh); err == nil || !strings.Contains(err.Error(), "lacks key "+old[0].Name()) {
			t.Errorf("the key that signs is gone: %v", err)
		}
		if got := one.node.KeyNames(); !slices.Equal(got, namesOf(old)) {
			t.Errorf("%v after a refusal", got)
		}
		if err := reload(fresh, old[0]); err == nil || !strings.Contains(err.Error(), "first add it as the second key on every node") {
			t.Errorf("a new key is the first at once: %v", err)
		}
		s.keysAreInUse(one, old...)
		for _, keys := range [][]pki.Key{{old[0], fresh}, {fresh, old[0]}, {fresh}} {
			if err := reload(keys...); err != nil || !slices.Equal(one.node.KeyNames(), namesOf(keys)) {
				t.Fatalf("%v: %v, %v", namesOf(keys), one.node.KeyNames(), err)
			}
		}
		must.Do(t, os.WriteFile(file(one.id), []byte("half a ke"), 0o600))
		if err := one.node.ReloadKeys(); err == nil || strings.Contains(err.Error(), "half") {
			t.Errorf("a damaged file: %v", err)
		}
		s.keysAreInUse(one, fresh)
	})
}

func TestRotateKey_UnwritableFileChangesNothing(t *testing.T) {
	configure, file := withKeyFiles(t)
	simulate(t, 3, configure, func(s *sim) {
		leader := s.leader()
		one := s.others(leader.id)[0]
		before := one.node.KeyNames()
		// Remove the key file, so that the node cannot rewrite it.
		keys := must.Get(os.ReadFile(file(one.id)))(t)
		must.Do(t, os.Remove(file(one.id)))
		got := s.step(leader, KeyInstall)
		if len(got.Missing) != 1 || got.Missing[0].ID != one.id || !strings.HasPrefix(got.Missing[0].Reason, "cluster key file") {
			t.Fatalf("%+v", got)
		}
		if !slices.Equal(one.node.KeyNames(), before) {
			t.Error("a key is in use that is in no file")
		}
		s.mustReject(leader, KeyUse, one.id+" lacks it")
		// The rotation can continue after the operator has copied the new key file to the node.
		installed, err := os.ReadFile(file(leader.id))
		if err != nil || !strings.HasPrefix(string(installed), string(keys)) {
			t.Fatalf("the old key is not the first: %v", err)
		}
		must.Do(t, os.WriteFile(file(one.id), installed, 0o600))
		must.Do(t, one.node.ReloadKeys())
		s.step(leader, KeyUse)
		s.step(leader, KeyRemove)
		s.keysAre(file, got.Key)
	})
}
