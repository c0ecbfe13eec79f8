package deploy

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// These tests check the configuration files with the load balancers' own checkers. lb_running_test.go runs the load
// balancers.

func TestHAProxy_ConfigHasNoWarnings(t *testing.T) {
	tool(t, "haproxy", "-c", "-dW", "-f", "lb/haproxy.cfg")
	tool(t, "haproxy", "-c", "-dW", "-f", "lb/haproxy.cfg", "-f", "lb/haproxy-redis.cfg")
}

// nginxMain writes a main configuration that includes the given file.
func nginxMain(t *testing.T, dir, file string) (path string) {
	t.Helper()
	path = filepath.Join(dir, "nginx.conf")
	must.Do(t, os.WriteFile(path, []byte(harness.NginxMain(dir, file)), 0o600))
	return path
}

// idleTimes matches a row of the table in lb/README.md: the name of a load balancer, its idle timeout, and the idle
// timeout of the nodes.
var idleTimes = regexp.MustCompile("(?m)^\\| ([^|]+) \\| [^|]*?\\b(\\d+[smh])\\b[^|]* \\| `(\\d+[smh])`[^|]*\\|$")

func TestBalancer_ClosesIdleConnectionsFirst(t *testing.T) {
	rows := idleTimes.FindAllStringSubmatch(read(t, "lb/README.md"), -1)
	if len(rows) != 8 {
		t.Fatalf("%d balancers were found in the table: %q", len(rows), rows)
	}
	for _, row := range rows {
		balancer := must.Get(time.ParseDuration(row[2]))(t)
		node, err := time.ParseDuration(row[3])
		if err != nil || node < balancer+20*time.Second {
			t.Errorf("%s keeps connections for %s, the nodes for %s (%v)", row[1], balancer, node, err)
		}
		if code, output := holdfast(t, nil, "server", "--http-idle-timeout", row[3]); strings.Contains(output, "http-idle-timeout") {
			t.Errorf("exit code %d: the server refuses %s:\n%s", code, row[3], output)
		}
	}
	standard, err := time.ParseDuration(serverFlags(t)["http-idle-timeout"])
	if err != nil || standard != 2*time.Minute {
		t.Errorf("the default is %s (%v), the table says 2m", standard, err)
	}
}

// nginx doesn't start if a zone has fewer than eight memory pages, and some ARM machines have pages of 64 KiB.
func TestNginx_ZonesFitLargePages(t *testing.T) {
	for _, file := range []string{"lb/nginx.conf", "forward-auth/nginx/wiki.conf"} {
		if !regexp.MustCompile(`(?m)^ +zone \S+ [1-9]\d*m;`).MatchString(read(t, file)) {
			t.Errorf("%s has no zone of at least 1 MiB", file)
		}
	}
}

// Since version 3.3, HAProxy doesn't start if a frontend and a backend share a name.
func TestHAProxy_SectionNamesAreUnique(t *testing.T) {
	for _, files := range [][]string{{"lb/haproxy.cfg", "lb/haproxy-redis.cfg", "../examples/next-shop/shop.cfg"}, {"forward-auth/haproxy/haproxy.cfg"}} {
		seen := make(map[string]bool)
		for _, file := range files {
			for _, section := range regexp.MustCompile(`(?m)^(?:frontend|backend|listen) (\S+)`).FindAllStringSubmatch(read(t, file), -1) {
				if seen[section[1]] {
					t.Errorf("%s repeats a name in %q", file, section[0])
				}
				seen[section[1]] = true
			}
		}
	}
}

// The file is included in a main configuration, and Debian's turns compression on.
func TestNginx_KeepsETagsStrong(t *testing.T) {
	if !strings.Contains(read(t, "lb/nginx.conf"), "\n    gzip off;") {
		t.Error("the server inherits the setting gzip")
	}
}
