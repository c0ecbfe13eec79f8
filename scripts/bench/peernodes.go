package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/holdfastdb/holdfast/internal/child"
	"github.com/holdfastdb/holdfast/internal/load"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

const nodeCount = 3 // of Holdfast, and of each peer

// peerNodes holds the processes of a peer.
type peerNodes struct {
	dir, name string
	children  *harness.Children
	running   []*child.Process
	impatient bool // shortens the timeouts for a smoke run
}

// run starts the next node in a directory of its own, which contains the given text in the file "config".
func (n *peerNodes) run(config, program string, args ...string) error {
	dir := n.dirOf(len(n.running))
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, "config"), []byte(config), 0o600); err != nil {
		return err
	}
	log, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		return err
	}
	defer log.Close() // the child has a descriptor of its own
	path, err := harness.Program(program)
	if err != nil {
		return err
	}
	cmd := exec.Command(path, args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, log, log
	child, err := n.children.Run(cmd)
	if err != nil {
		return err
	}
	n.running = append(n.running, child)
	return nil
}

func (n *peerNodes) dirOf(node int) string {
	return filepath.Join(n.dir, fmt.Sprintf("%s%d", n.name, node+1))
}

func (n *peerNodes) dirs() (dirs []string) {
	for node := range n.running {
		dirs = append(dirs, n.dirOf(node))
	}
	return dirs
}

func (n *peerNodes) pids() []int {
	var pids []int
	for _, child := range n.running {
		pids = append(pids, child.PID())
	}
	return pids
}

func (n *peerNodes) kill() {
	for _, child := range n.running {
		child.Kill()
	}
}

// await tries a step of the start until it succeeds. It gives up when a node has ended.
func (n *peerNodes) await(ctx context.Context, step func(context.Context) error) error {
	return harness.Poll(ctx, harness.StartTimeout, func() error {
		for i, child := range n.running {
			if child.Ended() {
				return harness.Permanent{Err: fmt.Errorf("node %d ended: %v", i+1, child.State())}
			}
		}
		ctx, cancel := context.WithTimeout(ctx, load.DefaultTimeout)
		defer cancel()
		return step(ctx)
	})
}

// withLogs adds the end of each node's log to an error.
func (n *peerNodes) withLogs(err error) error {
	for i := range n.running {
		log, _ := os.ReadFile(filepath.Join(n.dirOf(i), "log"))
		err = fmt.Errorf("%w\nend of the log of node %d: %s", err, i+1, log[max(0, len(log)-500):])
	}
	return err
}
