package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfastdb/holdfast/scripts/results"
)

// usage is what running processes have used so far. It is zero on a system without /proc.
type usage struct {
	cpu               time.Duration
	syscalls, wakeUps int64 // only system calls that read or write are counted
}

func usageOf(pids []int) (u usage) {
	const tick = time.Second / 100 // the unit in /proc is the same on all systems that Go supports
	for _, pid := range pids {
		dir := fmt.Sprintf("/proc/%d/", pid)
		raw, _ := os.ReadFile(dir + "stat")
		// These are the fields after the program's name, which is in parentheses. The 12th is the user time, the 13th the system time.
		if fields := strings.Fields(string(raw[bytes.LastIndexByte(raw, ')')+1:])); len(fields) >= 13 {
			user, _ := strconv.Atoi(fields[11])
			system, _ := strconv.Atoi(fields[12])
			u.cpu += time.Duration(user+system) * tick
		}
		u.syscalls += counter(dir+"io", "syscr") + counter(dir+"io", "syscw")
		threads, _ := filepath.Glob(dir + "task/*/status")
		for _, thread := range threads {
			u.wakeUps += counter(thread, "voluntary_ctxt_switches")
		}
	}
	return u
}

func counter(path, name string) int64 {
	n, _ := strconv.ParseInt(results.ProcValue(path, name), 10, 64)
	return n
}

// diskSpace returns the bytes that the files in the directories take on disk.
func diskSpace(dirs ...string) (bytes int64, err error) {
	for _, dir := range dirs {
		err = errors.Join(err, filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
			if err == nil {
				bytes += 512 * info.Sys().(*syscall.Stat_t).Blocks
			} else if errors.Is(err, fs.ErrNotExist) { // a running node has removed it
				return nil
			}
			return err
		}))
	}
	return bytes, err
}

// bytesWritten returns how many bytes the disk with this directory has received so far, from all programs. It is zero if the system
// doesn't say. A process's own count in /proc is useless, because it grows by a whole folio of the page cache for each small write.
func bytesWritten(dir string) int64 {
	const sectorsField, sectorBytes = 6, 512
	var stat unix.Stat_t
	if unix.Stat(dir, &stat) != nil {
		return 0
	}
	device := uint64(stat.Dev)
	raw, _ := os.ReadFile(fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(device), unix.Minor(device)))
	fields := strings.Fields(string(raw))
	if len(fields) <= sectorsField {
		return 0
	}
	sectors, _ := strconv.ParseInt(fields[sectorsField], 10, 64)
	return sectors * sectorBytes
}
