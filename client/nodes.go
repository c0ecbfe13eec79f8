package holdfast

import (
	"cmp"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"
)

const defaultAddress = "http://127.0.0.1:8080"

const (
	// retryNodeAfter is the time from a node's failure until the client checks whether the node is ready again.
	retryNodeAfter = time.Second
	// A process leaves a node whose answers take slowAnswer twice within slowMemory. One slow answer may be an election.
	slowAnswer = 250 * time.Millisecond
	slowMemory = 5 * time.Minute
	// An attempt is overdue after overdueTime. If the caller cancels it then, the node counts as failed.
	overdueTime = time.Second
	// A node that has sent nothing for probeTime gets a probe. It's silent if it then sends nothing for as long again.
	probeTime = 500 * time.Millisecond
	// While all nodes are busy, a process retries one save per turnTime. Each quick save earns quickTurns more retries.
	turnTime   = 500 * time.Millisecond
	quickTurns = 4
	// warningInterval is the minimum time between two warnings that no node answers.
	warningInterval = time.Minute
)

// nodes chooses the node for each call. Each process prefers one node, chosen at random, so that the processes use
// different nodes. A failed node is skipped until it reports that it is ready. A slow node may well be ready, so it becomes
// the last choice for slowMemory instead.
type nodes struct {
	mu     sync.Mutex
	all    []*node // the preferred node first
	closed bool
	fault  error     // of the latest failure; nil after an answer
	warned time.Time // when reportSilence last logged a warning
	earned int64     // the retries that successful saves have earned since a save was last overdue
	turn   time.Time // when a retry last took a turn
	paces  [kinds]pace

	checks sync.WaitGroup
}

// pace is what the process knows about the speed of one kind of request.
type pace struct {
	quick   time.Time // when the last quick success ended
	scouted bool      // an attempt has been overdue since then
}

type node struct {
	url    string
	failed time.Time // zero if the node is not known to have failed
	slow   time.Time // when its last slow attempt ended
	left   time.Time // when the process left it for being slow; zero after slowMemory
	heard  time.Time // when it last responded to anything
	probed time.Time // when it got a probe; zero if it has responded since
	asked  bool      // a readiness check is running
}

func newNodes(addresses []string) (*nodes, error) {
	n := &nodes{}
	for _, text := range addresses {
		address, err := parseAddress(text)
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(n.all, func(known *node) bool { return known.url == address }) {
			n.all = append(n.all, &node{url: address})
		}
	}
	home := rand.IntN(len(n.all))
	n.all = slices.Concat(n.all[home:], n.all[:home])
	return n, nil
}

// parseAddress parses an address: HOST:PORT, http://HOST:PORT or https://HOST.
func parseAddress(text string) (string, error) {
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	if !strings.Contains(text, "%25") {
		text = strings.Replace(text, "%", "%25", 1) // the zone of an IPv6 address, such as fe80::1%eth0
	}
	address, err := url.Parse(text)
	if err != nil || address.Scheme != "http" && address.Scheme != "https" || address.Host == "" || address.User != nil ||
		strings.Trim(address.Path, "/") != "" || address.RawQuery != "" {
		// Do not quote the invalid address: it may contain a password or a key.
		return "", errors.New("holdfast: an address must be HOST:PORT, http://HOST:PORT or https://HOST, without a path or a password")
	}
	return (&url.URL{Scheme: address.Scheme, Host: address.Host}).String(), nil
}

// next returns the first node that has neither failed nor been slow. If there is none, it returns the one whose trouble is the
// oldest, and prefers slow nodes to failed ones.
func (n *nodes) next() *node {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, node := range n.all {
		if !node.left.IsZero() && time.Since(node.left) >= slowMemory {
			node.left = time.Time{}
		}
	}
	return slices.MinFunc(n.all, func(a, b *node) int { return cmp.Or(a.failed.Compare(b.failed), a.left.Compare(b.left)) })
}

// haveSpare reports whether at least two nodes are not known to have failed.
func (n *nodes) haveSpare() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	working := 0
	for _, node := range n.all {
		if node.failed.IsZero() {
			working++
		}
	}
	return working > 1
}

