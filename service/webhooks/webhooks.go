// Package webhooks delivers session events to the HTTP endpoints that operators have configured, as the Standard Webhooks
// specification describes: https://www.standardwebhooks.com.
//
// The leader delivers. Each webhook has a worker, which reads the event log from the webhook's own position and stores its
// progress in a replicated document. So the next leader continues without a gap, and may repeat the events of the last
// second.
//
//	Engine     starts and stops the workers           webhooks.go; operators' changes: manage.go
//	worker     decides what to send, and when         worker.go, queue.go, people.go, schedule.go
//	progress   what is stored                         record.go, progress.go; what operators see of it: status.go
//	sender     sends one request                      sender.go, address.go, secret.go, message.go
//
// The package knows neither the routes of the API nor how documents are replicated.
package webhooks

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/service/documents"
	"github.com/holdfastdb/holdfast/session"
)

// Limits.
const (
	MaxWebhooks         = 32
	MaxURLBytes         = 2048
	MaxDescriptionBytes = 256
	maxFailed           = 1000 // events in a dead-letter list
	maxRepeated         = 100  // events of that list that are delivered again at the same time
)

// Events is the event log.
type Events interface {
	ListEvents(ctx context.Context, q session.ListEvents) (session.EventPage, error)
	// Event returns nil if the event is neither in the log nor in a user's history.
	Event(id session.EventID) (*session.Event, error)
	Index() session.Index
}

// Documents stores the configuration and the progress.
type Documents interface {
	documents.Store
	// Documents returns all documents whose names begin with the prefix.
	Documents(ctx context.Context, prefix string, at session.Consistency) ([]session.Document, error)
}

// Config configures an Engine. Everything is required, except for Allow, Logger and Network.
type Config struct {
	Events    Events
	Documents Documents
	SealKeys  func() [][]byte // the cluster's keys for secrets, the newest first
	Leading   func() bool     // reports whether this node leads
	// Keys returns the limits of the service keys, which decide who is who.
	Keys func() session.KeyLimits
	// Cluster returns the id of the log's cluster. Unlike the one in an index, it does not change after a restore.
	Cluster func() uint64
	// NamedAfter returns the log index after which the ids of messages begin with the cluster, or 0 if they do not yet.
	NamedAfter func() uint64
	// Allow lists address ranges to which webhooks may connect besides public unicast addresses, also without TLS.
	Allow   []netip.Prefix
	Logger  *slog.Logger // optional
	Network *Network     // default: the system's resolver, and TCP

	lookInterval time.Duration // default: lookInterval; tests of long times use a longer one
}

// Engine delivers events while its node leads. Operators can configure webhooks on any node.
type Engine struct {
	cfg    Config
	totals totals
	stop   func()
	done   sync.WaitGroup

	revisions map[string]uint64 // of all webhooks at the last update

	mu      sync.Mutex
	workers map[string]*running // only the goroutine of supervise changes it
}

// running is the worker of one webhook.
type running struct {
	revision uint64 // of the configuration
	state    workerState
	cancel   func()
	ended    chan struct{}
}

type totals struct{ delivered, failed, givenUp atomic.Uint64 }

// Figures are the figures of this node for the metrics.
type Figures struct {
	Delivered, Failed, GivenUp uint64 // since the process started
	Webhooks                   int    // webhooks that this node serves now
	Down                       int    // those whose receivers fail as a whole
	Waiting                    int64  // users whose events wait
	Oldest                     time.Duration
}

// Open starts an Engine.
func Open(cfg Config) *Engine {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.Network == nil {
		network := realNetwork()
		cfg.Network = &network
	}
	if cfg.lookInterval == 0 {
		cfg.lookInterval = lookInterval
	}
	ctx, cancel := context.WithCancel(context.Background())
	e := &Engine{cfg: cfg, stop: cancel, workers: make(map[string]*running)}
	e.done.Go(func() { e.supervise(ctx) })
	return e
}

// Close ends all deliveries, and waits until the progress is stored or a second has passed.
func (e *Engine) Close() error {
	e.stop()
	e.done.Wait()
	return nil
}

