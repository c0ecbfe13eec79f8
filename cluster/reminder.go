package cluster

import (
	"sync"
	"time"
)

// remindAfter is longer than nearly all commands take.
const remindAfter = 100 * time.Millisecond

// reminder sends "false" to channels, between one and two times remindAfter after they were added. All channels share one timer.
type reminder struct {
	mu           sync.Mutex
	newer, older []chan<- bool
}

// add registers a channel, which must always have room for the reminder.
func (r *reminder) add(c chan<- bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.newer)+len(r.older) == 0 {
		time.AfterFunc(remindAfter, r.remind)
	}
	r.newer = append(r.newer, c)
}

func (r *reminder) remind() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.older {
		c <- false
	}
	clear(r.older)
	if r.newer, r.older = r.older[:0], r.newer; len(r.older) > 0 {
		time.AfterFunc(remindAfter, r.remind)
	}
}
