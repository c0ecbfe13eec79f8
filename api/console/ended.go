package console

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/holdfastdb/holdfast/service/documents"
	"github.com/holdfastdb/holdfast/session"
)

const (
	endedDocument = "console/ended"
	// maxEnded limits the logouts in the document, which takes about 45 bytes for each.
	maxEnded = 4096
)

// endedList is the content of the document endedDocument. Times are in milliseconds since 1970.
type endedList struct {
	// Logins has the begin of each login that was ended by a logout, by the login's id.
	Logins map[string]int64 `json:"logins"`
	// Until is set if there were too many logouts: all logins that began at this time or earlier have ended.
	Until int64 `json:"until,omitempty"`
}

func (e *endedList) has(l *login) bool {
	_, there := e.Logins[l.ID]
	return there || l.Begun <= e.Until
}

// add adds a login, and removes those that have expired.
func (e *endedList) add(l endedLogin, now time.Time) {
	if e.Logins == nil {
		e.Logins = make(map[string]int64)
	}
	e.Logins[l.ID] = l.Begun
	for id, begun := range e.Logins {
		if now.UnixMilli() > begun+maxLife.Milliseconds() {
			delete(e.Logins, id)
		}
	}
	if len(e.Logins) <= maxEnded {
		return
	}
	begins := make([]int64, 0, len(e.Logins))
	for _, begun := range e.Logins {
		begins = append(begins, begun)
	}
	slices.Sort(begins)
	e.Until = max(e.Until, begins[len(begins)/2])
	for id, begun := range e.Logins {
		if begun <= e.Until {
			delete(e.Logins, id)
		}
	}
}

// endedLogins knows which logins were ended by a logout. It reads the node's own copy of the document, because existing
// logins must work without a majority of the nodes. A node that is cut off therefore learns of a logout late.
type endedLogins struct {
	documents Documents
	parsed    atomic.Pointer[parsedEnded]
	here      *lru.Cache[string, struct{}] // logouts on this node, which the document may not have yet
}

type parsedEnded struct {
	revision uint64
	list     *endedList
}

func newEndedLogins(stored Documents) *endedLogins {
	here, err := lru.New[string, struct{}](maxEnded)
	if err != nil {
		panic("console: " + err.Error()) // impossible for a positive size
	}
	return &endedLogins{documents: stored, here: here}
}

// has reports whether a login was ended. If the document cannot be read, it returns true.
func (e *endedLogins) has(l *login) bool {
	if e.here.Contains(l.ID) {
		return true
	}
	stored, err := e.documents.LocalDocument(endedDocument)
	if err != nil {
		return true
	}
	parsed := e.parsed.Load()
	if parsed == nil || parsed.revision != stored.Revision {
		list, err := documents.Decode[endedList](stored)
		if err != nil {
			return true
		}
		parsed = &parsedEnded{stored.Revision, &list}
		e.parsed.Store(parsed)
	}
	return parsed.list.has(l)
}

// endedLogin identifies a login that was ended by a logout.
type endedLogin struct {
	ID    string `json:"id"`
	Begun int64  `json:"begun"` // milliseconds since 1970
}

// endHere ends a login on this node.
func (e *endedLogins) endHere(l endedLogin) { e.here.Add(l.ID, struct{}{}) }

// endEverywhere ends a login in the cluster.
func (e *endedLogins) endEverywhere(ctx context.Context, l endedLogin, now time.Time) error {
	put := session.PutDocument{Name: endedDocument, WithLowDisk: true}
	_, err := documents.Update(ctx, e.documents, put, func(list *endedList) error {
		if _, there := list.Logins[l.ID]; !there {
			list.add(l, now)
		}
		return nil
	})
	return err
}