// supervise runs a worker for each enabled webhook while this node leads. It notices a change of the leader or of a webhook
// within half a second.
func (e *Engine) supervise(ctx context.Context) {
	ticker := time.NewTicker(2 * e.cfg.lookInterval)
	defer ticker.Stop()
	leading, sealedWith := false, []byte(nil)
	for ctx.Err() == nil {
		was := leading
		if leading = e.cfg.Leading(); leading {
			err := e.update(ctx, !was)
			if keys := e.cfg.SealKeys(); err == nil && len(keys) > 0 && !bytes.Equal(keys[0], sealedWith) {
				if err = e.reseal(ctx, keys[:1]); err == nil {
					sealedWith = bytes.Clone(keys[0])
				}
			}
			if err != nil && ctx.Err() == nil {
				e.cfg.Logger.Debug("the webhooks could not be read", "error", err)
				leading = false // the next attempt looks for leftovers again
			}
		} else {
			e.stopWorkers(func(string, *running) bool { return true })
		}
		select {
		case <-ctx.Done():
		case <-ticker.C:
		}
	}
	e.stopWorkers(func(string, *running) bool { return true })
}

// update starts and stops workers, so that there is one for each enabled webhook with its present configuration.
func (e *Engine) update(ctx context.Context, first bool) error {
	stored, err := e.cfg.Documents.Documents(ctx, configPrefix, session.Consistency{Strong: first})
	if err != nil {
		return err
	}
	hooks, revisions := make(map[string]*record), make(map[string]uint64)
	for _, d := range stored {
		hook, err := documents.Decode[record](d)
		if err != nil {
			return err
		}
		id := strings.TrimPrefix(d.Name, configPrefix)
		if revisions[id] = d.Revision; hook.Enabled && !e.isForeign(&hook) {
			hooks[id] = &hook
		}
	}
	e.stopWorkers(func(id string, r *running) bool { return hooks[id] == nil || revisions[id] != r.revision })
	for id, hook := range hooks {
		if e.workers[id] == nil {
			e.start(ctx, id, hook, revisions[id])
		}
	}
	if !first && maps.Equal(revisions, e.revisions) {
		return nil
	}
	e.revisions = revisions
	return e.removeLeftovers(ctx) // last, because it fails while the disk is low
}

