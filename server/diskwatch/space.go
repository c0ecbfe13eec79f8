package diskwatch

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/internal/lifecycle"
	"github.com/holdfastdb/holdfast/server/datadir"
	"github.com/holdfastdb/holdfast/server/health"
	"github.com/holdfastdb/holdfast/storage/room"
)

const (
	// diskCheckPause is the time between two checks of the free space.
	diskCheckPause = time.Second
	// giveWayPause is how long a leader with a full disk waits before it tries again to hand leadership over, if no other
	// node could take it.
	giveWayPause = 10 * time.Second
)

// Space watches the free space of the data directory. On a full disk, writes fail at random and the leadership changes every
// few seconds. This node therefore acts earlier: while it has less room than --disk-low-bytes says, it rejects writes that
// need space, and hands leadership over. It still accepts logouts and deletes. It isn't ready, unless most nodes are low on
// space: load balancers would then have no node left for reads and logouts.
type Space struct {
	room *room.Room
	log  *slog.Logger
	// Reserve is the file that is deleted if the disk fills up further. It may be nil.
	Reserve *datadir.Reserve

	short   bool // the last result of Figures.Short
	low     atomic.Bool
	mostLow atomic.Bool // no majority of the voters has room; known only while "low" is set
}

// OpenSpace deletes the reserve file if too little space is free for the node to run. Call it before the node writes anything, and
// call Look once the table is open.
func OpenSpace(r *room.Room, reserve *datadir.Reserve, log *slog.Logger) *Space {
	if free, size := r.Disk(); size > 0 {
		reserve.Open(free)
	}
	return &Space{room: r, log: log, Reserve: reserve}
}

// Low reports whether the disk is nearly full. A restore could fill the last part between two calls of Look.
func (d *Space) Low() bool { return d.low.Load() || d.room.Critical() }

// Look measures the free space once, and updates the result of Low.
func (d *Space) Look() (free int64, ok bool) {
	now := d.room.Measure()
	if now.Size == 0 {
		return 0, false
	}
	free, d.short = now.Free, now.Short(d.short)
	low := d.short || d.room.Critical()
	was := d.low.Swap(low)
	switch {
	case low && !was:
		d.log.Error("the disk is nearly full: writes that need disk space are rejected", "free_bytes", free, "mark_bytes", d.room.Mark,
			"remedy", health.FreeDisk+"; df -h shows the disks")
	case was && !low:
		d.log.Info("the disk has enough free space again", "free_bytes", free)
	}
	return free, true
}

// Watch checks the free space until ctx ends. While too little is free, it calls giveWay at each check, because this node
// may be elected again at any time. giveWay hands leadership over and reports whether this node still leads. While it
// still leads, Watch waits for giveWayPause between two calls. mostLow reports whether no majority of the voters has room.
func (d *Space) Watch(ctx context.Context, giveWay func(context.Context) (stillLeads bool), mostLow func(context.Context) bool) {
	var last time.Time
	for lifecycle.Pause(ctx, diskCheckPause) {
		if free, ok := d.Look(); ok && d.Reserve != nil {
			d.Reserve.Look(free)
		}
		d.mostLow.Store(d.low.Load() && mostLow(ctx))
		switch {
		case !d.low.Load():
			last = time.Time{}
		case time.Since(last) > giveWayPause && giveWay(ctx):
			last = time.Now()
		}
	}
}

// StoppedBy deletes the reserve file if err means that the disk is full, so that this node can start again. The free space
// doesn't show every full disk: the file system may be out of inodes, or this user may have reached a quota.
func (d *Space) StoppedBy(err error) {
	if !errors.Is(err, syscall.ENOSPC) && !errors.Is(err, syscall.EDQUOT) {
		return
	}
	d.log.Error("a write failed because the disk is full",
		"remedy", health.FreeDisk+"; if df -h shows free space, check the inodes (df -i) and the quota of the node's user")
	if d.Reserve.GiveBack("a write failed because the disk is full") {
		d.log.Info("the reserve was deleted to free disk space: start this node again")
	}
}

// Check returns the line about the disk in /readyz.
func (d *Space) Check() api.Check {
	low := d.Low()
	c := api.Check{Name: api.CheckDisk, OK: !low || d.mostLow.Load()}
	if low {
		c.Detail = fmt.Sprintf("the disk is nearly full: less than %d MiB are free (--disk-low-bytes)", d.room.Mark>>20)
	}
	return c
}
