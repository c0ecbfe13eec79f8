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

	checks sync.WaitGroup
}

type node struct {
	url    string
	failed time.Time // zero if the node is not known to have failed
	slow   time.Time // when its last slow attempt ended
	left   time.Time // when the process left it for being slow; zero after slowMemory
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

// wasSlow records a slow attempt that has just ended. Attempts that overlap count as one.
func (n *nodes) wasSlow(node *node, began time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if gap := began.Sub(node.slow); gap >= 0 && gap < slowMemory || time.Since(began) >= slowAttemptTime {
		node.left = time.Now()
	}
	node.slow = time.Now()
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
	if n.closed || len(n.all) == 1 {
		return
	}
	for _, node := range n.all {
		if !node.asked && !node.failed.IsZero() && time.Since(node.failed) >= retryNodeAfter {
			node.asked = true
			n.checks.Go(func() { n.finishCheck(node, ready(node)) })
		}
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
