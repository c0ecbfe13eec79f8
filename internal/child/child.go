// Package child runs processes that end with the program that started them. `holdfast dev` runs its servers with it, and the
// scripts run their test clusters with it.
package child

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"sync"
	"syscall"
)

// Process is a process that this program started.
type Process struct {
	cmd  *exec.Cmd
	done chan struct{} // closed when the process has ended and was waited for
}

// Start starts a command. On Linux, the kernel kills it when this program ends, even by SIGKILL.
func Start(cmd *exec.Cmd) (*Process, error) {
	cmd.SysProcAttr = attributes()
	started := make(chan error)
	lastingThread() <- func() { started <- cmd.Start() }
	if err := <-started; err != nil {
		return nil, err
	}
	p := &Process{cmd: cmd, done: make(chan struct{})}
	go func() {
		_ = cmd.Wait() // ProcessState holds the result
		close(p.done)
	}()
	return p, nil
}

// lastingThread returns a channel of functions that run on a thread which ends only with the program. Other threads may end
// earlier: storage.Table ends some of a test that runs nodes in its own process.
var lastingThread = sync.OnceValue(func() chan<- func() {
	calls := make(chan func())
	go func() {
		runtime.LockOSThread()
		for call := range calls {
			call()
		}
	}()
	return calls
})

// Kill sends SIGKILL to the child and waits until it has ended. On Linux, it also kills the child's workers.
func (p *Process) Kill() {
	if !p.Ended() {
		killGroup(p.PID())
	}
	_ = p.cmd.Process.Kill() // fails only if the process has ended already
	<-p.done
}

// Signal sends a signal to the child. It fails if the child has ended.
func (p *Process) Signal(s os.Signal) error { return p.cmd.Process.Signal(s) }

// PID returns the process id.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Done returns a channel that is closed when the child has ended.
func (p *Process) Done() <-chan struct{} { return p.done }

// Terminate sends SIGTERM to the child and waits until it has ended. It returns an error if the exit code is not 0. If ctx
// ends first, it kills the child.
func (p *Process) Terminate(ctx context.Context) error {
	if err := p.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	select {
	case <-p.done:
	case <-ctx.Done():
		p.Kill()
		return fmt.Errorf("the process did not end after SIGTERM and was killed: %w", ctx.Err())
	}
	if !p.State().Success() {
		return fmt.Errorf("the process failed: %v", p.State())
	}
	return nil
}

// Ended reports whether the child has ended.
func (p *Process) Ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// State returns how the child ended, or nil while it runs.
func (p *Process) State() *os.ProcessState { return p.cmd.ProcessState }
