package datadir

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/output"
)

func TestAllowWriting_ExplainsSystemdOverride(t *testing.T) {
	dir := t.TempDir()
	missing := filepath.Join(dir, "a b")
	for _, c := range []struct {
		service, dir string
		want         string
	}{
		{"", dir, "check the disk"},
		{"0123", dir, "run as root systemctl edit holdfast, add the lines [Service] and ReadWritePaths=" + output.ShellQuote(dir) + ", and run"},
		{"0123", missing, " -m 700 '" + missing + "', then systemctl edit holdfast, add the lines [Service] and ReadWritePaths='" + missing + "', and run"},
	} {
		t.Setenv("INVOCATION_ID", c.service)
		if got := AllowWriting(c.dir); !strings.Contains(got, c.want) {
			t.Errorf("%q: %s", c.service, got)
		}
	}
}
