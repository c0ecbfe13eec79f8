package webhooks

import (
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

func TestDelivery_InOrderPerUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tries := map[string]int{}
		r := &receiver{}
		r.respond = func(m received, _ http.Header) int {
			r.mu.Lock()
			defer r.mu.Unlock()
			if tries[m.ID]++; tries[m.ID] == 1 && len(m.ID)%2 == 0 && m.ID[len(m.ID)-3]%3 == 0 {
				return 500 // some events need a second attempt
			}
			return 200
		}
		c := newCluster(t, map[string]*receiver{"shop": r})
		n := c.nodeThatLooks(true, time.Second)
		c.hook(n, "shop")
		want := map[string][]string{}
		for i := range 2000 {
			user := fmt.Sprint("user", i%37)
			want[user] = append(want[user], c.log.add([]session.EventType{session.EventCreated, session.EventRevoked}[i/37%2], user))
			c.log.add(session.EventRefreshed, user) // no webhook gets this type
		}
		sleep(time.Hour)
		for user, ids := range want {
			equal(t, user, r.ids(user), ids)
		}
		if f := n.Figures(); f.Delivered != 2000 || f.Failed == 0 || f.Waiting != 0 || f.Webhooks != 1 {
			t.Errorf("figures: %+v", f)
		}
	})
}

func TestDelivery_FailingEventBlocksUserForOneDay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reject := ""
		r := &receiver{}
		r.respond = func(m received, _ http.Header) int {
			if m.ID == reject {
				return 422
			}
			return 200
		}
		c := newCluster(t, map[string]*receiver{"shop": r})
		n := c.nodeThatLooks(true, 2*time.Second)
		w := c.hook(n, "shop")
		reject = c.log.add(session.EventCreated, "ann")
		var later []string
		for range 200 { // more than a worker keeps in memory
			later = append(later, c.log.add(session.EventRevoked, "ann"))
		}
		bob := c.log.add(session.EventCreated, "bob")
		sleep(23 * time.Hour)
		equal(t, "ann", r.ids("ann"), nil)
		equal(t, "bob", r.ids("bob"), []string{bob})
		if s := c.get(n, w.ID).Status; s.State != StateRetrying || s.WaitingUsers != 1 || s.LastProblem == "" || s.OldestWaiting == nil {
			t.Errorf("status: %+v", s)
		}
		sleep(time.Hour + time.Minute)
		equal(t, "ann after a day", r.ids("ann"), later)

		attempts := 0
		for _, m := range r.all() {
			if m.ID == reject {
				attempts++
			}
		}
		failed, err := n.Failed(t.Context(), w.ID)
		if err != nil || len(failed) != 1 || failed[0].EventID != reject || failed[0].UserID != "ann" || *failed[0].TenantID != "acme" ||
			failed[0].Attempts != attempts || attempts < 15 {
			t.Fatalf("after %d attempts: %+v, %v", attempts, failed, err)
		}
		if s := c.get(n, w.ID).Status; s.State != StateOK || s.FailedEvents != 1 || s.WaitingUsers != 0 {
			t.Errorf("status: %+v", s)
		}

		// Delivering it again fails at first, and the event stays in the list.
		if count, err := n.Redeliver(t.Context(), w.ID, []string{reject}); err != nil || count != 1 {
			t.Fatal(count, err)
		}
		sleep(5 * time.Second)
		if failed, _ := n.Failed(t.Context(), w.ID); len(failed) != 1 || failed[0].Redelivered || failed[0].Attempts != attempts+1 {
			t.Errorf("failed events: %+v", failed)
		}
		id := reject
		reject = ""
		must.Get(n.Redeliver(t.Context(), w.ID, nil))(t)
		sleep(5 * time.Second)
		if failed, _ := n.Failed(t.Context(), w.ID); len(failed) != 0 || !slices.Contains(r.ids("ann"), id) {
			t.Errorf("failed events: %+v", failed)
		}
	})
}

