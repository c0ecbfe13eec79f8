package figures

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestBuckets_CoverEveryDuration(t *testing.T) {
	last := time.Duration(0)
	for bucket := range buckets {
		from, to := bounds(bucket)
		if from != last || to <= from {
			t.Errorf("bucket %d is from %s to %s, and the one before ends at %s", bucket, from, to, last)
		}
		last = to
		for _, d := range []time.Duration{from, (from + to) / 2, to - 1} {
			if got := bucketOf(d); got != bucket {
				t.Errorf("%s is in bucket %d instead of %d", d, got, bucket)
			}
		}
	}
	if first, _ := bounds(buckets - 1); first < 15*time.Second || bucketOf(time.Hour) != buckets-1 || bucketOf(-1) != 0 {
		t.Errorf("the last bucket begins at %s, an hour is in bucket %d, and a negative duration in bucket %d", first, bucketOf(time.Hour), bucketOf(-1))
	}
}

func TestQuantile_WithinTenPercent(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var r Requests
	var all []time.Duration
	for range 10_000 {
		d := time.Duration(random.ExpFloat64() * float64(3*time.Millisecond))
		all = append(all, d)
		r.Observe(false, d, Succeeded)
	}
	slices.Sort(all)
	for _, share := range []float64{.5, .99} {
		want := all[int(share*float64(len(all)))]
		got, ok := quantile(r.Counters().Reads, share)
		if ratio := float64(got) / float64(want); !ok || ratio < .9 || ratio > 1.1 {
			t.Errorf("the quantile %v is %s, and computed as %s", share, want, got)
		}
	}
	if _, ok := quantile(r.Counters().Writes, .5); ok {
		t.Error("there is a quantile of no requests")
	}
}

// cluster builds statuses of three members, which count their requests.
type cluster struct {
	at      time.Time
	applied uint64
	state   clusterstatus.Counters
	members []*member
}

type member struct {
	id, started string
	requests    *Requests
	down        bool
}

func newCluster() *cluster {
	c := &cluster{at: time.UnixMilli(1_790_000_000_000)}
	for _, id := range []string{"n1", "n2", "n3"} {
		c.members = append(c.members, &member{id: id, started: "a", requests: new(Requests)})
	}
	return c
}

func (c *cluster) status(leader string) clusterstatus.Status {
	s := clusterstatus.Status{Leader: leader}
	for _, m := range c.members {
		one := clusterstatus.Member{ID: m.id, State: clusterstatus.StateDown}
		if !m.down {
			counters := m.requests.Counters()
			counters.Sessions, counters.Created, counters.Ended, counters.Expired = c.state.Sessions, c.state.Created, c.state.Ended, c.state.Expired
			one.State, one.Started, one.AppliedIndex, one.Counters = "follower", m.started, c.applied, &counters
		}
		s.Members = append(s.Members, one)
	}
	return s
}

// next adds a point after one step, and returns it as JSON without its latencies and its time.
func (c *cluster) next(t *testing.T, h *History, leader string) string {
	t.Helper()
	c.at = c.at.Add(Step)
	h.Add(c.at, c.status(leader))
	points := h.Since(c.at.Add(-Step).UnixMilli())
	if len(points) != 1 || points[0].At != c.at.UnixMilli() {
		t.Fatalf("%+v", points)
	}
	p := points[0]
	p.At, p.ReadP50, p.ReadP99, p.WriteP50, p.WriteP99 = 0, nil, nil, nil, nil
	text := must.Get(json.Marshal(p))(t)
	return string(text)
}

func (c *cluster) serve(n int) {
	for _, m := range c.members {
		for i := range n {
			if !m.down {
				m.requests.Observe(i%4 == 0, time.Millisecond, map[int]Outcome{1: Failed}[i])
			}
		}
	}
}

func TestHistory_CountsOnlyWritesThatSucceeded(t *testing.T) {
	c, h := newCluster(), new(History)
	c.next(t, h, "n1")
	for _, outcome := range []Outcome{Succeeded, Rejected, Failed, Failed} {
		c.members[0].requests.Observe(true, time.Millisecond, outcome)
		c.members[0].requests.Observe(false, time.Millisecond, outcome)
	}
	if got := c.next(t, h, "n1"); !strings.Contains(got, `"requests":4,"writes":0.5,"errors":2,`) {
		t.Error(got)
	}
}

