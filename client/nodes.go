package holdfast

import (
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
	// warningInterval is the minimum time between two warnings that no node answers.
	warningInterval = time.Minute
)

// nodes chooses the node for each call. Each process prefers one node, chosen at random, so that the processes use
// different nodes. A failed node is skipped until it reports that it is ready.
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

// next returns the first node that has not failed. If all have failed, it returns the one whose last failure is the
// oldest.
func (n *nodes) next() *node {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.MinFunc(n.all, func(a, b *node) int { return a.failed.Compare(b.failed) })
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
