package fsm

import (
	"fmt"

	"github.com/holdfastdb/holdfast/fsm/format"
)

// Level returns the cluster's feature level and the highest level that this release
// supports. The feature level says which commands the log may contain. A node that lags
// behind may return an earlier feature level.
func (m *Machine) Level() (reached, known uint16) { return m.position.Load().level, format.KnownLevel }

// EventsNamedAfter returns the log index after which webhooks name events after the cluster,
// too, or 0 if they do not yet.
func (m *Machine) EventsNamedAfter() uint64 { return m.position.Load().named }

// raise applies a command that raises the cluster's feature level, which says what
// commands the log may contain.
func (e *entry) raise(env *format.Envelope) format.Reply {
	body := bodyOf[format.LevelBody](e, env)
	if body.Level > format.KnownLevel {
		panic(fmt.Sprintf("fsm: entry %d raises the feature level to %d, this release knows %d: upgrade this node",
			e.index, body.Level, format.KnownLevel))
	}
	if e.meta.Level() < format.LevelJournal && body.Level >= format.LevelJournal {
		e.meta.JournalLevelAt = e.index
		e.meta.HistorySince = e.now + 1 // later entries may have the time of this one
	}
	e.meta.Raised = max(e.meta.Level(), body.Level)
	return format.Reply{}
}
