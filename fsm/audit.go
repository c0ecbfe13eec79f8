package fsm

import (
	"fmt"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

const (
	// maxAudits limits the recent entries of the audit trail, and also the older administrative ones.
	// The oldest are deleted first.
	maxAudits = 100_000
	// maxAuditsDropped limits how many old entries one command deletes.
	maxAuditsDropped = 64
)

// audit adds an entry to the audit trail, and deletes old ones.
func (e *entry) audit(env *format.Envelope) format.Reply {
	body := bodyOf[format.AuditBody](e, env)
	body.Time = e.now
	e.meta.LastAudit = max(e.meta.LastAudit+1, uint64(max(e.now, 0))*1000)
	e.insertAudit(session.AuditID(e.meta.LastAudit), &body)
	e.dropAudits()
	return format.Reply{StoredReply: format.StoredReply{Version: e.meta.LastAudit}}
}

func (e *entry) insertAudit(id session.AuditID, b *format.AuditBody) {
	e.insert(format.AuditKey(id), b.Append(nil))
	e.meta.Audits++
}

// dropAudits deletes the oldest entries, if they are too old or too many. From format.LevelAccess on,
// an administrative entry isn't deleted to make room for recent ones. It stays below Meta.AuditFloor,
// where only other administrative entries can push it out.
func (e *entry) dropAudits() {
	floor := format.AuditKey(session.AuditID(e.meta.AuditFloor))
	for _, p := range e.scan(floor, format.PrefixEnd([]byte{format.PrefixAudit}), maxAuditsDropped) {
		a, expired := e.auditEntry(p)
		if !expired && e.meta.Audits-e.meta.OldAudits <= e.m.Limits.Audits {
			break
		}
		if !expired && !a.Routine() && e.reached(format.LevelAccess) {
			e.meta.OldAudits++
			e.meta.AuditFloor = uint64(a.ID) + 1
			continue
		}
		e.remove(p.key, p.value)
		e.meta.Audits--
	}
	e.dropOldAudits()
}

// dropOldAudits deletes the oldest entries below Meta.AuditFloor, if they are too old or too many.
func (e *entry) dropOldAudits() {
	for _, p := range e.scan([]byte{format.PrefixAudit}, format.AuditKey(session.AuditID(e.meta.AuditFloor)), maxAuditsDropped) {
		if _, expired := e.auditEntry(p); !expired && e.meta.OldAudits <= e.m.Limits.Audits {
			return
		}
		e.remove(p.key, p.value)
		e.meta.Audits--
		e.meta.OldAudits--
	}
}

// auditEntry decodes a stored entry, and reports whether it is too old to be kept.
func (e *entry) auditEntry(p pair) (a session.AuditEntry, expired bool) {
	a, err := format.DecodeAudit(p.key, p.value)
	if err != nil {
		panic(fmt.Sprintf("fsm: %v", err))
	}
	return a, e.now >= a.Time.Add(session.AuditKept)
}

// restoreAudit inserts an archived entry, unless the cluster has it or it is too old.
func (e *entry) restoreAudit(a *session.AuditEntry) {
	if _, there := e.get(format.AuditKey(a.ID)); there || e.now >= a.Time.Add(session.AuditKept) {
		return
	}
	if uint64(a.ID) < e.meta.AuditFloor {
		if a.Routine() {
			return // newer routine entries have already given way
		}
		e.meta.OldAudits++
	}
	e.insertAudit(a.ID, format.AuditBodyOf(a))
	e.meta.LastAudit = max(e.meta.LastAudit, uint64(a.ID))
}
