package world

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/storage/durable"
)

// disk is the disk of one node: an ext4 image, mounted at the node's data directory.
//
// A power cut is simulated with an ioctl that shuts the file system down immediately, without writing anything more, as
// xfstests does. The image then contains only data that the node had synced or the kernel had written back. The
// file system is mounted with a commit interval of 300 s, so that the kernel does not write back much.
type disk struct{ image, dir string }

func newDisk(image, dir string, bytes int64) (*disk, error) {
	d := &disk{image, dir}
	file, err := os.OpenFile(image, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(file.Truncate(bytes), file.Close()); err != nil {
		return nil, err
	}
	if err := run("", "mkfs.ext4", "-q", "-m", "0", "-E", "lazy_itable_init=1,nodiscard", image); err != nil {
		return nil, err
	}
	return d, errors.Join(os.Mkdir(dir, 0o700), d.mount())
}

func (d *disk) mount() error {
	return run("", "mount", "-o", "loop,commit=300,noatime", d.image, d.dir)
}

func (d *disk) unmount() error { return run("", "umount", d.dir) }

// canary is a file that PowerCut writes without a sync just before it cuts the power. It must be missing afterwards.
func (d *disk) canary() string { return filepath.Join(d.dir, "never-synced") }

// PowerCut cuts the power of all given nodes at once and restores it. Afterwards the processes have ended and the disks
// hold only what was synced. It returns a description of the data loss as proof.
func (w *World) PowerCut(nodes ...int) (proof string, err error) {
	for _, i := range nodes {
		if err := w.Nodes[i].Child().Signal(syscall.SIGSTOP); err != nil {
			return "", fmt.Errorf("stop %s: %w", name(i), err)
		}
	}
	for _, i := range nodes {
		d := w.disks[i]
		if err := os.WriteFile(d.canary(), []byte("power"), 0o600); err != nil {
			return "", err
		}
		if err := shutDown(d.dir); err != nil {
			return "", fmt.Errorf("shut down the disk of %s: %w", name(i), err)
		}
	}
	for _, i := range nodes {
		w.Nodes[i].Kill()
		d := w.disks[i]
		if err := errors.Join(d.unmount(), d.mount()); err != nil {
			return "", err
		}
		switch left, err := os.ReadFile(d.canary()); {
		case err == nil && len(left) > 0:
			return "", fmt.Errorf("the simulated power cut failed: data that was not synced is still on the disk of %s", name(i))
		case err == nil:
			if err := os.Remove(d.canary()); err != nil {
				return "", err
			}
		case !errors.Is(err, os.ErrNotExist):
			return "", err
		}
	}
	return "a file that was not synced is gone from each disk", nil
}

// Hang blocks every write to a node's disk until the returned function is called. Until then, a process that is blocked
// in a write cannot be killed.
func (w *World) Hang(node int) (letGo func() error, err error) {
	dir := w.disks[node].dir
	if err := freeze(dir); err != nil {
		return nil, fmt.Errorf("freeze the disk of %s: %w", name(node), err)
	}
	return func() error { return thaw(dir) }, nil
}

// Fill fills a node's disk except for the given number of bytes. The function that it returns frees the filled space again.
func (w *World) Fill(node int, leave int64) (makeRoom func() error, err error) {
	dir := w.disks[node].dir
	ballast := filepath.Join(dir, "ballast")
	if err := harness.FillDisk(ballast, leave); err != nil {
		return nil, fmt.Errorf("fill the disk of %s: %w", name(node), err)
	}
	return func() error {
		if err := os.Remove(ballast); err != nil && !errors.Is(err, os.ErrNotExist) { // a power cut may have removed the file
			return err
		}
		return durable.SyncDir(dir) // without this sync, a power cut could bring the file back
	}, nil
}
