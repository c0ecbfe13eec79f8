package setup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestUnitAdvice_OpensDataDirectory(t *testing.T) {
	for dir, want := range map[string]string{
		"/var/lib/holdfast":    "",
		"/var/lib/holdfast/n1": "",
		"/var/lib/holdfast2":   `ReadWritePaths="/var/lib/holdfast2"`,
		"/home/ada/my data":    "ProtectHome=tmpfs\n  " + `BindPaths="/home/ada/my data"`,
	} {
		if _, got, _ := strings.Cut(unitAdvice(dir), "[Service]"); strings.TrimSpace(got) != want {
			t.Errorf("%s: got %q, want %q", dir, got, want)
		}
	}
}

func TestPlan_KeepsSettingsWithSpacesOrByteOrderMark(t *testing.T) {
	environ := []string{"HOME=" + t.TempDir()}
	dir := filepath.Join(strings.TrimPrefix(environ[0], "HOME="), ".config", "holdfast")
	must.Do(t, os.MkdirAll(dir, 0o700))
	must.Do(t, os.WriteFile(filepath.Join(dir, "holdfast.env"), []byte("\uFEFFHOLDFAST_NODE_ID=web\nHOLDFAST_CLUSTER_ADDR = 127.0.0.1:7009\n"), 0o600))
	n := must.Get(Plan(nil, environ, false))(t)
	if n.NodeID != "web" || n.ClusterAddr != "127.0.0.1:7009" || strings.Contains(n.planned.Text, "\uFEFF") {
		t.Errorf("the planned settings are %q", n.planned.Text)
	}
}
