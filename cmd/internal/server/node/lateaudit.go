package node

import (
	"context"
	"errors"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/cmd/internal/lifecycle"
	"github.com/holdfastdb/holdfast/cmd/internal/server/peers"
	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/session"
)

// maxLateEntries limits the audit entries that wait for a healthy leader.
const maxLateEntries = 64

// lateAudit implements operator.LateAudit.
type lateAudit struct {
	*Server
	entries chan session.AuditEntry
}

// approval is the question of the topic peers.Approve.
type approval struct {
	Hash      session.KeyHash `json:"hash"` // zero if the caller has no API key
	Action    string          `json:"action"`
	Target    string          `json:"target"`
	Key       string          `json:"key"`
	Person    string          `json:"person"`
	IP        string          `json:"ip"`
	RequestID string          `json:"request_id"`
}

// Approve asks the leader to check the request's key and to log the request.
func (l lateAudit) Approve(ctx context.Context, e session.AuditEntry) error {
	q := approval{Action: e.Action, Target: e.Target, Key: e.Key, Person: e.UserID, IP: e.IP, RequestID: e.RequestID}
	if credential := session.CredentialOf(ctx); credential != nil {
		q.Hash = credential.Key.Hash
	}
	silent := session.ErrNoLeader.With("nothing was changed, because no leader responds: try again, or stop the sick node")
	for { // a sick leader's connections often break
		if leader, ok := l.node.Leader(); ok {
			_, err := peers.Ask[peers.Nothing](ctx, l.node, leader, peers.Approve, q)
			if err = peers.ForClient(leader, err, silent); !errors.Is(err, session.ErrNoLeader) {
				return err
			}
		}
		if !lifecycle.Pause(ctx, 100*time.Millisecond) {
			return silent
		}
	}
}

// approve checks a key against the committed state, which needs a majority but no write. Then it logs the request.
func (s *Server) approve(ctx context.Context, q approval) (peers.Nothing, error) {
	select {
	case <-s.listening:
	default:
		return nil, session.ErrNoLeader.With("nothing was changed, because the leader is still starting: try again")
	}
	if _, err := s.node.Read(ctx, 0, true); err != nil {
		return nil, fsm.AsSession(err)
	}
	if q.Hash != (session.KeyHash{}) && s.credentials.Keys.RoleOf(q.Hash) != auth.RoleOperator {
		return nil, session.ErrKeyInvalid.With("The leader doesn't accept this key.")
	}
	s.log.Warn("allowing an operator's request before its audit entry is written", "action", q.Action, "target", q.Target,
		"key", q.Key, "person", q.Person, "ip", q.IP, "request_id", q.RequestID)
	return nil, nil
}

// Add queues an entry for the audit trail.
func (l lateAudit) Add(e session.AuditEntry) error {
	select {
	case l.entries <- e:
		return nil
	default:
		return session.ErrOverloaded.With("nothing was changed, because %d audit entries already wait for the leader: stop it", maxLateEntries)
	}
}

// write writes the queued entries until ctx ends.
func (l lateAudit) write(ctx context.Context) {
	for {
		select {
		case e := <-l.entries:
			for l.features.Admin.Audit(ctx, e) != nil && lifecycle.Pause(ctx, time.Second) {
			}
		case <-ctx.Done():
			return
		}
	}
}
