package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cluster/pki"
)

// The steps of a cluster key rotation, in order. Each step runs on every member. A repeated
// step changes only the members that have not made it yet.
const (
	KeyInstall = "install" // every member also accepts the new key
	KeyUse     = "use"     // every member signs with the new key
	KeyRemove  = "remove"  // no member accepts the old key any more
)

// KeyStep is the progress of one step of a rotation.
type KeyStep struct {
	Step string `json:"step"`
	// Key is the name of the key that will remain after the rotation.
	Key string `json:"key"`
	// Done are the members that have made the step, Missing those that have not.
	Done    []string     `json:"done"`
	Missing []KeyMissing `json:"missing"`
}

// KeyMissing is a member that has not made a step, and the reason.
type KeyMissing struct {
	ID     string `json:"id"`
	Reason string `json:"reason"`
}

func (k *KeyStep) addMissing(id, reason string) {
	k.Missing = append(k.Missing, KeyMissing{ID: id, Reason: reason})
}

// memberKeys are the cluster keys of one member, by name.
type memberKeys struct {
	id string
	// The field "keys" contains the names of the valid keys, the signing key first. If they
	// are unknown, it is nil, and the field "reason" says why.
	keys    []string
	pending string
	reason  string
}

func (m memberKeys) has(key string) bool   { return slices.Contains(m.keys, key) }
func (m memberKeys) signs(key string) bool { return len(m.keys) > 0 && m.keys[0] == key }

// rotation contains the cluster keys of all members. While key A is replaced by key B on
// three members, their keys go through these states. The first key of each member signs.
//
//	A  A  A ──install──> A,B  A,B  A,B ──use──> B,A  B,A  B,A ──remove──> B  B  B
//
// The members change one after the other, and some may be down, so the cluster can also be
// between two of these states. A new key is pending on a member from its installation
// until the member signs with it.
//
// Each member first writes its own key file, because it starts with that file. The log and the
// data directory must not contain the key: archives and stolen disks would have it. Only the
// leader draws a new key, and only if every member responds, because a silent member may already
// have one from an earlier leader. "use" also waits for all members: a node that has only the old
// key rejects members that sign with the new one, so it could not receive the new key any more.
//
// A rotation does not lock out a person who has the old key, who can be a member and receive the
// new one. There is no rotation by time, because nobody would have a copy of the current key.
type rotation []memberKeys

// target returns the key that will remain after the rotation. This is the new key or, if
// there is none, the key with which all members sign.
func (r rotation) target() (key string, err error) {
	var all, pending, first []string
	for _, m := range r {
		all = append(all, m.keys...)
		if len(m.keys) > 0 {
			first = append(first, m.keys[0])
		}
		if m.pending != "" {
			pending = append(pending, m.pending)
		}
	}
	for _, list := range []*[]string{&all, &pending, &first} {
		slices.Sort(*list)
		*list = slices.Compact(*list)
	}
	switch {
	case len(all) > 2 || len(pending) > 1:
		return "", impossible("the members have more keys than one rotation needs (%s): remove the superfluous ones from the key files, and send SIGHUP", r)
	case len(pending) == 1:
		return pending[0], nil
	case len(first) == 1:
		return first[0], nil
	default:
		return "", impossible("the members use different keys, none of which is new (%s): put the same key first in their key files, and send SIGHUP", r)
	}
}

// idle reports whether no rotation is under way: no member has two keys.
func (r rotation) idle() bool {
	for _, m := range r {
		if len(m.keys) > 1 {
			return false
		}
	}
	return true
}

func (r rotation) only(ok func(memberKeys) bool) rotation {
	return slices.DeleteFunc(slices.Clone(r), func(m memberKeys) bool { return !ok(m) })
}

// String lists members and the names of their keys.
func (r rotation) String() string {
	texts := make([]string, 0, len(r))
	for _, m := range r {
		texts = append(texts, m.id+": "+cmp.Or(strings.Join(m.keys, " "), m.reason))
	}
	return strings.Join(texts, ", ")
}

// lacking lists the members for which the given function returns false, with the given
// reason: "n2 lacks it". It also lists the members whose keys are unknown: "n3 does not
// respond".
func (r rotation) lacking(ok func(memberKeys) bool, reason string) []string {
	var texts []string
	for _, m := range r {
		if m.keys == nil {
			texts = append(texts, m.id+" "+m.reason)
		} else if !ok(m) {
			texts = append(texts, m.id+" "+reason)
		}
	}
	return texts
}

// memberKeys asks every member for the names of its keys.
func (kr *keyRotation) memberKeys(ctx context.Context) rotation {
	reports, failed := kr.reports(ctx, kr.configuredIDs())
	var r rotation
	for _, one := range reports {
		m := memberKeys{id: one.ID, keys: one.ClusterKeys, pending: one.PendingKey}
		if len(m.keys) == 0 {
			m.keys, m.reason = nil, "runs a version that cannot rotate keys"
		}
		r = append(r, m)
	}
	for id := range failed {
		r = append(r, memberKeys{id: id, reason: "does not respond"})
	}
	slices.SortFunc(r, func(a, b memberKeys) int { return cmp.Compare(a.id, b.id) })
	return r
}

// keyStepTimeout bounds a step on one member, which rewrites its key file.
const keyStepTimeout = 2 * time.Second

