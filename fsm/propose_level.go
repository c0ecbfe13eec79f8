package fsm

import (
	"context"
	"errors"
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

// raiseLevel raises the cluster's feature level to the highest one that all members know.
// It does no harm if two leaders do so at the same time, because the level never falls.
func (s *Sessions) raiseLevel(ctx context.Context) error {
	reached, known := s.machine.Level()
	common := min(s.log.MemberLevel(), known)
	if common <= reached {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, raiseTimeout)
	defer cancel()
	if _, err := s.proposeRepeatable(ctx, format.Envelope{Type: format.CmdLevel}, &format.LevelBody{Level: common}); err != nil {
		return fmt.Errorf("raise the feature level to %d: %w", common, err)
	}
	s.cfg.Logger.Info("feature level raised", "from", reached, "to", common)
	return nil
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
			return session.ErrUpgradePending.With("the cluster is at feature level %d, but this request needs %d: upgrade every member, and the level rises automatically",
				reached, needed)
		}
	}
}

// awaitFirstRaise waits up to levelTimeout while a new cluster is still at its first feature level. It
// doesn't wait during an upgrade, which may take long.
func (s *Sessions) awaitFirstRaise(ctx context.Context) error {
	err := s.requireLevel(ctx, format.LevelItems)
	if errors.Is(err, session.ErrUpgradePending) {
		return nil
	}
	return err
}

// reached reports whether the cluster has reached a feature level. It waits only while the cluster is new.
func (s *Sessions) reached(ctx context.Context, level uint16) (bool, error) {
	if err := s.awaitFirstRaise(ctx); err != nil {
		return false, err
	}
	reached, err := s.reachedLevel(ctx, level)
	return reached >= level, err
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

// requireLevelOfLimit returns an error unless all members understand a key's limit to a tenant. Older releases
// would take session.NoTenant for a tenant's ID, and their state would diverge.
func (s *Sessions) requireLevelOfLimit(ctx context.Context, tenant string) error {
	if tenant != session.NoTenant {
		return nil
	}
	return s.requireLevel(ctx, format.LevelRetention)
}

// upkeepLevel raises the feature level once all members know a higher one. The sweeper can't do that, because a sweep may never end.
func (s *Sessions) upkeepLevel(ctx context.Context, leading bool) {
	if !leading {
		return
	}
	if err := s.raiseLevel(ctx); err != nil && ctx.Err() == nil {
		s.cfg.Logger.Warn("the feature level could not be raised", "error", err)
	}
}
