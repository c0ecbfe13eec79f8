package service

import (
	"context"
	"time"

	"golang.org/x/time/rate"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/session"
)

// A search is a list that may read many more rows than it returns. This file limits the work for one page of any list, and
// throttles searches.

const (
	// maxSearched and maxSearchTime limit what a list reads for one page, including the rows that
	// have ended and await the sweep. At the limit, the page is returned even if it is not full.
	// The time includes all waits, and is far below the two seconds after which the sample load
	// balancers give up on a node.
	maxSearched   = 20_000
	maxSearchTime = 500 * time.Millisecond
	// minSearched is what a search reads for a page if it has waited for the throttle in vain.
	// The cursor advances, and these rows cost about as much as the request itself.
	minSearched = 16
	// searchUnit is the size of a session that counts as another one for listBatch and
	// maxSearched, because its value must be read to verify the checksum.
	searchUnit = 8 << 10

	// The throttle hands out permits, and a row costs a part of one for the work that it causes.
	skimCost     = 2 // applying the filters to a row at the cursor
	decodeCost   = 5 // copying and decoding that row, if they select it
	lookupCost   = 6 // reading a row by its key
	permitCredit = listBatch * lookupCost

	// fullSearchRate is the most permits per second that the searches of one share get together.
	// It takes about a third of a core, and leaves the table unlocked for the rest of the time.
	fullSearchRate = 450
	// searchBurst is how many permits a share saves up: enough to look up five million rows.
	searchBurst = 5_000_000 / listBatch
	// steadySearchRate is how many permits per second a share earns. With it, constant searching
	// takes 2% of a core, and the p99 latency of other requests rises by a tenth.
	steadySearchRate = 30
)

// searchShare throttles the searches of one session.Searcher on this node.
type searchShare struct{ saved, pace *rate.Limiter }

func newSearchShares() (shares [session.Searchers]searchShare) {
	for i := range shares {
		// The pace's burst of 2 makes up for a timer that fires late.
		shares[i] = searchShare{rate.NewLimiter(steadySearchRate, searchBurst), rate.NewLimiter(fullSearchRate, 2)}
	}
	return shares
}

// searchEffort is what a list has done for one page, and what it may do.
type searchEffort struct {
	share  *searchShare // nil if the list isn't throttled
	warm   func()       // optional: loads the next batch from the disk before the table is locked
	until  time.Time
	read   int // rows that were read, see searchUnit
	most   int // the limit of read
	credit int // what is left of the current permit
}

// spend counts rows against the page's limit, and their cost against the current permit.
func (e *searchEffort) spend(rows, cost int) {
	e.read += rows
	e.credit -= cost
}

// beginSearch allows a page at most half of the time that the request has left.
func beginSearch(ctx context.Context) searchEffort {
	allowed := maxSearchTime
	if deadline, ok := ctx.Deadline(); ok {
		allowed = min(allowed, time.Until(deadline)/2)
	}
	return searchEffort{until: time.Now().Add(allowed), most: maxSearched}
}

// exhausted reports whether the page must be returned even if it is not full. Every page reads
// some rows, so the cursor always advances.
func (e *searchEffort) exhausted() bool {
	return e.read >= e.most || e.read >= listBatch && !time.Now().Before(e.until)
}

// awaitPermit waits until the next batch may be read, and reports whether that was in time for this page.
func (e *searchEffort) awaitPermit(ctx context.Context) bool {
	if e.credit > 0 {
		return true
	}
	e.credit = permitCredit
	if e.share == nil {
		return true
	}
	ctx, cancel := context.WithDeadline(ctx, e.until)
	defer cancel()
	if e.share.saved.Wait(ctx) == nil && e.share.pace.Wait(ctx) == nil {
		return true
	}
	if e.read == 0 {
		<-ctx.Done() // otherwise, a client could get around the throttle with many short pages
	}
	return false
}

// readPage calls readBatch until it reports that the page is complete. The throttle shortens a page, but never fails it: a load
// balancer would repeat the request on every node, and count the failures against them.
func (s *Sessions) readPage(ctx context.Context, effort *searchEffort, readBatch func(*fsm.View) (more bool, err error)) error {
	for more := true; more; {
		if !effort.awaitPermit(ctx) {
			effort.most = minSearched
		} else if effort.warm != nil {
			effort.warm()
		}
		err := viewBatch(ctx, s.machine, func(v *fsm.View) (err error) {
			more, err = readBatch(v)
			return err
		})
		if err != nil {
			return err
		}
		if more && ctx.Err() != nil {
			return errListTooSlow
		}
	}
	return nil
}

var errListTooSlow = session.ErrOverloaded.With("the list took too long: ask for a smaller page")