func TestDelivery_KeepsEventsWhileReceiverIsDown(t *testing.T) {
	for name, change := range map[string]func(*cluster, *receiver, bool){
		"refused connections": func(c *cluster, _ *receiver, broken bool) { c.network.broken.Store(broken) },
		"every request fails": func(_ *cluster, r *receiver, broken bool) { r.broken.Store(broken) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := &receiver{}
				c := newCluster(t, map[string]*receiver{"shop": r})
				n := c.nodeThatLooks(true, 10*time.Second)
				w := c.hook(n, "shop")
				change(c, r, true)
				want := map[string][]string{}
				for i := range 600 {
					user := fmt.Sprint("user", i%300)
					want[user] = append(want[user], c.log.add(session.EventCreated, user))
				}
				sleep(30 * time.Hour)
				if s := c.get(n, w.ID).Status; s.State != StateDown || s.FailedEvents != 0 {
					t.Errorf("status: %+v", s)
				}
				if f := n.Figures(); f.Down != 1 || f.Oldest < 29*time.Hour {
					t.Errorf("figures: %+v", f)
				}
				if requests := len(r.all()); requests > 30*7+50 {
					t.Errorf("%d requests in 30 hours", requests)
				}
				change(c, r, false)
				sleep(12 * time.Minute)
				for user, ids := range want {
					equal(t, user, r.ids(user), ids)
				}
				if s := c.get(n, w.ID).Status; s.State != StateOK || s.FailedEvents != 0 {
					t.Errorf("status: %+v", s)
				}
			})
		})
	}
}

// Some receivers reject the types that they do not know. Their other events must not wait.
func TestDelivery_RejectedTypeDoesNotBlockOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &receiver{respond: func(m received, _ http.Header) int {
			if m.Type == SessionCreated {
				return 400
			}
			return 200
		}}
		c := newCluster(t, map[string]*receiver{"shop": r})
		n := c.nodeThatLooks(true, 30*time.Second)
		w := c.hook(n, "shop")
		latest := time.Duration(0)
		// An event is given up after 24 hours. Times in which the receiver seems to fail as a whole do not count, and how long
		// these are depends on the order of the requests.
		for i := 0; i < 110 || i < 400 && c.get(n, w.ID).Status.FailedEvents == 0; i++ {
			for j := range 12 * (i % 2) { // many in a row
				c.log.add(session.EventCreated, fmt.Sprint("new", i%60, j))
			}
			user := fmt.Sprint("old", i)
			c.log.add(session.EventRevoked, user)
			began := time.Now()
			for len(r.ids(user)) == 0 {
				sleep(30 * time.Second)
			}
			latest = max(latest, time.Since(began))
			sleep(15 * time.Minute)
		}
		if latest > 10*time.Minute {
			t.Errorf("an event was delivered after %s", latest)
		}
		if s := c.get(n, w.ID).Status; s.FailedEvents == 0 {
			t.Errorf("status: %+v", s)
		}
	})
}

func TestDelivery_NextLeaderContinuesWithoutGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stuck := true
		r := &receiver{}
		r.respond = func(m received, _ http.Header) int {
			time.Sleep(20 * time.Millisecond)
			if m.User == "user0" && stuck {
				return 500
			}
			return 200
		}
		c := newCluster(t, map[string]*receiver{"shop": r})
		nodes := []*node{c.node(true), c.node(false), c.node(false)}
		w := c.hook(nodes[1], "shop")
		want := map[string][]string{}
		for round := range 9 {
			for i := range 500 {
				user := fmt.Sprint("user", i%50)
				want[user] = append(want[user], c.log.add(session.EventCreated, user))
			}
			time.Sleep(700 * time.Millisecond) // the leader changes while it delivers
			// For a moment, two nodes take themselves for the leader.
			nodes[(round+1)%3].leading.Store(true)
			time.Sleep(300 * time.Millisecond)
			nodes[round%3].leading.Store(false)
		}
		stuck = false
		sleep(11 * time.Minute)
		for user, ids := range want {
			equal(t, user, r.ids(user), ids)
		}
		if s := c.get(nodes[0], w.ID).Status; s.State != StateOK || s.WaitingUsers != 0 {
			t.Errorf("status: %+v", s)
		}
	})
}

func TestDelivery_ReportsMissedEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &receiver{}
		c := newCluster(t, map[string]*receiver{"shop": r})
		n := c.nodeThatLooks(true, time.Second)
		c.hook(n, "shop")
		c.log.add(session.EventRefreshed, "ann")
		c.log.deleteBefore(12) // the log seems to begin after the position, as it does if it was empty
		first := c.log.add(session.EventCreated, "ann")
		sleep(3 * time.Second)
		r.broken.Store(true)
		for range 3000 {
			c.log.add(session.EventCreated, fmt.Sprint("user", c.log.Index().Index))
		}
		sleep(time.Minute)
		c.log.deleteBefore(2500)
		r.broken.Store(false)
		sleep(time.Hour)
		var missed []received
		got := map[string]bool{}
		for _, m := range r.accepted {
			if got[m.ID] = true; m.Type == eventsMissed {
				missed = append(missed, m)
			}
		}
		if len(missed) != 1 || missed[0].Data["to"] != "2500-0" {
			t.Fatalf("notices: %+v", missed)
		}
		from, err := session.ParseEventID(missed[0].Data["from"])
		if err != nil || !got[first] {
			t.Fatal(err)
		}
		for index := uint64(12); index <= c.log.Index().Index; index++ {
			if id := (session.EventID{Index: index}); !got[id.String()] && (id.Compare(from) < 0 || index >= 2500) {
				t.Fatalf("%v is missing; the notice says from %v to 2500-0", id, from)
			}
		}
	})
}

