package fsm

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/fsm/machine"
	"github.com/holdfastdb/holdfast/scripts/harness/must"
	"github.com/holdfastdb/holdfast/session"
)

// historyOf returns all pages of a history, one event a line: its type, reason, address and user agent.
func (m *member) historyOf(q session.ListHistory) (lines []string, since session.Time) {
	m.log.t.Helper()
	for {
		page := must.Get(m.History(context.Background(), q))(m.log.t)
		for _, e := range page.Events {
			lines = append(lines, strings.TrimSpace(fmt.Sprintln(e.Type, e.Reason, e.Device.IP, e.Device.UserAgent)))
		}
		if page.Next == (session.EventID{}) {
			return lines, page.CompleteSince
		}
		q.Cursor = page.Next
	}
}

func from(a session.Actor, ip, agent string) session.Actor {
	a.Client = session.Client{IP: ip, UserAgent: agent}
	return a
}

func TestAHistorySaysFromWhereASessionWasUsed(t *testing.T) {
	l := newTestLog(t, 2).deferring(directSessions)
	m, ctx := l.members[0], t.Context()
	phone := m.created(session.Create{Actor: from(service(), "192.0.2.1", "phone"), UserID: "ada", TenantID: "acme"}).Token
	laptop := m.created(session.Create{Actor: from(service(), "192.0.2.2", "laptop"), UserID: "ada"}).Token
	m.login("bob", "")
	must.Get(m.Patch(ctx, session.Patch{Actor: from(holder(laptop), "192.0.2.2", "laptop"), Patch: []byte(`{"a":1}`)}))(t)
	l.advance(session.RotationGrace)
	r := must.Get(m.Refresh(ctx, session.Refresh{Actor: from(holder(phone), "192.0.2.1", "phone"), Rotate: true, Token: phone}))(t)
	l.advance(time.Hour / 2)
	m.mustLive(*r.Token)
	// Somebody has copied the first token.
	_, err := m.Get(ctx, phone, session.Client{IP: "203.0.113.9", UserAgent: "thief"}, true, session.Consistency{})
	wantCode(t, err, session.CodeSessionInvalid)
	wantCode(t, m.RecordRefusal(ctx, session.Refusal{UserID: "ada", Client: session.Client{IP: "203.0.113.9"}, Reason: "too old"}), "")
	must.Get(m.Revoke(ctx, session.Revoke{Actor: service(), Target: laptop.ID}))(t)

	all := []string{
		"revoked revoked 192.0.2.2 laptop",
		"refused too old 203.0.113.9",
		"revoked token_reused 192.0.2.1 phone",
		"suspicious token_reused 203.0.113.9 thief",
		"created  192.0.2.2 laptop",
		"created  192.0.2.1 phone",
	}
	for name, c := range map[string]struct {
		q    session.ListHistory
		want []string
	}{
		"the user":           {session.ListHistory{UserID: "ada"}, all},
		"in small pages":     {session.ListHistory{UserID: "ada", Limit: 2}, all},
		"the user's tenant":  {session.ListHistory{UserID: "ada", TenantID: "acme", Limit: 1}, []string{all[2], all[3], all[5]}},
		"a session":          {session.ListHistory{UserID: "ada", Session: laptop.ID}, []string{all[0], all[4]}},
		"nobody":             {session.ListHistory{UserID: "eve"}, nil},
		"anonymous sessions": {session.ListHistory{}, nil},
	} {
		if got, _ := l.members[1].historyOf(c.q); !slices.Equal(got, c.want) {
			t.Errorf("%s: got\n%s\nwant\n%s", name, strings.Join(got, "\n"), strings.Join(c.want, "\n"))
		}
	}
}

