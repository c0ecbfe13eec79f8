package storage

import (
	"math"
	"syscall"
)

// addressSpaceLimit returns how many bytes this process may map. `ulimit -v` and systemd's
// LimitAS= set the limit.
func addressSpaceLimit() uint64 {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_AS, &limit); err != nil {
		return math.MaxUint64
	}
	return limit.Cur
}
