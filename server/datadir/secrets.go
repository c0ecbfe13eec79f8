package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/holdfastdb/holdfast/cluster/pki"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/storage/durable"
	"github.com/holdfastdb/holdfast/storage/textfile/provided"
)

// CreateClusterKey writes a new cluster key to a new file.
func CreateClusterKey(path string) error {
	return CreateSecretFile(path, pki.NewKey().Reveal()+"\n")
}

// CreateSecretFile creates a file that only its owner can read. If root creates it, it belongs to the owner of its directory,
// so that the service can read it. CreateSecretFile never replaces an existing file, which might be the only copy of a
// cluster key.
func CreateSecretFile(path, content string) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s already exists and is not replaced", path)
	}
	if err != nil {
		return err
	}
	_ = durable.InheritOwner(file) // in some containers, root may not change it
	_, err = file.WriteString(content)
	if err = errors.Join(err, file.Sync(), file.Close()); err != nil {
		return errors.Join(fmt.Errorf("write %s: %w", path, err), os.Remove(path))
	}
	return durable.SyncDir(filepath.Dir(path))
}

// PrivateDir creates a directory that only its owner can enter. An existing directory keeps its mode: other programs may use
// the directory, or the server may have access as a member of its group, as on a Kubernetes volume. All files of a node have
// mode 0600. PrivateDir rejects a directory to which every user can write, and a drive on which no database works. If dir is
// a link to a directory that was deleted, PrivateDir creates that directory.
func PrivateDir(dir string) error {
	err := os.MkdirAll(dir, 0o700)
	if target, notLink := os.Readlink(dir); err != nil && notLink == nil {
		if !filepath.IsAbs(target) {
			target = filepath.Join(filepath.Dir(dir), target)
		}
		err = os.MkdirAll(target, 0o700)
	}
	if err != nil {
		return err
	}
	stat, err := os.Stat(dir)
	if err != nil {
		return err
	}
	if !stat.IsDir() {
		return fmt.Errorf("%s is not a directory", dir)
	}
	if stat.Mode().Perm()&0o002 != 0 && provided.CloseCommand(dir) != "" {
		return fmt.Errorf("every user of this machine can write to %s: use a directory that no other program needs, such as %s; "+
			"if this is one, run chmod o-w %s", dir, filepath.Join(dir, "holdfast"), output.ShellQuote(dir))
	}
	return provided.CheckDrive(dir)
}
