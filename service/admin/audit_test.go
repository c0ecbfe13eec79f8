package admin_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfastdb/holdfast/fsm"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func TestListAudit_OrderAndFilters(t *testing.T) {
	l := NewLog(t, 2)
	for i, a := range []session.AuditEntry{
		{Key: "ops", Action: "node.remove"}, {Key: "ops", Action: "session.end"}, {Key: "web", UserID: "alice", Action: "session.impersonate"}, {Key: "ops", Action: "node.drain"},
	} {
		a.Target = fmt.Sprint(i)
		l.Members[i%2].MustAudit(a)
	}
	for name, c := range map[string]struct {
		query session.ListAudit
		want  []string
	}{
		"all":                {session.ListAudit{}, []string{"0", "1", "2", "3"}},
		"all, page by page":  {session.ListAudit{Limit: 1}, []string{"0", "1", "2", "3"}},
		"a key":              {session.ListAudit{Key: "ops", Limit: 2}, []string{"0", "1", "3"}},
		"a person":           {session.ListAudit{UserID: "alice"}, []string{"2"}},
		"an action":          {session.ListAudit{Action: "node.drain"}, []string{"3"}},
		"a group of actions": {session.ListAudit{Action: "node."}, []string{"0", "3"}},
		"half an action":     {session.ListAudit{Action: "node"}, nil},
		"a target":           {session.ListAudit{Target: "1"}, []string{"1"}},
	} {
		if diff := cmp.Diff(c.want, l.Members[1].Targets(c.query)); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func TestAudit_OldEntriesExpire(t *testing.T) {
	l := NewLog(t, 1).Limited(func(n *fsm.Limits) { n.Audits = 3 })
	m := l.Members[0]
	for i := range 5 {
		m.MustAudit(session.AuditEntry{Action: "session.end", Target: fmt.Sprint(i)})
	}
	if diff := cmp.Diff([]string{"2", "3", "4"}, m.Targets(session.ListAudit{})); diff != "" {
		t.Error("with a limit of three entries:", diff)
	}
	l.Advance(session.AuditKept)
	if got := m.Targets(session.ListAudit{}); got != nil {
		t.Errorf("after the entries have become too old: %q", got)
	}
	m.MustAudit(session.AuditEntry{Target: "5"})
	if m.Meta().Audits != 1 {
		t.Errorf("%d entries are stored", m.Meta().Audits)
	}
}

func TestAudit_TruncatesLongFields(t *testing.T) {
	m := NewLog(t, 1).Members[0]
	m.MustAudit(session.AuditEntry{Target: "a\nb" + strings.Repeat("c", 1000), Details: make([]byte, session.MaxAuditDetailsBytes+1)})
	page, err := m.ListAudit(t.Context(), session.ListAudit{})
	if err != nil || page.Entries[0].Target != "ab"+strings.Repeat("c", session.MaxAuditTextBytes-2) || page.Entries[0].Details != nil {
		t.Errorf("%+v, %v", page, err)
	}
}

func TestRestore_AddsMissingAuditEntries(t *testing.T) {
	source := NewLog(t, 1)
	source.Members[0].Login("alice", `{}`)
	source.Members[0].MustAudit(session.AuditEntry{Target: "archived"})
	source.Members[0].MustAudit(session.AuditEntry{Target: "archived too"})
	archive := source.Members[0].Saved()
	if got := ContentsOf(t, archive).Audits; got != 2 {
		t.Fatalf("the archive has %d entries", got)
	}
	l := NewLog(t, 2)
	l.Advance(time.Hour)
	m := l.Members[0]
	m.MustAudit(session.AuditEntry{Target: "restore"})
	m.MustRestore(archive, "all")
	m.MustRestore(archive, "all")
	m.MustAudit(session.AuditEntry{Target: "later"})
	if diff := cmp.Diff([]string{"archived", "archived too", "restore", "later"}, l.Members[1].Targets(session.ListAudit{})); diff != "" {
		t.Error(diff)
	}
}
