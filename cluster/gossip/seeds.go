package gossip

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
)

const (
	// resolveTimeout limits how long this node waits for a name server before it goes on without
	// the response.
	resolveTimeout = 3 * time.Second
	// lookupTimeout limits a lookup in the background. If the first name server is down, the
	// second one is asked after 5 seconds.
	lookupTimeout = 20 * time.Second
)

// seeds holds the IP addresses of the names in Config.Join. Only look uses it.
type seeds struct {
	addrs   map[string][]string // by name: what the last successful lookup found
	lookups map[string]*lookup  // by name: those that have not finished
	unknown map[string]string   // names without an address, with the reason
}

type lookup struct {
	done chan struct{}
	// The following fields are valid once done is closed. Without an address, err is set.
	addrs []string
	err   error
}

// addresses looks up all names concurrently and returns their addresses. Lookups that take longer
// than resolveTimeout continue in the background. In this case, the second result is false.
func (s *seeds) addresses(p *Pool) (found map[string]struct{}, all bool) {
	if s.addrs == nil {
		s.addrs, s.lookups, s.unknown = make(map[string][]string), make(map[string]*lookup), make(map[string]string)
	}
	for _, name := range p.c.Join {
		if s.lookups[name] == nil {
			s.lookups[name] = p.lookUp(name)
		}
	}
	ctx, cancel := context.WithTimeout(p.ctx, resolveTimeout)
	defer cancel()
	for name, l := range s.lookups {
		select {
		case <-l.done:
		case <-ctx.Done():
		}
		select {
		case <-l.done:
			delete(s.lookups, name)
			if l.err == nil {
				s.addrs[name] = l.addrs
				delete(s.unknown, name)
			} else if s.addrs[name] == nil {
				s.unknown[name] = clusterstatus.ReasonUnknownHost
			}
		default: // it continues in the background
		}
	}
	found = make(map[string]struct{})
	for _, addrs := range s.addrs {
		for _, addr := range addrs {
			found[addr] = struct{}{}
		}
	}
	return found, len(s.lookups) == 0
}

func (p *Pool) lookUp(name string) *lookup {
	l := &lookup{done: make(chan struct{})}
	p.tasks.Go(func() {
		defer close(l.done)
		ctx, cancel := context.WithTimeout(p.ctx, lookupTimeout)
		defer cancel()
		endpoints, err := p.c.resolve(ctx, name)
		if err != nil {
			p.c.Logger.Debug("seed has no address", "seed", name, "error", err)
			l.err = err
			return
		}
		for _, e := range endpoints {
			l.addrs = append(l.addrs, e.String())
		}
	})
	return l
}
