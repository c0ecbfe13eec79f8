//go:build unix

package auth

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestKeyFile_KeepsOwnerModeAndSymlink(t *testing.T) {
	dir := t.TempDir()
	file, link := filepath.Join(dir, "keys.json"), filepath.Join(dir, "link.json")
	newKey(t, file, RoleService, "first")
	must.Do(t, os.Chmod(file, 0o640))
	owner := os.Geteuid()
	if owner == 0 { // only root can change the owner of a file
		owner = 65532
		must.Do(t, os.Chown(file, owner, owner))
	}
	must.Do(t, os.Symlink("keys.json", link))
	newKey(t, link, RoleService, "second")
	must.Do(t, RevokeKey(link, "first"))
	if keys, err := ListKeys(file); err != nil || len(keys) != 1 || keys[0].Name != "second" {
		t.Errorf("the file behind the link holds %v, %v", keys, err)
	}
	stat := must.Get(os.Lstat(file))(t)
	if got := stat.Sys().(*syscall.Stat_t); int(got.Uid) != owner || stat.Mode() != 0o640 {
		t.Errorf("the file is of %d and has mode %s", got.Uid, stat.Mode())
	}
	if stat, err := os.Lstat(link); err != nil || stat.Mode()&os.ModeSymlink == 0 {
		t.Errorf("the link is gone: %v, %v", stat, err)
	}
}
