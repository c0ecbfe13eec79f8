//go:build !unix

package node

import "time"

func cpuTime() (time.Duration, bool) { return 0, false }

func countFiles() (open, limit uint64) { return 0, 0 }
