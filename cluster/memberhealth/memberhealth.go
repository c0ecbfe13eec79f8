// Package memberhealth has the rules that say which members are healthy, how many may fail, and which should lead.
// The status, the metrics, handovers, and rolling restarts share them, and differ only in what they observe.
//
// It asks no node, reads no clock, and starts no goroutine.
package memberhealth

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/session/duration"
)

// MaxLag is how many entries a member may be behind.
const MaxLag = 1000

// Member is what an observer knows about a node. A fault that it can't see is left at zero.
type Member struct {
	ID      string
	Voter   bool
	Outside bool   // it isn't in the cluster's configuration
	Waits   string // why it's in no cluster yet
	Down    bool   // calls don't reach it
	// Age is the time since its last sign of being up to date, or negative without one. MaxAge is the observer's limit.
	Age, MaxAge time.Duration
	Lag         uint64
	Diverged    bool // its state differs from the leader's
	Draining    bool
	StorageLost string
	DiskLow     bool
	Slow        bool
	Unfit       bool // it has recently failed as a leader
}

// FromStatus returns what a status shows of a member of the configuration.
func FromStatus(m clusterstatus.Member, maxAge time.Duration) Member {
	return Member{
		ID: m.ID, Voter: m.Voter, Age: time.Duration(m.LastContactMS) * time.Millisecond, MaxAge: maxAge, Lag: m.Lag,
		Down: m.State == clusterstatus.StateDown, Draining: m.State == clusterstatus.StateDraining,
		StorageLost: m.StorageLost, DiskLow: m.DiskLow, Slow: m.Slow != "",
	}
}

// Up reports whether the member is reachable, and has recently shown that.
func (m Member) Up() bool { return !m.Down && m.Age >= 0 && m.Age <= m.MaxAge }

// MayLead reports whether an operator may make the member the leader. It needn't be fresh, because a sick leader
// makes all its followers stale.
func (m Member) MayLead() bool {
	return !m.Outside && !m.Down && !m.Diverged && !m.Draining && m.StorageLost == "" && m.Lag <= MaxLag
}

// KeepsUp reports whether the member follows the log, however slowly.
func (m Member) KeepsUp() bool { return m.MayLead() && m.Up() }

// Healthy reports whether the cluster can count on the member, apart from its links. A nearly full disk still votes.
func (m Member) Healthy() bool { return m.KeepsUp() && !m.Slow }

// GivesWay reports whether the member would hand over again if it became the leader.
func (m Member) GivesWay() bool { return m.Draining || m.DiskLow || m.StorageLost != "" }

// Fit reports whether the member is a good choice as the next leader. Neither end of a broken link is.
func (m Member) Fit(broken []Link) bool {
	isCutOff := slices.ContainsFunc(broken, func(l Link) bool { return l.From == m.ID || l.To == m.ID })
	return !m.GivesWay() && !m.Unfit && !m.Slow && !isCutOff
}

// Reason says why a member that has sent a report doesn't keep up.
func (m Member) Reason(hasLeader bool) string {
	switch {
	case m.StorageLost != "":
		return "has lost its storage: " + m.StorageLost
	case m.Waits != "":
		return "is in no cluster yet: " + m.Waits
	case m.Age < 0:
		return "was never fresh"
	case !hasLeader:
		return "there is no leader"
	case m.Draining:
		return "is draining"
	case m.Outside:
		return "is not in the cluster's configuration"
	case m.Lag > 0:
		return fmt.Sprintf("%d entries behind", m.Lag)
	}
	return fmt.Sprintf("last proof of freshness is %s old", duration.Format(m.Age))
}

// Link says that one follower can't connect to another. The leader includes it in its report.
type Link struct {
	From   string `json:"from"`
	To     string `json:"to"`
	Reason string `json:"reason"`
}

// Cluster is what an observer knows about all members.
type Cluster struct {
	Members []Member
	Broken  []Link
}

// With returns the cluster as it would be if one member changed to m.
func (c Cluster) With(m Member) Cluster {
	others := slices.DeleteFunc(slices.Clone(c.Members), func(old Member) bool { return old.ID == m.ID })
	return Cluster{Members: append(others, m), Broken: c.Broken}
}

// Member returns the member with the given id, or the zero value.
func (c Cluster) Member(id string) Member {
	if i := slices.IndexFunc(c.Members, func(m Member) bool { return m.ID == id }); i >= 0 {
		return c.Members[i]
	}
	return Member{}
}

// Count is the number of voters, and of those among them that are healthy and can all connect to each other.
type Count struct{ Voters, Healthy int }

// Needed is the size of a majority.
func (n Count) Needed() int { return n.Voters/2 + 1 }

// Tolerance is how many more voters may fail. It's negative without a quorum.
func (n Count) Tolerance() int { return n.Healthy - n.Needed() }

// Count counts the voters.
func (c Cluster) Count() (n Count) {
	separated := c.Separated()
	for _, m := range c.Members {
		if m.Voter {
			n.Voters++
			if m.Healthy() && separated[m.ID] == "" {
				n.Healthy++
			}
		}
	}
	return n
}

// Separated returns the healthy voters that must not count, each with the reason. It keeps excluding the voter
// with the most broken links until the rest can all connect to each other.
func (c Cluster) Separated() map[string]string {
	separated := make(map[string]string)
	counts := func(id string) bool { return separated[id] == "" && c.Member(id).Voter && c.Member(id).Healthy() }
	for {
		broken, example := make(map[string]int), make(map[string]Link)
		for _, link := range c.Broken {
			if counts(link.From) && counts(link.To) {
				broken[link.From]++
				broken[link.To]++
				example[link.From], example[link.To] = link, link
			}
		}
		if len(broken) == 0 {
			return separated
		}
		worst := slices.MaxFunc(slices.Collect(maps.Keys(broken)), func(a, b string) int {
			return cmp.Or(broken[a]-broken[b], cmp.Compare(b, a))
		})
		link := example[worst]
		separated[worst] = fmt.Sprintf("%s can't connect to %s (%s), so an election could fail; check the firewalls between them",
			link.From, link.To, link.Reason)
	}
}
