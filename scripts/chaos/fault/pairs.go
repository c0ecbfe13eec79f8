package fault

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
	"github.com/holdfastdb/holdfast/internal/testing/chaos/traffic"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/scripts/chaos/world"
)

const (
	// warmUp is how long a condition lasts before the loss, so that the nodes have written under it.
	warmUp = 4 * time.Second
	// promiseTime is how long the status may then take to promise something.
	promiseTime = 5 * time.Second
	// aim is how long logins may pause after a loss. Only the slowest disks and links have until giveUp.
	aim, giveUp = 10 * time.Second, time.Minute
	// steadyTime is how long logins must keep working, because a new leader can lose its lease right away.
	steadyTime = time.Second
)

// condition is the first fault of a pair. It lasts until logins work again after the second one.
type condition struct {
	name  string
	needs world.Means
	slow  slowdown
	// one and all are what the cluster must achieve with the condition on one node, and on all nodes.
	one, all demand
}

type demand struct {
	within time.Duration
	mayLag bool // the affected nodes may fall behind, so the status needn't promise anything
}

func conditions() []condition {
	full, mayLag, beyond := demand{aim, false}, demand{aim, true}, demand{giveUp, true}
	return []condition{
		{"disk-50ms", world.Tracer, slowSyncs("", 50*time.Millisecond), full, full},
		{"disk-120ms", world.Tracer, slowSyncs("", 120*time.Millisecond), full, full},
		{"disk-300ms", world.Tracer, slowSyncs("", 300*time.Millisecond), beyond, full},
		{"disk-1s", world.Tracer, slowSyncs("", time.Second), beyond, beyond},
		// These writes fill up to half of the leader's link. In an overload, logins would fail even without a loss.
		{"link-100k", world.Hosts, narrowLinks(100_000, 6), full, full},
		{"link-30k", world.Hosts, narrowLinks(30_000, 1), mayLag, beyond},
		{"far", world.Hosts, distance, full, full},
		{"cpu-20", 0, throttle(20*time.Millisecond, 80*time.Millisecond), full, full},
		{"cpu-2", 0, throttle(5*time.Millisecond, 245*time.Millisecond), mayLag, mayLag},
		{"snapshot", world.Tracer, takeSnapshots, full, full},
		{"backup", 0, takeBackups, full, full},
	}
}

// loss is the second fault of a pair. Its function returns once the node is gone, and the node stays gone until the fault is undone.
type loss struct {
	name   string
	leader bool
	lose   func(s *Injection, ctx context.Context, node int) error
}

func losses() []loss {
	kill := func(s *Injection, _ context.Context, node int) error { s.kill(node); return nil }
	freeze := func(s *Injection, _ context.Context, node int) error { return s.pause(node) }
	return []loss{
		{"kill-leader", true, kill},
		{"stop-leader", true, (*Injection).stop},
		{"freeze-leader", true, freeze},
		{"transfer-leader", true, (*Injection).transfer},
		{"kill-follower", false, kill},
		{"stop-follower", false, (*Injection).stop},
		{"freeze-follower", false, freeze},
	}
}

// pairRows returns each condition on the leader, on a follower, and on all nodes, followed by each loss.
func pairRows() (rows []Row) {
	for _, c := range conditions() {
		for _, place := range []struct {
			name   string
			demand demand
			nodes  func(*Injection) []int
		}{
			{"leader", c.one, func(s *Injection) []int { return []int{s.leader} }},
			{"follower", c.one, func(s *Injection) []int { return s.followers()[:1] }},
			{"all", c.all, (*Injection).all},
		} {
			for _, l := range losses() {
				rows = append(rows, Row{
					Name: c.name + "-" + place.name + "+" + l.name, Needs: c.needs,
					inject: func(ctx context.Context, s *Injection) error {
						return s.pair(ctx, c.slow, place.nodes(s), place.demand, l)
					},
				})
			}
		}
	}
	return rows
}

// IsPair reports whether the fault is a condition followed by a loss.
func (r Row) IsPair() bool { return strings.Contains(r.Name, "+") }

// pair slows nodes down, asks the status for its promise, loses a node, and measures how long logins pause. Package check judges the result.
func (s *Injection) pair(ctx context.Context, slow slowdown, slowed []int, d demand, l loss) error {
	s.addHit(s.all()...)
	var seen logins
	s.inBackground(ctx, func(ctx context.Context) { seen.send(ctx, s.World) })
	if err := slow(ctx, s, slowed...); err != nil {
		return err
	}
	if err := harness.Pause(ctx, warmUp); err != nil {
		return err
	}
	result := history.Survival{Within: d.within}
	var status clusterstatus.Status
	unpromised := harness.Poll(ctx, promiseTime, func() (err error) {
		status, err = s.promise(ctx)
		result.Excused = d.mayLag && blamesOnly(status, s.Nodes, slowed)
		if err != nil && result.Excused && status.Leader != "" {
			return harness.Permanent{Err: err}
		}
		return err
	})
	if unpromised != nil {
		result.NoPromise = unpromised.Error()
	}
	if leader := slices.IndexFunc(s.Nodes, func(n *harness.Node) bool { return n.ID == status.Leader }); leader >= 0 {
		s.leader = leader // a slow leader may have handed over
	}
	node := s.leader
	if !l.leader { // lose a healthy follower if there is one, so that the majority needs the slow node
		followers := s.followers()
		node = followers[max(0, slices.IndexFunc(followers, func(n int) bool { return !slices.Contains(slowed, n) }))]
	}

	began, conditionUndos := s.Now(), len(s.undo)
	waiting, cancel := context.WithTimeout(ctx, giveUp)
	defer cancel()
	if err := l.lose(s, waiting, node); errors.Is(err, errNotTransferred) {
		result.NotLost = err.Error()
	} else if err != nil {
		s.addProof("%v", err) // the loss has happened, even if the shutdown or the request failed
	}
	// The condition ends first, because it would resume a frozen node, and would wait for a restarted one to end.
	s.undo = slices.Concat(s.undo[conditionUndos:], s.undo[:conditionUndos])
	result.Recovered = seen.await(waiting, s.Now()) == nil
	result.From, result.To = seen.longestPause(began, s.Now())
	s.survival = &result
	return ctx.Err()
}

