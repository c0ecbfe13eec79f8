package hostwarn

import (
	"fmt"
	"testing"
	"time"
)

func TestAllow_OneLinePerHostAndInterval(t *testing.T) {
	var hosts Hosts
	now := time.Unix(1<<30, 0)
	at := func(n int) string { return fmt.Sprintf("192.0.2.%d:%d", n, 1000+n) }
	for n := range MaxHosts {
		if !hosts.Allow(at(n), now) {
			t.Fatalf("the first line about host %d was refused", n)
		}
	}
	if hosts.Allow("192.0.2.0:1", now) {
		t.Error("a second line about a host was allowed")
	}
	if hosts.Allow(at(MaxHosts), now) {
		t.Error("a line about one host too many was allowed")
	}
	if !hosts.Allow(at(MaxHosts), now.Add(Interval)) || len(hosts.logged) != 1 {
		t.Error("hosts are not forgotten after the interval")
	}
	if !hosts.Allow("no address", now.Add(Interval)) || hosts.Allow("no address", now.Add(Interval)) {
		t.Error("a text that is no address is not limited like a host")
	}
}
