package node

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/lifecycle"
	"github.com/holdfastdb/holdfast/server/health"
	"github.com/holdfastdb/holdfast/server/peers"
	"github.com/holdfastdb/holdfast/service"
	"github.com/holdfastdb/holdfast/service/figures"
	"github.com/holdfastdb/holdfast/service/timeline"
)

// details returns what this node reports about itself to the other nodes.
func (s *Server) details() clusterstatus.Details {
	counters := s.requests.Counters()
	if stats, err := s.machine.Stats(); err == nil {
		counters.Sessions, counters.Created, counters.Ended, counters.Expired = stats.Sessions, stats.Created, stats.Revoked, stats.Expired
	}
	d := clusterstatus.Details{
		DiskLow: s.disk.Low(), StorageLost: s.storage.Lost(), Archive: s.schedule.Status(), Counters: &counters, Runtime: runtimeOnce(),
	}
	if found := s.problems.Load(); found != nil {
		d.Findings = *found
	}
	d.Findings = slices.Concat(d.Findings, s.notices.findings(time.Now()), s.logged.Findings(time.Now()), s.schedule.Findings())
	if f := s.room.Measure(); f.Size > 0 && f.Free < f.Needed() && !d.DiskLow {
		d.Findings = append(d.Findings, health.LittleRoom(f.Free, f.Needed()))
	}
	select {
	case <-s.listening:
		d.Findings = slices.Concat(d.Findings, s.logoutsInVain(), s.redisFindings())
		if ended, lasted, ok := s.sessions.LastStall(); ok {
			until := s.node.Now() - time.Since(ended).Milliseconds()
			d.Frozen = &clusterstatus.Gap{From: until - lasted.Milliseconds(), Until: until}
		}
	default: // other nodes may ask before all parts are open
	}
	return d
}

// logoutsInVain returns a finding for each login issuer whose logouts end no sessions. Package service has logged it.
func (s *Server) logoutsInVain() (found []health.Finding) {
	for _, issuer := range s.sessions.LogoutsInVain() {
		found = append(found, health.Warning("logouts", service.LogoutsInVainRemedy,
			"back-channel logouts of %s end no sessions: they name a sid, and its sessions have none", issuer))
	}
	return found
}

var runtimeOnce = sync.OnceValue(health.Runtime)

func (s *Server) openObserver() {
	opened := time.Now()
	leaderless := func(ctx context.Context) *timeline.Outage {
		if _, known := s.node.Leader(); known || s.node.Ready() == nil {
			return nil // if there is none and the node is ready, an election is in progress
		}
		outage := &timeline.Outage{Since: time.Now().Add(-min(s.node.FreshAge(), time.Since(opened)))}
		status, _ := s.node.Status(ctx) // it fails only if the node is stopping
		for _, m := range status.Members {
			if m.State == clusterstatus.StateDown {
				outage.Down = append(outage.Down, m.ID)
			}
		}
		return outage
	}
	s.timeline = timeline.New(s.features.Admin, leaderless, s.log.With("component", "timeline"))
}

// observe asks all members for their status every two seconds. On the leader, it records what has happened in the timeline.
// On a node with a console, it adds the figures for the charts. Other nodes do nothing.
func (s *Server) observe(ctx context.Context) {
	attempts := extendAttempts
	for lifecycle.Pause(ctx, untilStep(time.Now())) {
		if s.figures == nil && !s.node.Leading() {
			continue
		}
		at := time.Now()
		status, err := s.node.Status(ctx)
		if err != nil {
			continue // the node is stopping
		}
		if s.figures != nil {
			s.figures.Add(at, status)
			if attempts--; attempts >= 0 && s.extendFigures(ctx, status) {
				attempts = 0
			}
		}
		if e, ok := s.node.Election(); ok && s.node.Now() != 0 {
			s.record(ctx, status, timeline.Election{Term: e.Term, At: e.At, Former: e.Former, HandedOver: e.HandedOver, Pause: e.Pause})
		}
	}
}

// extendAttempts is how many times a node that has started asks for the figures from before. Other nodes may start later.
const extendAttempts = 15

// extendFigures asks the other members for the figures from before this node started, so that the charts of a page that this
// node serves begin as early as those of the others. It reports whether a member had any.
func (s *Server) extendFigures(ctx context.Context, status clusterstatus.Status) (extended bool) {
	ctx, cancel := context.WithTimeout(ctx, figures.Step/2)
	defer cancel()
	for _, m := range status.Members {
		if m.ID == s.cfg.NodeID || m.State == clusterstatus.StateDown {
			continue
		}
		points, err := peers.Ask[[]figures.Point](ctx, s.node, m.ID, peers.Figures, nil)
		if err != nil || len(points) == 0 {
			continue // it has no console, or does not respond
		}
		s.figures.Extend(points)
		extended = true // go on: others may have started earlier
	}
	return extended
}

// untilStep returns the time until the next point of the charts. All nodes take them at the same times, so a page can
// continue with the points of another node.
func untilStep(now time.Time) time.Duration {
	return now.Truncate(figures.Step).Add(figures.Step).Sub(now)
}

// record must not take longer than a step, so that the charts have no gap while there is no majority.
func (s *Server) record(ctx context.Context, status clusterstatus.Status, e timeline.Election) {
	ctx, cancel := context.WithTimeout(ctx, figures.Step/2)
	defer cancel()
	s.timeline.Observe(ctx, timeline.Observation{At: time.UnixMilli(s.node.Now()), Status: status, Election: e})
}
