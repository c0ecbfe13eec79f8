package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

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