func TestOtherEventsDoNotReplaceAHistory(t *testing.T) {
	l := newTestLog(t, 2, func(c *Config) { c.MaxEvents = 3 }).deferring(directSessions).limited(func(n *machine.Limits) { n.OldHistory = 2 })
	m := l.members[0]
	sweep := func() {
		t.Helper()
		for due := true; due; {
			must.Get(m.Sweep(t.Context()))(t)
			due = must.Get(m.machine.SweepDue(l.now, m.sweepBody()))(t)
		}
	}
	patch := func(token session.Token) {
		t.Helper()
		for i := range 5 {
			must.Get(m.Patch(t.Context(), session.Patch{Actor: holder(token), Patch: fmt.Appendf(nil, `{"n":%d}`, l.now+session.Time(i))}))(t)
		}
	}
	logins := func() int {
		t.Helper()
		events, _ := m.historyOf(session.ListHistory{UserID: "ada"})
		return len(events)
	}
	began := l.now
	patch(m.login("ada", "").Token)
	patch(m.login("ada", "").Token)
	sweep()
	if _, since := m.historyOf(session.ListHistory{UserID: "ada"}); logins() != 2 || since != began+1 || len(m.events()) != 5 {
		t.Errorf("%d logins are left since %s, %d events", logins(), since, len(m.events()))
	}
	var archive bytes.Buffer
	must.Get(m.machine.Save(t.Context(), &archive))(t)
	if saved, err := format.ReadArchive(t.Context(), &archive, nil); err != nil || saved.Events != 5 {
		t.Errorf("an archive has %d events: %v", saved.Events, err)
	}
	l.advance(time.Second)
	patch(m.login("ada", "").Token)
	sweep()
	if _, since := m.historyOf(session.ListHistory{UserID: "ada"}); logins() != 2 || since != began+1 {
		t.Errorf("at the limit, %d logins are left since %s", logins(), since)
	}
	l.advance(session.DefaultEventRetention)
	m.login("bob", "")
	sweep()
	if _, since := m.historyOf(session.ListHistory{UserID: "ada"}); logins() != 3 || since != began.Add(time.Second)+1 {
		t.Errorf("after 30 days, %d events are left since %s: want the expiry of three sessions", logins(), since)
	}
	l.advance(session.DefaultEventRetention)
	sweep()
	sweep()
	l.advance(session.DefaultEventRetention)
	sweep()
	if m.stored(format.AccountKey("ada")) != nil {
		t.Error("the record about a user without a history is left")
	}
}

func TestAHistoryBeginsWithItsFeatureLevel(t *testing.T) {
	l := newTestLog(t, 1)
	m := l.members[0]
	m.login("ada", "")
	l.advance(time.Minute)
	if events, since := m.historyOf(session.ListHistory{UserID: "ada"}); len(events) != 0 || since != l.now {
		t.Errorf("%v since %s", events, since)
	}
	wantCode(t, m.RecordRefusal(t.Context(), session.Refusal{UserID: "ada", Reason: "too old"}), "")
	l.deferring(directSessions)
	m.login("ada", "")
	if events, since := m.historyOf(session.ListHistory{UserID: "ada"}); len(events) != 1 || since != l.now+1 {
		t.Errorf("%v since %s", events, since)
	}
}

func TestRefusedLoginsDoNotFillTheLog(t *testing.T) {
	l := newTestLog(t, 1).deferring(directSessions)
	m := l.members[0]
	refuse := func(reason string) {
		t.Helper()
		wantCode(t, m.RecordRefusal(t.Context(), session.Refusal{UserID: "ada", Reason: reason}), "")
	}
	for range 3 {
		refuse("too old")
	}
	if got, _ := m.historyOf(session.ListHistory{UserID: "ada"}); len(got) != 1 {
		t.Errorf("the same reason is there %d times", len(got))
	}
	before := l.counted()
	for i := range 50 {
		refuse(fmt.Sprint("reason ", i))
	}
	if n := l.counted() - before; n != maxRefusals-1 {
		t.Errorf("%d commands", n)
	}
	l.advance(refusalPause)
	refuse("too old")
	if got, _ := m.historyOf(session.ListHistory{UserID: "ada"}); len(got) != maxRefusals+1 || got[0] != "refused too old" {
		t.Errorf("after the pause: %v", got)
	}
	wantCode(t, m.RecordRefusal(t.Context(), session.Refusal{UserID: strings.Repeat("a", 300)}), session.CodeInvalidRequest)
}
