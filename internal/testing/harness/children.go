package harness

import (
	"fmt"
	"os/exec"
	"sync"

	"github.com/holdfastdb/holdfast/internal/child"
)

// Children holds the running processes that this program started.
type Children struct {
	mu     sync.Mutex
	all    map[*child.Process]bool
	closed bool
}

// Run starts a command. The process ends with this program.
func (c *Children) Run(cmd *exec.Cmd) (*child.Process, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return nil, fmt.Errorf("start %s: this program is ending", cmd.Path)
	}
	p, err := child.Start(cmd)
	if err != nil {
		return nil, err
	}
	if c.all == nil {
		c.all = make(map[*child.Process]bool)
	}
	c.all[p] = true
	go func() {
		<-p.Done()
		c.mu.Lock()
		delete(c.all, p)
		c.mu.Unlock()
	}()
	return p, nil
}

// KillAll kills all children. Run fails from then on.
func (c *Children) KillAll() {
	c.mu.Lock()
	c.closed = true
	var all []*child.Process
	for p := range c.all {
		all = append(all, p)
	}
	c.mu.Unlock()
	for _, p := range all {
		p.Kill()
	}
}
