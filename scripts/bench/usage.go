package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// cpuOf returns the CPU time that running processes have used so far. It is zero on a system without /proc.
func cpuOf(pids []int) (cpu time.Duration) {
	for _, pid := range pids {
		_, own, _ := readStat(fmt.Sprintf("/proc/%d/", pid))
		cpu += own
	}
	return cpu
}

// readStat returns the parent of the process with this directory in /proc, its CPU time, and that of its children that have ended.
func readStat(dir string) (parent int, own, ended time.Duration) {
	const tick = time.Second / 100 // the unit in /proc is the same on all systems that Go supports
	raw, _ := os.ReadFile(filepath.Join(dir, "stat"))
	var n [15]int // the fields after the program's name, which is in parentheses
	fields := strings.Fields(string(raw[bytes.LastIndexByte(raw, ')')+1:]))
	for i := range min(len(n), len(fields)) {
		n[i], _ = strconv.Atoi(fields[i])
	}
	return n[1], time.Duration(n[11]+n[12]) * tick, time.Duration(n[13]+n[14]) * tick
}

// peakResident returns the most memory that any of these processes has had resident, in bytes. It is zero on a system without /proc.
func peakResident(pids []int) (peak float64) {
	for _, pid := range pids {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		_, text, _ := strings.Cut(string(status), "VmHWM:")
		var kib float64
		if _, err := fmt.Sscan(text, &kib); err == nil {
			peak = max(peak, kib*1024)
		}
	}
	return peak
}

// familyCPU returns the CPU time of processes and their children.
func familyCPU(pids ...int) (cpu time.Duration) {
	dirs, _ := filepath.Glob("/proc/[0-9]*")
	for _, dir := range dirs {
		pid, _ := strconv.Atoi(filepath.Base(dir))
		if parent, own, ended := readStat(dir); slices.Contains(pids, pid) || slices.Contains(pids, parent) {
			cpu += own + ended
		}
	}
	return cpu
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
