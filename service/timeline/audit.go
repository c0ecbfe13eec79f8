package timeline

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/session"
)

// explains is the longest time between an entry of the audit trail and the event that it explains. A restore of many sessions
// takes that long.
const explains = 10 * time.Minute

// explainsChange is the same for changes of the members, which are visible at once. Soon after one, the cluster may do the same
// by itself: it promotes a node that was removed and has joined again.
const explainsChange = 10 * time.Second

// explainsDrain is the same for drains: a node stops once it has served its open requests.
const explainsDrain = time.Minute

// causes maps the actions of the audit trail to the events that follow from them. The argument "target" is what the action
// has changed.
var causes = map[string]func(e *event, target string) bool{
	"node.promote": func(e *event, target string) bool { return e.Kind == KindPromote && e.Node == target },
	"node.demote":  func(e *event, target string) bool { return e.Kind == KindDemote && e.Node == target },
	"node.remove":  func(e *event, target string) bool { return e.Kind == KindLeave && e.Node == target },
	"node.drain": func(e *event, target string) bool {
		return (e.Kind == KindDown || e.Kind == KindUpgrade) && e.Node == target
	},
	"leadership.transfer": func(e *event, target string) bool {
		return e.Kind == KindElection && e.Cause == causeHandedOver && (target == "" || e.Node == target)
	},
	"snapshot.restore": func(e *event, _ string) bool { return e.Kind == KindRestore },
	"cluster_key.rotate": func(e *event, target string) bool {
		return e.Kind == KindKeyRotation && (e.Cause == causeUsed) == (target == "use")
	},
}

// rejected returns the ids of the requests that have changed nothing. The audit trail has two entries for each: one from before
// the attempt, and one with the reason.
func rejected(audit []session.AuditEntry) map[string]bool {
	ids := make(map[string]bool)
	for i := range audit {
		if a := &audit[i]; a.Failure != "" && a.Failure != session.CodeOutcomeUnknown && a.RequestID != "" {
			ids[a.RequestID] = true
		}
	}
	return ids
}

// askedBy returns who has asked for an archive, or "" if it was due. A request explains one archive.
func (r *record) askedBy(e *event, seen *Observation, rejected map[string]bool) string {
	for i := range seen.Audit {
		a := &seen.Audit[i]
		node := a.Target
		if node == "" && hasArchives(&seen.Status, a.Node) {
			node = a.Node // without a target, the node that gets the request writes the archive if it can
		}
		since := e.At - int64(a.Time)
		if a.Action != "archive.create" || a.Failure != "" || rejected[a.RequestID] || uint64(a.ID) <= r.Asked ||
			since < -downAfter.Milliseconds() || since > explains.Milliseconds() || node != "" && node != e.Node {
			continue
		}
		r.Asked = uint64(a.ID)
		return person(a)
	}
	return ""
}

func hasArchives(s *clusterstatus.Status, node string) bool {
	return slices.ContainsFunc(s.Members, func(m clusterstatus.Member) bool { return m.ID == node && m.Archive != nil })
}

// person returns who has sent a request: a person, or else the name of the key.
func person(a *session.AuditEntry) string { return cmp.Or(a.UserID, a.Key) }

// addAudited names the persons who have caused events. It also adds the downloads of archives and the restores that failed,
// which the status does not show.
func (r *record) addAudited(audit []session.AuditEntry, rejected map[string]bool) {
	for i := range audit {
		a := &audit[i]
		by := person(a)
		switch {
		case a.Failure != "":
			if a.Action == "snapshot.restore" {
				r.addEntry(a, event{Kind: KindRestore, Cause: causeFailed, By: by})
			}
		case rejected[a.RequestID]:
		case a.Action == "snapshot.save":
			r.addEntry(a, event{Kind: KindArchive, Cause: causeDownload, Node: a.Node, By: by})
		default:
			r.explain(a, by)
		}
	}
}

// addEntry adds an event for an entry, unless it was added before.
func (r *record) addEntry(a *session.AuditEntry, e event) {
	if uint64(a.ID) <= r.Audit {
		return
	}
	r.Audit = uint64(a.ID)
	e.At = int64(a.Time)
	r.add(e)
}

// explain finds the event that an entry of the audit trail has caused, and adds the person who has sent the request. This is the
// first event after the entry that can follow from it. Later events of the same kind have other causes.
func (r *record) explain(a *session.AuditEntry, by string) {
	follows := causes[a.Action]
	if follows == nil {
		return
	}
	limit := explains
	switch a.Action {
	case "node.promote", "node.demote", "node.remove", "leadership.transfer":
		limit = explainsChange
	case "node.drain":
		limit = explainsDrain
	}
	for i := range r.Events {
		e := &r.Events[i]
		// The time of an event may be that of the status before the change.
		if since := e.last() - int64(a.Time); since < -downAfter.Milliseconds() || since > limit.Milliseconds() || !follows(e, a.Target) {
			continue
		}
		if e.By == "" && e.Count <= 1 {
			e.By = by
			if e.Kind == KindDown {
				e.Cause = causeStopped // the drain was too short to appear in a status
			}
		}
		return
	}
}
