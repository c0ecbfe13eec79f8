package check

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
)

func TestJudge_FindsEventAndNodeBreaches(t *testing.T) {
	good := func() *history.History {
		h := requests(t, "create s1 n1 v1, patch s1 n2 v2, patch s1 n3 v3, patch s1 n4 v4, put i1 redis n1")
		events := []history.Event{
			{Index: 2, Session: 1, Type: "created"},
			{Index: 3, Session: 1, Type: "updated"},
			{Index: 4, Session: 1, Type: "updated"},
			{Index: 5, Session: 1, Type: "updated"},
			{Index: 6, Session: 2, Type: "created"},
		}
		for _, e := range events {
			second := e
			second.Follower = 1
			h.Events = append(h.Events, e, second)
		}
		h.States = []history.State{{Node: 0, Index: 100, Hash: 7}, {Node: 1, Index: 100, Hash: 7}}
		h.Leaderships = []history.Leadership{{Node: 0, Term: 1}, {Node: 1, Term: 2}}
		h.Faults = []history.Fault{{Name: "kill-leader", Nodes: []uint8{1}, To: time.Minute, Proof: "killed", Contained: true}}
		return h
	}
	for _, v := range Judge(good(), Demands{}).Verdicts {
		if v.Result == Broken || v.Result != Held && slices.Contains([]string{"I11", "I12", "I14"}, v.Invariant) {
			t.Errorf("a correct history: %v", v)
		}
	}
	for _, m := range []struct {
		invariant, name string
		change          func(h *history.History)
	}{
		{"I11", "a follower misses an event", func(h *history.History) { h.Events = slices.Delete(h.Events, 4, 5) }},
		{"I11", "all followers miss an event", func(h *history.History) { h.Events = slices.Delete(h.Events, 4, 6) }},
		{"I11", "a follower gets an event twice", func(h *history.History) { h.Events = slices.Insert(h.Events, 4, h.Events[4]) }},
		{"I11", "two events come in the wrong order", func(h *history.History) { h.Events[4], h.Events[6] = h.Events[6], h.Events[4] }},
		{"I11", "two followers are told different things", func(h *history.History) { h.Events[4].Type = "expired" }},
		{"I12", "a node has another state", func(h *history.History) { h.States[1].Hash++ }},
		{"I12", "a term has two leaders", func(h *history.History) { h.Leaderships[1].Term = 1 }},
		{"I14", "a node fails because another one was killed", func(h *history.History) { h.Ops[5].Outcome = history.Rejected }},
	} {
		t.Run(m.invariant+" "+m.name, func(t *testing.T) {
			h := good()
			m.change(h)
			if v := verdict(h, m.invariant); v.Result != Broken {
				t.Error(v)
			}
		})
	}
}

func TestJudge_FailsInconclusiveRun(t *testing.T) {
	fault := history.Fault{Name: "kill the leader", Proof: "exit status 137"}
	for _, c := range []struct {
		name    string
		change  func(*history.History)
		demands Demands
		why     string // part of the expected error; empty if the run passes
	}{
		{"a good run", func(h *history.History) { h.Faults = []history.Fault{fault} }, Demands{Responses: 4, LeaderChanges: 1, Faults: 1, Exercised: []string{"I1"}}, ""},
		{"no traffic", func(h *history.History) { h.Ops = nil }, Demands{}, "0 requests succeeded"},
		{"too little traffic", func(*history.History) {}, Demands{Responses: 5}, "4 requests succeeded"},
		{"no leader", func(h *history.History) { h.Leaderships = nil }, Demands{LeaderChanges: 1}, "the leader changed 0 times"},
		{"the same leader again", func(h *history.History) { h.Leaderships[0].Node = 1 }, Demands{LeaderChanges: 1}, "the leader changed 0 times"},
		{"no fault", func(*history.History) {}, Demands{Faults: 1}, "there were 0 faults"},
		{"a fault that nobody has seen", func(h *history.History) { h.Faults = []history.Fault{{Name: "kill the leader"}} }, Demands{}, "nothing shows"},
		{"nothing expired", func(*history.History) {}, Demands{Exercised: []string{"I8"}}, "no request tested I8"},
		{"nobody logged out", func(*history.History) {}, Demands{}, "no request tested I6"},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := requests(t, "create s1 n1 v1, read s1 n1 v1")
			h.Leaderships = []history.Leadership{{Node: 0, Term: 1}, {Node: 1, Term: 2}}
			c.change(h)
			err := Judge(h, c.demands).Err()
			if c.why == "" && err != nil || c.why != "" && (err == nil || !strings.Contains(err.Error(), c.why)) {
				t.Errorf("got %v, want %q", err, c.why)
			}
		})
	}
}

func TestJudge_FindsMissedOrReorderedWebhooks(t *testing.T) {
	events := []history.Event{{Index: 5, Type: "created"}, {Index: 6, Type: "updated"}, {Index: 7, Type: "revoked"}, {Index: 7, Ordinal: 1, Type: "revoked"}}
	first, second, third := history.Delivery{Index: 5, User: "u"}, history.Delivery{Index: 7, User: "u"}, history.Delivery{Index: 7, Ordinal: 1, User: "u"}
	other := third
	other.User = "v"
	for _, c := range []struct {
		name    string
		arrived []history.Delivery
		want    Result
	}{
		{"in order", []history.Delivery{first, second, third}, Held},
		{"repeated by a new leader", []history.Delivery{first, second, first, second, third}, Held},
		{"different users in any order", []history.Delivery{other, first, second}, Held},
		{"a lost event", []history.Delivery{first, third}, Broken},
		{"nothing arrives", nil, Broken},
		{"swapped indexes", []history.Delivery{second, first, third}, Broken},
		{"swapped ordinals", []history.Delivery{first, third, second}, Broken},
	} {
		h := &history.History{Webhook: true, Events: slices.Clone(events), Deliveries: c.arrived}
		if v := verdict(h, "I18"); v.Result != c.want {
			t.Errorf("%s: %v", c.name, v)
		}
	}
}