func TestDelivery_HonorsRetryAfter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rejected := time.Time{}
		r := &receiver{}
		r.respond = func(_ received, h http.Header) int {
			if rejected.IsZero() {
				rejected = time.Now()
				h.Set("Retry-After", "300")
				return 429
			}
			return 200
		}
		c := newCluster(t, map[string]*receiver{"shop": r})
		c.hook(c.node(true), "shop")
		c.log.add(session.EventCreated, "ann")
		sleep(10 * time.Second)
		c.log.add(session.EventCreated, "bob")
		sleep(10 * time.Minute)
		requests := r.all()
		if len(requests) != 3 {
			t.Fatalf("%d requests", len(requests))
		}
		for _, m := range requests[1:] {
			if pause := m.At.Sub(rejected); pause < 5*time.Minute || pause > 6*time.Minute {
				t.Errorf("%s was sent after %s", m.User, pause)
			}
		}
	})
}

func TestParseRetryAfter_AcceptsSecondsAndDates(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	for text, want := range map[string]time.Duration{
		"": 0, "0": 0, "120": 2 * time.Minute, "-5": 0, "soon": 0, "86400": maxRetryAfter, "99999999999999999999": 0,
		"Fri, 02 Jan 2026 03:05:05 GMT": time.Minute, "Fri, 02 Jan 2026 03:00:00 GMT": 0,
	} {
		if got := parseRetryAfter(text, now); got != want {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}

func TestDelivery_Status410DisablesWebhook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		status := 410
		r := &receiver{}
		r.respond = func(received, http.Header) int { return status }
		c := newCluster(t, map[string]*receiver{"shop": r})
		n := c.node(true)
		w := c.hook(n, "shop")
		id := c.log.add(session.EventCreated, "ann")
		sleep(time.Hour)
		if w := c.get(n, w.ID); w.Enabled || w.DisabledReason == "" || w.Status.State != StateDisabled || len(r.all()) != 1 {
			t.Errorf("after %d requests: %+v", len(r.all()), w)
		}
		status = 200
		enabled := true
		if w, err := n.Update(t.Context(), w.ID, Settings{Enabled: &enabled}); err != nil || !w.Enabled || w.DisabledReason != "" {
			t.Errorf("%+v, %v", w, err)
		}
		sleep(5 * time.Second)
		equal(t, "ann", r.ids("ann"), []string{id})
	})
}

func TestDelivery_SlowReceiverDoesNotDelayOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow, fast := &receiver{}, &receiver{}
		slow.respond = func(received, http.Header) int {
			time.Sleep(time.Minute)
			return 200
		}
		c := newCluster(t, map[string]*receiver{"slow": slow, "fast": fast})
		n := c.node(true)
		w := c.hook(n, "slow")
		c.hook(n, "fast")
		sleep(time.Second)
		want := []string{}
		for range 100 {
			want = append(want, c.log.add(session.EventCreated, "ann"))
		}
		sleep(time.Second)
		equal(t, "fast", fast.ids("ann"), want)
		sleep(20 * time.Second)
		if s := c.get(n, w.ID).Status; s.LastProblem != "no response within 15s" {
			t.Errorf("status: %+v", s)
		}
	})
}

func TestProgress_StoredAtMostOncePerSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, map[string]*receiver{"shop": {}})
		c.hook(c.node(true), "shop")
		sleep(5 * time.Second)
		before, _ := c.documents.Written()
		for range 100 {
			c.log.add(session.EventCreated, fmt.Sprint("user", c.log.Index().Index))
			time.Sleep(100 * time.Millisecond)
		}
		if writes, _ := c.documents.Written(); writes-before < 5 || writes-before > 11 {
			t.Errorf("%d writes in 10 s", writes-before)
		}
		sleep(5 * time.Second)
		before, _ = c.documents.Written()
		sleep(time.Hour)
		if writes, _ := c.documents.Written(); writes-before > 60 {
			t.Errorf("%d writes in an hour without events", writes-before)
		}
	})
}

