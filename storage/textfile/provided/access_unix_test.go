//go:build unix

package provided

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/storage/textfile/textfiletest"
)

func TestCanBeClosed_OnlyIfPossibleAndNecessary(t *testing.T) {
	const root, server, ada = 0, 999, 1000
	for name, c := range map[string]struct {
		access
		want bool
	}{
		"a file of the server":                 {access{self: server, owner: server, mode: 0o644}, true},
		"its group reads it, too":              {access{self: server, owner: server, mode: 0o640}, true},
		"a file of root on a shared machine":   {access{self: server, owner: root, mode: 0o644}, true},
		"a file of root, for the group":        {access{self: server, owner: root, group: server, mode: 0o640}, false},
		"a file of Ada, for the group":         {access{self: server, owner: ada, group: server, mode: 0o640}, false},
		"the group may write":                  {access{self: server, owner: root, group: server, mode: 0o660}, true},
		"root looks at the server's file":      {access{self: root, owner: root, group: server, mode: 0o640}, false},
		"root has no group of its own":         {access{self: root, owner: root, mode: 0o640}, true},
		"in a private folder":                  {access{self: server, owner: server, mode: 0o644, enclosed: true}, false},
		"on a Windows drive":                   {access{self: server, owner: server, mode: 0o777, modeless: true}, false},
		"Docker's secret":                      {access{self: 65532, owner: root, mode: 0o444, container: true, fixed: true}, false},
		"Docker's secret, read by root":        {access{self: root, owner: root, mode: 0o444, container: true, fixed: true}, false},
		"Kubernetes' secret without a mode":    {access{self: 65532, owner: root, mode: 0o644, container: true, fixed: true}, false},
		"a file that the container has made":   {access{self: 65532, owner: 65532, mode: 0o644, container: true}, true},
		"a rootless container's root":          {access{self: root, owner: 65534, mode: 0o644, container: true, fixed: true}, false},
		"root's file, read-only by systemd":    {access{self: server, owner: root, mode: 0o644, fixed: true}, true},
		"the server's own, read-only likewise": {access{self: server, owner: server, mode: 0o644, fixed: true}, true},
	} {
		if got := c.canBeClosed(); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestCloseCommand_EmptyInPrivateFolder(t *testing.T) {
	dir := filepath.Join(textfiletest.OpenDir(t), "a folder")
	path := filepath.Join(dir, "key")
	must.Do(t, os.Mkdir(dir, 0o700))
	must.Do(t, os.WriteFile(path, nil, 0o600))
	must.Do(t, os.Chmod(path, 0o644))
	for mode, want := range map[fs.FileMode]string{0o700: "", 0o755: "chmod 600 '" + path + "'", 0o711: "chmod 600 '" + path + "'"} {
		must.Do(t, os.Chmod(dir, mode))
		if got := CloseCommand(path); got != want {
			t.Errorf("in a folder with mode %o: %q", mode, got)
		}
	}
	if files, err := os.ReadDir(dir); err != nil || len(files) != 1 {
		t.Errorf("%d files, %v", len(files), err)
	}
}

func TestCheckDrive_ReportsMissingLockSupport(t *testing.T) {
	for errno, rejected := range map[syscall.Errno]bool{syscall.ENOLCK: true, syscall.ENOSYS: true, syscall.EINTR: false} {
		err := checkDrive(t.TempDir(), func(int, int) error { return errno })
		if errors.Is(err, errno) != rejected {
			t.Errorf("%v: %v", errno, err)
		}
	}
}
