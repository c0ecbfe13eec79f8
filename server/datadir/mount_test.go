package datadir

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestArchiveMount_RejectsMissingMount(t *testing.T) {
	data, dir := t.TempDir(), realPath(t.TempDir())
	m, file := ArchiveMount{data}, filepath.Join(data, archiveMountFile)
	nas := filepath.Join(dir, "nas", "holdfast") // does not exist
	if err := m.Check(nas); err != nil {
		t.Errorf("before the first archive: %v", err)
	}
	must.Do(t, m.Remember(dir))
	if _, err := os.Stat(file); err == nil {
		t.Error("it remembers the disk of the data directory")
	}
	must.Do(t, os.WriteFile(file, []byte(filepath.Join(dir, "nas")+"\n"), 0o600))
	if err := m.Check(nas); err == nil || !strings.Contains(err.Error(), "not mounted at "+filepath.Join(dir, "nas")+": mount it, or delete "+file) {
		t.Errorf("while the disk is missing: %v", err)
	}
	if err := m.Check(filepath.Join(dir, "nas2")); err != nil {
		t.Errorf("another folder: %v", err)
	}
}

func TestArchiveMount_RemembersSeparateDisk(t *testing.T) {
	const other = "/dev/shm"
	data := t.TempDir()
	if mount, apart, err := mountOf(other, data); err != nil || !apart || mount != other {
		t.Skipf("NOT CHECKED: this needs another disk, mounted at %s: %q, %t, %v", other, mount, apart, err)
	}
	m := ArchiveMount{data}
	must.Do(t, m.Remember(filepath.Join(other, "not", "there", "yet")))
	raw, err := os.ReadFile(filepath.Join(data, archiveMountFile))
	if err != nil || string(raw) != other+"\n" {
		t.Errorf("%q, %v", raw, err)
	}
	if err := m.Check(other); err != nil {
		t.Errorf("while it is mounted: %v", err)
	}
}
