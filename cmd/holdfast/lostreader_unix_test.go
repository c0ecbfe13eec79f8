//go:build linux || darwin || freebsd

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
)

// The program that reads the output ends first. A server must go on without a log. Other commands end quietly, as in
// `holdfast sessions list | head`.
func TestBrokenPipe_OnlyServerSurvives(t *testing.T) {
	t.Parallel()
	none := filepath.Join(t.TempDir(), "none") // the server logs that there is no such file, and ends with exit code 1
	for name, c := range map[string]struct {
		args []string
		want syscall.Signal
	}{
		"a server": {args: []string{
			"server", "--node-id", "n1", "--data-dir", none, "--http-addr", "127.0.0.1:0", "--cluster-addr", "127.0.0.1:0", "--gossip-addr", "127.0.0.1:0",
			"--cluster-key-file", none, "--keys-file", none,
		}, want: -1},
		"another command": {args: []string{"version"}, want: syscall.SIGPIPE},
	} {
		reader, writer, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		reader.Close()
		cmd := exec.CommandContext(t.Context(), "holdfast", c.args...)
		cmd.Stdout, cmd.Stderr = writer, writer
		_ = cmd.Run() // the state says how it ended
		writer.Close()
		if got := signalOf(cmd.ProcessState); got != c.want || c.want < 0 && cmd.ProcessState.ExitCode() != exitFailed {
			t.Errorf("%s ended: %v", name, cmd.ProcessState)
		}
	}
}
