package problemlog

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// newLog returns a logger, its handler, and a function that counts the lines with a text.
func newLog(level slog.Level) (*slog.Logger, *Handler, func(string) int) {
	var out bytes.Buffer
	h := New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: level}))
	return slog.New(h), h, func(text string) int { return strings.Count(out.String(), text) }
}

func TestHandler_LogsRepeatsOnceAndKeepsFinding(t *testing.T) {
	for level, lines := range map[slog.Level]int{slog.LevelInfo: 1, slog.LevelError: 0} {
		synctest.Test(t, func(t *testing.T) {
			log, h, count := newLog(level)
			for i := range 15 {
				if found := h.Findings(time.Now()); (len(found) == 1) != (i > 12) {
					t.Fatalf("after %d messages: %v", i, found)
				}
				log.With("component", "sessions").Warn("sweep failed", "error", fmt.Errorf("port %d is closed", 4000+i), "attempt", i, "do", "open it")
				log.Warn("failed to heartbeat", "component", "raft")
				time.Sleep(5 * time.Second)
			}
			if f := h.Findings(time.Now())[0]; count("sweep failed") != lines || !strings.Contains(f.Text, "port 4014") || f.Remedy != "open it" {
				t.Errorf("%d lines, and %+v", count("sweep failed"), f)
			}
			time.Sleep(10 * time.Second)
			if found := h.Findings(time.Now()); len(found) != 0 {
				t.Errorf("after the problem has ended: %v", found)
			}
		})
	}
}

func TestHandler_SeparateOutagesAreNoFinding(t *testing.T) {
	for name, c := range map[string]struct {
		seconds []time.Duration // before each warning
		solved  bool            // the component logs something else after each warning
		found   bool
	}{
		"two outages":             {seconds: []time.Duration{0, 70}},
		"a long and a short one":  {seconds: []time.Duration{0, 5, 5, 5, 60}},
		"each has ended":          {seconds: []time.Duration{0, 20, 20, 20, 20}, solved: true},
		"a reminder every minute": {seconds: []time.Duration{0, 60, 60}, found: true},
		"irregular requests":      {seconds: []time.Duration{0, 1, 20, 2, 25, 1, 15}, found: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			log, h, _ := newLog(slog.LevelInfo)
			for _, seconds := range c.seconds {
				time.Sleep(seconds * time.Second)
				log.Warn("not ready", "reason", "fresh: last proof 5 s ago")
				if c.solved {
					log.Info("ready again")
				}
			}
			if found := h.Findings(time.Now()); (len(found) > 0) != c.found {
				t.Errorf("%s: %v", name, found)
			}
		})
	}
}

func TestHandler_LogsNewProblems(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, h, count := newLog(slog.LevelInfo)
		for range 2 {
			log.Error("request failed", "request_id", "a")
			log.Warn("receiver fails", "component", "webhooks")
			log.Info("receiver works again", "component", "webhooks")
		}
		log.Warn("node is silent", "node", "n1")
		log.Warn("node is silent", "node", "n2")
		log.Warn("file is lost", "until", "restart")
		time.Sleep(quiet + time.Second)
		log.Warn("node is silent", "node", "n1")
		if count("request failed") != 2 || count("receiver fails") != 2 || count("node is silent") != 3 {
			t.Errorf("lines are missing: %d, %d, %d", count("request failed"), count("receiver fails"), count("node is silent"))
		}
		if found := h.Findings(time.Now()); len(found) != 1 || !strings.Contains(found[0].Text, "file is lost") {
			t.Errorf("findings: %v", found)
		}
	})
}
