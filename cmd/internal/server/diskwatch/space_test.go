package diskwatch

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/cmd/internal/server/datadir"
)

func TestSpace_LowUntilQuarterAboveMark(t *testing.T) {
	var free int64
	var fault error
	d := &Space{mark: 1000, log: slog.New(slog.DiscardHandler), read: func() (datadir.Disk, error) { return datadir.Disk{Free: free}, fault }}
	for _, step := range []struct {
		free  int64
		fault error
		low   bool
	}{
		{free: 5000},
		{free: 1000},
		{free: 999, low: true},
		{free: 1001, low: true},
		{free: 1249, low: true},
		{fault: errors.New("gone for a moment"), low: true},
		{free: 1250},
		{free: 1001},
		{free: 0, low: true},
	} {
		free, fault = step.free, step.fault
		d.look()
		if d.low.Load() != step.low || d.Check().OK == step.low {
			t.Errorf("%d bytes free, %v: low is %v", step.free, step.fault, d.low.Load())
		}
	}
}

func TestSpace_NoInodesOrQuotaReleasesReserve(t *testing.T) {
	for errno, full := range map[syscall.Errno]bool{syscall.ENOSPC: true, syscall.EDQUOT: true, syscall.EIO: false} {
		var said strings.Builder
		log := slog.New(slog.NewTextHandler(&said, nil))
		d := &Space{log: log, Reserve: datadir.NewReserve(t.TempDir(), 4096, 0, log)}
		d.Reserve.Look(1 << 30)
		d.StoppedBy(&fs.PathError{Op: "open", Path: "raft.journal", Err: errno})
		if d.Reserve.Kept.Load() == full || strings.Contains(said.String(), "df -i") != full {
			t.Errorf("%v: the reserve is kept: %t, log:\n%s", errno, d.Reserve.Kept.Load(), &said)
		}
	}
}

func TestSpace_FullLeaderGivesWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var free atomic.Int64
		var leads atomic.Bool
		var gaveWay []time.Duration
		began := time.Now()
		d := &Space{mark: 1000, log: slog.New(slog.DiscardHandler), read: func() (datadir.Disk, error) { return datadir.Disk{Free: free.Load()}, nil }}
		ctx, cancel := context.WithCancel(t.Context())
		go d.Watch(ctx, func(context.Context) bool {
			if leads.Load() {
				gaveWay = append(gaveWay, time.Since(began))
			}
			return leads.Load()
		}, func(context.Context) bool { return false })
		time.Sleep(5 * diskCheckPause / 2) // the disk is full, and this node is a follower
		leads.Store(true)
		for _, room := range []int64{0, 5000, 0} { // full, enough space for a moment, and then full for longer
			free.Store(room)
			time.Sleep(5 * diskCheckPause / 2)
		}
		time.Sleep(giveWayPause)
		cancel()
		synctest.Wait()
		if len(gaveWay) != 3 || gaveWay[0] > 4*diskCheckPause || gaveWay[1] > 9*diskCheckPause || gaveWay[2]-gaveWay[1] < giveWayPause {
			t.Errorf("leadership was given away at %v", gaveWay)
		}
	})
}
