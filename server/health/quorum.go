package health

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/output"
)

// A cluster without a leader may just be electing one, or it may have lost the majority of its voters, which an operator
// must repair. One node cannot tell these cases apart, because it may be cut off from the others. Neither can another
// machine, because it may be unable to reach a node that the others reach. So a voter counts as down only if neither the
// nodes that were asked nor the machine that judges them can reach it.

// MajorityLost is the subject of the finding that too few voters run to elect a leader.
const MajorityLost = "majority"

// Apart is the Detail of a member that is down for the nodes, but responds to the machine that judges them.
const Apart = "responds to this machine, but not to the other nodes"

// Quorum counts the voters of a cluster that has no leader.
type Quorum struct {
	Voters int
	Up     int      // voters that the asked nodes reach
	Apart  []string // voters that only this machine reaches
	Down   []string
	Blank  []string // voters that run with an empty data directory and so cannot vote; they count as down, too
}

// QuorumOf counts the voters of a cluster without a leader. ok is false if there is a leader, or if the voters are unknown.
func QuorumOf(s clusterstatus.Status) (q Quorum, ok bool) {
	if isLed(s) {
		return Quorum{}, false
	}
	for _, m := range s.Members {
		switch {
		case !m.Voter:
			continue
		case IsBlank(m):
			q.Blank = append(q.Blank, m.ID)
			q.Down = append(q.Down, m.ID)
		case m.State != clusterstatus.StateDown:
			q.Up++
		case m.Detail == Apart:
			q.Apart = append(q.Apart, m.ID)
		default:
			q.Down = append(q.Down, m.ID)
		}
		q.Voters++
	}
	return q, q.Voters > 0
}

// IsBlank reports whether a member runs without a log, as it does with a new disk or after `holdfast heal`. Such a node
// cannot vote before a leader has added it to the cluster, even if the configuration lists it as a voter.
func IsBlank(m clusterstatus.Member) bool {
	return m.State == clusterstatus.StateJoining && m.AppliedIndex == 0
}

// Needed returns how many voters an election needs.
func (q Quorum) Needed() int { return q.Voters/2 + 1 }

// Lost reports whether fewer voters are running than an election needs.
func (q Quorum) Lost() bool { return q.Voters > 0 && q.Up+len(q.Apart) < q.Needed() }

func (q Quorum) describeDown() string {
	return fmt.Sprintf("%d of %d voters are down: %s", len(q.Down), q.Voters, strings.Join(q.Down, ", "))
}

// LostText says that a cluster has lost the majority of its voters.
func (q Quorum) LostText() string {
	text := q.describeDown() + ". Writes fail."
	if len(q.Blank) > 0 {
		text += fmt.Sprintf(" Running with an empty data directory: %s.", strings.Join(q.Blank, ", "))
	}
	return text
}

// leaderFound reports who leads or, without a leader, what the voters need to elect one.
func leaderFound(s clusterstatus.Status) []Finding {
	q, leaderless := QuorumOf(s)
	switch {
	case isLed(s):
		return []Finding{Well("leader", "%s, term %d", s.Leader, s.Term)}
	case !leaderless: // nobody has a vote
		text := describeWaiting(s)
		return []Finding{Failure("leader", reachRemedy(text), "%s", text)}
	case q.Lost():
		return []Finding{lostFound(s, q)}
	case len(q.Apart) > 0:
		return []Finding{Failure("leader", "check the network between the cluster ports, and the logs of these nodes; delete no data, because enough voters are running",
			"there is no leader; this machine can reach %s, but the other nodes cannot", strings.Join(q.Apart, ", "))}
	}
	if slow := slowDisks(s); len(slow) > 0 {
		return []Finding{Failure("leader", "wait for the election, and restart no node; on each of these nodes, "+clusterstatus.SlowRemedy(clusterstatus.SlowDisk),
			"there is no leader: writes fail, and slow disks delay the election on %s", strings.Join(slow, ", "))}
	}
	return []Finding{Failure("leader", "wait a few seconds for the voters to elect a leader; if this persists, "+openPorts,
		"there is no leader: writes fail")}
}

// slowDisks returns the members that have found their own disks slow.
func slowDisks(s clusterstatus.Status) (ids []string) {
	for _, m := range s.Members {
		if slices.ContainsFunc(m.Findings, func(f Finding) bool { return f.Remedy == clusterstatus.SlowRemedy(clusterstatus.SlowDisk) }) {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// lostFound reports a lost majority. Nothing is lost if enough voters start again, so that comes first.
func lostFound(s clusterstatus.Status, q Quorum) Finding {
	text, survivors := q.LostText(), []string(nil)
	for _, m := range s.Members {
		if slices.Contains(q.Down, m.ID) && m.ClusterAddr != "" && !IsBlank(m) {
			text += " " + describeUnreachable(m) + "."
		} else if m.State != clusterstatus.StateDown && m.HTTPAddr != "" {
			survivors = append(survivors, m.HTTPAddr)
		}
	}
	start, command := fmt.Sprintf("start %d of them with their data, and nothing is lost", q.Needed()-q.Up-len(q.Apart)), CommandsFor(RuntimeOf(s), "").Start
	if strings.Contains(text, clusterstatus.ReasonSilent) || strings.Contains(text, clusterstatus.ReasonNoRoute) {
		text += " If another node knows a leader, only this one is cut off."
		start = "if they are running, " + openPorts + "; otherwise " + start
	}
	rescue := "holdfast rescue --addr " + output.ShellQuote(strings.Join(survivors, ","))
	f := Failure(MajorityLost, start+" ("+command+"); if their disks are lost permanently, run "+rescue, "%s", text)
	f.Steps = []string{
		"To do: " + start + ":", "  " + command,
		"If their disks are lost permanently, this prints the steps to recover, and changes nothing itself:", "  " + rescue,
	}
	return f
}
