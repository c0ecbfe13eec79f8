package cluster

import (
	"errors"
	"io"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/cluster/testlog"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/storage/room"
)

// roomSim is a sim in which n1 leads. Its sizes are in MiB: the mark is 100, the table takes 60, and an export 20.
type roomSim struct {
	*sim
	disks map[string]*smallDisk
	log   testlog.Log
}

// smallDisk is a node's disk, and a machine whose exports and imports take room on it.
type smallDisk struct {
	*testMachine
	room                 *room.Room
	free, table, exports atomic.Int64
}

// occupy writes a temporary file, in two seconds if it has 20 MiB.
func (d *smallDisk) occupy(mib int64) error {
	claim := room.Claim{Room: d.room}
	var written int64
	defer func() { claim.Release(); d.free.Add(written) }()
	for ; written < mib; written++ {
		if err := claim.Grow((written + 1) << 20); err != nil {
			time.Sleep(200 * time.Millisecond) // so that a simultaneous export fails, too
			return err
		}
		d.free.Add(-1)
		time.Sleep(100 * time.Millisecond)
	}
	return nil
}

func (d *smallDisk) Export(w io.Writer) (index, term uint64, configuration []byte, configurationIndex uint64, err error) {
	d.exports.Add(1)
	if err := d.occupy(20); err != nil {
		return 0, 0, nil, 0, err
	}
	return d.testMachine.Export(w)
}

func (d *smallDisk) Import(r io.Reader) error {
	claim := room.Claim{Room: d.room}
	defer claim.Release()
	if err := claim.Grow(d.table.Load() << 20); err != nil {
		return err
	}
	return d.testMachine.Import(r)
}

// simulateRoom starts a node for each amount of free space. When the test begins, those after the first majority need a snapshot.
func simulateRoom(t *testing.T, free []int64, test func(*roomSim)) {
	bubble(t, len(free), nil, func(s *sim) {
		r := &roomSim{sim: s, disks: map[string]*smallDisk{}}
		for i, id := range s.ids {
			d := new(smallDisk)
			d.free.Store(free[i])
			d.table.Store(60)
			d.room = &room.Room{
				Mark:  100 << 20,
				Disk:  func() (int64, int64) { return d.free.Load() << 20, 1 << 40 },
				Table: func() (int64, int64) { return d.table.Load() << 20, 0 },
			}
			r.disks[id] = d
			r.start(id)
		}
		s.leader()
		s.eventually(time.Minute, "n1 leads", s.nodes["n1"].node.Leading)
		absent := s.ids[len(free)/2+1:]
		for _, id := range absent {
			s.kill(id)
		}
		r.write(10 * time.Second)
		for _, id := range absent {
			r.start(id)
		}
		test(r)
	})
}

func (r *roomSim) start(id string) {
	one, d := r.nodes[id], r.disks[id]
	c := r.config(one)
	c.TrailingEntries, c.SnapshotBytes, c.Room, c.Disk = 2, 100, d.room, d.room.Disk
	c.Zone, c.LeaderZone, c.Logger = id, "n1", slog.New(slog.NewTextHandler(&r.log, nil))
	one.machine = openTestMachine(one.disk)
	d.testMachine = one.machine
	one.node = must.Get(Open(c, d))(r.t)
}

func (r *roomSim) write(duration time.Duration) {
	for range duration / time.Second {
		r.mustSet(r.leader(), "k", "v")
		time.Sleep(time.Second)
	}
}

func (r *roomSim) member(i int) clusterstatus.Member {
	return must.Get(r.leader().node.Status(r.t.Context()))(r.t).Members[i]
}

// expect checks the term and the exports of all nodes, and that one shortage was logged.
func (r *roomSim) expect(term uint64, exports int64) {
	r.t.Helper()
	var got int64
	for _, d := range r.disks {
		got += d.exports.Load()
	}
	if said := r.log.Count("doesn't fit"); r.term() != term || got != exports || said != 1 {
		r.t.Errorf("term %d, want %d; %d exports, want %d; %d messages", r.term(), term, got, exports, said)
	}
}

func TestRoom_FollowerWaitsAndCatchesUp(t *testing.T) {
	for name, free := range map[string]int64{"no room for the archive": 50, "no room for the table": 105} {
		t.Run(name, func(t *testing.T) {
			simulateRoom(t, []int64{500, 500, free}, func(r *roomSim) {
				term := r.term()
				r.write(30 * time.Second)
				r.expect(term, 1)
				if m := r.member(2); !strings.Contains(m.Detail, "may need 221 MiB; free up") || len(m.Findings) != 1 {
					r.t.Errorf("%+v", m)
				}
				if kept := r.leader().node.snapshots.AwaitedEntries(1 << 30); kept > 0 {
					r.t.Error("the leader's log grows during the wait")
				}
				r.disks["n3"].free.Store(130)
				r.converge()
				r.expect(term, 2)
				r.disks["n3"].free.Store(free)
				if m := r.member(2); len(m.Findings) > 0 {
					r.t.Errorf("after catching up: %+v", m.Findings)
				}
			})
		})
	}
}

