package cluster

import "time"

// maxGatherPause is the most batches between two trials of a long wait.
const maxGatherPause = 64

// gathering decides how long a batch waits for the callers of the previous one.
//
// On a busy machine, callers need longer than gatherLimit to send their next commands, and would split into groups that take
// turns. A long wait lasts up to twice as long as the previous batch took.
//
// It pays if the callers are a fixed group, such as the connections of a pool: they then share one batch instead of
// several. If commands arrive at their own rate, it only doubles their latency. The difference shows while the batch is in flight,
// because only in the second case do many more commands arrive. After such a batch, long waits pause, each time for twice as long.
type gathering struct {
	pause int // the length of the current pause, in batches
	left  int // how many batches of it are left
}

// limit returns how long the next batch may wait, given how long the last one was in flight.
func (g *gathering) limit(took time.Duration) time.Duration {
	if g.left > 0 {
		return gatherLimit
	}
	return min(max(gatherLimit, 2*took), maxBatchWait)
}

// recordBatch records a batch: the number of its commands, and of those that have missed it although it had room.
func (g *gathering) recordBatch(commands, missed int) {
	switch {
	case g.left > 0:
		g.left--
	case missed > commands/4:
		g.pause = min(max(1, 2*g.pause), maxGatherPause)
		g.left = g.pause
	default:
		g.pause = 0
	}
}
