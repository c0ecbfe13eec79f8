package events_test

import (
	"runtime"
	"testing"
	"testing/synctest"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func heap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestStream_SlowReadersHoldLittle(t *testing.T) {
	const streams, events = 200, 1000
	for name, resumes := range map[string]bool{"of new events": false, "of stored events": true} {
		t.Run(name, func(t *testing.T) {
			InBubble(t, 1, func(t *testing.T, l *Log) {
				m := l.Members[0]
				if resumes {
					m.LoginsIn("acme", events)
				}
				var all []session.Stream
				for range streams {
					all = append(all, must.Get(m.Follow(t.Context(), session.Follow{}))(t))
				}
				if !resumes {
					m.LoginsIn("acme", events)
				}
				synctest.Wait()
				for _, stream := range all {
					must.Get(stream.Next(t.Context()))(t)
				}
				before := heap()
				for _, stream := range all {
					stream.Close()
				}
				clear(all)
				if each := (before - heap()) / streams; each > 20<<10 {
					t.Errorf("each stream holds %d bytes", each)
				}
			})
		})
	}
}
