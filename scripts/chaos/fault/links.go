package fault

import (
	"context"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/scripts/chaos/world"
)

// affect takes the results of a function that has impaired the links between nodes. When the fault is undone, it calls the
// function that ends the impairment. The number of affected packets proves that the fault took effect.
func (s *Injection) affect(end func() (packets int, err error), err error) error {
	if end == nil {
		return err
	}
	s.onUndo(func() error {
		packets, err := end()
		if packets > 0 {
			s.addProof("%d packets were affected", packets)
		}
		return err
	})
	return err
}

// isolate records that the nodes reach no majority from now on, until the fault is undone.
func (s *Injection) isolate(nodes ...int) {
	s.addHit(nodes...)
	began := s.Now()
	s.onUndo(func() error {
		for _, n := range nodes {
			s.isolated = append(s.isolated, Span{Node: n, From: began, To: s.Now()})
		}
		return nil
	})
}

// longestCut is longer than the staleness limit, after which an isolated node must stop serving.
const longestCut = 9 * time.Second

func cutLeader(ctx context.Context, s *Injection) error {
	if err := s.affect(s.Drop(world.Between(s.leader)...)); err != nil {
		return err
	}
	s.isolate(s.leader)
	if err := s.AwaitSuccessor(ctx, s.leader); err != nil {
		return err
	}
	return s.pauseRandomly(ctx, 100*time.Millisecond, longestCut)
}

func cutFollower(ctx context.Context, s *Injection) error {
	node := s.followers()[0]
	if err := s.affect(s.Drop(world.Between(node)...)); err != nil {
		return err
	}
	s.isolate(node)
	return s.pauseRandomly(ctx, 2*time.Second, longestCut)
}

// cutGossip drops all gossip. The cluster must not remove any node because of that: Inject fails if a node is no longer a
// member afterwards.
func cutGossip(ctx context.Context, s *Injection) error {
	if err := s.affect(s.Drop(world.Port(world.GossipPort)...)); err != nil {
		return err
	}
	return s.pauseRandomly(ctx, 2*time.Second, longestCut)
}

// cutClusterPort drops all packets between nodes except gossip, so that no node reaches a majority.
func cutClusterPort(ctx context.Context, s *Injection) error {
	if err := s.affect(s.Drop(world.Port(world.ClusterPort)...)); err != nil {
		return err
	}
	s.isolate(s.all()...)
	return s.pauseRandomly(ctx, 2*time.Second, longestCut)
}

// impaired is how long packets are lost or delayed.
const impaired = 5 * time.Second

func lose(ctx context.Context, s *Injection) error {
	if err := s.affect(s.Drop(fmt.Sprintf("%s numgen random mod 100 < 30", world.BetweenNodes))); err != nil {
		return err
	}
	return harness.Pause(ctx, impaired)
}

func delay(ctx context.Context, s *Injection) error {
	for n := range s.Size() {
		// A packet passes two delayed links, so it takes 100 ms ± 50 ms in each direction.
		if err := s.affect(s.Delay(50*time.Millisecond, 25*time.Millisecond, n)); err != nil {
			return err
		}
	}
	return harness.Pause(ctx, impaired)
}