// removeLeftovers deletes the progress and the failed events of webhooks that no longer exist.
func (e *Engine) removeLeftovers(ctx context.Context) error {
	for _, prefix := range []string{progressPrefix, failedPrefix} {
		stored, err := e.cfg.Documents.Documents(ctx, prefix, session.Consistency{})
		if err != nil {
			return err
		}
		for _, d := range stored {
			hook, err := e.cfg.Documents.Document(ctx, configPrefix+strings.TrimPrefix(d.Name, prefix), session.Consistency{})
			if err == nil && hook.Revision == 0 {
				_, err = e.cfg.Documents.PutDocument(ctx, session.PutDocument{Name: d.Name, IfRevision: d.Revision})
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (e *Engine) start(ctx context.Context, id string, hook *record, revision uint64) {
	ctx, cancel := context.WithCancel(ctx)
	r := &running{revision: revision, cancel: cancel, ended: make(chan struct{})}
	e.mu.Lock()
	e.workers[id] = r
	e.mu.Unlock()
	go func() {
		defer close(r.ended)
		e.deliver(ctx, id, hook, &r.state)
	}()
}

// deliver runs a worker until ctx ends or the receiver wants no more. If the worker fails, a new one continues from the
// stored progress.
func (e *Engine) deliver(ctx context.Context, id string, hook *record, state *workerState) {
	log := e.cfg.Logger
	for ctx.Err() == nil {
		if _, err := hook.opened(e.cfg.SealKeys(), id, time.Now()); err != nil {
			log.Error("a webhook delivers nothing", "webhook", id, "error", err)
			sleepFor(ctx, time.Minute) // a reload may bring the cluster key back
			continue
		}
		sender := newSender(hook.URL, *e.cfg.Network, e.cfg.Allow)
		w := &worker{
			id: id, hook: hook, events: e.cfg.Events, documents: e.cfg.Documents, sender: sender, log: log, totals: &e.totals, state: state, interval: e.cfg.lookInterval, namedAfter: e.cfg.NamedAfter,
			keys: e.cfg.Keys,
			secrets: func() []secret {
				secrets, _ := hook.opened(e.cfg.SealKeys(), id, time.Now())
				return secrets
			},
		}
		err := w.run(ctx)
		sender.close()
		switch {
		case errors.Is(err, errGone):
			_, err = e.change(ctx, id, func(stored *record) error {
				if stored.URL == hook.URL {
					log.Warn("a webhook was disabled", "webhook", id, "reason", errGone)
					stored.Enabled, stored.Reason = false, errGone.Error()
				}
				return nil
			})
			if err == nil || errors.Is(err, session.ErrNotFound) {
				return
			}
		case err == nil || ctx.Err() != nil:
			return
		}
		log.Info("a webhook continues from its stored progress", "webhook", id, "error", err)
		sleepFor(ctx, time.Second)
	}
}

func sleepFor(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// stopWorkers stops the selected workers and waits for them.
func (e *Engine) stopWorkers(selected func(id string, r *running) bool) {
	var stopped []*running
	for id, r := range e.workers {
		if selected(id, r) {
			r.cancel()
			stopped = append(stopped, r)
			e.mu.Lock()
			delete(e.workers, id)
			e.mu.Unlock()
		}
	}
	for _, r := range stopped {
		<-r.ended
	}
}

// Figures returns the present figures.
func (e *Engine) Figures() Figures {
	f := Figures{Delivered: e.totals.delivered.Load(), Failed: e.totals.failed.Load(), GivenUp: e.totals.givenUp.Load()}
	e.mu.Lock()
	defer e.mu.Unlock()
	f.Webhooks = len(e.workers)
	for _, r := range e.workers {
		f.Waiting += r.state.waiting.Load()
		if r.state.down.Load() {
			f.Down++
		}
		if at := r.state.oldest.Load(); at != 0 {
			f.Oldest = max(f.Oldest, time.Since(time.UnixMilli(at)))
		}
	}
	return f
}

// Behind reports whether a webhook with a working receiver has events left to read.
func (e *Engine) Behind() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, r := range e.workers {
		if r.state.behind.Load() {
			return true
		}
	}
	return false
}

// PrepareKeyRemoval makes sure that the secrets can be read after a cluster key was removed. The argument holds the keys
// for secrets that remain. If it returns an error, the old key must not be removed yet.
func (e *Engine) PrepareKeyRemoval(remaining [][]byte) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if err := e.reseal(ctx, remaining); err != nil {
		return fmt.Errorf("the secrets of webhooks are still encrypted with the old cluster key, try again: %w", err)
	}
	return nil
}

// reseal encrypts secrets with the first of the given keys, unless they are encrypted with one of them already. It leaves
// out the secrets that no key of this node opens: those are lost already.
func (e *Engine) reseal(ctx context.Context, keys [][]byte) error {
	if len(keys) == 0 {
		return nil
	}
	stored, err := e.cfg.Documents.Documents(ctx, configPrefix, session.Consistency{})
	if err != nil {
		return err
	}
	for _, d := range stored {
		hook, err := documents.Decode[record](d)
		if err != nil {
			return err
		}
		id := strings.TrimPrefix(d.Name, configPrefix)
		if changed, err := e.resealed(&hook, id, keys); err != nil {
			return err
		} else if !changed {
			continue
		}
		_, err = e.change(ctx, id, func(hook *record) error {
			_, err := e.resealed(hook, id, keys)
			return err
		})
		if err != nil && !errors.Is(err, session.ErrNotFound) {
			return err
		}
	}
	return nil
}

// resealed encrypts the secrets of one webhook as reseal does, and reports whether it has changed the record.
func (e *Engine) resealed(hook *record, id string, keys [][]byte) (changed bool, err error) {
	secrets := []*[]byte{&hook.Secret, &hook.Former}
	for i := range hook.Older {
		secrets = append(secrets, &hook.Older[i].Secret)
	}
	for _, sealed := range secrets {
		if _, err := openSecret(keys, id, *sealed); err == nil || len(*sealed) == 0 {
			continue
		}
		s, err := openSecret(e.cfg.SealKeys(), id, *sealed)
		if err != nil {
			continue
		}
		if *sealed, err = s.seal(keys[0], id); err != nil {
			return false, err
		}
		changed = true
	}
	return changed, nil
}
