// Package hostwarn limits log lines about remote hosts. Anybody who reaches a port can
// cause such lines, and must not be able to fill the log. An operator needs only the first
// line about each host.
package hostwarn

import (
	"net"
	"sync"
	"time"
)

const (
	// Interval is the minimum time between two lines about one host.
	Interval = time.Minute
	// MaxHosts is the maximum number of hosts about which a line is logged in one Interval.
	MaxHosts = 32
)

// Hosts lists the hosts about which a line was logged in the last Interval. The zero value
// is ready to use. Hosts is safe for concurrent use.
type Hosts struct {
	mu     sync.Mutex
	logged map[string]time.Time
}

// Allow reports whether a line about the host in addr (HOST:PORT) may be logged now. It
// counts the line as logged if it returns true.
func (h *Hosts) Allow(addr string, now time.Time) bool {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		host = addr
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.logged == nil {
		h.logged = make(map[string]time.Time)
	}
	for known, at := range h.logged {
		if now.Sub(at) >= Interval {
			delete(h.logged, known)
		}
	}
	if _, known := h.logged[host]; known || len(h.logged) >= MaxHosts {
		return false
	}
	h.logged[host] = now
	return true
}
