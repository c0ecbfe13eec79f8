package node

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestNotice_KeepsFewExamplesForADayEach(t *testing.T) {
	all, start := newNotices(), time.Now()
	for i := range 100 {
		if isNew := all.unlisted.add(fmt.Sprint("field", i), start); isNew != (i < maxExamples) {
			t.Errorf("example %d is logged: %t", i, isNew)
		}
	}
	if all.unlisted.add("field3", start.Add(time.Hour)) || len(all.unlisted.last) != maxExamples {
		t.Errorf("a repetition is logged, or the notice keeps too much: %v", all.unlisted.last)
	}
	nextDay := start.Add(noticeLife + time.Minute)
	if !all.unlisted.add("theme", nextDay) {
		t.Error("expired examples leave no room")
	}
	if found := all.findings(nextDay); len(found) != 1 || !strings.Contains(found[0].Text, `["field3" "theme"]`) {
		t.Errorf("got %v, want only the last day's examples", found)
	}
	if found := all.findings(nextDay.Add(noticeLife + time.Minute)); found != nil {
		t.Errorf("got %v after a quiet day", found)
	}
}
