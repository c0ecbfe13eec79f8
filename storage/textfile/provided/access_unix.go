//go:build unix

package provided

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// access is what decides whether other users can really open a file whose mode lets them, and whether that can be changed.
type access struct {
	self         int         // the user of this process
	owner, group int         // those of the file
	mode         fs.FileMode // that of the file
	enclosed     bool        // a folder above is closed to other users
	modeless     bool        // the file system ignores modes
	container    bool        // this process runs in a container
	fixed        bool        // the file is mounted by itself, or this process cannot change its mode
}

// CloseCommand returns the shell command that closes a file or folder to other users. Call it if the mode lets them in. It
// returns "" if they cannot get there, or if the mode says nothing.
func CloseCommand(path string) string {
	target, m := find(path)
	stat, err := os.Stat(target)
	if err != nil {
		return "chmod 600 " + quote(path)
	}
	owner, group := ownerOf(stat)
	a := access{
		self: os.Geteuid(), owner: owner, group: group, mode: stat.Mode(),
		enclosed: isEnclosed(target), modeless: ignoresModes(target, stat), container: InContainer(),
		fixed: m.point == target || os.Chmod(target, stat.Mode()) != nil,
	}
	switch {
	case !a.canBeClosed():
		return ""
	case !a.isForeign():
		return "chmod 600 " + quote(path)
	case a.owner == 0:
		return fmt.Sprintf("sudo chown %d %s && sudo chmod 600 %[2]s", a.self, quote(path))
	}
	// The owner is another program, which still needs the file.
	return fmt.Sprintf("sudo chgrp %d %s && sudo chmod 640 %[2]s", os.Getegid(), quote(path))
}

// isForeign reports whether this process cannot change the mode, because the file belongs to another user.
func (a access) isForeign() bool { return a.self != 0 && a.self != a.owner }

// hasServerGroup reports whether the server gets access as a member of the group: it is not the owner, or root has chosen a
// group for it.
func (a access) hasServerGroup() bool { return a.isForeign() || a.owner == 0 && a.group != 0 }

func (a access) canBeClosed() bool {
	switch {
	case a.enclosed, a.modeless:
		return false
	case a.hasServerGroup() && a.mode.Perm()&0o037 == 0:
		return false
	case a.container && a.fixed:
		// The file comes from outside, with the mode that it has there: 0444 for Docker's secrets. A container has no other users.
		return false
	}
	return true
}

func ownerOf(stat fs.FileInfo) (user, group int) {
	sys, ok := stat.Sys().(*syscall.Stat_t)
	if !ok {
		return -1, -1
	}
	return int(sys.Uid), int(sys.Gid)
}

// isEnclosed reports whether other users cannot enter one of the folders above a path without symbolic links.
func isEnclosed(path string) bool {
	for dir := filepath.Dir(path); ; dir = filepath.Dir(dir) {
		stat, err := os.Stat(dir)
		if err != nil {
			return false
		}
		owner, group := ownerOf(stat)
		a := access{self: os.Geteuid(), owner: owner, group: group}
		closed := stat.Mode().Perm()&0o001 == 0 && (stat.Mode().Perm()&0o010 == 0 || a.hasServerGroup())
		if closed && (owner == a.self || owner == 0) {
			return true
		}
		if dir == filepath.Dir(dir) {
			return false
		}
	}
}

// ignoresModes reports whether the file system of a file or folder gives each file the same mode, as that of a Windows drive in
// WSL or Docker Desktop does. There, a new file with mode 0600 is open to everybody, and chmod fails or does nothing.
func ignoresModes(path string, stat fs.FileInfo) bool {
	dir := path
	if !stat.IsDir() {
		dir = filepath.Dir(path)
	}
	probe, err := os.CreateTemp(dir, ".holdfast-mode-*") // mode 0600
	if err != nil {
		return false
	}
	made, err := probe.Stat()
	_ = errors.Join(probe.Close(), os.Remove(probe.Name())) // the file is empty
	return err == nil && made.Mode().Perm()&0o077 != 0 && deviceOf(made) == deviceOf(stat)
}

// CheckDrive returns an error if the file system of a folder cannot lock files or map them into memory, which databases need.
// This concerns NFS without its lock service, and some folders that a virtual machine shares with its host.
func CheckDrive(dir string) error { return checkDrive(dir, syscall.Flock) }

func checkDrive(dir string, flock func(fd, how int) error) error {
	probe, err := os.CreateTemp(dir, ".holdfast-map-*")
	if err != nil {
		return nil // whoever writes there reports it
	}
	defer func() { _ = errors.Join(probe.Close(), os.Remove(probe.Name())) }()
	err = flock(int(probe.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.ENOLCK) || errors.Is(err, errors.ErrUnsupported) {
		return fmt.Errorf("the drive of %s cannot lock files, which the database needs: use a folder on a local disk, "+
			"or mount an NFS share with vers=4: %w", dir, err)
	}
	memory, err := syscall.Mmap(int(probe.Fd()), 0, os.Getpagesize(), syscall.PROT_READ, syscall.MAP_SHARED)
	if err != nil {
		return fmt.Errorf("the drive of %s cannot map files into memory, which the database needs: use a folder on another disk: %w", dir, err)
	}
	return syscall.Munmap(memory)
}

func deviceOf(stat fs.FileInfo) uint64 {
	sys, ok := stat.Sys().(*syscall.Stat_t)
	if !ok {
		return 0
	}
	return uint64(sys.Dev)
}

// InContainer reports whether this process runs in a container for one application. A container that runs systemd is a machine
// with users of its own.
func InContainer() bool {
	if exists("/run/systemd/system") {
		return false
	}
	const ofTheMachine = "pid:[4026531836]" // the kernel gives its first namespace this number
	processes, err := os.Readlink("/proc/self/ns/pid")
	return err == nil && processes != ofTheMachine || exists("/.dockerenv") || exists("/run/.containerenv")
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func isUnlinked(path string) bool {
	stat, err := os.Stat(path)
	if err != nil {
		return false
	}
	sys, ok := stat.Sys().(*syscall.Stat_t)
	return ok && sys.Nlink == 0
}
