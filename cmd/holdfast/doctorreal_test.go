package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/cluster/pki"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/node/nodetest"
)

// `holdfast check`, `holdfast doctor` and `holdfast cluster watch` read metrics and JSON fields by name. Only this test
// shows that a real node uses the same names.
func TestDiagnostics_ReadRealCluster(t *testing.T) {
	c := nodetest.NewCluster(t, 3)
	addrs := []string{c.Nodes[0].URL, c.Nodes[1].URL, c.Nodes[2].URL}
	run := func(args ...string) (int, string) {
		code, out, errs := holdfast(t, []string{"HOLDFAST_KEY=" + c.Operator}, args...)
		if strings.Contains(out+errs, c.Operator) {
			t.Error("the key is printed")
		}
		return code, out + errs
	}
	// The result must not depend on the disk and the load of the machine that runs the test.
	lenient := []string{"--warn-disk", "0", "--crit-disk", "0", "--warn-fresh", "1m", "--crit-fresh", "2m"}
	var line string
	testkit.Eventually(t, "all is well", func() bool { // on a busy machine, a member may lag for a while
		var code int
		code, line = run(append([]string{"check", "--addr", strings.Join(addrs, ",")}, lenient...)...)
		return code == pluginOK
	})
	if !pluginForm.MatchString(line) {
		t.Error(line)
	}
	for _, label := range []string{" nodes=3;", " down=0;", " tolerance=1;", " lag=", " fresh=", " certificate=", " disk_free="} {
		if !strings.Contains(line, label) {
			t.Errorf("no figure %q in %s", label, line)
		}
	}
	// Wait until the cluster has raised its feature level, the version of the commands that its log may contain. A new
	// cluster does this once every member has announced the level that it supports, which takes a while on a busy machine.
	wanted := []string{
		"ok    nodes         all nodes of --addr are ready", "ok    leader  ", "ok    tolerance     survives the loss of 1 more node",
		"ok    versions  ", "ok    state-hash", "ok    keys-file", "ok    clocks        the running members' clocks differ by at most",
		"ok    cluster-key   all running nodes have the same cluster key",
	}
	for _, line := range wanted {
		testkit.Eventually(t, "doctor says "+line, func() bool {
			_, out := run("doctor", "--addr", addrs[1])
			return strings.Contains(out, line)
		})
	}
	c.Nodes[2].Stop()
	if code, line := run(append([]string{"check", "--addr", addrs[0]}, lenient...)...); code != pluginWarning || !strings.Contains(line, "n3 does not respond") {
		t.Error(code, line)
	}
	if code, out := run("doctor", "--addr", addrs[0]); code != exitFailed || !strings.Contains(out, "FAIL  member        n3 is down. n3 at ") {
		t.Error(code, out)
	}
}

func TestDoctor_NamesFilesThatTheNodeHasNotLoaded(t *testing.T) {
	settings := filepath.Join(t.TempDir(), "holdfast.yaml")
	must.Do(t, os.WriteFile(settings, []byte("zone: a\n"), 0o600))
	cert, key := testkit.Certificate(t)
	addr := testkit.FreePorts(t, 1)[0]
	c := nodetest.NewCluster(t, 1, "--config", settings, "--http-addr", addr, "--tls-cert", cert, "--tls-key", key)
	n := c.Nodes[0]
	doctor := func() string {
		_, out, errs := holdfast(t, nil, append([]string{"doctor"}, n.Args...)...)
		return out + errs
	}
	for _, step := range []struct{ path, more, says string }{
		{c.Files.Keys(), "\n", "keys-file " + c.Files.Keys() + " was changed after the last reload"},
		{c.Files.Jwks(), "\n", "jwt-jwks-file " + c.Files.Jwks() + " was changed after the last reload"},
		{c.Files.ClusterKey(), pki.NewKey().Reveal() + "\n", "cluster-key-file " + c.Files.ClusterKey() + " was changed after the last reload"},
		{settings, "log-format: text\n", settings + " was changed after the start"},
		{cert, "-----BEGIN CERTIFICATE-----\n", "the previous certificate is still in use"},
	} {
		if said := doctor(); strings.Contains(said, "warn  reload") {
			t.Fatalf("before %s changes:\n%s", step.path, said)
		}
		must.Do(t, os.WriteFile(step.path, append(must.Get(os.ReadFile(step.path))(t), step.more...), 0o600))
		// Well before the self-check of every minute.
		must.Do(t, harness.Poll(t.Context(), 20*time.Second, func() error {
			if said := doctor(); !strings.Contains(said, step.says) {
				return errors.New(said)
			}
			return nil
		}))
		n.Server.Reload()
	}
}
