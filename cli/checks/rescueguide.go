package checks

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/server/datadir"
	"github.com/holdfastdb/holdfast/server/health"
)

const (
	startCommand = "systemctl start holdfast"
	stopCommand  = "systemctl stop holdfast"
	// examineCommand is run on the machine of a node that is stopped.
	examineCommand = "holdfast rescue --data-dir " + unknownDir
	// unknownDir and unknownAddr are printed in place of what the operator has to fill in.
	unknownDir  = "DATA_DIR"
	unknownAddr = "HOST:PORT"
)

// guide writes what `holdfast rescue` tells the operator.
type guide struct {
	*rescueState
	addrs []string // those that were asked
	text  strings.Builder
}

func (g *guide) say(format string, args ...any) { fmt.Fprintf(&g.text, format+"\n", args...) }

// run writes shell commands for the operator to copy.
func (g *guide) run(commands ...string) {
	for _, command := range commands {
		g.say("     %s", command)
	}
}

// write writes the steps that are needed now, and reports whether nothing is left to do.
func (g *guide) write() (done bool) {
	var startable, missing, mute []string    // voters that do not run, and those that run and do not say how much data they have
	unheard := len(g.voters) - len(g.silent) // voters that may run at an address which was not asked
	for _, id := range g.voters {
		if slices.Contains(g.blank, id) {
			unheard--
		}
		apart := slices.Contains(g.quorum.Apart, id)
		switch s := g.find(id); {
		case s.id == "" && apart, s.runs && s.term == 0:
			mute = append(mute, id)
		case s.id == "":
			missing = append(missing, id)
		case !s.runs && s.fault == "" && !apart:
			startable = append(startable, s.label)
		}
	}
	switch {
	case g.led:
		return g.leads()
	case g.status != nil && !g.quorum.Lost():
		g.say("The majority is not lost: %d of %d voters are running. No recovery is needed. Do not delete data.\n"+
			"If they do not elect a leader within seconds, this says why:", g.quorum.Up+len(g.quorum.Apart), g.quorum.Voters)
		g.run("holdfast doctor --addr " + output.ShellQuote(strings.Join(g.addrs, ",")))
	case len(g.found) == 0:
		g.say("No node with data responds. %s", strings.Join(g.silent, "; "))
		g.say("Start the nodes that have data. If that fails, run this on each machine that still has its disk:")
		g.run(examineCommand)
		if len(g.blank) == 1 && len(g.addrs) == 1 {
			g.say("%s has an empty data directory: %s", g.blank[0], health.RestoreSingle)
		} else if len(g.blank) > 0 {
			g.say("%s run with an empty data directory. If this is a new cluster, it forms once --bootstrap-expect nodes have found each other.", strings.Join(g.blank, ", "))
		}
	case len(startable) > 0 && len(startable)+g.quorum.Up+len(g.quorum.Apart) > len(g.voters)/2:
		g.say("The majority is not lost: enough voters have their data. No recovery is needed. Start %s, and no write is lost:", strings.Join(startable, ", "))
		g.run(startCommand)
	case g.status == nil && (len(g.voters) == 0 || unheard > 0):
		// The other nodes may be running and have a majority. A recovery would then create a second cluster.
		g.listSurvivors()
		g.say("\nIf the other voters are running, start the nodes above, and nothing is lost: %s\n"+
			"Otherwise run this again with the same flags, and name all nodes in --addr, including those that are down.", strings.Join(missing, ", "))
	default:
		g.recoverBest(startable, missing, mute)
	}
	return false
}

// leads handles a cluster that has a leader. It reports whether nothing is left to do.
func (g *guide) leads() (done bool) {
	g.say("%s is the leader of cluster %s. No recovery is needed.\n"+
		"If it has none of your old sessions (holdfast sessions stats counts them), replaced machines have formed a new cluster. Don't delete\n"+
		"anything: stop these machines, move their data directories away, and start the old nodes with their data.", g.status.Leader, g.status.Cluster)
	var stopped []string
	for _, m := range g.status.Members {
		if m.State == clusterstatus.StateDown {
			stopped = append(stopped, m.ID)
		}
	}
	for _, s := range g.found {
		if !s.runs && !slices.Contains(stopped, s.id) {
			stopped = append(stopped, s.label)
		}
	}
	if len(g.silent) > len(stopped) {
		stopped = g.silent
	}
	if len(g.voters) == 1 {
		g.say("%s is the only voter: its loss would lose every session. Start the other nodes of the cluster with their previous flags,\n"+
			"one at a time: a majority of the old voters would continue as the old cluster, and serve the same users.\n"+
			"A node whose disk is lost joins with an empty data directory. A node that still has old data exits, and the last line of its\n"+
			"log contains the command after which it can join. Run it before you start the next node.", g.voters[0])
		g.run(startCommand)
	} else if len(stopped) > 0 {
		g.say("Some nodes are missing: %s.\nStart them with their data, one at a time. If a node exits, the last line of its log says what to do.\n"+
			"Omit the addresses of nodes that are lost permanently.", strings.Join(stopped, "; "))
	}
	if g.status.FailureTolerance > 0 {
		g.say("It survives the loss of %d more %s.", g.status.FailureTolerance, output.Plural(g.status.FailureTolerance, "node"))
		return len(stopped) == 0
	}
	if len(g.voters) == 2 && len(g.status.Members) == 2 && len(stopped) == 0 {
		g.say("Both nodes serve requests. But two nodes tolerate no failure, so add a third.\n" +
			"Until then, this command exits with code 1.")
		return false
	}
	for _, m := range g.status.Members {
		if m.Demoted && !m.Voter {
			g.say("%s has no vote, because an operator demoted it. Promote it again:", m.ID)
			g.run("holdfast cluster promote " + output.ShellQuote(m.ID))
		}
	}
	g.say("The cluster does not survive the loss of a node yet. New nodes become voters within seconds. Then run this again.")
	return false
}

