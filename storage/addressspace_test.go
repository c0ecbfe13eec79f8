package storage

import (
	"math"
	"testing"
)

func TestDefaultMmapSize_FitsLimitedAddressSpace(t *testing.T) {
	for limit, want := range map[uint64]int{
		4 << 30:        256 << 20,
		math.MaxUint64: min(64<<30, math.MaxInt/4),
	} {
		if got := defaultMmapSize(limit); got != want {
			t.Errorf("with a limit of %d bytes, the table maps %d, want %d", limit, got, want)
		}
	}
}
