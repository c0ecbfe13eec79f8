package service_test

import (
	"bytes"
	"testing"

	"github.com/holdfastdb/holdfast/fsm/format"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

// gated returns a request for each command whose first version is above format.BaseLevel.
func gated(t *testing.T, m *Member) map[format.CommandType]func() error {
	archive := NewMember(t).Saved()
	return map[format.CommandType]func() error{
		format.CmdRestoreKey: func() error {
			_, err := m.Restore(t.Context(), bytes.NewReader(archive), session.Restore{Sessions: "all", Keys: true})
			return err
		},
	}
}

// A member of an older release panics at a command that it doesn't know.
func TestLevel_GatesNewCommands(t *testing.T) {
	for what := format.CmdTick; what.Versions() > 0; what++ {
		level := what.Level(format.FirstVersion)
		if level <= format.BaseLevel {
			continue
		}
		InBubble(t, 1, func(t *testing.T, l *Log) {
			request := gated(t, l.Members[0])[what]
			if request == nil {
				t.Fatalf("command %d has no case: call RequireCommand before you propose it, and add a request to gated", what)
			}
			before := l.Counted()
			if err := request(); session.CodeOf(err) != session.CodeUpgradePending || l.Counted() != before {
				t.Errorf("command %d at level %d: %v, after %d commands", what, level-1, err, l.Counted()-before)
			}
		}, AtLevel(level-1))
	}
}
