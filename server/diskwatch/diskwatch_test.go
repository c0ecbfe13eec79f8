package diskwatch

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/cluster"
)

func TestFlushes_ReportsOnlyAHang(t *testing.T) {
	const diskTimeout = 5 * time.Second
	for flush, want := range map[time.Duration]error{15 * time.Second: nil, time.Hour: cluster.ErrDisk} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
			defer cancel()
			began := time.Now()
			if err := Flushes(ctx, func() time.Duration { return time.Since(began) % flush }, diskTimeout); !errors.Is(err, want) {
				t.Errorf("flushes take %s: got %v, want %v", flush, err, want)
			} else if err != nil && strings.Contains(err.Error(), "disk") {
				t.Errorf("the cause is unknown, but the error blames the disk: %v", err)
			}
		})
	}
}

func TestScrubber_RunsUntilItFindsDamage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, began, damage := NewScrubber(slog.New(slog.DiscardHandler)), time.Now(), errors.New("flipped bit")
		var ended []time.Duration
		s.Now()
		err := s.Run(t.Context(), time.Hour, func(_ context.Context, rest func()) (int, error) {
			rest()
			if ended = append(ended, time.Since(began)); len(ended) == 3 {
				return 0, damage
			}
			return 0, nil
		})
		if want := []time.Duration{0, time.Hour + scrubPause, 2*time.Hour + scrubPause}; err != damage || !slices.Equal(ended, want) {
			t.Errorf("got %v after scrubs at %v, want %v", err, ended, want)
		}
		if f := s.Figures(); f.Successes != 2 || f.Failures != 1 || f.Took != scrubPause || f.Began.Sub(began) != 2*time.Hour {
			t.Errorf("%+v", f)
		}
	})
}
