package webhooks

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/session"
)

// TestStatus_Histories plays histories against a real worker. A step that starts with a slash changes the URL to that receiver.
func TestStatus_Histories(t *testing.T) {
	const success, failure = 1, 2 // which attempts the status shows
	for _, tt := range []struct {
		steps, want string
		shows       int
	}{
		{"", StateUntried, 0},
		{"/fails test", StateUntried, 0},
		{"event", StateOK, success},
		{"event event /works", StateOK, success}, // the same URL

		// The first attempt is still open.
		{"/hangs event!", StateAwaiting, 0},
		{"/hangs event event", StateAwaiting, 0},
		{"/hangs event restart", StateAwaiting, 0},
		{"/hangs event timeout", StateRetrying, failure},

		// There are only failures.
		{"/fails event", StateRetrying, failure},
		{"/fails event unsubscribe", StateLastFailed, failure},
		{"/fails crowd", StateDown, failure},
		{"/unreachable event", StateDown, failure},
		{"/unreachable event restart", StateDown, failure},
		{"/gone event", StateDisabled, failure},

		// The URL changes.
		{"event /fails!", StateUntried, 0},
		{"event /fails", StateUntried, 0},
		{"event /fails /works", StateUntried, 0},
		{"event /fails event", StateRetrying, failure},
		{"event /fails event /hangs!", StateAwaiting, 0},
		{"event /fails event /hangs", StateAwaiting, 0},
		{"/fails event unsubscribe /works", StateUntried, 0},
		{"/fails event timeout /works", StateOK, success},
		{"/unreachable event /hangs", StateAwaiting, 0},
		{"/unreachable crowd /works", StateOK, success},
		{"/slow event! moment /hangs", StateUntried, 0}, // the former URL responds after the change

		// The webhook is disabled in the middle.
		{"disable enable", StateUntried, 0},
		{"disable event", StateDisabled, 0},
		{"disable event enable!", StateAwaiting, 0},
		{"event disable enable", StateOK, success},
		{"/hangs event disable", StateDisabled, 0},
		{"/hangs event disable enable", StateAwaiting, 0},
		{"/fails event disable enable!", StateRetrying, failure},
		{"/fails event disable /hangs", StateDisabled, 0},
		{"/unreachable event disable /hangs enable", StateAwaiting, 0},

		// Release 0.21.0 has stored the progress.
		{"event 0.21.0", StateOK, success},
		{"event /fails 0.21.0", StateUntried, 0},
		{"/fails event 0.21.0", StateRetrying, failure},
		{"/unreachable event 0.21.0 /hangs", StateAwaiting, 0},
	} {
		t.Run(tt.steps, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, f := playHistory(t, strings.Fields(tt.steps))
				if s.Condition != tt.want || (s.LastSuccess != nil) != (tt.shows == success) ||
					(s.LastFailure != nil) != (tt.shows == failure) || (s.LastProblem != "") != (tt.shows == failure) {
					t.Errorf("want %s, got %s", tt.want, encode(s))
				}
				if !slices.Contains([]string{StateOK, StateRetrying, StateDown, StateDisabled}, s.State) {
					t.Errorf("release 0.21.0 doesn't know the state %s", s.State)
				}
				old := *s
				old.Condition = "" // as from a node of release 0.21.0, which can't tell that a first attempt is open
				if want := strings.Replace(tt.want, StateAwaiting, StateUntried, 1); old.Shown() != want {
					t.Errorf("without the condition, the status shows %s", old.Shown())
				}
				if (f.Down > 0) != (tt.want == StateDown) {
					t.Errorf("metrics: %+v", f)
				}
			})
		})
	}
}

