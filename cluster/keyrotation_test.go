package cluster

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/cluster/pki"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// withKeyFiles returns a function that gives each node a key file of its own, all with the
// same cluster key. It also returns a function that returns the path of a node's key file.
func withKeyFiles(t *testing.T) (configure func(*Config), file func(id string) string) {
	dir := t.TempDir()
	key := pki.NewKey()
	file = func(id string) string { return filepath.Join(dir, id+".key") }
	return func(c *Config) {
		c.KeyFile = file(c.NodeID)
		if _, err := os.Stat(c.KeyFile); err != nil {
			writeKeys(t, c.KeyFile, key)
		}
	}, file
}

func writeKeys(t *testing.T, path string, keys ...pki.Key) {
	t.Helper()
	var text strings.Builder
	for _, key := range keys {
		text.WriteString(key.Reveal() + "\n")
	}
	must.Do(t, os.WriteFile(path, []byte(text.String()), 0o600))
}

// step runs a step of a key rotation through one node. The test fails if the step is
// rejected.
func (s *sim) step(one *simNode, step string) KeyStep {
	s.t.Helper()
	k, err := one.node.RotateKey(s.t.Context(), step, nil)
	if err != nil {
		s.t.Fatalf("%s through %s: %v", step, one.id, err)
	}
	return k
}

// mustReject runs a step of a key rotation that must be rejected. The error must contain all of
// the given reasons.
func (s *sim) mustReject(one *simNode, step string, reasons ...string) {
	s.t.Helper()
	_, err := one.node.RotateKey(s.t.Context(), step, nil)
	if !errors.Is(err, ErrImpossible) {
		s.t.Fatalf("%s through %s: %v", step, one.id, err)
	}
	for _, reason := range reasons {
		if !strings.Contains(err.Error(), reason) {
			s.t.Errorf("%s: %v does not say %q", step, err, reason)
		}
	}
}

// keysAre checks the names of the keys that the running nodes use and have in their key
// files.
func (s *sim) keysAre(file func(string) string, want ...string) {
	s.t.Helper()
	for _, id := range s.ids {
		one := s.nodes[id]
		if one.node == nil {
			continue
		}
		keys, err := pki.ParseKeyFile(file(id))
		if got := one.node.KeyNames(); err != nil || !slices.Equal(got, want) || !slices.Equal(namesOf(keys), want) {
			s.t.Errorf("%s uses %v and has %v in its file, %v; want %v", id, got, namesOf(keys), err, want)
		}
	}
}

func TestRotateKey_WorksThroughAnyNode(t *testing.T) {
	configure, file := withKeyFiles(t)
	simulate(t, 3, configure, func(s *sim) {
		leader := s.leader()
		a, b := s.others(leader.id)[0], s.others(leader.id)[1]
		before := a.node.KeyNames()[0]
		installed := s.step(a, KeyInstall)
		after := installed.Key
		if after == before || !slices.Equal(installed.Done, []string{"n1", "n2", "n3"}) || len(installed.Missing) != 0 {
			t.Fatalf("%+v", installed)
		}
		s.keysAre(file, before, after)
		secrets := leader.node.TokenSecrets()
		if len(secrets) != 2 || !slices.EqualFunc(secrets, a.node.TokenSecrets(), bytes.Equal) {
			t.Error("the nodes would sign short-lived JWTs with different keys")
		}
		// The same step through another node must not create another key.
		if again := s.step(b, KeyInstall); again.Key != after {
			t.Errorf("another key was drawn: %+v", again)
		}
		s.mustReject(a, KeyRemove, "does not use it")
		for range 2 {
			s.step(b, KeyUse)
			s.keysAre(file, after, before)
		}
		if again := s.step(a, KeyInstall); again.Key != after || len(again.Done) != 3 {
			t.Errorf("install after use: %+v", again)
		}
		for range 2 {
			s.step(leader, KeyRemove)
			s.keysAre(file, after)
		}
		if left := b.node.TokenSecrets(); len(left) != 1 || !bytes.Equal(left[0], secrets[1]) {
			t.Error("short-lived JWTs would not be signed with the new key alone")
		}
		if len(leader.node.SealKeys()) != 2 {
			t.Error("what was sealed a moment ago cannot be opened")
		}
		if next := s.step(a, KeyInstall); next.Key == after {
			t.Error("a new rotation drew no new key")
		}
		// Close the nodes, because minutes of a running cluster take much processor time. A closed
		// node still knows its keys.
		node := leader.node
		if len(node.SealKeys()) != 3 {
			t.Error("the removed key and the two installed ones do not all open seals")
		}
		for _, id := range s.ids {
			s.kill(id)
		}
		time.Sleep(sealGrace)
		if len(node.SealKeys()) != 2 {
			t.Error("the removed key still opens seals")
		}
	})
}

