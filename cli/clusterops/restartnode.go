package clusterops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/cluster/memberhealth"
	"github.com/holdfastdb/holdfast/internal/output"
)

// shellSafe matches ids and hosts that are safe in a shell command: the shell reads each as one plain word, inside or
// outside of quotes, and no program reads it as a flag. Ids and hosts come from the nodes. Without this check, a
// malicious node could add a command of its own.
var shellSafe = regexp.MustCompile(`^[A-Za-z0-9_:][A-Za-z0-9_:.%-]*$`)

// restartCommand replaces {node} and {host} in the operator's command with the id and the host of a member.
func restartCommand(template string, m clusterstatus.Member) (string, error) {
	host, _, err := net.SplitHostPort(m.ClusterAddr)
	if err != nil {
		host = m.ClusterAddr
	}
	for placeholder, text := range map[string]string{"{node}": m.ID, "{host}": host} {
		if !strings.Contains(template, placeholder) {
			continue
		}
		if !shellSafe.MatchString(text) {
			return "", fmt.Errorf("command: %s for node %q would be %q, which is not safe in a shell command: restart this node yourself", placeholder, m.ID, text)
		}
		template = strings.ReplaceAll(template, placeholder, text)
	}
	return template, nil
}

// runShell runs the operator's command in a shell without an input. The output of the command goes to stderr.
func (r *rollingRestart) runShell(ctx context.Context, command string) error {
	cmd := exec.CommandContext(ctx, "sh", "-c", command)
	cmd.Env, cmd.Stdout, cmd.Stderr = r.Environ, r.console.Err, r.console.Err
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = 5 * time.Second
	err := cmd.Run()
	switch {
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return errors.New("its command did not end in time")
	case ctx.Err() != nil:
		return errors.New("interrupted")
	case err == nil, errors.Is(err, exec.ErrWaitDelay): // ErrWaitDelay: the command has ended, but a process that it started keeps stderr open
		return nil
	}
	return fmt.Errorf("its command failed: %w", err)
}

func memberOf(s clusterstatus.Status, id string) (clusterstatus.Member, bool) {
	i := slices.IndexFunc(s.Members, func(m clusterstatus.Member) bool { return m.ID == id })
	if i < 0 {
		return clusterstatus.Member{ID: id, State: clusterstatus.StateDown}, false
	}
	return s.Members[i], true
}

func leaderLast(s clusterstatus.Status) []clusterstatus.Member {
	members := slices.Clone(s.Members)
	slices.SortStableFunc(members, func(a, b clusterstatus.Member) int {
		switch s.Leader {
		case a.ID:
			return 1
		case b.ID:
			return -1
		}
		return 0
	})
	return members
}

// mayRestart returns an error if restarting the node now would stop writes, or if another node is unhealthy. Slowness counts
// only for a voter, and only before the first restart: stopping halfway would leave the cluster with two releases or settings.
func mayRestart(s clusterstatus.Status, m clusterstatus.Member, first bool) error {
	if s.Leader == "" {
		return errors.New("there is no leader: run holdfast doctor")
	}
	for _, other := range s.Members {
		excused := other.Slow != "" && !other.Voter || !first && keepsUp(other)
		if other.ID != m.ID && !other.Healthy && !excused {
			return fmt.Errorf("%s is not healthy: %s. Repair it first", output.Printable(other.ID), output.Printable(cmp.Or(other.Detail, other.State)))
		}
	}
	if m.Voter && keepsUp(m) && !hasSpareVoter(s) {
		return errors.New("writes would fail until it is back, because the cluster does not survive the loss of a node: add --force to restart it anyway")
	}
	return nil
}

// A slow member keeps up within the limits that a healthy one has by default.
const maxStaleness = 5 * time.Second

// keepsUp reports whether a member is healthy, or would be if it weren't slow.
func keepsUp(m clusterstatus.Member) bool {
	return m.Healthy || m.Slow != "" && memberhealth.FromStatus(m, maxStaleness).KeepsUp()
}

// hasSpareVoter reports whether the voters that keep up are still a majority without one of them. The failure tolerance in the
// status leaves out the slow ones.
func hasSpareVoter(s clusterstatus.Status) bool {
	voters := slices.DeleteFunc(slices.Clone(s.Members), func(m clusterstatus.Member) bool { return !m.Voter })
	needed := memberhealth.Count{Voters: len(voters)}.Needed()
	voters = slices.DeleteFunc(voters, func(m clusterstatus.Member) bool { return !keepsUp(m) })
	return s.FailureTolerance > 0 || len(voters) > needed && slices.ContainsFunc(voters, func(m clusterstatus.Member) bool { return !m.Healthy })
}

// lacking returns why a restarted node is not healthy yet, or "" if it is.
func lacking(before, now clusterstatus.Member, leader string) string {
	switch {
	case now.State == clusterstatus.StateDown:
		return "it does not respond"
	case sameProcess(before, now):
		return "it has not been restarted"
	case leader == "":
		return "there is no leader"
	case !keepsUp(now):
		return output.Printable(cmp.Or(now.Detail, "it is "+now.State))
	case before.Voter && !now.Voter:
		return "it is not a voter yet"
	}
	return ""
}

// sameProcess reports whether a node is known to run in the same process. One that doesn't respond has no start time.
func sameProcess(before, now clusterstatus.Member) bool {
	return before.Started != "" && before.Started == now.Started
}
