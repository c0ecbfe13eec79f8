// Package timeline records what happens to the cluster, so that an operator can read it after an incident: changes of the
// leader and how long writes paused, nodes that failed or came back, full disks, archives, restores and key rotations.
//
// The leader compares the cluster's status with the one before, and stores the differences in a replicated document. That
// document also has the status that was last compared, so the next leader misses nothing.
//
//	compare    finds the events between two statuses     compare.go; persons from the audit trail: audit.go
//	addStall   finds pauses that no election shows       stall.go; addFrozen names the nodes
//	record     the document; combines repeated events    record.go
//	Recorder   stores the document                       recorder.go
//	View       an event with its text                    view.go, text.go
//
// The package does not know how a status is requested. It asks no clock: times are those of the log's clock.
package timeline

import (
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/session"
)

// Kind is the kind of an event.
type Kind string

// The kinds.
const (
	KindElection      Kind = "election"
	KindStart         Kind = "start" // the cluster was formed, or started again after all nodes were down
	KindJoin          Kind = "join"
	KindLeave         Kind = "leave"
	KindDown          Kind = "down"
	KindUp            Kind = "up"
	KindPromote       Kind = "promote"
	KindDemote        Kind = "demote"
	KindRestore       Kind = "restore"
	KindKeyRotation   Kind = "key_rotation"
	KindArchive       Kind = "archive"
	KindArchiveFailed Kind = "archive_failed"
	KindDiskLow       Kind = "disk_low"
	KindDiskOK        Kind = "disk_ok"
	KindStorageLost   Kind = "storage_lost"
	KindUpgrade       Kind = "upgrade"
)

// Observation is what the leader sees at one moment.
type Observation struct {
	At       time.Time // by the log's clock
	Status   clusterstatus.Status
	Election Election // of this leader
	// Audit has the latest entries of the audit trail.
	Audit []session.AuditEntry
}

// Election says how the present leader was elected.
type Election struct {
	Term       uint64
	At         time.Time
	Former     string // the leader before, or "" if a majority was down
	HandedOver bool   // the former leader has transferred the leadership
	Pause      time.Duration
}

// event is an event as the document stores it. Never rename a field, because later releases read the document. Times are
// in milliseconds since 1970.
type event struct {
	At   int64  `json:"at"`
	Kind Kind   `json:"kind"`
	Node string `json:"node,omitempty"`
	// Until is when a node that was down responded again, or when an event that has occurred several times (Count) occurred
	// last.
	Until int64  `json:"until,omitempty"`
	Count int    `json:"count,omitempty"`
	Cause string `json:"cause,omitempty"` // one of the causes below; its meaning depends on the kind
	By    string `json:"by,omitempty"`    // the person or the key that has caused the event
	// From is the former leader or the former version, and To the new version.
	From    string `json:"from,omitempty"`
	To      string `json:"to,omitempty"`
	PauseMS int64  `json:"pause_ms,omitempty"` // the longest pause of writes
	Bytes   int64  `json:"bytes,omitempty"`    // size of the last archive
	AwayMS  int64  `json:"away_ms,omitempty"`  // up, upgrade: how long the node was away
	Left    int    `json:"left,omitempty"`     // down: how many more voters may fail
}

// Causes of events.
const (
	causeFormed     = "formed"      // start: the cluster is new
	causeOnlyNode   = "only node"   // start: the cluster has one member, so even a planned restart stops all nodes
	causeHandedOver = "handed over" // election
	causeStopped    = "stopped"     // down: the node has announced it
	causeRestarted  = "restarted"   // down, up: the node's process started again
	causeOperator   = "operator"    // demote: an operator has done it
	causeUsed       = "used"        // key_rotation: every node signs with a new key
	causeRemoved    = "removed"     // key_rotation: the old key is not accepted any more
	causeDownload   = "download"    // archive
	causeFailed     = "failed"      // restore
)

// lasts reports whether the event is an outage that has not ended yet.
func (e *event) lasts() bool { return e.Kind == KindDown && e.Until == 0 }

// last returns when the event occurred last. The order of the events is that of these times.
func (e *event) last() int64 {
	if e.Count > 1 {
		return e.Until
	}
	return e.At
}