// runKeyStep makes a step on all members. Only the leader runs it, so that two operators
// cannot create two new keys at the same time.
func (kr *keyRotation) runKeyStep(ctx context.Context, step string, given *pki.Key) (KeyStep, error) {
	// No node may join during a step, because it would lack the new key.
	if err := kr.membershipLock.Acquire(ctx, 1); err != nil {
		return KeyStep{}, impossible("timed out while a change of the membership was in progress; try again")
	}
	defer kr.membershipLock.Release(1)
	if !kr.leading() {
		return KeyStep{}, errNotExecuted
	}
	r := kr.memberKeys(ctx)
	target, err := r.target()
	if err != nil {
		return KeyStep{}, err
	}
	switch step {
	case KeyInstall:
		return kr.runInstall(ctx, r, target, given)
	case KeyUse:
		if lacking := r.lacking(func(m memberKeys) bool { return m.has(target) }, "lacks it"); lacking != nil {
			return KeyStep{}, impossible("key %s cannot be used before every member has it: %s", target, strings.Join(lacking, ", "))
		}
		return kr.onMembers(ctx, KeyStep{Step: step, Key: target}, r, append([]byte{stepUse}, target...),
			func(m memberKeys) bool { return m.signs(target) }), nil
	case KeyRemove:
		if lacking := r.lacking(func(m memberKeys) bool { return m.signs(target) }, "does not use it"); lacking != nil {
			return KeyStep{}, impossible("the old key cannot be removed before every member uses key %s: %s", target, strings.Join(lacking, ", "))
		}
		return kr.onMembers(ctx, KeyStep{Step: step, Key: target}, r, append([]byte{stepRemove}, target...),
			func(m memberKeys) bool { return len(m.keys) == 1 }), nil
	default:
		return KeyStep{}, impossible("unknown step %q: must be install, use or remove", step)
	}
}

// runInstall starts or continues a rotation. It doesn't start one while a member does
// not respond. That member may be a former leader that created a new key and failed before
// it sent the key to others. With a second new key, the rotation could not finish.
func (kr *keyRotation) runInstall(ctx context.Context, r rotation, target string, given *pki.Key) (KeyStep, error) {
	if silent := r.lacking(func(memberKeys) bool { return true }, ""); silent != nil && r.idle() {
		return KeyStep{}, impossible("a rotation can start only if every member responds: %s", strings.Join(silent, ", "))
	}
	key, err := kr.newKey(ctx, r, target, given)
	if err != nil {
		return KeyStep{}, err
	}
	// Install the key on this node first, so that it can later send the key to members that
	// are down now.
	if err := kr.installKey(key); err != nil {
		return KeyStep{}, impossible("%s: %v", kr.cfg.NodeID, err)
	}
	name := key.Name()
	return kr.onMembers(ctx, KeyStep{Step: KeyInstall, Key: name}, r, append([]byte{stepInstall}, key[:]...),
		func(m memberKeys) bool { return m.has(name) || m.id == kr.cfg.NodeID }), nil
}

// newKey returns the key to install: the given one, the new key of the rotation under
// way, or a random one.
func (kr *keyRotation) newKey(ctx context.Context, r rotation, target string, given *pki.Key) (pki.Key, error) {
	switch {
	case given != nil && r.idle() && given.Name() == target:
		return pki.Key{}, impossible("key %s is in use already", target)
	case given != nil && (r.idle() || given.Name() == target):
		return *given, nil
	case given != nil:
		return pki.Key{}, impossible("a rotation to key %s is in progress: finish it first", target)
	case r.idle():
		return pki.NewKey(), nil
	}
	if key, ok := kr.keyNamed(target); ok {
		return key, nil
	}
	reason := error(nil)
	for _, m := range r {
		if !m.has(target) {
			continue
		}
		raw, err := kr.callKeyStep(ctx, m.id, append([]byte{stepGive}, target...))
		if err == nil && len(raw) == pki.KeyBytes {
			return pki.Key(raw), nil
		}
		reason = err
	}
	return pki.Key{}, impossible("no responding member has key %s, the new key of the rotation in progress: %v", target, reason)
}

// onMembers makes a step on every member that responds and has not made it yet. The given
// function reports whether a member has made it. Each member closes its connections when it
// makes the step. This node is last, because the caller may use one of its connections.
func (kr *keyRotation) onMembers(ctx context.Context, result KeyStep, r rotation, body []byte, done func(memberKeys) bool) KeyStep {
	result.Done, result.Missing = []string{}, []KeyMissing{}
	own := func(m memberKeys) bool { return m.id == kr.cfg.NodeID }
	other := func(m memberKeys) bool { return !own(m) }
	for _, m := range slices.Concat(r.only(other), r.only(own)) {
		switch {
		case done(m):
			result.Done = append(result.Done, m.id)
		case m.keys == nil:
			result.addMissing(m.id, m.reason)
		default:
			if _, err := kr.callKeyStep(ctx, m.id, body); err != nil {
				reason := err.Error()
				if rejected, ok := errors.AsType[*rejectedError](err); ok {
					reason = rejected.reason
				}
				result.addMissing(m.id, reason)
				continue
			}
			result.Done = append(result.Done, m.id)
		}
	}
	slices.Sort(result.Done)
	kr.log.Info("step of a cluster key rotation", "step", result.Step, "key", result.Key, "done", result.Done,
		"missing", fmt.Sprint(result.Missing))
	return result
}

// checkKeys returns an error if a node that wants to join has outdated keys. A node
// without the members' signing key would lose its connections to them. A node that signs
// with the old key would prevent the removal of that key.
func (kr *keyRotation) checkKeys(theirs []string) error {
	ours := kr.keyring.Load()
	switch {
	case len(ours.keys) == 0: // a simulated network has no keys
		return nil
	case len(theirs) == 0:
		return errMalformed
	}
	first := ours.keys[0].Name()
	if slices.Contains(theirs, first) && (theirs[0] == first || theirs[0] == ours.pending) {
		return nil
	}
	return fmt.Errorf("its key file is outdated: it uses cluster key %s, the members use %s; "+
		"give it a copy of a member's key file and an empty data directory", theirs[0], first)
}
