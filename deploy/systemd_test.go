package deploy

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// unit reads the settings in a unit file. If a name occurs several times, the result has its last value.
func unit(t *testing.T) map[string]string {
	t.Helper()
	settings := make(map[string]string)
	for line := range strings.Lines(read(t, "systemd/holdfast.service")) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), "="); ok && !strings.HasPrefix(name, "#") {
			settings[name] = value
		}
	}
	return settings
}

// variables reads a file with NAME=value lines, optionally including those that are commented out.
func variables(t *testing.T, file string, examples bool) map[string]string {
	t.Helper()
	settings := make(map[string]string)
	for line := range strings.Lines(read(t, file)) {
		if line = strings.TrimSpace(line); examples {
			line = strings.TrimPrefix(line, "#")
		}
		if name, value, ok := strings.Cut(line, "="); ok && strings.HasPrefix(name, "HOLDFAST_") {
			settings[name] = value
		}
	}
	return settings
}

func TestSystemd_UnitIsValidAndHardened(t *testing.T) {
	// The limit for the score of systemd-analyze security, in tenths. A unit without hardening has 96.
	const exposureAtMost = "15"
	file := filepath.Join(t.TempDir(), "holdfast.service")
	text := strings.Replace(read(t, "systemd/holdfast.service"), "/usr/local/bin/holdfast", binary, 1)
	must.Do(t, os.WriteFile(file, []byte(text), 0o600))
	if said := tool(t, "systemd-analyze", "verify", "--man=no", file); strings.Contains(said, "holdfast.service") {
		t.Errorf("systemd-analyze verify: %s", said)
	}
	tool(t, "systemd-analyze", "security", "--offline=true", "--no-pager", "--threshold="+exposureAtMost, file)
}

func TestSystemd_TimeoutsAndLimitsFitNode(t *testing.T) {
	u := unit(t)
	for name, want := range map[string]string{
		"Type": "notify", "Restart": "on-failure", "RestartPreventExitStatus": "2 3", "StartLimitIntervalSec": "0",
		// For systemd, a node has started when it is ready, which needs a quorum. With a start timeout, systemd would
		// kill a node that waits for the others.
		"TimeoutStartSec": "infinity",
	} {
		if u[name] != want {
			t.Errorf("%s=%s, want %s", name, u[name], want)
		}
	}
	settings := variables(t, "systemd/holdfast.env", false)
	if stop, err := time.ParseDuration(u["TimeoutStopSec"]); err != nil || stop < stopTime(t, settings) {
		t.Errorf("TimeoutStopSec=%s, a node may take %s", u["TimeoutStopSec"], stopTime(t, settings))
	}
	if watchdog, err := time.ParseDuration(u["WatchdogSec"]); err != nil || watchdog < 15*time.Second {
		t.Errorf("WatchdogSec=%s is no time for a busy machine", u["WatchdogSec"])
	}
	flags := serverFlags(t)
	conns, _ := strconv.Atoi(flags["max-conns"])
	streams, _ := strconv.Atoi(flags["max-streams"])
	redis, _ := strconv.Atoi(flags["redis-max-conns"])
	if files, err := strconv.Atoi(u["LimitNOFILE"]); err != nil || conns == 0 || streams == 0 || redis == 0 || files < 2*(conns+streams+redis) {
		t.Errorf("LimitNOFILE=%s for %d connections, %d streams and %d Redis clients", u["LimitNOFILE"], conns, streams, redis)
	}
	if u["Environment"] != "HOLDFAST_DATA_DIR=/var/lib/"+u["StateDirectory"] {
		t.Errorf("Environment=%s, StateDirectory=%s", u["Environment"], u["StateDirectory"])
	}
}

func TestSystemd_ServerAcceptsUnitSettings(t *testing.T) {
	accepted(t, variables(t, "systemd/holdfast.env", false))
	accepted(t, variables(t, "systemd/holdfast.env", true))
}

func TestSystemd_CreatesAccountAndDirectory(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("NOT CHECKED: files of another account are made by root alone")
	}
	root := t.TempDir()
	for _, dir := range []string{"etc", "usr/lib/sysusers.d", "usr/lib/tmpfiles.d"} {
		must.Do(t, os.MkdirAll(filepath.Join(root, dir), 0o755))
	}
	for name, content := range map[string]string{
		"usr/lib/sysusers.d/holdfast.conf": read(t, "systemd/holdfast.sysusers.conf"),
		"usr/lib/tmpfiles.d/holdfast.conf": read(t, "systemd/holdfast.tmpfiles.conf"),
	} {
		must.Do(t, os.WriteFile(filepath.Join(root, name), []byte(content), 0o644))
	}
	tool(t, "systemd-sysusers", "--root="+root)
	tool(t, "systemd-tmpfiles", "--create", "--root="+root)
	if passwd := read(t, filepath.Join(root, "etc/passwd")); !strings.Contains(passwd, "holdfast:") {
		t.Errorf("no account:\n%s", passwd)
	}
	if stat, err := os.Stat(filepath.Join(root, "etc/holdfast")); err != nil || stat.Mode().Perm() != 0o700 {
		t.Errorf("/etc/holdfast: %v, %v", stat, err)
	}
}
