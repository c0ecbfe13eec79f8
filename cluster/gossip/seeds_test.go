package gossip

import (
	"context"
	"log/slog"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"
)

// If the first of two name servers is down, each lookup takes 5 seconds.
func TestSeeds_SlowDNSDelaysOnlyHostNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &Pool{ctx: t.Context(), c: Config{
			Join: []string{"n1.example.com:7101", "192.0.2.2:7101"}, Logger: slog.New(slog.DiscardHandler),
			lookup: func(_ context.Context, _, host string) ([]netip.Addr, error) {
				if ip, err := netip.ParseAddr(host); err == nil {
					return []netip.Addr{ip}, nil
				}
				time.Sleep(5 * time.Second)
				return addrs("192.0.2.1"), nil
			},
		}}
		for _, want := range []struct {
			addresses int
			all       bool
		}{{1, false}, {2, true}} {
			found, all := p.seeds.addresses(p)
			if len(found) != want.addresses || all != want.all {
				t.Errorf("after %s: found %v, all: %v; want %+v", time.Since(testStart), found, all, want)
			}
		}
		p.tasks.Wait()
	})
}

// testStart is when every synctest bubble begins.
var testStart = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
