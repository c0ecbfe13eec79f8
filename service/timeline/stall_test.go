package timeline

import (
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
)

func TestTimeline_ReportsPauseThatAllMembersSaw(t *testing.T) {
	const stalled = "12:10:00 fail The leader or a majority of the voters stalled. Writes paused for 23 s."
	from := time.Date(2026, 3, 1, 12, 10, 0, 0, time.UTC).UnixMilli()
	var (
		frozen    = &clusterstatus.Gap{From: from, Until: from + 23_000}
		longer    = &clusterstatus.Gap{From: from - 60_000}
		steady    = &clusterstatus.Gap{Until: from - 600_000}
		restarted = &clusterstatus.Gap{Until: from + 23_000}
	)
	type gaps [3]*clusterstatus.Gap
	for name, c := range map[string]struct {
		gaps     gaps
		election *Election
		want     string
	}{
		"the leader stays":   {gaps{frozen, frozen, frozen}, nil, stalled},
		"one is still away":  {gaps{frozen, frozen, longer}, nil, stalled},
		"one has restarted":  {gaps{frozen, frozen, restarted}, nil, stalled},
		"one doesn't report": {gaps{frozen, frozen, nil}, nil, stalled},
		"a late election": {
			gaps{frozen, frozen, frozen},
			&Election{Former: "n1", Pause: 600 * time.Millisecond},
			"12:10:23 fail n2 took over from n1, which stopped responding. Writes paused for 23 s.",
		},
		"an election that knows": {
			gaps{frozen, frozen, frozen},
			&Election{Former: "n1", Pause: 22 * time.Second},
			"12:10:23 fail n2 took over from n1, which stopped responding. Writes paused for 22 s.",
		},
		"one was away":               {gaps: gaps{steady, steady, frozen}},
		"followers were slow":        {gaps: gaps{steady, frozen, frozen}},
		"the others have restarted":  {gaps: gaps{restarted, restarted, frozen}},
		"the others don't report it": {gaps: gaps{nil, nil, frozen}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t)
			s.now = s.now.Add(23 * time.Second)
			for i, gap := range c.gaps {
				s.status.Members[i].Gap = gap
			}
			if c.election != nil {
				s.elect("n2", *c.election)
			}
			s.pass(time.Hour)
			if c.want == "" {
				s.want(24, formed)
				return
			}
			s.want(24, formed, c.want)
			if page := s.record.page(0, 10); page.LongestPauseMS < 22_000 || (page.Elections == 1) != (c.election != nil) {
				t.Errorf("%+v", page)
			}
		})
	}
}

func TestTimeline_NamesFrozenMajority(t *testing.T) {
	s := newScene(t)
	frozen := &clusterstatus.Gap{From: s.now.UnixMilli(), Until: s.now.UnixMilli() + 23_000}
	s.now = s.now.Add(23 * time.Second)
	for i := range s.status.Members {
		s.status.Members[i].Gap = frozen
	}
	s.member("n2").Frozen, s.member("n3").Frozen = frozen, frozen
	s.elect("n2", Election{Former: "n1", Pause: 23 * time.Second})
	s.pass(time.Hour)
	s.want(24, formed,
		"12:10:00 warn n2 did not respond for 23 s.",
		"12:10:00 warn n3 did not respond for 23 s.",
		"12:10:23 fail n2 became the leader after a majority of the nodes was down. Writes paused for at most 23 s.")
}

func TestTimeline_NamesFrozenFollowerOnce(t *testing.T) {
	s := newScene(t)
	from := s.now.UnixMilli()
	s.stop("n3")
	s.pass(10 * time.Second)
	s.member("n3").State, s.member("n3").Frozen = "follower", &clusterstatus.Gap{From: from, Until: s.now.UnixMilli()}
	s.pass(time.Hour)
	s.want(24, formed, "12:10:02 warn n3 did not respond for 10 s.")
}

func TestTimeline_OldGapOfLastMemberIsNoPause(t *testing.T) {
	s := newScene(t)
	s.member("n1").Gap = &clusterstatus.Gap{From: s.now.UnixMilli() - 23_000, Until: s.now.UnixMilli()}
	s.pass(time.Hour)
	s.status.Members = s.status.Members[:1]
	s.pass(time.Minute)
	if pause := s.record.page(0, 10).LongestPauseMS; pause != 0 {
		t.Errorf("a pause of %d ms", pause)
	}
}
