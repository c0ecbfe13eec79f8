package service

import (
	"context"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// version returns the newest version of a command that the cluster's feature level
// allows.
func (s *Sessions) version(t format.CommandType) uint8 {
	reached, _ := s.machine.Level()
	version := t.Versions()
	for version > format.FirstVersion && t.Level(version) > reached {
		version--
	}
	return version
}

// raiseTimeout limits one attempt to raise the feature level.
const raiseTimeout = 5 * time.Second

// raiseLevel raises the cluster's feature level to the highest one that Log.MemberLevel allows, and at least to
// format.BaseLevel, because no write is possible below that. Two leaders may do so at once: the level never falls.
func (s *Sessions) raiseLevel(ctx context.Context) error {
	return s.RaiseLevelTo(ctx, max(s.log.MemberLevel(), s.cfg.BaseLevel))
}

// RaiseLevelTo raises the feature level from any node, and waits until this node has it. The caller has checked that all members know the level.
func (s *Sessions) RaiseLevelTo(ctx context.Context, level uint16) error {
	reached, known := s.machine.Level()
	common := min(level, known)
	if common <= reached {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, raiseTimeout)
	defer cancel()
	if _, err := s.proposeRepeatable(ctx, format.Envelope{Type: format.CmdLevel}, &format.LevelBody{Level: common}); err != nil {
		return fmt.Errorf("raise the feature level to %d: %w", common, err)
	}
	s.cfg.Logger.Info("feature level raised", "from", reached, "to", common)
	_, err := s.reachedLevel(ctx, common) // a follower may get the reply before the entry
	return err
}

const (
	// levelTimeout is how long a request waits for the feature level that it needs. A new
	// cluster reaches its level within that time, so its first requests do not fail.
	levelTimeout      = 2 * time.Second
	levelPollInterval = 50 * time.Millisecond
)

// requireCommand returns an error unless all members of the cluster know the command.
func (s *Sessions) requireCommand(ctx context.Context, what format.CommandType) error {
	return s.requireLevel(ctx, what.Level(format.FirstVersion))
}

// requireLevel waits until the cluster has reached a feature level. It returns
// ErrUpgradePending after levelTimeout.
func (s *Sessions) requireLevel(ctx context.Context, needed uint16) error {
	reached, err := s.reachedLevel(ctx, needed)
	if err != nil || reached >= needed {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, levelTimeout)
	defer cancel()
	pause := time.NewTicker(levelPollInterval)
	defer pause.Stop()
	for {
		select {
		case <-pause.C:
			if reached, _ = s.machine.Level(); reached >= needed {
				return nil
			}
		case <-ctx.Done():
			return session.ErrUpgradePending.With("the cluster is at feature level %d, but this request needs %d: upgrade every member, "+
				"and run holdfast cluster finish-upgrade, after which you can't roll back",
				reached, needed)
		}
	}
}

// reachedLevel returns the cluster's feature level. If this node has not reached the
// given level, it first waits until the node is up to date.
func (s *Sessions) reachedLevel(ctx context.Context, level uint16) (reached uint16, err error) {
	if reached, _ = s.machine.Level(); reached >= level {
		return reached, nil
	}
	if _, err = s.log.Read(ctx, 0, true); err != nil {
		return 0, AsSession(err)
	}
	reached, _ = s.machine.Level()
	return reached, nil
}

// runRaises raises the feature level on the leader until ctx ends. While the level can still rise, it checks often,
// because the first writes of a new cluster wait for it.
func (s *Sessions) runRaises(ctx context.Context) {
	for failed := false; ; {
		pause := s.cfg.UpkeepInterval
		if reached, known := s.machine.Level(); reached < known && !failed {
			pause /= 20
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
		if !s.log.Leading() {
			failed = false
			continue
		}
		err := s.raiseLevel(ctx)
		failed = err != nil
		if failed && ctx.Err() == nil {
			s.cfg.Logger.Warn("the feature level could not be raised", "error", err)
		}
	}
}
