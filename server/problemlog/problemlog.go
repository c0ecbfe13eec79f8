// Package problemlog sits in front of a node's log. It writes a warning or error that repeats only once, and turns those that
// last into findings, so that holdfast doctor shows what would otherwise be only in the log.
//
// A message with a request_id is about one request, so it's always written and never a finding. A problem that is logged once and
// stays until a restart says so with the attribute "until".
package problemlog

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/server/health"
)

const (
	// quiet is how long a message must stay away before it's written again.
	quiet = 90 * time.Second
	// lasting is how long a message must repeat before it becomes a finding.
	lasting = time.Minute
	// maxProblems limits the messages that are remembered. Further ones are written every time.
	maxProblems = 256
	// maxFindings limits the findings of one node.
	maxFindings = 16
)

// Handler is a slog.Handler.
type Handler struct {
	next     slog.Handler
	attrs    []slog.Attr
	problems *problems
}

type problems struct {
	mu    sync.Mutex
	byKey map[string]*problem
}

type problem struct {
	message, component, details, remedy string
	first, last                         time.Time
	pause                               time.Duration // between the last two that had no news between them
	untilRestart                        bool
	isNews                              bool // its component has logged something else since, perhaps that the problem was solved
}

// New returns a handler that writes to next.
func New(next slog.Handler) *Handler {
	return &Handler{next: next, problems: &problems{byKey: make(map[string]*problem)}}
}

// Enabled implements slog.Handler. Findings don't depend on --log-level.
func (h *Handler) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn || h.next.Enabled(ctx, level)
}

// WithAttrs implements slog.Handler.
func (h *Handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &Handler{h.next.WithAttrs(attrs), slices.Concat(h.attrs, attrs), h.problems}
}

// WithGroup implements slog.Handler.
func (h *Handler) WithGroup(name string) slog.Handler {
	return &Handler{h.next.WithGroup(name), h.attrs, h.problems}
}

// Handle implements slog.Handler.
func (h *Handler) Handle(ctx context.Context, r slog.Record) error {
	if r.Level >= slog.LevelInfo && h.repeats(&r) || !h.next.Enabled(ctx, r.Level) {
		return nil
	}
	return h.next.Handle(ctx, r)
}

// numbers matches what varies between the errors of one problem, such as ports and durations.
var numbers = regexp.MustCompile(`\b[0-9][0-9.]*`)

// repeats records a message, and reports whether the log already has it.
func (h *Handler) repeats(r *slog.Record) bool {
	p, ofRequest := &problem{message: r.Message, first: r.Time, last: r.Time}, false
	each := func(visit func(slog.Attr)) {
		for _, a := range h.attrs {
			visit(a)
		}
		r.Attrs(func(a slog.Attr) bool { visit(a); return true })
	}
	each(func(a slog.Attr) {
		if ofRequest = ofRequest || a.Key == "request_id"; a.Key == "component" {
			p.component = a.Value.String()
		}
	})
	switch {
	case ofRequest:
		return false
	case r.Level < slog.LevelWarn:
		h.problems.interrupt(p.component)
		return false
	}
	key := p.component + " " + r.Message
	each(func(a slog.Attr) {
		switch text, kind := a.Value.String(), a.Value.Kind(); {
		case a.Key == "until":
			p.untilRestart = true
		case a.Key == "do" || a.Key == "remedy":
			p.remedy = text
		case a.Key != "component" && (kind == slog.KindString || kind == slog.KindAny):
			if p.details += " " + a.Key + "=" + strconv.Quote(text); a.Key == "error" || a.Key == "reason" {
				text = numbers.ReplaceAllString(text, "")
			}
			key += " " + text
		}
	})
	return h.problems.add(key, p)
}

func (ps *problems) interrupt(component string) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for _, p := range ps.byKey {
		p.isNews = p.isNews || p.component == component
	}
}

func (ps *problems) add(key string, p *problem) (repeats bool) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	maps.DeleteFunc(ps.byKey, func(_ string, old *problem) bool { return !old.untilRestart && p.last.Sub(old.last) > quiet })
	before := ps.byKey[key]
	if before != nil {
		p.follow(before)
	}
	if before != nil || len(ps.byKey) < maxProblems {
		ps.byKey[key] = p
	}
	return before != nil && !before.isNews
}

// follow continues the earlier problem, unless the same message only comes from another outage.
func (p *problem) follow(before *problem) {
	p.pause = p.last.Sub(before.last)
	if p.untilRestart || p.pause < lasting/2 || !before.isOverdue(p.last) {
		p.first = before.first
	}
	if before.isNews { // "not ready" after "ready again" doesn't say when to expect the next one
		p.pause = before.pause
	}
}

// isOverdue reports whether the next message should have come by now.
func (p *problem) isOverdue(now time.Time) bool { return now.Sub(p.last) > 2*p.pause+2*time.Second }

// isOfLibrary reports whether Raft or memberlist complains, usually about another node, whose status already shows the problem.
func (p *problem) isOfLibrary() bool {
	return strings.HasPrefix(p.component, "raft") || p.message == "gossip"
}

// Findings returns the problems that have lasted, and whose next message isn't overdue.
func (h *Handler) Findings(now time.Time) (found []health.Finding) {
	h.problems.mu.Lock()
	defer h.problems.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(h.problems.byKey)) {
		p := h.problems.byKey[key]
		goesOn := p.last.Sub(p.first) >= lasting && p.pause > 0 && !p.isOverdue(now)
		if (goesOn || p.untilRestart) && !p.isOfLibrary() && len(found) < maxFindings {
			found = append(found, health.Warning("log", cmp.Or(p.remedy, "remove the cause; this node's log may say more"),
				"since %s: %s%s", p.first.UTC().Format(time.RFC3339), p.message, p.details))
		}
	}
	return found
}
