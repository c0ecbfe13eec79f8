//go:build unix

package datadir

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/storage/textfile/textfiletest"
)

func TestPrivateDir_RejectsOnlyWorldWritable(t *testing.T) {
	for mode, rejected := range map[fs.FileMode]bool{
		0o700:                 false,
		0o755:                 false, // a project of a developer
		0o770 | fs.ModeSetgid: false, // a Kubernetes volume with fsGroup
		0o777 | fs.ModeSticky: true,  // like /tmp
		0o777:                 true,
	} {
		dir := filepath.Join(textfiletest.OpenDir(t), "data")
		must.Do(t, os.Mkdir(dir, 0o700))
		must.Do(t, os.Chmod(dir, mode))
		err := PrivateDir(dir)
		if got := err != nil && strings.Contains(err.Error(), "such as "+dir+"/holdfast"); got != rejected || err != nil && !rejected {
			t.Errorf("%v: %v", mode, err)
		}
		if stat, err := os.Stat(dir); err != nil || stat.Mode() != mode|fs.ModeDir {
			t.Errorf("%v became %v, %v", mode, stat.Mode(), err)
		}
	}
}

func TestCreateClusterKey_InheritsDirectoryOwner(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("NOT CHECKED: only root can create files for another user")
	}
	dir := t.TempDir()
	must.Do(t, os.Chown(dir, 65532, 65532))
	path := filepath.Join(dir, "cluster.key")
	must.Do(t, CreateClusterKey(path))
	stat := must.Get(os.Stat(path))(t)
	if owner, ok := stat.Sys().(*syscall.Stat_t); !ok || owner.Uid != 65532 || owner.Gid != 65532 || stat.Mode() != 0o600 {
		t.Errorf("%+v", stat)
	}
}
