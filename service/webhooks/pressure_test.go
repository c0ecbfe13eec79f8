package webhooks

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/service/documents/documentstest"
	"github.com/holdfastdb/holdfast/session"
)

// Events of other users succeed all the time, and must not cause further attempts for those that are rejected.
func TestDelivery_BackoffHoldsWhileOthersSucceed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &receiver{respond: func(m received, _ http.Header) int {
			if strings.HasPrefix(m.User, "refused") {
				return 422
			}
			time.Sleep(300 * time.Millisecond) // so that it succeeds after many others have failed
			return 200
		}}
		c := newCluster(t, map[string]*receiver{"shop": r})
		c.hook(c.node(true), "shop")
		for i := range 60 {
			c.log.add(session.EventCreated, fmt.Sprint("accepted", i))
			for j := range 12 { // enough in a row to make the receiver look broken
				c.log.add(session.EventCreated, fmt.Sprint("refused", 12*i+j))
			}
			time.Sleep(time.Second)
		}
		attempts, most := map[string]int{}, 0
		for _, m := range r.all() {
			attempts[m.ID]++
			most = max(most, attempts[m.ID])
		}
		// The pauses allow 3 attempts in a minute. A few more are possible: whenever the receiver seems to fail as a
		// whole, one event tries it without a pause.
		if most > 8 {
			t.Errorf("an event was sent %d times in a minute", most)
		}
		if got := len(r.accepted); got < 3 { // otherwise this tests nothing
			t.Errorf("%d events were accepted", got)
		}
	})
}

func TestProgress_StoredLessOftenWhenLarge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &receiver{respond: func(m received, _ http.Header) int {
			if strings.HasPrefix(m.User, "refused") {
				return 422
			}
			return 200
		}}
		c := newCluster(t, map[string]*receiver{"shop": r})
		n := c.node(true)
		w := c.hook(n, "shop")
		for i := range 900 {
			c.log.add(session.EventCreated, fmt.Sprint("refused", i))
			c.log.add(session.EventCreated, fmt.Sprint("accepted", i))
			time.Sleep(10 * time.Millisecond)
		}
		sleep(10 * time.Second)
		if s := c.get(n, w.ID).Status; s.WaitingUsers < 900 {
			t.Fatalf("status: %+v", s)
		}
		_, before := c.documents.Written()
		const seconds = 120
		for range seconds {
			c.log.add(session.EventCreated, "ann")
			time.Sleep(time.Second)
		}
		if _, size := c.documents.Written(); size-before > (seconds+10)*savedBytesPerSecond {
			t.Errorf("%d bytes a second", (size-before)/seconds)
		}
	})
}

// Otherwise nothing could be stored any more, and the events would be delivered again after each change of the leader.
func TestProgress_LongestListsFitInDocument(t *testing.T) {
	long := session.EventID{Index: 1 << 62, Ordinal: 1 << 31}.String()
	at := stamp(time.Date(2026, 12, 21, 10, 11, 12, 345e6, time.UTC))
	for _, text := range []string{"<", `"`, "\\", "\x01", "é", "\u2028", "\xff", "x"} {
		problem := clip("malformed HTTP response " + strings.Repeat(text, 1000))
		failed, p := failedEvents{RetryAt: at}, progress{Problem: problem}
		for range maxFailed {
			failed.Events = append(failed.Events, failedEvent{Event: long, FailedAt: at, Attempts: 100, Problem: problem, Again: true})
		}
		for range MaxWaiting + readLimit {
			p.Waiting = append(p.Waiting, waitingEvent{Event: long, Attempts: 100, Since: at, Next: at})
		}
		for name, document := range map[string]any{"failed": failed, "progress": p} {
			if size := len(encode(document)); size > session.MaxDocumentBytes {
				t.Errorf("%s with %q: %d bytes", name, text, size)
			}
		}
	}
}

// The worker stores less often if it has much to store, so it must know the size of both documents.
func TestSaveFailed_ReturnsWrittenSize(t *testing.T) {
	var store documentstest.Store
	w := &worker{id: "shop", documents: &store}
	w.failures.add(failedEvent{Event: "1-1", Problem: "status 500"})
	size, err := w.saveFailed(t.Context())
	if _, written := store.Written(); err != nil || size == 0 || size != written {
		t.Errorf("%d of %d bytes, %v", size, written, err)
	}
}
