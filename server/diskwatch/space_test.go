package diskwatch

import (
	"context"
	"io/fs"
	"log/slog"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/server/datadir"
	"github.com/holdfastdb/holdfast/storage/room"
)

func newSpace(mark int64, disk func() (free, size int64)) *Space {
	r := &room.Room{Mark: mark, Disk: disk, Table: func() (used, unused int64) { return 0, 0 }}
	return &Space{room: r, log: slog.New(slog.DiscardHandler)}
}

func TestSpace_LowUntilQuarterAboveMark(t *testing.T) {
	d := newSpace(1000, nil)
	for _, step := range []struct {
		free, unused int64
		unknown, low bool
	}{
		{free: 5000},
		{unknown: true},
		{free: 1000},
		{free: 999, low: true},
		{free: 1001, low: true},
		{free: 1249, low: true},
		{unknown: true, low: true},
		{free: 1250},
		{free: 1001},
		{free: 0, low: true},
		{free: 900, unused: 349, low: true},
		{free: 900, unused: 350},
		{free: 500, unused: 9000},
		{free: 499, unused: 9000, low: true},
		{free: 624, unused: 9000, low: true},
		{free: 625, unused: 9000},
	} {
		d.room.Table = func() (int64, int64) { return 0, step.unused }
		d.room.Disk = func() (int64, int64) {
			if step.unknown {
				return 0, 0
			}
			return step.free, 1 << 40
		}
		d.Look()
		if d.Low() != step.low || d.Check().OK == step.low {
			t.Errorf("%+v: low is %v", step, d.Low())
		}
	}
}

func TestSpace_TemporaryFilesCountAsFree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		free := int64(110)
		d := newSpace(80<<20, func() (int64, int64) { return free << 20, 1 << 40 })
		expect := func(when string, mib int64, low bool) {
			free = mib
			if d.Look(); d.Low() != low {
				t.Errorf("%s: low is %t", when, d.Low())
			}
		}
		download := room.Claim{Room: d.room}
		must.Do(t, download.Grow(65<<20))
		expect("during a download", 45, false)
		if free = 29; !d.Low() {
			t.Error("writes go on until the next look")
		}
		expect("logins have nearly filled the rest", 29, true)
		download.Release()
		time.Sleep(35 * time.Second) // as on btrfs
		expect("the file system is still freeing the space", 50, false)
		time.Sleep(time.Minute)
		expect("afterward", 94, false)
		expect("below the mark", 79, true)
	})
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
		d := newSpace(1000, func() (int64, int64) { return free.Load(), 1 << 40 })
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

// A node that rejects writes while it's ready responds with 507, which clients don't retry at another node.
func TestSpace_IsNotReadyOnceItRejectsWrites(t *testing.T) {
	free := int64(1 << 30)
	disk := &room.Room{Mark: 256 << 20, Disk: func() (int64, int64) { return free, 1 << 31 }}
	space, claim := &Space{room: disk}, room.Claim{Room: disk}
	if err := claim.Grow(1); err != nil || !space.Check().OK {
		t.Fatalf("with room: %v, %+v", err, space.Check())
	}
	free = 12 << 20
	if !space.Low() || space.Check().OK {
		t.Errorf("before the next look: low %t, %+v", space.Low(), space.Check())
	}
}