func TestRoom_FollowerRetriesInCaseTheTableHasShrunk(t *testing.T) {
	simulateRoom(t, []int64{500, 500, 105}, func(r *roomSim) {
		r.write(10 * time.Second)
		r.disks["n3"].table.Store(10)
		last := &r.nodes["n3"].node.gate.receiving
		last.Store(&shortage{text: "old", at: time.Now().Add(-shortageTime), applied: last.Load().applied, retryFree: 1 << 40})
		r.converge()
	})
}

func TestRoom_LeaderHandsOverOnce(t *testing.T) {
	simulateRoom(t, []int64{60, 160, 500}, func(r *roomSim) {
		term := r.term()
		r.write(2 * leaderZoneInterval)
		r.converge()
		r.expect(term+1, 2)
	})
}

func TestRoom_LeaderStaysIfNoVoterHasRoom(t *testing.T) {
	simulateRoom(t, []int64{60, 159, 500}, func(r *roomSim) {
		term := r.term()
		r.write(30 * time.Second)
		r.expect(term, 1)
		leader, waiting := r.member(0), r.member(2)
		if !leader.Healthy || len(leader.Findings) != 1 || !strings.Contains(waiting.Detail, "the leader has no room to send") {
			r.t.Errorf("%+v\n%+v", leader, waiting)
		}
		r.disks["n1"].free.Store(80)
		r.converge()
		r.expect(term, 2)
	})
}

func TestRoom_LeaderDoesNothingForADeadNode(t *testing.T) {
	simulateRoom(t, []int64{60, 60, 500}, func(r *roomSim) {
		term := r.term()
		r.write(20 * time.Second)
		r.kill("n3")
		r.disks["n2"].free.Store(500)
		r.write(10 * time.Second)
		if found := r.member(0).Findings; len(found) > 0 {
			r.t.Errorf("%+v", found)
		}
		r.disks["n1"].free.Store(500)
		r.write(10 * time.Second)
		r.expect(term, 1)
		r.start("n3")
		r.converge()
	})
}

func TestRoom_FormerLeaderStartsNoExport(t *testing.T) {
	simulateRoom(t, []int64{60, 100, 500}, func(r *roomSim) {
		r.write(5 * time.Second)
		r.mustChange(r.leader(), Change{Verb: VerbTransfer})
		r.disks["n1"].free.Store(500)
		r.converge()
		r.expect(r.term(), 2)
	})
}

func TestRoom_TwoExportsRunOneAtATime(t *testing.T) {
	simulateRoom(t, []int64{75, 500, 500, 500, 500}, func(r *roomSim) {
		term := r.term()
		r.converge()
		r.expect(term, 4)
	})
}

func TestGiveWay_SkipsVoterThatIsLow(t *testing.T) {
	simulate(t, 3, func(c *Config) {
		c.Disk = func() (int64, int64) { return 110, 1000 }
		c.Details = func() clusterstatus.Details { return clusterstatus.Details{DiskLow: true} }
	}, func(s *sim) {
		if err := s.leader().node.GiveWay(s.t.Context(), 100); !errors.Is(err, errNoSuccessor) {
			s.t.Error(err)
		}
	})
}

// The manual says to heal a node that has no room to receive a snapshot. The leader has room for one export.
func TestRoom_HealedFollowerCostsOneExport(t *testing.T) {
	for i := range 3 { // the leader polls
		downtime := 3*time.Second + time.Duration(i)*170*time.Millisecond
		t.Run(downtime.String(), func(t *testing.T) { healAfter(t, downtime) })
	}
}

func healAfter(t *testing.T, downtime time.Duration) {
	simulateRoom(t, []int64{80, 500, 105}, func(r *roomSim) {
		leader := r.nodes["n1"]
		r.write(10 * time.Second)
		r.kill("n1")
		leader.disk.reached, leader.disk.known = journalLevel, journalLevel
		r.start("n1")
		r.eventually(time.Minute, "n1 leads", leader.node.Leading)
		r.write(10 * time.Second)
		r.kill("n3")
		r.wipe("n3")
		r.nodes["n3"].disk.known = journalLevel
		r.disks["n3"].free.Store(165)
		time.Sleep(downtime)
		for _, d := range r.disks {
			d.exports.Store(0)
		}
		term := r.term()
		r.start("n3")
		r.converge()
		r.expect(term, 1)
	})
}
