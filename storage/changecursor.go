package storage

import (
	"bytes"
	"slices"
)

// changeCursor iterates over the newest change of each key in several runs, in ascending order. After the
// last one, the field "key" is nil.
type changeCursor struct {
	change
	encoded []byte // the current change, as its run stores it

	// heads has the runs with changes left, ordered by their next key. For equal keys, the newest run is first.
	// A small run rarely has the next key, so it stays near the end, where few comparisons reach.
	heads []*runHead
}

// runHead is the next change of a run.
type runHead struct {
	change
	start keyStart
	run   *sortedRun
	at    int
	age   int // greater for older runs
}

// seekRuns returns a cursor at the first key that is not less than "from". The oldest run is the first.
func seekRuns(runs []*sortedRun, from []byte) changeCursor {
	heads := make([]runHead, len(runs))
	c := changeCursor{heads: make([]*runHead, 0, len(runs))}
	for i, r := range runs {
		heads[i] = runHead{run: r, at: r.seek(from), age: len(runs) - i}
		c.heads = slices.Insert(c.heads, 0, &heads[i])
		c.sortFirst()
	}
	c.advance()
	return c
}

// advance moves the cursor to the next key.
func (c *changeCursor) advance() {
	if len(c.heads) == 0 {
		c.change = change{}
		return
	}
	first := c.heads[0]
	start := first.start
	c.change, c.encoded = first.change, first.run.encoded(first.at)
	for {
		first.at++
		if c.sortFirst(); len(c.heads) == 0 {
			return
		}
		if first = c.heads[0]; first.start != start || !bytes.Equal(first.key, c.key) {
			return
		}
	}
}

// sortFirst reads the change of the first head, and moves the head to its place in the order. At the end of
// its run, the head is removed.
func (c *changeCursor) sortFirst() {
	h := c.heads[0]
	if h.at == h.run.len() {
		c.heads = c.heads[1:]
		return
	}
	h.change = h.run.at(h.at)
	h.start = startOf(h.key)
	i := 1
	for ; i < len(c.heads) && c.heads[i].before(h); i++ {
		c.heads[i-1] = c.heads[i]
	}
	c.heads[i-1] = h
}

func (h *runHead) before(other *runHead) bool {
	switch {
	case h.start.high != other.start.high:
		return h.start.high < other.start.high
	case h.start.low != other.start.low:
		return h.start.low < other.start.low
	}
	order := bytes.Compare(h.key, other.key)
	return order < 0 || order == 0 && h.age < other.age
}

// mergeRuns returns a run with the changes of all given runs, the oldest of which is the first. If
// several contain a key, the newest change is kept. The runs and the result are prepared for reads.
func mergeRuns(runs []*sortedRun) *sortedRun {
	if len(runs) == 1 {
		return runs[0]
	}
	size, count := 0, 0
	for _, r := range runs {
		size, count = size+len(r.data), count+r.len()
	}
	merged := &sortedRun{data: make([]byte, 0, size), offsets: make([]uint32, 0, count)}
	for c := seekRuns(runs, nil); c.key != nil; c.advance() {
		merged.offsets = append(merged.offsets, uint32(len(merged.data)))
		merged.data = append(merged.data, c.encoded...)
	}
	return merged.finish()
}
