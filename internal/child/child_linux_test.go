package child_test

import (
	"io"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/child"
	_ "github.com/holdfastdb/holdfast/internal/testing/uncached"
)

// A worker of gunicorn can hang while it shuts down. It must not outlive the run that started it.
func TestKill_EndsWorkers(t *testing.T) {
	output, input, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer output.Close()
	cmd := exec.Command("sh", "-c", "sleep 120 & echo; wait")
	cmd.Stdout = input
	process, err := child.Start(cmd)
	input.Close()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := output.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	process.Kill()
	if err := output.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadAll(output); err != nil {
		t.Errorf("the worker still has its output open: %v", err)
	}
}