// promise returns the status, and an error unless it promises that the cluster survives the loss of a node.
func (s *Injection) promise(ctx context.Context) (clusterstatus.Status, error) {
	status, err := s.Status(ctx, s.Nodes[s.LastLeader()])
	if err != nil || status.Leader != "" && status.FailureTolerance > 0 {
		return status, err
	}
	why := "the status promises nothing"
	for _, m := range status.Members {
		if !m.Healthy {
			why += fmt.Sprintf("; %s: %s", m.ID, m.Detail)
		}
	}
	return status, errors.New(why)
}

// blamesOnly reports whether the status finds a member unhealthy, and all unhealthy ones are among the given nodes.
func blamesOnly(status clusterstatus.Status, nodes []*harness.Node, slowed []int) (blames bool) {
	for _, m := range status.Members {
		if !m.Healthy && !slices.ContainsFunc(slowed, func(n int) bool { return nodes[n].ID == m.ID }) {
			return false
		}
		blames = blames || !m.Healthy
	}
	return blames
}

var errNotTransferred = errors.New("the leadership didn't move")

// transfer asks the leader to hand over, and waits for the election. That can succeed even if the request has timed out.
func (s *Injection) transfer(ctx context.Context, leader int) error {
	before := s.Elections()
	failure := s.Transfer(ctx, s.Nodes[leader], "")
	responded := time.Now()
	err := harness.Poll(ctx, giveUp, func() error {
		switch {
		case s.Elections() > before:
			return nil
		case failure != nil && time.Since(responded) > aim && s.Nodes[leader].Responds(ctx, "/leaderz") == nil:
			return harness.Permanent{Err: failure}
		}
		return errors.New("no node was elected")
	})
	s.addProof("%s was asked to hand over, and %s was elected last", s.id(leader), s.id(s.LastLeader()))
	if err != nil {
		return fmt.Errorf("%w: %w", errNotTransferred, err)
	}
	return failure
}

// takeSnapshots keeps a snapshot in progress on each node. The writes make one due every second, and slow syncs of the table make it last longer.
func takeSnapshots(ctx context.Context, s *Injection, nodes ...int) error {
	s.inBackground(ctx, func(ctx context.Context) { load{perSecond: 20, bytes: 16_000}.send(ctx, s.Plain(), func() {}) })
	if err := slowSyncs(tableFile, 600*time.Millisecond)(ctx, s, nodes...); err != nil {
		return err
	}
	return s.awaitLog(ctx, nodes[0], "starting snapshot")
}

// takeBackups keeps a backup in progress on each node, by downloading one after the other.
func takeBackups(ctx context.Context, s *Injection, nodes ...int) error {
	s.inBackground(ctx, func(ctx context.Context) {
		load{atOnce: 50, perSecond: 1, bytes: 64_000}.send(ctx, s.Plain(), func() {})
	})
	for _, n := range nodes {
		backups := 0
		s.onUndo(func() error {
			if backups == 0 {
				return fmt.Errorf("%s made no backup", s.id(n))
			}
			s.addProof("%s made %d backups", s.id(n), backups)
			return nil
		})
		s.inBackground(ctx, func(ctx context.Context) {
			for ctx.Err() == nil {
				if s.Operate(ctx, s.Nodes[n], http.MethodGet, "/cluster/snapshot/") == nil {
					backups++
				} else {
					_ = harness.Pause(ctx, 100*time.Millisecond) // the node may be lost
				}
			}
		})
	}
	return nil
}

// logins holds the successful logins of users who arrive ten times a second, at any node.
type logins struct {
	mu    sync.Mutex
	spans []Span // sorted by their end
}

func (l *logins) send(ctx context.Context, w *world.World) {
	var users sync.WaitGroup
	defer users.Wait()
	for harness.Pause(ctx, 100*time.Millisecond) == nil {
		users.Go(func() {
			began := w.Now()
			a, _ := w.Plain().Do(ctx, traffic.Request{Kind: history.Create, Idle: time.Minute, Once: fmt.Sprint("login-", began.Nanoseconds())})
			l.mu.Lock()
			defer l.mu.Unlock()
			if a.Outcome == history.OK {
				l.spans = append(l.spans, Span{From: began, To: w.Now()})
			}
		})
	}
}

// ends returns when the logins succeeded that began after the given time.
func (l *logins) ends(after time.Duration) (ends []time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, login := range l.spans {
		if login.From >= after {
			ends = append(ends, login.To)
		}
	}
	return ends
}

// await waits for a login that began after the given time, and for another one that began steadyTime after that one's success.
func (l *logins) await(ctx context.Context, after time.Duration) error {
	return harness.Poll(ctx, giveUp, func() error {
		if first := l.ends(after); len(first) == 0 || len(l.ends(first[0]+steadyTime)) == 0 {
			return errors.New("logins fail")
		}
		return nil
	})
}

// longestPause returns the longest part of a period in which no login succeeded. Logins that began before the period don't count.
func (l *logins) longestPause(began, ended time.Duration) (from, to time.Duration) {
	last := began
	for _, end := range append(l.ends(began), ended) {
		if end-last > to-from {
			from, to = last, end
		}
		last = end
	}
	return from, to
}
