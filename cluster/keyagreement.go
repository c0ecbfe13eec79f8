package cluster

import (
	"cmp"
	"context"
	"strings"
	"time"
)

const (
	// agreementInterval is how often the leader compares the members' keys and flags, and
	// sends the new key of a rotation to members that lack it.
	agreementInterval = 5 * time.Second
	// disagreementDelay is how long the members' keys or flags may differ before the leader
	// logs a warning. An operator needs some time to change one node after the other.
	disagreementDelay = 30 * time.Second
	// disagreementReminder is the time between two warnings about the same difference.
	disagreementReminder = 10 * time.Minute
)

// disagreement tracks a difference between the members.
type disagreement struct {
	since, warned time.Time
}

// observe records whether the members differ now. It returns whether the caller must log a
// warning, and whether the members agree again after a warning.
func (d *disagreement) observe(differs bool, now time.Time) (warn, over bool) {
	if !differs {
		over = !d.warned.IsZero()
		*d = disagreement{}
		return false, over
	}
	if d.since.IsZero() {
		d.since = now
	}
	if now.Sub(d.since) < disagreementDelay || (!d.warned.IsZero() && now.Sub(d.warned) < disagreementReminder) {
		return false, false
	}
	d.warned = now
	return true, false
}

// mustAgree lists the settings that must be the same on all members, and what an operator
// must do if they differ.
var mustAgree = []struct {
	what, do string
	// This function returns a node's value, or an empty string if the node's release does not
	// report it. Only the values of nodes in the same group are compared.
	of func(report) (group, value string)
}{
	{
		"the members' keys files differ: a key may be valid on some of them only",
		"copy the keys file to every node and send SIGHUP; cluster status -o json shows each node's keys_digest",
		func(r report) (string, string) { return "", "of " + r.KeysDigest }, // never empty, because an empty value is not compared
	},
	{
		"the members' cluster keys differ: a rotation is not finished",
		"run holdfast cluster-key rotate --resume; cluster status -o json shows each node's cluster_keys",
		func(r report) (string, string) { return "", strings.Join(r.ClusterKeys, " ") },
	},
	{
		"the members' flags for sessions or logins differ: the same request may get different responses from different nodes",
		"start every node with the same flags, including --max-staleness; cluster status -o json shows each node's policy_digest",
		func(r report) (string, string) { return r.Version, r.PolicyDigest }, // each release may have other flags
	},
}

// runAgreement compares the settings in mustAgree between the members, and logs
// differences. It runs on the leader until ctx ends.
func (kr *keyRotation) runAgreement(ctx context.Context) {
	found := make([]disagreement, len(mustAgree))
	for range every(ctx, kr.cfg.scaled(agreementInterval)) {
		kr.sendPendingKey(ctx)
		reports, _ := kr.reports(ctx, kr.configuredIDs())
		for i, a := range mustAgree {
			switch warn, over := found[i].observe(differ(reports, a.of), time.Now()); {
			case warn:
				kr.log.Warn(a.what, "since", found[i].since.UTC().Format(time.RFC3339), "do", a.do)
			case over:
				kr.log.Info("resolved: " + a.what)
			}
		}
	}
}

// differ reports whether nodes of the same group report different values. It ignores empty
// values.
func differ(reports []report, of func(report) (group, value string)) bool {
	said := make(map[string]string)
	for _, r := range reports {
		group, value := of(r)
		if before := said[group]; before != "" && value != "" && value != before {
			return true
		}
		said[group] = cmp.Or(value, said[group])
	}
	return false
}

// sendPendingKey installs the new key of a rotation on members that were down when the
// other members got it.
func (kr *keyRotation) sendPendingKey(ctx context.Context) {
	if kr.pendingKey() == "" || kr.membershipLock.Acquire(ctx, 1) != nil {
		return
	}
	defer kr.membershipLock.Release(1)
	pending := kr.pendingKey() // read it again under the lock, because it may have changed
	key, ok := kr.keyNamed(pending)
	if !ok {
		return
	}
	for _, m := range kr.memberKeys(ctx) {
		if m.keys == nil || m.has(pending) {
			continue
		}
		if _, err := kr.callKeyStep(ctx, m.id, append([]byte{stepInstall}, key[:]...)); err != nil {
			kr.log.Warn("a member could not be given the pending cluster key", "node", m.id, "key", pending, "error", err)
			continue
		}
		kr.log.Info("gave a member the pending cluster key", "node", m.id, "key", pending)
	}
}
