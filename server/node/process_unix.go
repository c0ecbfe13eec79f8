//go:build unix

package node

import (
	"errors"
	"os"
	"syscall"
	"time"
)

// cpuTime returns the CPU time that this process has used. It reports false if the system doesn't say.
func cpuTime() (time.Duration, bool) {
	var usage syscall.Rusage
	err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()), err == nil
}

// countFiles returns how many files this process has open, and how many it may open. Both are 0 if the system doesn't say.
func countFiles() (open, limit uint64) {
	var limits syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limits) != nil {
		return 0, 0
	}
	files, err := os.ReadDir("/dev/fd")
	if errors.Is(err, syscall.EMFILE) { // counting needs a descriptor, too
		return uint64(limits.Cur), uint64(limits.Cur)
	}
	return uint64(len(files)), uint64(limits.Cur)
}