// playHistory returns the status after some steps. Two seconds pass after each step, unless it ends with "!".
func playHistory(t *testing.T, steps []string) (*Status, Figures) {
	after := func(d time.Duration, status int) *receiver {
		return &receiver{respond: func(received, http.Header) int { time.Sleep(d); return status }}
	}
	c := newCluster(t, map[string]*receiver{
		"works": {}, "fails": after(0, 500), "gone": after(0, 410), "hangs": after(time.Minute, 200),
		"slow": after(300*time.Millisecond, 200),
	})
	n := c.node(true)
	id := c.hook(n, "works").ID
	update := func(s Settings) { must.Get(n.Update(t.Context(), id, s))(t) }
	sleep(2 * time.Second)
	for _, step := range steps {
		step, hurry := strings.CutSuffix(step, "!")
		switch step {
		case "event":
			c.log.add(session.EventCreated, "ann")
		case "crowd":
			for i := range 2 * failuresInARow {
				c.log.add(session.EventCreated, fmt.Sprint("user", i))
			}
		case "test":
			must.Get(n.Test(t.Context(), t.Context(), id))(t)
		case "moment": // the request is open, and ends before the engine looks for changes again
			sleep(lookInterval + 250*time.Millisecond)
			hurry = true
		case "timeout":
			sleep(SendTimeout)
		case "enable", "disable":
			update(Settings{Enabled: new(step == "enable")})
		case "unsubscribe":
			update(Settings{Events: &[]string{SessionExpired}})
		case "restart", "0.21.0":
			must.Do(t, n.Close())
			if step == "0.21.0" {
				c.changeProgress(id, func(p *progress) { p.URLSince = time.Time{} })
			}
			n = c.node(step == "restart")
		default:
			update(Settings{URL: new("http:/" + step + "/hook")})
		}
		if !hurry {
			sleep(2 * time.Second)
		}
	}
	return c.get(n, id).Status, n.Figures()
}

func TestStatus_FindsWaitingEventsWithoutWorker(t *testing.T) {
	for name, tt := range map[string]struct {
		lostSecret             bool
		unwanted               int // events before the wanted one
		wanted, waits, unknown bool
	}{
		"disabled":       {unwanted: 250, wanted: true, waits: true},
		"lost secret":    {lostSecret: true, wanted: true, waits: true},
		"nothing wanted": {unwanted: 250},
		"far behind":     {unwanted: maxSearched, wanted: true, unknown: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, map[string]*receiver{"shop": {}})
			n := c.node(true)
			w := must.Get(n.Create(t.Context(), Settings{URL: new("http://shop/"), Events: &[]string{SessionRevoked}}, nil))(t)
			c.log.add(session.EventRevoked, "delivered")
			sleep(2 * time.Second)
			if tt.lostSecret {
				other := make([]byte, session.SealKeyLen)
				other[0] = 1
				c.keys.Store(&[][]byte{other})
			}
			must.Get(n.Update(t.Context(), w.ID, Settings{Enabled: &tt.lostSecret}))(t)
			sleep(2 * time.Second)
			for range tt.unwanted {
				c.log.add(session.EventCreated, "ann")
			}
			sleep(time.Second)
			at := timeText(time.Now())
			if tt.wanted {
				c.log.add(session.EventRevoked, "ann")
			}
			sleep(time.Second)
			s := c.get(n, w.ID).Status
			if !s.Stopped() || s.SkipsEvents || s.OldestUnknown != tt.unknown ||
				(s.OldestWaiting != nil) != tt.waits || tt.waits && *s.OldestWaiting != at {
				t.Errorf("%s: %+v", name, s)
			}
		})
	}
}

// rejectAnn rejects the events of ann, and takes ten seconds to accept any other.
func rejectAnn(m received, _ http.Header) int {
	if m.User == "ann" {
		return http.StatusInternalServerError
	}
	time.Sleep(10 * time.Second)
	return http.StatusNoContent
}

