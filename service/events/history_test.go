package events_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/service/events"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func TestHistory_RecordsDevices(t *testing.T) {
	l := NewLog(t, 2).Deferring(DirectSessions)
	m, ctx := l.Members[0], t.Context()
	phone := m.Created(session.Create{Actor: From(Service(), "192.0.2.1", "phone"), UserID: "ada", TenantID: "acme"}).Token
	laptop := m.Created(session.Create{Actor: From(Service(), "192.0.2.2", "laptop"), UserID: "ada"}).Token
	m.Login("bob", "")
	must.Get(m.Patch(ctx, session.Patch{Actor: From(Holder(laptop), "192.0.2.2", "laptop"), Patch: []byte(`{"a":1}`)}))(t)
	l.Advance(session.RotationGrace)
	r := must.Get(m.Refresh(ctx, session.Refresh{Actor: From(Holder(phone), "192.0.2.1", "phone"), Rotate: true, Token: phone}))(t)
	l.Advance(time.Hour / 2)
	m.MustLive(*r.Token)
	// Somebody has copied the first token.
	_, err := m.Get(ctx, phone, session.Client{IP: "203.0.113.9", UserAgent: "thief"}, true, session.Consistency{})
	WantCode(t, err, session.CodeSessionInvalid)
	WantCode(t, m.RecordRejection(ctx, session.Rejection{UserID: "ada", Client: session.Client{IP: "203.0.113.9"}, Reason: "too old"}), "")
	must.Get(m.Revoke(ctx, session.Revoke{Actor: Service(), Target: laptop.ID}))(t)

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
		if got, _ := l.Members[1].HistoryOf(c.q); !slices.Equal(got, c.want) {
			t.Errorf("%s: got\n%s\nwant\n%s", name, strings.Join(got, "\n"), strings.Join(c.want, "\n"))
		}
	}
}

func TestHistory_OutlastsOtherEvents(t *testing.T) {
	l := NewLog(t, 2, func(c *Config) { c.MaxEvents = 3 }).Deferring(DirectSessions).Limited(func(n *fsm.Limits) { n.OldHistory = 2 })
	m := l.Members[0]
	sweep := func() {
		t.Helper()
		for due := true; due; {
			must.Get(m.Sweep(t.Context()))(t)
			due = must.Get(m.Machine.SweepDue(l.Now, m.SweepBody()))(t)
		}
	}
	patch := func(token session.Token) {
		t.Helper()
		for i := range 5 {
			must.Get(m.Patch(t.Context(), session.Patch{Actor: Holder(token), Patch: fmt.Appendf(nil, `{"n":%d}`, l.Now+session.Time(i))}))(t)
		}
	}
	logins := func() int {
		t.Helper()
		events, _ := m.HistoryOf(session.ListHistory{UserID: "ada"})
		return len(events)
	}
	began := l.Now
	patch(m.Login("ada", "").Token)
	patch(m.Login("ada", "").Token)
	sweep()
	if _, since := m.HistoryOf(session.ListHistory{UserID: "ada"}); logins() != 2 || since != began+1 || len(m.AllEvents()) != 5 {
		t.Errorf("%d logins are left since %s, %d events", logins(), since, len(m.AllEvents()))
	}
	var archive bytes.Buffer
	must.Get(m.Machine.Save(t.Context(), &archive))(t)
	if saved, err := format.ReadArchive(t.Context(), &archive, nil); err != nil || saved.Events != 5 {
		t.Errorf("an archive has %d events: %v", saved.Events, err)
	}
	l.Advance(time.Second)
	patch(m.Login("ada", "").Token)
	sweep()
	if _, since := m.HistoryOf(session.ListHistory{UserID: "ada"}); logins() != 2 || since != began+1 {
		t.Errorf("at the limit, %d logins are left since %s", logins(), since)
	}
	l.Advance(session.DefaultEventRetention)
	m.Login("bob", "")
	sweep()
	if _, since := m.HistoryOf(session.ListHistory{UserID: "ada"}); logins() != 3 || since != began.Add(time.Second)+1 {
		t.Errorf("after 30 days, %d events are left since %s: want the expiry of three sessions", logins(), since)
	}
	l.Advance(session.DefaultEventRetention)
	sweep()
	sweep()
	l.Advance(session.DefaultEventRetention)
	sweep()
	if m.Stored(format.AccountKey("ada")) != nil {
		t.Error("the record about a user without a history is left")
	}
}

func TestRecordRejection_IsLimited(t *testing.T) {
	l := NewLog(t, 1).Deferring(DirectSessions)
	m := l.Members[0]
	reject := func(reason string) {
		t.Helper()
		WantCode(t, m.RecordRejection(t.Context(), session.Rejection{UserID: "ada", Reason: reason}), "")
	}
	for range 3 {
		reject("too old")
	}
	if got, _ := m.HistoryOf(session.ListHistory{UserID: "ada"}); len(got) != 1 {
		t.Errorf("the same reason is there %d times", len(got))
	}
	before := l.Counted()
	for i := range 50 {
		reject(fmt.Sprint("reason ", i))
	}
	if n := l.Counted() - before; n != events.MaxRejections-1 {
		t.Errorf("%d commands", n)
	}
	l.Advance(events.RejectionPause)
	reject("too old")
	if got, _ := m.HistoryOf(session.ListHistory{UserID: "ada"}); len(got) != events.MaxRejections+1 || got[0] != "refused too old" {
		t.Errorf("after the pause: %v", got)
	}
	WantCode(t, m.RecordRejection(t.Context(), session.Rejection{UserID: strings.Repeat("a", 300)}), session.CodeInvalidRequest)
}

func TestRecordRejection_IsPerTenant(t *testing.T) {
	m := NewLog(t, 1).Deferring(DirectSessions).Members[0]
	for _, tenant := range []string{"acme", "globex", "", "acme", ""} {
		must.Do(t, m.RecordRejection(t.Context(), session.Rejection{UserID: "1", TenantID: tenant, Reason: "too many"}))
	}
	if n := len(m.AllEvents()); n != 3 {
		t.Errorf("%d refusals were recorded, want one for each tenant and one without", n)
	}
}
