//go:build !linux

package storage

import "math"

// addressSpaceLimit returns the largest number, because the limit is only known on Linux.
func addressSpaceLimit() uint64 { return math.MaxUint64 }
