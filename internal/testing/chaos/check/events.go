package check

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
)

// eventStreams checks I11 (events are ordered, unique and complete). The test has several readers of the event stream. Each
// must receive events in order and without duplicates, also when it resumes on another node. Between its first and its last
// event it must receive every event that any other reader received, with the same content. Events that all readers missed
// are found by run.complete.
func (r *run) eventStreams() (t tally) {
	streams := make(map[uint8][]history.Event)
	for _, e := range r.Events {
		streams[e.Follower] = append(streams[e.Follower], e)
	}
	all := slices.Clone(r.Events)
	slices.SortStableFunc(all, inOrder)
	all = slices.CompactFunc(all, same)
	var longest []history.Event
	for _, follower := range slices.Sorted(maps.Keys(streams)) {
		got := streams[follower]
		t.judged += len(got)
		for i := 1; i < len(got); i++ {
			if inOrder(got[i-1], got[i]) >= 0 {
				t.broken(fmt.Sprintf("follower %d got event %s after %s", follower, text(got[i]), text(got[i-1])))
			}
		}
		slices.SortStableFunc(got, inOrder)
		got = slices.CompactFunc(got, same)
		compare(&t, follower, got, all)
		if len(got) > len(longest) {
			longest = got
		}
	}
	r.complete(&t, longest)
	return t
}

func inOrder(a, b history.Event) int {
	return cmp.Or(cmp.Compare(a.Index, b.Index), cmp.Compare(a.Ordinal, b.Ordinal))
}

func same(a, b history.Event) bool { return inOrder(a, b) == 0 }

func text(e history.Event) string {
	return fmt.Sprintf("%d-%d (%s, session %d)", e.Index, e.Ordinal, e.Type, e.Session)
}

// compare reports the events that one reader of the stream missed, and those whose content differs from what another
// reader received.
func compare(t *tally, follower uint8, got, all []history.Event) {
	from, _ := slices.BinarySearchFunc(all, got[0], inOrder)
	for _, e := range all[from:] {
		switch {
		case len(got) == 0:
			return
		case !same(got[0], e):
			t.broken(fmt.Sprintf("follower %d never got event %s", follower, text(e)))
			continue
		case got[0].Session != e.Session || got[0].Type != e.Type:
			t.broken(fmt.Sprintf("follower %d got event %s, and another got %s", follower, text(got[0]), text(e)))
		}
		got = got[1:]
	}
}

// made maps each kind of write to the type of the event that it causes.
var made = map[history.Kind]string{
	history.Create: "created", history.Patch: "updated", history.Swap: "updated", history.Revoke: "revoked",
}

// complete checks that every acknowledged write caused an event. It uses the events of the reader that received the most,
// and only the writes that were certainly executed between the first and the last of these events.
//
// The exact log index of a write is unknown. It is greater than all indexes that clients had received before the write
// began, and at most the index in the response to the write. A logout is checked only if no earlier request can have ended the
// session, because logging out of a dead session causes no event.
func (r *run) complete(t *tally, stream []history.Event) {
	type kind struct {
		session uint32
		event   string
	}
	events := make(map[kind]int)
	for _, e := range stream {
		if e.Session != 0 {
			events[kind{e.Session, e.Type}]++
		}
	}
	if len(events) == 0 {
		return // no event is about a session of this history
	}
	first, last := stream[0].Index, stream[len(stream)-1].Index
	for i := range r.Ops {
		op := &r.Ops[i]
		event := made[op.Kind]
		if event == "" || op.Outcome != history.OK || op.Index >= last || r.knownAt(op.Call) < int64(first) {
			continue
		}
		k := kind{op.Session, event}
		if op.Kind == history.Revoke && (events[k] > 0 || r.lives[op.Session].mayEnd != op.Call || r.mayHaveExpired(op)) {
			continue
		}
		if events[k]--; events[k] < 0 {
			t.broken(fmt.Sprintf("the session has fewer %q events than acknowledged writes", event), op)
		}
	}
}