// timed records the duration of an attempt that has just ended. Slow attempts that overlap count as one.
func (n *nodes) timed(node *node, k kind, began time.Time, succeeded bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	now, pace := time.Now(), &n.paces[k]
	switch {
	case k != kindSave:
	case now.Sub(began) >= overdueTime:
		n.earned = 0
	case succeeded && now.Sub(began) >= slowAnswer:
		n.earned++
	case succeeded:
		n.earned += quickTurns
	}
	if now.Sub(began) < slowAnswer {
		if succeeded {
			pace.quick, pace.scouted = now, false
		}
		return
	}
	if gap := began.Sub(node.slow); gap >= 0 && gap < slowMemory || now.Sub(began) >= overdueTime {
		node.left = now
	}
	node.slow = now
}

// shouldLeave reports whether a waiting attempt should be abandoned for another node. An abandoned write may still be
// executed, so abandoning every overdue attempt would multiply the load of a busy cluster. An overdue attempt leaves only if
// its node is silent, or if a later request of its kind was quick. Without such evidence, only the first leaves, as a scout.
func (n *nodes) shouldLeave(node *node, k kind, began time.Time, ready func(*node) bool) bool {
	silent := n.isSilent(node, ready)
	n.mu.Lock()
	defer n.mu.Unlock()
	if time.Since(began) < overdueTime {
		return false
	}
	node.left = time.Now() // new calls try another node, and so provide evidence
	pace := &n.paces[k]
	overtaken := pace.quick.Sub(began) >= 2*slowAnswer
	scout := !pace.scouted
	pace.scouted = true
	return silent || overtaken || scout
}

// isSilent reports whether a node has ignored a probe. It sends one if necessary.
func (n *nodes) isSilent(node *node, ready func(*node) bool) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if node.probed.IsZero() && time.Since(node.heard) >= probeTime {
		node.probed = time.Now()
		n.startCheck(node, ready)
	}
	return !node.probed.IsZero() && time.Since(node.probed) >= probeTime
}

// takeTurn reports whether a save may be retried now, after its node seemed busy. Retries take turns, so that they neither
// prolong an overload nor start the next one. After an election, each success earns more turns, which soon frees them all.
func (n *nodes) takeTurn() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.earned == 0 && time.Since(n.turn) < turnTime {
		return false
	}
	n.earned, n.turn = max(0, n.earned-1), time.Now()
	return true
}

// heard records that a node has sent a response, whatever its status.
func (n *nodes) heard(node *node) {
	n.mu.Lock()
	defer n.mu.Unlock()
	node.heard, node.probed = time.Now(), time.Time{}
}

func (n *nodes) answered(node *node) {
	n.mu.Lock()
	defer n.mu.Unlock()
	node.failed, n.fault = time.Time{}, nil
}

func (n *nodes) fail(node *node, fault error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	node.failed, n.fault = time.Now(), fault
}

// reportSilence logs a warning that a call gets no answer. During an outage many calls get none, so it logs only one
// warning per minute.
func (n *nodes) reportSilence() {
	n.mu.Lock()
	fault, repeated := n.fault, time.Since(n.warned) < warningInterval
	if !repeated {
		n.warned = time.Now()
	}
	n.mu.Unlock()
	if repeated {
		return
	}
	var addresses []string
	for _, node := range n.all {
		addresses = append(addresses, node.url)
	}
	about := []any{"addresses", strings.Join(addresses, ",")}
	if fault != nil {
		about = append(about, "error", fault)
	}
	slog.Warn("no response from Holdfast for a second", about...)
}

// checkFailed starts readiness checks for failed nodes, in the background. It is called only when the process makes a
// call, so an idle process sends nothing.
func (n *nodes) checkFailed(ready func(*node) bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, node := range n.all {
		if len(n.all) > 1 && !node.failed.IsZero() && time.Since(node.failed) >= retryNodeAfter {
			n.startCheck(node, ready)
		}
	}
}

// startCheck starts a readiness check, unless one is running. The caller holds n.mu.
func (n *nodes) startCheck(node *node, ready func(*node) bool) {
	if !n.closed && !node.asked {
		node.asked = true
		n.checks.Go(func() { n.finishCheck(node, ready(node)) })
	}
}

func (n *nodes) finishCheck(node *node, ready bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	node.asked = false
	node.failed = time.Time{}
	if !ready {
		node.failed = time.Now()
	}
}

// close waits for running readiness checks and prevents new ones.
func (n *nodes) close() {
	n.mu.Lock()
	n.closed = true
	n.mu.Unlock()
	n.checks.Wait()
}
