package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/storage"
	"github.com/holdfastdb/holdfast/storage/durable"
)

// Healing holds the options of one run of `holdfast heal`.
type Healing struct {
	Dir              string
	Yes, Keep, Force bool
	LoseEverything   bool
	// If Identity is set, identity.json is deleted too. This file records, for example, that an operator has demoted
	// the node.
	Identity bool
}

// Diagnose returns the reason why the directory counts as damaged, or an empty string. If the directory may have the only
// copy of some writes, it sets Keep.
func (h *Healing) Diagnose() (string, error) {
	h.Keep = h.Keep || !h.LoseEverything && CopiesOf(h.Dir).Unsure
	m, err := ReadMarker(h.Dir)
	if err != nil {
		return "", err
	}
	if m != nil {
		h.Keep = h.Keep || m.Intact || m.diverged()
		return m.Reason, nil
	}
	err = errors.Join(storage.Inspect(filepath.Join(h.Dir, TableFile)), cluster.Inspect(h.Dir))
	switch {
	case err == nil:
		return "", nil
	case IsDamage(err):
		return output.OneLine([]error{err}).Error(), nil
	}
	return "", err
}

// files returns the names of the files to delete. identity.json is deleted only on request or if it is damaged; the next
// start then writes a new one.
func (h *Healing) files() []string {
	files := []string{TableFile, TableFile + ".import", cluster.LogFile, cluster.JournalFile, cluster.SpoolDir}
	if h.Identity || errors.Is(cluster.Inspect(h.Dir), cluster.ErrIdentity) {
		files = append(files, cluster.IdentityFile)
	}
	return files
}

// Plan describes what Do will do.
func (h *Healing) Plan() string {
	if h.Keep {
		return fmt.Sprintf("move %s to a folder damaged-TIME in %s", strings.Join(h.files(), ", "), h.Dir)
	}
	return fmt.Sprintf("remove %s in %s", strings.Join(h.files(), ", "), h.Dir)
}

// Do deletes the data, or moves them aside if Keep is set. It may be interrupted at any step: it first marks the directory
// as damaged and removes this marker last, and no server starts while the marker exists.
func (h *Healing) Do(reason string) error {
	if err := WriteMarker(h.Dir, Marker{Reason: reason}); err != nil {
		return err
	}
	aside := ""
	if h.Keep {
		aside = filepath.Join(h.Dir, "damaged-"+time.Now().UTC().Format("20060102T150405Z"))
		if err := makeAside(aside); err != nil {
			return err
		}
	}
	for _, name := range h.files() {
		path := filepath.Join(h.Dir, name)
		var err error
		if h.Keep {
			err = os.Rename(path, filepath.Join(aside, name))
		} else {
			err = os.RemoveAll(path)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if h.Keep {
		_ = os.Remove(aside) // fails unless the folder is empty
	}
	if err := h.writeRejoinFile(); err != nil {
		return err
	}
	if err := durable.SyncDir(h.Dir); err != nil {
		return err
	}
	if err := os.Remove(filepath.Join(h.Dir, markerFile)); err != nil {
		return err
	}
	return durable.SyncDir(h.Dir)
}

// makeAside creates the folder for the damaged files. It belongs to the owner of the data directory.
func makeAside(path string) error {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return err
	}
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(durable.InheritOwner(dir), dir.Close())
}

// writeRejoinFile writes the file that makes the next start join the existing cluster and never form a new one. With
// LoseEverything the node may form a new cluster, so the file is removed instead.
func (h *Healing) writeRejoinFile() error {
	path := filepath.Join(h.Dir, cluster.RejoinFile)
	if !h.LoseEverything {
		return durable.WriteFile(path, nil)
	}
	return RemoveIfThere(path)
}