func TestRotateKey_RemovalWaitsForReencryption(t *testing.T) {
	configure, file := withKeyFiles(t)
	simulate(t, 3, configure, func(s *sim) {
		leader := s.leader()
		one, before := s.others(leader.id)[0], leader.node.KeyNames()[0]
		after := s.step(leader, KeyInstall).Key
		s.step(leader, KeyUse)
		var remaining [][]byte
		ready := false
		one.node.BeforeKeyRemoval(func(keys [][]byte) error {
			if remaining = keys; !ready {
				return errors.New("data need the old key")
			}
			return nil
		})
		rejected := s.step(leader, KeyRemove)
		if len(rejected.Missing) != 1 || rejected.Missing[0].ID != one.id || !strings.Contains(rejected.Missing[0].Reason, "data need the old key") {
			t.Fatalf("%+v", rejected)
		}
		if keys, err := pki.ParseKeyFile(file(one.id)); err != nil || !slices.Equal(namesOf(keys), []string{after, before}) {
			t.Errorf("its file has the keys %v, %v", namesOf(keys), err)
		}
		if len(remaining) != 1 || !bytes.Equal(remaining[0], one.node.SealKeys()[0]) {
			t.Errorf("%d keys would remain", len(remaining))
		}
		ready = true
		s.step(leader, KeyRemove)
		s.keysAre(file, after)
	})
}

func TestRotateKey_WaitsForDownNode(t *testing.T) {
	configure, file := withKeyFiles(t)
	simulate(t, 3, configure, func(s *sim) {
		leader := s.leader()
		down, other := s.others(leader.id)[0].id, s.others(leader.id)[1]
		before := other.node.KeyNames()[0]
		s.kill(down)
		s.mustReject(other, KeyInstall, "a rotation can start only", down+" does not respond")
		s.keysAre(file, before)
		// Install a new key on the leader, as if the step had begun before the third node
		// went down.
		must.Do(t, leader.node.keys.installKey(pki.NewKey()))
		installed := s.step(other, KeyInstall)
		if len(installed.Done) != 2 || len(installed.Missing) != 1 || installed.Missing[0] != (KeyMissing{down, "does not respond"}) {
			t.Fatalf("%+v", installed)
		}
		s.mustReject(other, KeyUse, down+" does not respond")
		s.start(down)
		s.eventually(30*time.Second, "the node has the key", func() bool {
			return slices.Contains(s.nodes[down].node.KeyNames(), installed.Key)
		})
		s.keysAre(file, before, installed.Key)
		s.step(other, KeyUse)
		s.kill(down)
		s.mustReject(other, KeyRemove, down+" does not respond")
		s.start(down)
		s.eventually(30*time.Second, "the node is back", func() bool {
			_, err := other.node.RotateKey(s.t.Context(), KeyRemove, nil)
			return err == nil
		})
		s.keysAre(file, installed.Key)
	})
}

func TestRotateKey_NoSecondKeyAfterLeaderLoss(t *testing.T) {
	configure, file := withKeyFiles(t)
	simulate(t, 3, configure, func(s *sim) {
		lost := s.leader()
		drawn := pki.NewKey()
		must.Do(t, lost.node.keys.installKey(drawn))
		s.kill(lost.id)
		next := s.leader()
		s.mustReject(next, KeyInstall, lost.id+" does not respond")
		mine := pki.NewKey()
		if _, err := next.node.RotateKey(s.t.Context(), KeyInstall, &mine); !errors.Is(err, ErrImpossible) {
			t.Errorf("a key of the operator's own: %v", err)
		}
		s.start(lost.id)
		s.eventually(30*time.Second, "the rotation goes on with the first key", func() bool {
			k, err := next.node.RotateKey(s.t.Context(), KeyInstall, nil)
			return err == nil && len(k.Missing) == 0 && k.Key == drawn.Name()
		})
		s.step(next, KeyUse)
		s.step(next, KeyRemove)
		s.keysAre(file, drawn.Name())
	})
}

func TestRotateKey_InstallsOneOperatorKey(t *testing.T) {
	configure, file := withKeyFiles(t)
	simulate(t, 3, configure, func(s *sim) {
		one := s.others(s.leader().id)[0]
		before := one.node.KeyNames()[0]
		mine, other := pki.NewKey(), pki.NewKey()
		for range 2 {
			if k, err := one.node.RotateKey(s.t.Context(), KeyInstall, &mine); err != nil || k.Key != mine.Name() {
				t.Fatalf("%+v, %v", k, err)
			}
		}
		if _, err := one.node.RotateKey(s.t.Context(), KeyInstall, &other); !errors.Is(err, ErrImpossible) || !strings.Contains(err.Error(), "in progress") {
			t.Errorf("a second key: %v", err)
		}
		s.keysAre(file, before, mine.Name())
		if _, err := one.node.RotateKey(s.t.Context(), "burn", nil); !errors.Is(err, ErrImpossible) {
			t.Errorf("a step that there is not: %v", err)
		}
	})
}

func (s *sim) keysAreInUse(one *simNode, keys ...pki.Key) {
	s.t.Helper()
	if got := one.node.KeyNames(); !slices.Equal(got, namesOf(keys)) {
		s.t.Errorf("%s uses %v, want %v", one.id, got, namesOf(keys))
	}
}

