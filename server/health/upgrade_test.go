package health

import (
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/fsm/format"
)

func TestUpgrade_SaysWhetherARollbackIsPossible(t *testing.T) {
	const newest = format.KnownLevel
	if waitsFor[newest] == "" {
		t.Fatalf("say in waitsFor what level %d adds", newest)
	}
	for _, c := range []struct {
		name   string
		change func(*clusterstatus.Status)
		says   string
	}{
		{"the window", func(s *clusterstatus.Status) {
			s.NextLevel, s.RollbackUntil = newest, "2026-03-02T12:30:00.000Z"
		}, "until 2026-03-02 12:30 UTC, and " + describeLevel(newest) + " waits"},
		{"a member is down", func(s *clusterstatus.Status) { down(&s.Members[2], "") }, waitsFor[newest] + ") waits, because n3 is down"},
		{"a new cluster is about to raise its level", func(*clusterstatus.Status) {}, ""},
		{"a member is down after the upgrade", func(s *clusterstatus.Status) { s.FeatureLevel = newest; down(&s.Members[2], "") }, ""},
		{"a member is down without a leader", func(s *clusterstatus.Status) { down(&s.Members[0], "") }, ""},
	} {
		s := healthy()
		s.FeatureLevel = newest - 1
		for i := range s.Members {
			s.Members[i].FeatureLevel = newest
		}
		c.change(&s)
		var said Finding
		for _, f := range Report(s, nil, now) {
			if f.Subject == "upgrade" {
				said = f
			}
		}
		if !strings.Contains(said.Text, c.says) || strings.Contains(said.Remedy, "holdfast cluster finish-upgrade") != (c.says != "") {
			t.Errorf("%s: %+v", c.name, said)
		}
	}
}

func TestDifferences_AdviseRollbackOnlyWhilePossible(t *testing.T) {
	for level, isPossible := range map[uint16]bool{format.KnownLevel - 1: true, format.KnownLevel: false} {
		s := healthy()
		s.FeatureLevel = level
		for i := range s.Members {
			s.Members[i].FeatureLevel = format.KnownLevel
		}
		s.Members[2].Version, s.Members[2].FeatureLevel = "older", format.KnownLevel-1
		if f := Differences(s)[0]; f.Subject != "versions" || !strings.Contains(f.Remedy, "upgrade the") || strings.Contains(f.Remedy, "roll back") != isPossible {
			t.Errorf("level %d: %+v", level, f)
		}
	}
}
