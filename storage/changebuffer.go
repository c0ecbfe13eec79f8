package storage

// changeBuffer contains changes that a flush has written to disk, but not yet to the place
// of their keys.
//
// Index keys that begin with a user arrive in random order. Each of them would change
// another page of the file, so the cost of a write would grow with the table. Instead, a
// flush writes such changes one after the other to a bucket of their own, and keeps them in
// this buffer. Once it contains enough to change several pairs in each page, the next
// flushes move them to the bucket "data" in the order of their keys. InnoDB's change buffer
// works in a similar way. With 64 clients, it makes creates 20 to 35 % faster. Keeping more
// unflushed changes in memory instead would slow down lookups.
//
// Like the file that it describes, a changeBuffer belongs to one state of the table. Its
// methods do not modify it, but return a new one.
type changeBuffer struct {
	generation uint64       // the generation of the changes in runs
	runs       []*sortedRun // the oldest first; a newer run overrides the older ones
	bytes      int          // the size of this generation's changes in the file, which also has those that runs has dropped as overridden
	nextRun    uint32       // the number under which the next run of this generation is stored

	// draining contains the changes of the previous generation, which are older than all in
	// runs. The first "moved" of them are also in the bucket "data". It is nil if there is no
	// previous generation.
	draining *sortedRun
	moved    int
}

// mergedRuns is how many of the newest runs are merged at once, when the oldest of them is
// less than mergedRuns times as large as the newest. A greater number means fewer copies,
// but more runs that a read must search.
const mergedRuns = 6

func (b *changeBuffer) empty() bool { return len(b.runs) == 0 && b.draining == nil }

// with returns the buffer with another run, which is newer than all others.
func (b *changeBuffer) with(run *sortedRun) *changeBuffer {
	next := *b
	next.runs = append(b.runs[:len(b.runs):len(b.runs)], run.finish())
	for {
		older := len(next.runs) - mergedRuns
		if older < 0 || next.runs[older].len() >= mergedRuns*next.runs[len(next.runs)-1].len() {
			break
		}
		merged := mergeRuns(next.runs[older:])
		next.runs = append(next.runs[:older:older], merged)
	}
	next.bytes += len(run.data)
	next.nextRun++
	return &next
}

// drain returns the buffer in which all present changes belong to the previous generation,
// so that they can be moved to the bucket "data".
func (b *changeBuffer) drain() *changeBuffer {
	return &changeBuffer{generation: b.generation + 1, draining: mergeRuns(b.runs)}
}

// sources returns all runs, the oldest first.
func (b *changeBuffer) sources() []*sortedRun {
	if b.draining == nil {
		return b.runs
	}
	return append([]*sortedRun{b.draining}, b.runs...)
}

// get returns the newest change of a key. The second argument is the key's hash.
func (b *changeBuffer) get(key []byte, hash uint64) (change, bool) {
	for i := len(b.runs) - 1; i >= 0; i-- {
		if c, ok := b.runs[i].get(key, hash); ok {
			return c, true
		}
	}
	if b.draining == nil {
		return change{}, false
	}
	return b.draining.get(key, hash)
}

// seek returns a cursor at the first key that is not less than the given one.
func (b *changeBuffer) seek(from []byte) changeCursor { return seekRuns(b.sources(), from) }
