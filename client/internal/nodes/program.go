package nodes

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// Program is a running application that uses the nodes.
type Program struct {
	process *os.Process
	log     string
	ended   chan struct{}
}

// Run starts a program that ends with the test, along with its children. If the test fails, it shows the end of the
// program's output.
func Run(t testing.TB, dir string, env []string, command ...string) *Program {
	t.Helper()
	p := &Program{log: filepath.Join(t.TempDir(), "log"), ended: make(chan struct{})}
	log, err := os.Create(p.log)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close() // the process has its own descriptor
	process := exec.Command(command[0], command[1:]...)
	process.Dir, process.Env, process.Stdout, process.Stderr = dir, append(os.Environ(), env...), log, log
	if process.SysProcAttr = DiesWithParent(); process.SysProcAttr == nil {
		process.SysProcAttr = &syscall.SysProcAttr{}
	}
	process.SysProcAttr.Setpgid = true
	if err := process.Start(); err != nil {
		t.Fatal(err)
	}
	p.process = process.Process
	go func() {
		_ = process.Wait() // the log has the reason
		close(p.ended)
	}()
	t.Cleanup(func() {
		_ = syscall.Kill(-p.process.Pid, syscall.SIGKILL) // fails only if all have already ended
		<-p.ended
		if said := p.Output(); t.Failed() {
			t.Logf("%s:\n%s", strings.Join(command, " "), said[max(0, len(said)-3000):])
		}
	})
	return p
}

// Output returns what the program has printed so far.
func (p *Program) Output() string {
	said, _ := os.ReadFile(p.log) // Run has created the file
	return string(said)
}

// HasEnded reports whether the program has exited.
func (p *Program) HasEnded() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

// Terminate sends SIGTERM, and doesn't wait.
func (p *Program) Terminate() error { return p.process.Signal(syscall.SIGTERM) }
