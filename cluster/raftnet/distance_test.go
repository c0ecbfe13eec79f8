package raftnet

import (
	"testing"
	"time"
)

func TestDistance_IsFastestRecentResponse(t *testing.T) {
	d := distances{samples: make(map[string]*sample)}
	for i := range 10 * windowResponses {
		if d.add("near", time.Millisecond); i%2 == 0 {
			d.add("near", time.Second) // a packet was lost
		}
		d.add("far", time.Duration(300+i%windowResponses)*time.Millisecond)
	}
	for id, want := range map[string]time.Duration{"unknown": 0, "near": time.Millisecond, "far": 300 * time.Millisecond} {
		if got := d.to(id); got != want {
			t.Errorf("%s is %s away, want %s", id, got, want)
		}
	}
	for range 2 * windowResponses {
		d.add("near", 80*time.Millisecond) // the node was moved to another region
	}
	if got := d.to("near"); got != 80*time.Millisecond {
		t.Errorf("a node that was moved is %s away", got)
	}
}