func TestHistory_ContinuesThroughLeaderFailure(t *testing.T) {
	c, h := newCluster(), new(History)
	c.state = clusterstatus.Counters{Sessions: 100, Created: 500, Ended: 300, Expired: 100}
	steps := []struct {
		name   string
		change func()
		leader string
		want   string
	}{
		{"the first status", func() { c.serve(4) }, "n1", `{"at":0,"requests":null,"writes":null,"errors":null,"read_p50_ms":null,"read_p99_ms":null,"write_p50_ms":null,"write_p99_ms":null,"sessions":100,"created":null,"ended":null,"expired":null,"leader":"n1","nodes":3}`},
		{"normal work", func() { c.serve(8); c.state.Sessions, c.state.Created = 104, 504; c.applied = 9 }, "n1", `{"at":0,"requests":12,"writes":3,"errors":1.5,"read_p50_ms":null,"read_p99_ms":null,"write_p50_ms":null,"write_p99_ms":null,"sessions":104,"created":2,"ended":0,"expired":0,"leader":"n1","nodes":3}`},
		{"the leader is dead", func() { c.members[0].down = true; c.serve(8) }, "", `{"at":0,"requests":8,"writes":2,"errors":1,"read_p50_ms":null,"read_p99_ms":null,"write_p50_ms":null,"write_p99_ms":null,"sessions":104,"created":0,"ended":0,"expired":0,"leader":"","nodes":2}`},
		{"it starts again", func() {
			c.members[0].down, c.members[0].started, c.members[0].requests = false, "b", new(Requests)
			c.serve(8)
		}, "n2", `{"at":0,"requests":10,"writes":2.5,"errors":1.25,"read_p50_ms":null,"read_p99_ms":null,"write_p50_ms":null,"write_p99_ms":null,"sessions":104,"created":0,"ended":0,"expired":0,"leader":"n2","nodes":3}`},
		{"a backup was restored", func() { c.state = clusterstatus.Counters{Sessions: 7, Created: 7} }, "n2", `{"at":0,"requests":0,"writes":0,"errors":0,"read_p50_ms":null,"read_p99_ms":null,"write_p50_ms":null,"write_p99_ms":null,"sessions":7,"created":null,"ended":null,"expired":null,"leader":"n2","nodes":3}`},
	}
	for _, s := range steps {
		s.change()
		if diff := cmp.Diff(s.want, c.next(t, h, s.leader)); diff != "" {
			t.Errorf("%s: %s", s.name, diff)
		}
	}
}

func TestHistory_KeepsFifteenMinutesInOrder(t *testing.T) {
	c, h := newCluster(), new(History)
	for range 1000 {
		c.next(t, h, "n1")
	}
	points := h.Since(0)
	if len(points) != int(Kept/Step) || points[len(points)-1].At != c.at.UnixMilli() {
		t.Errorf("%d points, and the last one is at %d", len(points), points[len(points)-1].At)
	}
	if !slices.IsSortedFunc(points, func(a, b Point) int { return int(a.At - b.At) }) {
		t.Error("the points are not sorted by time")
	}
	h.Add(c.at.Add(-Step), c.status("n1")) // the clock was set back by one step
	if after := h.Since(0); !slices.IsSortedFunc(after, func(a, b Point) int { return int(a.At - b.At) }) {
		t.Error("after the clock was set back, the points are not sorted by time")
	}
}

func TestHistory_ExtendsFromAnotherNode(t *testing.T) {
	start := time.UnixMilli(1_790_000_000_000)
	at := func(step int) time.Time { return start.Add(time.Duration(step) * Step) }
	var old, started History
	old.Add(at(0), clusterstatus.Status{Leader: "n1"})
	started.Extend(old.Since(0))
	if got := started.Since(0); len(got) != 0 {
		t.Errorf("a history that has not begun has the points %+v", got)
	}
	old.Add(at(1), clusterstatus.Status{})
	for step := 2; step < 4; step++ {
		old.Add(at(step), clusterstatus.Status{Leader: "n2"})
		started.Add(at(step), clusterstatus.Status{Leader: "n3"})
	}
	started.Extend(old.Since(0))
	started.Extend(old.Since(0))
	var got []string
	for i, p := range started.Since(0) {
		if p.At != at(i).UnixMilli() {
			t.Errorf("point %d is from %d, not %d", i, p.At, at(i).UnixMilli())
		}
		got = append(got, p.Leader)
	}
	if diff := cmp.Diff([]string{"n1", "", "n3", "n3"}, got); diff != "" {
		t.Errorf("leaders (-want +got):\n%s", diff)
	}
}
