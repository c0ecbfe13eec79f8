//go:build linux

package checks

import (
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/needed"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	_ "github.com/holdfastdb/holdfast/internal/testing/uncached"
	"github.com/holdfastdb/holdfast/server/config"
)

func TestDoctor_FindsNodeOfSystemdUnit(t *testing.T) {
	needed.NoInstallation(t)
	pages := httptest.NewServer(testkit.Pages{ID: "n1", NotReady: true})
	defer pages.Close()

	// A shell stands in for the server. It prints a line once it runs, and ends with its input.
	dir := t.TempDir()
	must.Do(t, os.WriteFile(filepath.Join(dir, "server"), []byte("echo; read line"), 0o600))
	server := exec.Command("sh", "server")
	server.Dir, server.Env = dir, []string{"HOLDFAST_NODE_ID=n1", "HOLDFAST_DATA_DIR=" + dir, "HOLDFAST_HTTP_ADDR=" + pages.Listener.Addr().String()}
	input, err := server.StdinPipe()
	must.Do(t, err)
	lines, err := server.StdoutPipe()
	must.Do(t, err)
	must.Do(t, server.Start())
	defer func() { _, _ = input.Close(), server.Wait() }()
	_, err = lines.Read(make([]byte, 1))
	must.Do(t, err)
	must.Do(t, os.WriteFile(filepath.Join(dir, "systemctl"), []byte("#!/bin/sh\necho "+strconv.Itoa(server.Process.Pid)), 0o700))
	t.Setenv("PATH", dir)

	d := &Doctor{}
	d.Server, _ = config.Parse(nil, nil)
	d.completeSettings(t.Context())
	if found := d.ExamineOwnCluster(t.Context()); len(found) == 0 || !strings.Contains(found[0].Text, pages.URL+" is not ready") {
		t.Errorf("%+v", found)
	}

	d = &Doctor{Server: d.Server} // as if the same settings were flags
	d.completeSettings(t.Context())
	if found := d.ExamineOwnCluster(t.Context()); found != nil {
		t.Errorf("with flags: %+v", found)
	}
}
