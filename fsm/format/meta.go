package format

import (
	"cmp"
	"fmt"

	"github.com/holdfastdb/holdfast/session"
)

// Meta holds data about the whole cluster, such as the time of the last log entry and the
// number of sessions. Every log entry updates it.
type Meta struct {
	Cluster uint64
	Stamp   session.Time // time of the last log entry

	Sessions, Users           uint64 // in the table
	Created, Revoked, Expired uint64 // since the cluster began
	Events, Idempotencies     uint64 // in the table, without the events in OldHistory
	// EventFloor is not higher than the id of the oldest event in the list of all events. Scans
	// start there to skip deleted events.
	EventFloor session.EventID
	// Raised is the feature level, or 0 if it was never raised.
	Raised uint16
	// Renamed is the cluster id that the last restore has set for clients, or 0. Log
	// indexes that clients got before the restore contain another id and are ignored.
	// Members still use the id in the field "cluster" among themselves, so that a member
	// that lags behind can catch up.
	Renamed uint64

	Items       uint64 // in the table
	ItemVersion uint64 // the last version that was assigned to an item
	TakenBytes  uint64 // total size of the copies that takeItem has stored

	Operations uint64 // number of the last bulk change of sessions or items
	Ended      uint64 // number of ended sessions that are still in the table; the field "sessions" excludes them

	Documents uint64 // in the table
	Audits    uint64 // in the table
	LastAudit uint64 // id of the last entry of the audit trail

	// JournalLevelAt is the index of the entry that has raised the feature level to LevelJournal,
	// or 0. Later events belong to histories, and webhooks name them after the cluster, too.
	JournalLevelAt uint64

	// OldHistory is the number of events before EventFloor. They are only in the histories of
	// their users.
	OldHistory   uint64
	HistorySince session.Time // no event of a history from this time or later was deleted; 0 below LevelJournal

	// OldAudits is the number of audit entries whose ids are below AuditFloor. All of them are
	// administrative, and have outlasted routine entries of their time.
	OldAudits, AuditFloor uint64

	// MassEvents and OldMassEvents count those of Events and of OldHistory that CmdRevokeAll has caused.
	// The limits of events don't apply to them, because they would push out the evidence of the incident.
	MassEvents, OldMassEvents uint64
}

func (m *Meta) fields(f *form) {
	f.uint(1, &m.Cluster)
	f.time(2, &m.Stamp)
	f.uint(3, &m.Sessions)
	f.uint(4, &m.Users)
	f.uint(5, &m.Created)
	f.uint(6, &m.Revoked)
	f.uint(7, &m.Expired)
	f.uint(8, &m.Events)
	f.uint(9, &m.Idempotencies)
	f.uint(10, &m.EventFloor.Index)
	small(f, 11, &m.EventFloor.Ordinal)
	small(f, 12, &m.Raised)
	f.uint(13, &m.Renamed)
	f.uint(14, &m.Items)
	f.uint(15, &m.ItemVersion)
	f.uint(16, &m.TakenBytes)
	f.uint(17, &m.Operations)
	f.uint(18, &m.Ended)
	f.uint(19, &m.Documents)
	f.uint(20, &m.Audits)
	f.uint(21, &m.LastAudit)
	f.uint(22, &m.JournalLevelAt)
	// A map has at most 23 fields, so the last one is another map.
	if more, ok := f.open(23, m.HistorySince != 0 || m.MassEvents != 0); ok {
		more.uint(1, &m.OldHistory)
		more.time(2, &m.HistorySince)
		more.uint(3, &m.OldAudits)
		more.uint(4, &m.AuditFloor)
		more.uint(5, &m.MassEvents)
		more.uint(6, &m.OldMassEvents)
		f.close(&more)
	}
}

// EncodeMeta encodes the data about the whole cluster.
func EncodeMeta(m *Meta) []byte {
	f := writeForm(make([]byte, 0, 96))
	m.fields(&f)
	return f.encoded()
}

// DecodeMeta decodes the data about the whole cluster.
func DecodeMeta(raw []byte) (m Meta, err error) {
	f := readForm(raw)
	if m.fields(&f); f.end() != nil {
		return Meta{}, fmt.Errorf("meta: %w", errMalformed)
	}
	return m, nil
}

// Public returns the cluster id that clients know.
func (m *Meta) Public() uint64 { return cmp.Or(m.Renamed, m.Cluster) }