func TestDelivery_RetriesSkipErasedEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &receiver{}
		c := newCluster(t, map[string]*receiver{"shop": r})
		c.hook(c.nodeThatLooks(true, time.Second), "shop")
		r.broken.Store(true)
		c.log.add(session.EventCreated, "ada")
		c.log.add(session.EventRevoked, "ada")
		bob := c.log.add(session.EventCreated, "bob")
		sleep(time.Minute)
		c.log.erase("ada")
		later := c.log.add(session.EventCreated, "ada")
		r.broken.Store(false)
		sleep(time.Hour)
		equal(t, "ada", r.ids("ada"), []string{later})
		equal(t, "bob", r.ids("bob"), []string{bob})
		if !slices.ContainsFunc(r.all(), func(m received) bool { return m.Type == eventsMissed }) {
			t.Error("the receiver doesn't learn that it has missed events")
		}
	})
}

func TestHealth_ReceiverThatAcceptsHalfIsNotDown(t *testing.T) {
	for _, slow := range []string{"accepted", "rejected"} {
		synctest.Test(t, func(t *testing.T) {
			r := &receiver{respond: func(m received, _ http.Header) int {
				if strings.HasPrefix(m.User, slow) {
					time.Sleep(time.Second)
				}
				if strings.HasPrefix(m.User, "rejected") {
					return 422
				}
				return 200
			}}
			c := newCluster(t, map[string]*receiver{"shop": r})
			n := c.node(true)
			c.hook(n, "shop")
			for i := range 15 {
				c.log.add(session.EventCreated, fmt.Sprint("rejected", i))
				c.log.add(session.EventCreated, fmt.Sprint("accepted", i))
			}
			for range 40 {
				sleep(100 * time.Millisecond)
				if n.Figures().Down > 0 {
					t.Errorf("the receiver counts as down if %s events are slow", slow)
					break
				}
			}
			sleep(10 * time.Second)
		})
	}
}

func TestProgress_SurvivesRejectedWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &receiver{}
		c := newCluster(t, map[string]*receiver{"shop": r})
		c.hook(c.node(true), "shop")
		for _, low := range []bool{false, true, false} {
			c.diskLow.Store(low)
			c.log.add(session.EventCreated, "ann")
			sleep(5 * time.Second)
		}
		if n := len(r.all()); n != 3 {
			t.Errorf("%d requests for 3 events", n)
		}
	})
}

func TestDelivery_StartsIfLeftoversCannotBeDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &receiver{}
		c := newCluster(t, map[string]*receiver{"shop": r})
		n := c.node(false)
		c.hook(n, "shop")
		leftover := session.PutDocument{Name: progressPrefix + "deleted", Value: []byte("{}")}
		must.Get(c.documents.PutDocument(t.Context(), leftover))(t)
		c.diskLow.Store(true)
		n.leading.Store(true)
		id := c.log.add(session.EventRevoked, "ann")
		sleep(5 * time.Second)
		equal(t, "ann", r.ids("ann"), []string{id})
	})
}

func TestDelivery_NextLeaderFindsWaitingEventInHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &receiver{}
		c := newCluster(t, map[string]*receiver{"shop": r})
		n := c.node(true)
		c.hook(n, "shop")
		r.broken.Store(true)
		want := []string{c.log.add(session.EventCreated, "ann"), c.log.add(session.EventRevoked, "ann")}
		sleep(2 * time.Second)
		must.Do(t, n.Close())
		c.log.deleteBefore(c.log.Index().Index)
		r.broken.Store(false)
		c.node(true)
		sleep(time.Minute)
		equal(t, "ann", r.ids("ann"), want)
	})
}

func TestDelivery_ReportsEventsMissedBeforeFirstStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &receiver{}
		c := newCluster(t, map[string]*receiver{"shop": r})
		n := c.node(true)
		w := must.Get(n.Create(t.Context(), Settings{URL: new("http://shop/"), Enabled: new(false)}, nil))(t)
		c.log.add(session.EventRevoked, "ann")
		sleep(minDeletionTime)
		c.log.deleteBefore(c.log.Index().Index + 1)
		c.log.add(session.EventRefreshed, "bob")
		must.Get(n.Update(t.Context(), w.ID, Settings{Enabled: new(true)}))(t)
		sleep(time.Second)
		if got := r.all(); len(got) != 1 || got[0].Type != eventsMissed {
			t.Errorf("got %+v", got)
		}
	})
}

func TestDelivery_Status410OfFormerURLIsIgnored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		moved, r := make(chan struct{}), &receiver{}
		c := newCluster(t, map[string]*receiver{"new": r, "old": {respond: func(received, http.Header) int {
			<-moved
			return http.StatusGone
		}}})
		n := c.node(true)
		w := c.hook(n, "old")
		id := c.log.add(session.EventRevoked, "ann")
		sleep(time.Second)
		must.Get(n.Update(t.Context(), w.ID, Settings{URL: new("http://new/")}))(t)
		close(moved)
		sleep(time.Second)
		equal(t, "ann", r.ids("ann"), []string{id})
	})
}