func TestStatus_CountsOnlyFailingUsers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, map[string]*receiver{"shop": {respond: rejectAnn}})
		n := c.node(true)
		w := c.hook(n, "shop")
		for _, user := range []string{"ann", "bob", "cy"} {
			c.log.add(session.EventCreated, user)
		}
		sleep(3 * time.Second)
		if s := c.get(n, w.ID).Status; s.State != StateRetrying || s.WaitingUsers != 3 || s.FailingUsers != 1 {
			t.Errorf("%+v", s)
		}

		// After a recovery, none of these events will be sent.
		must.Get(n.change(t.Context(), w.ID, func(hook *record) error { hook.Cluster++; return nil }))(t)
		sleep(2 * time.Second)
		if s := c.get(n, w.ID).Status; s.State != StateDisabled || !s.SkipsEvents || s.WaitingUsers != 0 || s.OldestWaiting != nil {
			t.Errorf("after a recovery: %+v", s)
		}
	})
}

func TestRedeliver_CountsOnlyEventsThatCanBeSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, nil)
		n := c.node(false)
		w := c.hook(n, "shop")
		kept, erased := c.log.add(session.EventCreated, "ann"), c.log.add(session.EventCreated, "bob")
		list := encode(failedEvents{Events: []failedEvent{{Event: kept}, {Event: erased}}})
		must.Get(c.documents.PutDocument(t.Context(), session.PutDocument{Name: failedPrefix + w.ID, Value: list}))(t)
		c.log.erase("bob")
		queues := func(want int, events ...string) {
			t.Helper()
			if count := must.Get(n.Redeliver(t.Context(), w.ID, events))(t); count != want {
				t.Errorf("%v: %d events, want %d", events, count, want)
			}
		}
		queues(0, erased)
		queues(1, kept)
		queues(1)
		must.Get(n.change(t.Context(), w.ID, func(hook *record) error { hook.Cluster++; return nil }))(t)
		queues(0)
	})
}

func TestTest_GivesReceiverItsFullTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, map[string]*receiver{"shop": {respond: rejectAnn}})
		n := c.node(false)
		w := c.hook(n, "shop")
		request, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if tested, err := n.Test(request, t.Context(), w.ID); err != nil || !tested.OK {
			t.Errorf("%+v, %v", tested, err)
		}
		sending, drain := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, drain)
		if tested, err := n.Test(t.Context(), sending, w.ID); !errors.Is(err, session.ErrDraining) {
			t.Errorf("an interrupted test blames the receiver: %+v, %v", tested, err)
		}
	})
}

// The leader may not have removed the progress of a deleted webhook yet when a restore brings the webhook back.
func TestUpdate_RestoredWebhookIgnoresLeftoverProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &receiver{}
		c := newCluster(t, map[string]*receiver{"shop": r})
		n := c.node(true)
		w := c.hook(n, "shop")
		sleep(2 * time.Second)
		must.Get(n.change(t.Context(), w.ID, func(hook *record) error { hook.Enabled, hook.Cluster = false, 0; return nil }))(t)
		sleep(2 * time.Second)
		c.log.add(session.EventCreated, "ann")
		must.Get(n.Update(t.Context(), w.ID, Settings{Enabled: new(true)}))(t)
		next := c.log.add(session.EventCreated, "ann")
		sleep(2 * time.Second)
		equal(t, "ann", r.ids("ann"), []string{next})
	})
}

func TestRedeliver_RetriesOnceEvenIfNoWorkerRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &receiver{}
		r.broken.Store(true)
		c := newCluster(t, map[string]*receiver{"shop": r})
		n := c.node(true)
		w := c.hook(n, "shop")
		c.log.add(session.EventCreated, "ann")
		sleep(time.Minute) // three attempts
		for i, step := range []struct {
			redeliver bool
			requests  int
		}{{false, 3}, {true, 4}, {false, 4}, {true, 5}} {
			must.Get(n.Update(t.Context(), w.ID, Settings{Enabled: new(false)}))(t)
			sleep(2 * time.Second)
			if step.redeliver {
				must.Get(n.Redeliver(t.Context(), w.ID, nil))(t)
			}
			must.Get(n.Update(t.Context(), w.ID, Settings{Enabled: new(true)}))(t)
			sleep(3 * time.Second)
			if got := len(r.all()); got != step.requests {
				t.Fatalf("step %d: %d requests, want %d", i, got, step.requests)
			}
		}
	})
}