// listSurvivors prints the nodes that have data. The flag --survivor tells `holdfast rescue` on another machine about one that is
// stopped here.
func (g *guide) listSurvivors() {
	var rows [][]any
	var notes []string
	for _, s := range g.found {
		state, last := "stopped", "unknown"
		if s.runs {
			state = "running"
		}
		if s.term > 0 {
			last = fmt.Sprintf("term %d, index %d", s.term, s.index)
		}
		rows = append(rows, []any{s.id, state, last, timeText(s.until), cmp.Or(s.dir, unknownDir)})
		if s.fault != "" {
			notes = append(notes, fmt.Sprintf("%s cannot be used: %s", s.id, output.Printable(s.fault)))
		} else if !s.runs && s.dir != "" {
			notes = append(notes, fmt.Sprintf("If you run this on another machine, add for %s:  --survivor %s", s.id, s.confirmation()))
		}
	}
	output.WriteTable(&g.text, []any{"survivor", "state", "last entry", "complete until", "data"}, rows)
	for _, note := range notes {
		g.say("%s", note)
	}
}

// recoverBest explains how to recover the cluster from the survivor with the most data, after the majority is lost.
func (g *guide) recoverBest(startable, missing, mute []string) {
	g.say("%s\n", health.Quorum{Down: missing, Blank: g.blank, Voters: len(g.voters)}.LostText())
	g.listSurvivors()
	usable := slices.DeleteFunc(slices.Clone(g.found), func(s survivor) bool { return s.fault != "" })
	if len(mute) > 0 {
		g.say("\n%s may have newer data than the others, but does not report the end of its log: the other nodes cannot reach it.\n"+
			"Restart it. If that does not help, stop it, run this on its machine, and add the --survivor that it prints:", strings.Join(mute, " or "))
		g.run(examineCommand)
		return
	}
	if len(usable) == 0 {
		g.say("None of these nodes has usable data. Restore a backup into a new cluster: see holdfast snapshot restore --help")
		return
	}
	lost := slices.DeleteFunc(slices.Clone(g.voters), func(id string) bool { return g.find(id).id != "" && g.find(id).fault == "" })
	needed := fmt.Sprintf("%d of %s", max(1, len(lost)-(len(g.voters)-1)/2), strings.Join(lost, ", "))
	g.say("\nFIRST, try to start %s with their data. Then nothing is lost, and you can skip the steps below.",
		strings.Join(append(startable, needed), " and "))
	g.run(startCommand)
	if len(g.blank) > 0 {
		g.say("Check whether the old disks of %s are just not mounted: if so, stop the node, mount the disk, and start the node.", strings.Join(g.blank, ", "))
	}
	g.say("If fewer of them have their disks, start those anyway, and run this again: they may have newer data than the survivors above.\n" +
		"If one of them has its disk but does not start, run this there, and add the --survivor that it prints to the command here:")
	g.run(examineCommand)
	g.steps(usable[0])
}

// steps prints how to recover the cluster from one node.
func (g *guide) steps(best survivor) {
	g.say("\nONLY IF THEIR DISKS ARE LOST PERMANENTLY, continue with %s, which has the newest data.", best.id)
	g.say("Writes that were acknowledged after %s may be lost, including logouts.", timeText(best.until))
	g.say("If your nodes are not run by systemd, stop and start them in your usual way.\n")
	running := slices.Clone(g.blank)
	for _, s := range g.found {
		if s.runs && s.id != best.id {
			running = append(running, s.label)
		}
	}
	g.say("1. Keep all other nodes stopped, and do not change their data: otherwise two clusters could serve the same users.")
	if len(running) > 0 {
		g.say("   Stop %s:", strings.Join(running, ", "))
		g.run(stopCommand)
	}
	g.say("2. On %s: stop the node, copy its data directory, recover it, and start it:", best.label)
	dir := cmp.Or(best.dir, unknownDir)
	saved := fmt.Sprintf("%s-copy-%d-%d", strings.TrimRight(dir, "/"), best.term, best.index)
	g.run(stopCommand, "cp -a "+output.ShellQuote(dir)+" "+output.ShellQuote(saved), datadir.RecoverCommand(dir, best.confirmation()), startCommand)
	g.say("3. Run this with the HTTP address of %s. It prints what to do with the other nodes:", best.id)
	g.run("holdfast rescue --addr " + unknownAddr)
	g.say("4. %s", health.DecideAgain(timeText(best.until)))
}

// timeText formats a time in whole seconds, rounded down.
func timeText(t time.Time) string {
	if t.IsZero() {
		return "an unknown time"
	}
	return t.UTC().Truncate(time.Second).Format(time.RFC3339)
}
