package service

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/storage/durable"
)

const (
	// maxSavedLogouts limits the logouts that wait on this node. One takes about 300 bytes.
	maxSavedLogouts = 4096
	// savedLogoutTimeout limits one attempt to apply a saved logout, and savedLogoutPause is
	// the time until the next attempt.
	savedLogoutTimeout = 5 * time.Second
	savedLogoutPause   = time.Second
)

// savedLogouts holds the logouts by identity providers that wait for a majority. Most
// providers send a logout only once. So the node that got it keeps it in a file, and applies
// it when there is a majority again. Until then, this node rejects the affected sessions and logins, but
// the other nodes don't know of the logout.
//
// The file is a JSON list of commands, as format.EncodeCommand encodes them. It exists only
// while a logout waits.
type savedLogouts struct {
	path string
	wake chan struct{} // receives a value when a logout is added

	mu      sync.Mutex                     // held while the file and "waiting" change
	waiting atomic.Pointer[waitingLogouts] // nil if there is none
}

type waitingLogouts struct {
	all    []format.LogoutBody // the oldest first
	scopes []format.Scope      // of all logouts
}

// openSavedLogouts reads the logouts that waited when this node stopped. After an error,
// there are none.
func openSavedLogouts(path string) (*savedLogouts, error) {
	l := &savedLogouts{path: path, wake: make(chan struct{}, 1)}
	text, err := os.ReadFile(path)
	if path == "" || errors.Is(err, fs.ErrNotExist) {
		return l, nil
	}
	var commands [][]byte
	if err == nil {
		err = json.Unmarshal(text, &commands)
	}
	if err != nil {
		return l, err
	}
	all := make([]format.LogoutBody, len(commands))
	for i, raw := range commands {
		env, err := format.DecodeEnvelope(raw)
		if err == nil {
			err = format.DecodeBody(&env, &all[i])
		}
		if err != nil {
			return l, fmt.Errorf("logout %d: %w", i+1, err)
		}
	}
	l.publish(all)
	return l, nil
}

// covers reports whether a waiting logout ends the session.
func (l *savedLogouts) covers(rec *format.SessionRecord) bool {
	waiting := l.waiting.Load()
	if waiting == nil {
		return false
	}
	for i := range waiting.scopes {
		if waiting.scopes[i].Covers(rec) {
			return true
		}
	}
	return false
}

// coversLogin reports whether a waiting logout ends the login, which may be nil.
func (l *savedLogouts) coversLogin(login *session.Login) bool {
	if login == nil || l.waiting.Load() == nil {
		return false
	}
	var rec format.SessionRecord // the session that the login would create
	rec.Auth = session.Auth{Issuer: login.Issuer, Subject: login.Subject, SID: login.SID, Method: session.MethodJWT, Time: login.IssuedAt}
	return l.covers(&rec)
}

func (l *savedLogouts) list() []format.LogoutBody {
	if waiting := l.waiting.Load(); waiting != nil {
		return waiting.all
	}
	return nil
}

// add returns when the logout is on disk. It reports whether no other logout was waiting.
func (l *savedLogouts) add(body format.LogoutBody) (first bool, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := l.list()
	switch {
	case l.path == "":
		return false, errors.New("this node has no file for logouts")
	case len(all) >= maxSavedLogouts:
		return false, fmt.Errorf("%d logouts are waiting already", len(all))
	case slices.ContainsFunc(all, func(b format.LogoutBody) bool { return b.Token == body.Token }):
		return false, nil
	}
	next := append(slices.Clip(all), body)
	if err := l.write(next); err != nil {
		return false, err
	}
	l.publish(next)
	select {
	case l.wake <- struct{}{}:
	default:
	}
	return len(all) == 0, nil
}

// applied removes the n oldest logouts. If the file can't be changed, they are applied again
// after the next start, which changes nothing.
func (l *savedLogouts) applied(n int) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	rest := slices.Clone(l.list()[n:])
	l.publish(rest)
	return l.write(rest)
}

// write replaces the file, or removes it if there is no logout. The caller must hold l.mu.
func (l *savedLogouts) write(all []format.LogoutBody) error {
	if len(all) == 0 {
		return os.Remove(l.path)
	}
	commands := make([][]byte, len(all))
	for i := range all {
		commands[i] = format.EncodeCommand(format.Envelope{Type: format.CmdLogout, Version: 3}, &all[i])
	}
	text, err := json.Marshal(commands)
	if err != nil {
		return fmt.Errorf("encode: %w", err)
	}
	return durable.Replace(l.path, text)
}

// publish lets readers see the waiting logouts.
func (l *savedLogouts) publish(all []format.LogoutBody) {
	if len(all) == 0 {
		l.waiting.Store(nil)
		return
	}
	next := &waitingLogouts{all: all}
	for i := range all {
		next.scopes = append(next.scopes, all[i].Scopes()...)
	}
	l.waiting.Store(next)
}

// saveLogout saves a logout that could not be committed because of "reason". It always returns an
// error, so that the provider or a load balancer may try another node: the logout is lost if this node
// never rejoins the others.
func (s *Sessions) saveLogout(body format.LogoutBody, reason error) error {
	first, err := s.saved.add(body)
	if err != nil {
		s.cfg.Logger.Error("a back-channel logout is lost unless the identity provider sends it again", "reason", reason, "error", err)
		return reason
	}
	if first {
		s.cfg.Logger.Warn("the cluster can't commit back-channel logouts right now: this node applies them later and already rejects their sessions, but the other nodes accept them", "reason", reason)
	}
	s.onLogoutSaved(s.endedBySaved)
	return session.ErrLogoutSaved
}

// endedBySaved reports whether a saved logout ends the session with this id.
func (s *Sessions) endedBySaved(id session.ID) bool {
	rec, there, err := s.machine.Session(id)
	return err == nil && there && s.saved.covers(&rec)
}

// runSavedLogouts applies the saved logouts as soon as there is a majority.
func (s *Sessions) runSavedLogouts(ctx context.Context) {
	for ctx.Err() == nil {
		waiting := s.saved.list()
		if len(waiting) == 0 {
			select {
			case <-s.saved.wake:
			case <-ctx.Done():
			}
			continue
		}
		n, failed := s.applySavedLogouts(ctx, waiting)
		if n > 0 {
			s.cfg.Logger.Info("saved back-channel logouts were applied", "logouts", n)
			if err := s.saved.applied(n); err != nil {
				s.cfg.Logger.Warn("the file of applied back-channel logouts can't be changed", "file", s.saved.path, "error", err)
			}
		}
		if failed == nil {
			continue
		}
		s.cfg.Logger.Debug("saved back-channel logouts still wait", "error", failed)
		select {
		case <-time.After(savedLogoutPause):
		case <-ctx.Done():
		}
	}
}

// applySavedLogouts commits logouts until one fails. It returns how many were committed and
// are in the table of this node.
func (s *Sessions) applySavedLogouts(ctx context.Context, waiting []format.LogoutBody) (n int, err error) {
	for _, body := range waiting {
		limited, cancel := context.WithTimeout(ctx, savedLogoutTimeout)
		out, err := s.proposeLogout(limited, body)
		if err == nil {
			_, err = s.waitReadable(limited, session.Consistency{AtLeast: out.Index})
		}
		cancel()
		// A conflict means that the cluster has already applied a logout with this id.
		if err != nil && session.CodeOf(err) != session.CodeIdempotencyConflict {
			return n, err
		}
		n++
	}
	return n, nil
}
