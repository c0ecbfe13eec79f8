package clusterops

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/cli/sessionops"
	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/lifecycle"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/server/health"
	"github.com/holdfastdb/holdfast/session/duration"
)

const (
	// RestartWait is the default time limit for the restart of one node.
	RestartWait = 10 * time.Minute
	// RestartPause is the default pause between two nodes. A load balancer that checks the nodes every second uses the
	// restarted node again after this time.
	RestartPause = 5 * time.Second
	// restartLook is the time between two checks of a node that restarts.
	restartLook = 250 * time.Millisecond
)

// RestartOptions holds the flags of `holdfast cluster restart`.
type RestartOptions struct {
	remote.Remote
	Command            string
	Wait, Pause        time.Duration
	Force, DryRun, Yes bool
	Environ            []string // environment variables for the operator's command
}

func (f *RestartOptions) Check() error {
	return errors.Join(
		f.Remote.Check(),
		settings.Check(f.Wait >= time.Second, "wait %s: must be at least 1s", duration.Format(f.Wait)),
		settings.Check(f.Pause >= 0, "pause must not be negative"),
	)
}

// Restart restarts the given nodes one after the other, or all nodes if none are given.
func Restart(ctx context.Context, c output.Console, o *RestartOptions, nodes []string) error {
	r := &rollingRestart{RestartOptions: o, console: c, cluster: statusPoller{given: o.Addrs}}
	return r.run(ctx, nodes)
}

// rollingRestart is one call of Restart.
type rollingRestart struct {
	*RestartOptions
	console   output.Console
	cluster   statusPoller // polls the state of the cluster through any node that responds
	restarted []string
	left      []string // ids of the nodes that are still to be restarted; the leader is restarted last
}

func (r *rollingRestart) run(ctx context.Context, nodes []string) error {
	status, err := r.cluster.ask(ctx, r.Key)
	if err != nil {
		return err
	}
	if err := r.plan(status, nodes); err != nil {
		return err
	}
	if r.DryRun {
		if m, err := r.choose(status); err != nil {
			return r.report(fmt.Errorf("the restart would stop at %s: %w", output.Printable(m.ID), err))
		}
		return r.report(nil)
	}
	if r.Command != "" && !r.Yes {
		if err := r.console.Confirm(ctx, "Restart these nodes, one at a time? [yes/no] "); err != nil {
			return err
		}
	}
	for len(r.left) > 0 {
		node, err := r.next(ctx)
		if err != nil {
			return r.report(fmt.Errorf("stopped at %s: %w; to continue, %s for %s", output.Printable(node), err,
				remote.FixFirst(err, "run the same command"), r.rest()))
		}
		r.left = slices.DeleteFunc(r.left, func(id string) bool { return id == node })
		r.restarted = append(r.restarted, node)
		if len(r.left) > 0 && !lifecycle.Pause(ctx, r.Pause) {
			return r.report(fmt.Errorf("interrupted; to continue, run the same command for %s", r.rest()))
		}
	}
	return r.report(nil)
}

// rest lists the nodes that are left, for an error message.
func (r *rollingRestart) rest() string {
	return "the remaining nodes: " + output.Printable(strings.Join(r.left, " "))
}

// plan stores the nodes to restart in r.left, and prints them.
func (r *rollingRestart) plan(status clusterstatus.Status, nodes []string) error {
	for _, name := range nodes {
		if _, known := memberOf(status, sessionops.CleanName(name)); !known {
			return errNoMember(name, status)
		}
	}
	commands := make(map[string]string)
	for _, m := range leaderLast(status) {
		if len(nodes) > 0 && !slices.ContainsFunc(nodes, func(name string) bool { return sessionops.CleanName(name) == m.ID }) {
			continue
		}
		r.left = append(r.left, m.ID)
		if r.Command == "" {
			r.say("%s  at %s", m.ID, m.ClusterAddr)
			continue
		}
		command, err := restartCommand(r.Command, m)
		if err != nil {
			return err
		}
		if other, same := commands[command]; same {
			return fmt.Errorf("command: the command is the same for %s and %s: use {node} or {host} in it", other, m.ID)
		}
		commands[command] = m.ID
		r.say("%s  %s", m.ID, command)
	}
	return nil
}

// choose returns the node to restart next. It returns the leader only if no other node is left. It returns an error if
// the node must not be restarted now.
func (r *rollingRestart) choose(status clusterstatus.Status) (clusterstatus.Member, error) {
	id := r.left[0]
	if id == status.Leader && len(r.left) > 1 {
		id = r.left[1]
	}
	m, known := memberOf(status, id)
	switch {
	case !known:
		return m, errors.New("it is no longer a member of the cluster")
	case r.Force:
		return m, nil
	}
	return m, mayRestart(status, m, len(r.restarted) == 0)
}

// next chooses one of the nodes that are left, restarts it, and waits until it is healthy.
func (r *rollingRestart) next(ctx context.Context) (node string, err error) {
	status, err := r.cluster.ask(ctx, r.Key)
	if err != nil {
		return r.left[0], err
	}
	before, err := r.choose(status)
	node = before.ID
	if err != nil {
		return node, err
	}
	began := time.Now()
	waiting, cancel := context.WithTimeout(ctx, r.Wait)
	defer cancel()
	if r.Command == "" {
		r.say("restart %s at %s now", node, before.ClusterAddr)
	} else {
		r.say("restarting %s", node)
		command, err := restartCommand(r.Command, before)
		if err == nil {
			err = r.runShell(waiting, command)
		}
		if err != nil {
			return node, err
		}
	}
	if err := r.await(waiting, before); err != nil {
		return node, err
	}
	r.say("%s is ready again after %s", node, duration.Format(time.Since(began).Round(100*time.Millisecond)))
	return node, nil
}

// await waits until a node runs in a new process and is healthy, and has its vote again if it had one before.
func (r *rollingRestart) await(ctx context.Context, before clusterstatus.Member) error {
	lacks := "no node has responded since the restart"
	for {
		status, err := r.cluster.ask(ctx, r.Key)
		if _, rejected := errors.AsType[*remote.Rejection](err); rejected {
			return err // a retry would not help
		}
		if err == nil && ctx.Err() == nil {
			now, _ := memberOf(status, before.ID)
			if lacks = lacking(before, now, status.Leader); lacks == "" {
				return nil
			}
		}
		if !lifecycle.Pause(ctx, restartLook) {
			if errors.Is(ctx.Err(), context.DeadlineExceeded) {
				return fmt.Errorf("not healthy within %s: %s", duration.Format(r.Wait), lacks)
			}
			return fmt.Errorf("interrupted: %s", lacks)
		}
	}
}

func (r *rollingRestart) say(format string, args ...any) {
	if r.Output == output.Table {
		fmt.Fprintln(r.console.Out, output.Printable(fmt.Sprintf(format, args...)))
	}
}

// report prints the result of the run and returns err. With -o json it lists the restarted nodes and those that are
// left.
func (r *rollingRestart) report(err error) error {
	if r.Output == output.JSON {
		return errors.Join(err, output.WriteJSON(r.console.Out, struct {
			Restarted []string `json:"restarted"`
			Left      []string `json:"left"`
		}{append([]string{}, r.restarted...), append([]string{}, r.left...)}))
	}
	if err == nil && !r.DryRun {
		r.say("done: %s", health.Verdict(*r.cluster.status))
		for _, f := range health.Upgrade(*r.cluster.status) {
			r.say("%s; %s", f.Text, f.Remedy)
		}
	}
	return err
}
