package memberhealth

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestMember_EachFaultHasItsEffects(t *testing.T) {
	for name, c := range map[string]struct {
		fault Member
		want  string
	}{
		"none":         {Member{}, "fit healthy keeps-up may-lead up"},
		"at the limit": {Member{Lag: MaxLag, Age: time.Second}, "fit healthy keeps-up may-lead up"},
		"low disk":     {Member{DiskLow: true}, "gives-way healthy keeps-up may-lead up"},
		"slow leader":  {Member{Unfit: true}, "healthy keeps-up may-lead up"},
		"slow":         {Member{Slow: true}, "keeps-up may-lead up"},
		"broken link":  {Member{ID: "n2"}, "healthy keeps-up may-lead up"},
		"stale":        {Member{Age: time.Second + 1}, "fit may-lead"},
		"never fresh":  {Member{Age: -1}, "fit may-lead"},
		"down":         {Member{Down: true}, "fit"},
		"behind":       {Member{Lag: MaxLag + 1}, "fit up"},
		"diverged":     {Member{Diverged: true}, "fit up"},
		"no member":    {Member{Outside: true}, "fit up"},
		"draining":     {Member{Draining: true}, "gives-way up"},
		"lost storage": {Member{StorageLost: "read-only"}, "gives-way up"},
	} {
		m := c.fault
		m.MaxAge = time.Second
		got := map[string]bool{
			"up": m.Up(), "may-lead": m.MayLead(), "keeps-up": m.KeepsUp(), "healthy": m.Healthy(),
			"gives-way": m.GivesWay(), "fit": m.Fit([]Link{{From: "n1", To: "n2"}}),
		}
		maps.DeleteFunc(got, func(_ string, holds bool) bool { return !holds })
		if got := strings.Join(slices.Sorted(maps.Keys(got)), " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestCluster_CountsVotersThatCanElectALeader(t *testing.T) {
	// Each letter is a member, named by its position: a healthy voter, a slow one, one that is down, or a reader.
	for _, c := range []struct {
		members, broken string
		tolerance       int
		separated       string
	}{
		{"h", "", 0, ""},
		{"hh", "", 0, ""},
		{"hhh", "", 1, ""},
		{"hhhrr", "34", 1, ""},
		{"hhs", "", 0, ""},
		{"hdd", "", -1, ""},
		{"hhh", "12", 0, "1"},
		{"hhh", "12 21", 0, "1"},
		{"hhd", "12", 0, ""},
		{"hhhhh", "14 24 34", 1, "4"},
		{"hhhhh", "13 14 23 24", 0, "12"},
	} {
		var cluster Cluster
		for i, kind := range c.members {
			m := Member{ID: string(rune('0' + i)), Voter: kind != 'r', Slow: kind == 's', Down: kind == 'd'}
			cluster = cluster.With(m)
		}
		for _, ends := range strings.Fields(c.broken) {
			cluster.Broken = append(cluster.Broken, Link{From: ends[:1], To: ends[1:]})
		}
		separated := strings.Join(slices.Sorted(maps.Keys(cluster.Separated())), "")
		if got := cluster.Count().Tolerance(); got != c.tolerance || separated != c.separated {
			t.Errorf("%+v: got a tolerance of %d without %q", c, got, separated)
		}
	}
}
