package timeline

import (
	"bytes"
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/service/documents"
	"github.com/holdfastdb/holdfast/session"
)

const (
	documentName = "timeline"
	// savedBytesPerSecond limits the average size of the writes. Each event causes a write of the whole document.
	savedBytesPerSecond = 8 << 10
)

// Store stores the timeline, and has the audit trail.
type Store interface {
	documents.Store
	// LocalDocument returns this node's copy of a document. It works without a leader, and may return an older value.
	LocalDocument(name string) (session.Document, error)
	ListAudit(ctx context.Context, q session.ListAudit) (session.AuditPage, error)
}

// Recorder records the timeline on the leader. On any node, List returns it.
type Recorder struct {
	store      Store
	log        *slog.Logger
	leaderless func(context.Context) *Outage

	record   record // with events that may not be stored yet
	loaded   bool
	term     uint64
	stored   []byte
	revision uint64
	next     time.Time // do not save before this time of the log's clock
	failing  bool
}

// Outage is what a node knows while it finds no leader.
type Outage struct {
	Since time.Time
	Down  []string // the members that don't respond
}

// New returns a Recorder. The function "leaderless" returns nil if this node finds a leader.
func New(store Store, leaderless func(context.Context) *Outage, log *slog.Logger) *Recorder {
	return &Recorder{store: store, leaderless: leaderless, log: log}
}

// Observe compares an observation with the one before. If something has happened, it stores the timeline. Call it every few
// seconds while this node leads, and never at the same time. What cannot be stored is stored by a later call, or found again
// by the next leader.
func (r *Recorder) Observe(ctx context.Context, seen Observation) {
	if r.term != seen.Election.Term {
		r.term, r.loaded = seen.Election.Term, false // another leader may have stored the document since
	}
	err := r.observe(ctx, &seen)
	switch code := session.CodeOf(err); {
	case err == nil:
		r.failing = false
	case code == session.CodeVersionConflict, code == session.CodeOutcomeUnknown:
		r.loaded = false
	case code == session.CodeNoLeader, code == session.CodeUpgradePending, r.failing, ctx.Err() != nil:
	default:
		r.log.Warn("the timeline could not be stored: trying again", "error", err)
		r.failing = true
	}
}

func (r *Recorder) observe(ctx context.Context, seen *Observation) error {
	if !r.loaded {
		if err := r.load(ctx); err != nil {
			return err
		}
	}
	latest, err := r.store.ListAudit(ctx, session.ListAudit{After: session.AuditAfter(seen.At.Add(-explains)), Limit: session.MaxEventLimit})
	if err != nil {
		return err
	}
	seen.Audit = latest.Entries
	r.record.observe(seen)
	text, err := r.record.encode()
	if err != nil || bytes.Equal(text, r.stored) || seen.At.Before(r.next) {
		return err
	}
	revision, err := r.store.PutDocument(ctx, session.PutDocument{Name: documentName, Value: text, IfRevision: r.revision, WithLowDisk: true})
	if err != nil {
		return err
	}
	r.stored, r.revision = text, revision
	r.next = seen.At.Add(time.Duration(len(text)) * time.Second / savedBytesPerSecond)
	return nil
}

// load reads the document. The record then has the status that the last leader has compared.
func (r *Recorder) load(ctx context.Context) error {
	d, err := r.store.Document(ctx, documentName, session.Consistency{Strong: true})
	if err != nil {
		return err
	}
	if r.record, err = documents.Decode[record](d); err != nil {
		return err
	}
	r.loaded, r.stored, r.revision = true, d.Value, d.Revision
	return nil
}

// List returns the events since the given time from this node's copy, so it works without a leader. At most "limit" events
// are listed.
func (r *Recorder) List(ctx context.Context, since time.Time, limit int) (Page, error) {
	d, err := r.store.LocalDocument(documentName)
	if err != nil {
		return Page{}, err
	}
	stored, err := documents.Decode[record](d)
	if err != nil {
		return Page{}, err
	}
	p := stored.page(since.UnixMilli(), limit)
	if outage := r.leaderless(ctx); outage != nil {
		// No leader can record that there is none.
		p.Events = slices.Insert(p.Events, 0, View{
			At: session.FromStd(outage.Since), Kind: KindDown, Level: LevelFail, Count: 1, Text: outage.text(),
		})
		p.Events = p.Events[:min(len(p.Events), limit)]
	}
	return p, nil
}
