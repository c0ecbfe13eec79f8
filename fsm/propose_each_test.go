package fsm_test

import (
	"testing"

	"github.com/holdfastdb/holdfast/fsm/format"
	. "github.com/holdfastdb/holdfast/fsm/fsmtest"
	"github.com/holdfastdb/holdfast/session"
)

func TestChangeEach_ReportsPartialSuccess(t *testing.T) {
	m := NewLog(t, 1).Members[0]
	for _, c := range []struct {
		errors []error
		count  int
		want   session.Code
	}{
		{[]error{nil, nil, nil}, 3, ""},
		{[]error{nil, session.ErrNotFound, nil}, 2, ""},
		{[]error{session.ErrNoLeader, session.ErrNoLeader, session.ErrNoLeader}, 0, session.CodeNoLeader},
		{[]error{nil, session.ErrNoLeader, nil}, 2, session.CodeOutcomeUnknown},
		{[]error{nil, session.ErrPayloadTooLarge, nil}, 2, session.CodePayloadTooLarge},
	} {
		var all session.Outcome
		err := m.ChangeEach([]session.ID{{0}, {1}, {2}}, &all, func(id session.ID) (format.Reply, error) { return format.Reply{}, c.errors[id[0]] })
		if all.Count != c.count || session.CodeOf(err) != c.want {
			t.Errorf("%v: got %d, %v; want %d, %q", c.errors, all.Count, err, c.count, c.want)
		}
	}
}
