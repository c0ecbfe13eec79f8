package servicetest

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

// Unavailable is the error of a log that cannot serve a request. Its value is the error code.
type Unavailable session.Code

func (u Unavailable) Error() string { return "the log is not available: " + string(u) }

func (u Unavailable) Unavailable() string { return string(u) }

// Propose implements Log.
func (m *Member) Propose(ctx context.Context, command []byte) (reply []byte, index uint64, err error) {
	l := m.Log
	l.Mu.Lock()
	defer l.Mu.Unlock()
	if l.Leaderless {
		return nil, 0, Unavailable(session.CodeNoLeader)
	}
	l.Proposals++
	if l.ResponsesLost > 0 {
		l.ResponsesLost--
		l.Commit(command)
	}
	replies := l.Commit(command)
	if l.OnCommit != nil {
		l.OnCommit()
	}
	return replies[0], uint64(len(l.Entries)), nil
}

// ProposeAll implements Log.
func (m *Member) ProposeAll(ctx context.Context, commands [][]byte) (replies [][]byte, indexes []uint64, errs []error) {
	for _, command := range commands {
		reply, index, err := m.Propose(ctx, command)
		replies, indexes, errs = append(replies, reply), append(indexes, index), append(errs, err)
	}
	return replies, indexes, errs
}

// Read implements Log.
func (m *Member) Read(ctx context.Context, atLeast uint64, strong bool) (now int64, err error) {
	l := m.Log
	if hook := l.OnBarrier; strong && hook != nil {
		hook()
	}
	l.Mu.Lock()
	defer l.Mu.Unlock()
	switch at, _, _ := m.Machine.Applied(); {
	case strong && l.Leaderless:
		return 0, Unavailable(session.CodeNoLeader)
	case (m.Stale || m.Newborn || at < atLeast) && l.Leaderless:
		return 0, Unavailable(session.CodeStaleNode)
	case strong, m.Stale, m.Newborn, at < atLeast:
		l.Barriers++
		m.Newborn = false
		m.CatchUp()
	}
	return m.bound(), nil
}

// Now implements Log.
func (m *Member) Now() int64 {
	m.Log.Mu.Lock()
	defer m.Log.Mu.Unlock()
	if m.Newborn {
		return 0
	}
	return m.bound()
}

// bound returns this node's estimate of the log's current time, which may be too high.
// The caller must hold the lock.
func (m *Member) bound() int64 { return int64(m.Log.Clock().Add(m.Ahead)) }

// MemberLevel returns the feature level that the test has set.
func (m *Member) MemberLevel() uint16 {
	m.Log.Mu.Lock()
	defer m.Log.Mu.Unlock()
	return m.Log.MemberLevel
}

// AdmitBulk implements Log.
func (m *Member) AdmitBulk() bool { return !m.Log.Lagging.Load() }

// ApplyTime implements Log.
func (m *Member) ApplyTime() time.Duration { return time.Duration(m.Log.ApplyTime.Load()) }

// Leading implements Log.
func (m *Member) Leading() bool {
	m.Log.Mu.Lock()
	defer m.Log.Mu.Unlock()
	return !m.Log.Leaderless && m.Log.Members[0] == m
}

// Counted returns how many commands were proposed.
func (l *Log) Counted() int {
	l.Mu.Lock()
	defer l.Mu.Unlock()
	return l.Proposals
}

// DelayedLog calls Delay while each command is on its way to the leader.
type DelayedLog struct {
	*Member
	Delay func()
}

// Propose implements Log.
func (d DelayedLog) Propose(ctx context.Context, command []byte) ([]byte, uint64, error) {
	d.Delay()
	return d.Member.Propose(ctx, command)
}
