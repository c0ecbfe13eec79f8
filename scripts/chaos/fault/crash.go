package fault

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"syscall"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

// crashPoint is a named place in the code of Holdfast. A binary that was built with the tag chaos kills itself there if an
// environment variable says so:
//
//	HOLDFAST_CRASH_AT='storage/committed:3' ./holdfast server …   # crashes after the third committed flush
//
// In the code, most crash points are calls such as crashpoint.Pass("cluster/before vote"). The others, in package storage, are
// calls such as Step("committed"). A test checks that the list below is complete.
type crashPoint struct {
	name string // PACKAGE/POINT
	when moment
	// often is how many times a node reaches the point within about a second. The node crashes at one of these times.
	often int
}

// moment is the situation in which a node reaches a crash point.
type moment uint8

const (
	writing   moment = iota // any node reaches the point while clients write
	leading                 // the leader reaches it while clients write
	elected                 // a node reaches it during an election
	changing                // the leader reaches it while an operator demotes another member
	admitting               // the leader reaches it while another member rejoins with an empty disk
	wiped                   // a member reaches it while it rejoins with an empty disk
)

var crashPoints = []crashPoint{
	{"cluster/before append", writing, 50},
	{"cluster/after append", writing, 50},
	{"cluster/before apply", writing, 50},
	{"cluster/after apply", writing, 50},
	{"cluster/before flush", writing, 1},
	{"cluster/after flush", writing, 1},
	{"cluster/before deletion", writing, 1},
	{"cluster/after deletion", writing, 1},
	{"cluster/journal created", writing, 1},
	{"cluster/before move", writing, 1},
	{"cluster/after move", writing, 1},
	{"storage/frozen", writing, 2},
	{"storage/written", writing, 2},
	{"storage/committed", writing, 2},

	{"cluster/before answer", leading, 50},

	{"cluster/before vote", elected, 3}, // 3 times: once for the term and twice for the vote, which is stored in two parts
	{"cluster/after vote", elected, 3},
	{"cluster/term opened", elected, 1},

	{"cluster/before change", changing, 1},
	{"cluster/after change", changing, 1},

	{"cluster/node removed", admitting, 1},
	{"cluster/node added", admitting, 1},
	{"cluster/node promoted", admitting, 1},
	{"cluster/archive exported", admitting, 1},
	{"snapshot/before checksum", admitting, 1},
	{"snapshot/written", admitting, 1},

	{"cluster/identity written", wiped, 1},
	{"cluster/identity renamed", wiped, 1},
	{"cluster/archive received", wiped, 1},
	{"cluster/before import", wiped, 1},
	{"snapshot/read", wiped, 1},
	{"storage/import written", wiped, 1},
	{"storage/import renamed", wiped, 1},
	{"storage/import swapped", wiped, 1},
	{"cluster/after import", wiped, 1},
}

// crashEverywhere crashes a node at each crash point, one point after the other.
func crashEverywhere(ctx context.Context, s *Injection) error {
	s.addHit(s.all()...)
	for _, i := range s.Random.Perm(len(crashPoints)) {
		if err := s.crash(ctx, crashPoints[i]); err != nil {
			return fmt.Errorf("crash at %s: %w", crashPoints[i].name, err)
		}
	}
	s.addProof("nodes crashed at %d points", len(crashPoints))
	return nil
}

// crash restarts a node so that it crashes at the given point, and starts it again afterwards.
func (s *Injection) crash(ctx context.Context, at crashPoint) error {
	victim := s.Random.IntN(s.Size())
	n := s.Nodes[victim]
	s.Kill(victim)
	if at.when == wiped {
		if err := os.RemoveAll(n.Dir); err != nil {
			return err
		}
	}
	n.Env = []string{fmt.Sprintf("HOLDFAST_CRASH_AT=%s:%d", at.name, 1+s.Random.IntN(at.often))}
	err := s.Start(victim)
	n.Env = nil
	if err != nil {
		return err
	}
	if err := harness.Poll(ctx, 2*time.Minute, func() error {
		if !n.Running() {
			return nil
		}
		s.provoke(ctx, at.when, victim)
		return fmt.Errorf("%s has not reached it", n.ID)
	}); err != nil {
		return err
	}
	if state := n.Child().State(); state.Sys().(syscall.WaitStatus).Signal() != syscall.SIGKILL {
		return fmt.Errorf("%s ended by itself: %v", n.ID, state)
	}
	if err := s.Start(victim); err != nil {
		return err
	}
	if err := harness.Poll(ctx, 3*time.Minute, func() error { return s.promoteAll(ctx, n) }); err != nil {
		return err
	}
	return s.AwaitHealth(ctx)
}

// provoke causes the situation in which the victim reaches its crash point. It ignores errors, because the victim may crash at
// any moment.
func (s *Injection) provoke(ctx context.Context, when moment, victim int) {
	_ = harness.Pause(ctx, 50*time.Millisecond)
	if when == writing || when == wiped {
		return // the clients' writes are enough
	}
	leader, err := s.Leader(ctx)
	if err != nil {
		return
	}
	if leader != victim || when == elected {
		// Name the next node, because a leader prefers the lowest ID and might never choose the victim.
		_ = s.Transfer(ctx, s.Nodes[leader], s.id((leader+1)%s.Size()))
		return
	}
	other := (victim + 1) % s.Size()
	switch when {
	case changing:
		for _, action := range []string{"demote", "promote"} {
			_ = s.Operate(ctx, s.Nodes[victim], http.MethodPost, "/cluster/nodes/"+s.id(other)+"/"+action+"/")
		}
	case admitting:
		s.Kill(other)
		_ = os.RemoveAll(s.Nodes[other].Dir)
		_ = s.Start(other)
		_ = s.AwaitHealth(ctx) // returns at once when the victim has crashed
	}
}

// promoteAll returns nil if every member is a voter. Otherwise it promotes the others, which takes effect later.
func (s *Injection) promoteAll(ctx context.Context, through *harness.Node) error {
	status, err := s.Status(ctx, through)
	if err != nil {
		return err
	}
	for _, m := range status.Members {
		if !m.Voter {
			err = errors.Join(fmt.Errorf("%s is no voter", m.ID), s.Operate(ctx, through, http.MethodPost, "/cluster/nodes/"+m.ID+"/promote/"))
		}
	}
	return err
}
