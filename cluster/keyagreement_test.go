package cluster

import (
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/cluster/pki"
	"github.com/holdfastdb/holdfast/cluster/testlog"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestDisagreement_WarnsAfterDelayThenReminds(t *testing.T) {
	start := time.Unix(1<<30, 0)
	var d disagreement
	for _, step := range []struct {
		at         time.Duration
		differs    bool
		warn, over bool
	}{
		{0, true, false, false},
		{disagreementDelay - 1, true, false, false},
		{disagreementDelay, false, false, false}, // the operator has changed all nodes before a warning is due
		{time.Minute, true, false, false},
		{time.Minute + disagreementDelay, true, true, false},
		{2 * time.Minute, true, false, false},
		{time.Minute + disagreementDelay + disagreementReminder, true, true, false},
		{time.Hour, false, false, true},
		{time.Hour + 1, false, false, false},
	} {
		if warn, over := d.observe(step.differs, start.Add(step.at)); warn != step.warn || over != step.over {
			t.Errorf("after %s, differs %v: warn %v, over %v", step.at, step.differs, warn, over)
		}
	}
}

func TestDisagreement_ComparesFlagsWithinRelease(t *testing.T) {
	flags := mustAgree[len(mustAgree)-1].of
	before, one, other := report{Version: "1", PolicyDigest: "a"}, report{Version: "2", PolicyDigest: "b"}, report{Version: "2", PolicyDigest: "c"}
	if differ([]report{before, one, {Version: "2"}, one}, flags) {
		t.Error("the flags differ during an upgrade")
	}
	if !differ([]report{before, one, other}, flags) {
		t.Error("the flags of two nodes do not differ")
	}
}

func TestDisagreement_LeaderLogsDifferingFiles(t *testing.T) {
	var log testlog.Log
	var mu sync.Mutex
	digests := map[string]string{}
	withKeys, file := withKeyFiles(t)
	configure := func(c *Config) {
		withKeys(c)
		// n3 has an older release, which does not report the flags
		c.PolicyDigest = map[string]string{"n1": "one", "n2": "other", "n3": ""}[c.NodeID]
		c.Logger = slog.New(slog.NewTextHandler(&log, nil))
		id := c.NodeID
		c.KeysDigest = func() string {
			mu.Lock()
			defer mu.Unlock()
			return digests[id]
		}
	}
	const flags = "the members' flags for sessions or logins differ"
	const services, keys = "the members' keys files differ", "the members' cluster keys differ"
	simulate(t, 3, configure, func(s *sim) {
		odd := s.others(s.leader().id)[0]
		if log.Count(flags) != 0 {
			t.Error("told of flags at once")
		}
		time.Sleep(time.Minute)
		if log.Count(services)+log.Count(keys) != 0 {
			t.Error("told of what does not differ")
		}
		if log.Count(flags) != 1 {
			t.Errorf("told of flags %d times", log.Count(flags))
		}
		mu.Lock()
		digests[odd.id] = "other"
		mu.Unlock()
		before := odd.node.keys.keyring.Load().keys[0]
		writeKeys(t, file(odd.id), before, pki.NewKey())
		must.Do(t, odd.node.ReloadKeys())
		time.Sleep(disagreementDelay / 2)
		if log.Count(services)+log.Count(keys) != 0 {
			t.Error("told of what an operator may be about to finish")
		}
		time.Sleep(disagreementDelay + agreementInterval)
		if log.Count(services) != 1 || log.Count(keys) != 1 {
			t.Errorf("told %d and %d times", log.Count(services), log.Count(keys))
		}
		mu.Lock()
		delete(digests, odd.id)
		mu.Unlock()
		writeKeys(t, file(odd.id), before)
		must.Do(t, odd.node.ReloadKeys())
		time.Sleep(2 * agreementInterval)
		if log.Count("resolved: "+services) != 1 || log.Count("resolved: "+keys) != 1 {
			t.Error("the resolved difference is not logged")
		}
	})
}