func TestRotateKey_SurvivesLeaderLossAtEachStep(t *testing.T) {
	configure, file := withKeyFiles(t)
	simulate(t, 3, configure, func(s *sim) {
		before := s.leader().node.KeyNames()[0]
		target := ""
		for _, step := range []string{KeyInstall, KeyUse, KeyRemove} {
			leader := s.leader()
			k := s.step(s.others(leader.id)[0], step)
			if target == "" {
				target = k.Key
			}
			if k.Key != target || len(k.Missing) != 0 {
				t.Fatalf("%+v", k)
			}
			s.kill(leader.id)
			next := s.leader()
			s.start(leader.id)
			s.eventually(30*time.Second, "the step is made again under another leader", func() bool {
				again, err := next.node.RotateKey(s.t.Context(), step, nil)
				return err == nil && len(again.Missing) == 0 && again.Key == target
			})
		}
		if target == before {
			t.Error("the key is the old one")
		}
		s.keysAre(file, target)
		s.converge()
	})
}

func TestRotateKey_KeyAddedOfflineIsPending(t *testing.T) {
	configure, file := withKeyFiles(t)
	simulate(t, 3, configure, func(s *sim) {
		one := s.others(s.leader().id)[0]
		old := one.node.keys.keyring.Load().keys[0]
		fresh := pki.NewKey()
		s.kill(one.id)
		writeKeys(t, file(one.id), old, fresh)
		s.start(one.id)
		if got := one.node.keys.pendingKey(); got != fresh.Name() {
			t.Errorf("pending is %q", got)
		}
		s.kill(one.id)
		s.start(one.id)
		if got := one.node.keys.pendingKey(); got != fresh.Name() {
			t.Errorf("after another restart pending is %q", got)
		}
		s.eventually(30*time.Second, "the rotation goes on with that key", func() bool {
			k, err := one.node.RotateKey(s.t.Context(), KeyInstall, nil)
			return err == nil && len(k.Missing) == 0 && k.Key == fresh.Name()
		})
		s.step(one, KeyUse)
		s.step(one, KeyRemove)
		s.keysAre(file, fresh.Name())
	})
}

func TestRotateKey_OldFileRestoresNoRemovedKey(t *testing.T) {
	configure, file := withKeyFiles(t)
	simulate(t, 3, configure, func(s *sim) {
		one := s.others(s.leader().id)[0]
		old := one.node.keys.keyring.Load().keys[0]
		for _, step := range []string{KeyInstall, KeyUse, KeyRemove} {
			s.step(one, step)
		}
		fresh := one.node.keys.keyring.Load().keys[0]
		// The operator restores an old copy of the key file, which was made after the install
		// step or after the use step.
		for _, keys := range [][]pki.Key{{old, fresh}, {fresh, old}} {
			s.kill(one.id)
			writeKeys(t, file(one.id), keys...)
			s.start(one.id)
			s.keysAreInUse(one, fresh)
			must.Do(t, one.node.ReloadKeys())
			time.Sleep(2 * agreementInterval) // long enough for the leader to send a pending key to all members
			for _, other := range append(s.others(one.id), one) {
				s.keysAreInUse(other, fresh)
			}
		}
		if _, err := one.node.RotateKey(s.t.Context(), KeyInstall, &old); !errors.Is(err, ErrImpossible) || !strings.Contains(err.Error(), "was removed") {
			t.Errorf("installed again by hand: %v", err)
		}
		s.step(one, KeyInstall)
		s.step(one, KeyUse)
		s.keysAre(file, s.step(one, KeyRemove).Key)
	})
}

func TestRotateKey_JoiningNodeNeedsActiveKey(t *testing.T) {
	configure, file := withKeyFiles(t)
	expectNone := func(c *Config) {
		configure(c)
		if c.NodeID > "n3" {
			c.BootstrapExpect = 0
		}
	}
	bubble(t, 3, expectNone, func(s *sim) {
		s.startAll()
		leader := s.leader()
		old := leader.node.keys.keyring.Load().keys[0]
		s.step(leader, KeyInstall)
		fresh := leader.node.keys.keyring.Load().keys[1]
		s.step(leader, KeyUse)
		joins := func(id string, keys ...pki.Key) bool {
			s.add(id)
			writeKeys(t, file(id), keys...)
			s.start(id)
			time.Sleep(10 * time.Second)
			return leader.node.configured(id)
		}
		if joins("n4", old) {
			t.Error("a node without the key that all sign with is a member")
		}
		if joins("n5", old, fresh) {
			t.Error("a node that signs with the key that is to go is a member")
		}
		if !joins("n6", fresh, old) {
			t.Error("a node with the members' keys is none")
		}
		for _, id := range []string{"n4", "n5"} {
			s.kill(id)
		}
		if removed := s.step(leader, KeyRemove); len(removed.Missing) != 0 {
			t.Errorf("%+v", removed)
		}
		s.keysAre(file, fresh.Name())
	})
}
