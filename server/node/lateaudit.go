package node

import (
	"context"
	"errors"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/internal/lifecycle"
	"github.com/holdfastdb/holdfast/server/peers"
	"github.com/holdfastdb/holdfast/service"
	"github.com/holdfastdb/holdfast/session"
)

const (
	// maxLateEntries limits the audit entries that wait for a healthy leader.
	maxLateEntries = 64
	// lateWriteTimeout is how long the response to a transfer waits for an election and the audit entry.
	lateWriteTimeout = 3 * time.Second
)

// lateAudit implements operator.LateAudit.
type lateAudit struct {
	*Server
	entries chan session.AuditEntry
}

// approval is the question of the topics peers.Approve and peers.Audit.
type approval struct {
	Hash      session.KeyHash         `json:"hash"` // zero if the caller has no API key
	Action    string                  `json:"action"`
	Target    string                  `json:"target"`
	Key       string                  `json:"key"`
	Person    string                  `json:"person"`
	IP        string                  `json:"ip"`
	RequestID string                  `json:"request_id"`
	Role      string                  `json:"role"`
	Tenant    string                  `json:"tenant"`
	Session   [len(session.ID{})]byte `json:"session,omitzero"`
	Details   []byte                  `json:"details"`
	Node      string                  `json:"node"`
}

func approvalOf(e session.AuditEntry) approval {
	return approval{
		Action: e.Action, Target: e.Target, Key: e.Key, Person: e.UserID, IP: e.IP, RequestID: e.RequestID,
		Role: e.Role, Tenant: e.TenantID, Session: e.SessionID, Details: e.Details, Node: e.Node,
	}
}

// Approve asks the leader to check the request's key and to log the request.
func (l lateAudit) Approve(ctx context.Context, e session.AuditEntry) (leader string, err error) {
	q := approvalOf(e)
	if credential := session.CredentialOf(ctx); credential != nil {
		q.Hash = credential.Key.Hash
	}
	silent := session.ErrNoLeader.With("nothing was changed, because no leader responds: try again, or stop the sick node")
	for { // a sick leader's connections often break
		if leader, ok := l.node.Leader(); ok {
			_, err := peers.Ask[peers.Nothing](ctx, l.node, leader, peers.Approve, q)
			if err = peers.ForClient(err, silent); !errors.Is(err, session.ErrNoLeader) {
				return leader, err
			}
		}
		if !lifecycle.Pause(ctx, 100*time.Millisecond) {
			return "", silent
		}
	}
}

// approve checks a key against the committed state, which needs a majority but no write. Then it logs the request.
func (s *Server) approve(ctx context.Context, q approval) (peers.Nothing, error) {
	if !s.isListening() {
		return nil, session.ErrNoLeader.With("nothing was changed, because the leader is still starting: try again")
	}
	if _, err := s.node.Read(ctx, 0, true); err != nil {
		return nil, service.AsSession(err)
	}
	if q.Hash != (session.KeyHash{}) && s.credentials.Keys.RoleOf(q.Hash) != auth.RoleOperator {
		return nil, session.ErrKeyInvalid.With("The leader doesn't accept this key.")
	}
	s.log.Warn("allowing an operator's request before its audit entry is written", "action", q.Action, "target", q.Target,
		"key", q.Key, "person", q.Person, "ip", q.IP, "request_id", q.RequestID)
	return nil, nil
}

func (s *Server) isListening() bool {
	select {
	case <-s.listening:
		return true
	default:
		return false
	}
}

// Write has the new leader commit an entry.
func (l lateAudit) Write(ctx context.Context, e session.AuditEntry, former string) error {
	ctx, cancel := context.WithTimeout(ctx, lateWriteTimeout)
	defer cancel()
	// A slow disk keeps the former leader from learning who leads, so it asks the members, unless it's elected again.
	for former == l.cfg.NodeID && !l.node.Leading() {
		status, _ := l.node.Status(ctx)
		for _, m := range status.Members {
			if m.State != "leader" || m.ID == former {
				continue
			}
			_, err := peers.Ask[peers.Nothing](ctx, l.node, m.ID, peers.Audit, approvalOf(e))
			if err = peers.ForClient(err, session.ErrNoLeader); !errors.Is(err, session.ErrNoLeader) {
				return err
			}
		}
		if !lifecycle.Pause(ctx, 100*time.Millisecond) {
			return session.ErrNoLeader
		}
	}
	return l.features.Admin.Audit(session.WithCredential(ctx, nil), e)
}

// auditApproved commits the entry of a request that the former leader has approved.
func (s *Server) auditApproved(ctx context.Context, q approval) (peers.Nothing, error) {
	if !s.isListening() {
		return nil, session.ErrNoLeader
	}
	return nil, s.features.Admin.Audit(ctx, session.AuditEntry{
		Action: q.Action, Target: q.Target, Key: q.Key, UserID: q.Person, IP: q.IP, RequestID: q.RequestID,
		Role: q.Role, TenantID: q.Tenant, SessionID: q.Session, Details: q.Details, Node: q.Node,
	})
}

// Add queues an entry for the audit trail.
func (l lateAudit) Add(e session.AuditEntry) {
	select {
	case l.entries <- e:
	default:
		l.log.Warn("dropped an audit entry, because too many wait for a healthy leader", "action", e.Action, "key", e.Key, "request_id", e.RequestID)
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
