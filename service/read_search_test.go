package service_test

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/service"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

// The clock of these tests advances only while searches wait, so they measure the throttle and not the machine.
func TestSearch_Throttle(t *testing.T) {
	const stored, million = 25_000, 1_000_000
	const staff, tenant = session.SearcherStaff, session.SearcherTenant
	synctest.Test(t, func(t *testing.T) {
		l := NewLog(t, 1)
		m := l.Members[0]
		Fill(t, l, stored)

		matching, inTenant := false, ""
		// search runs searches at once, each for at most this many pages. It returns the sessions that they read per second.
		search := func(by session.Searcher, atOnce, pages int) (perSecond int) {
			began, read := time.Now(), make([]int, atOnce)
			var searches sync.WaitGroup
			for i := range atOnce {
				searches.Go(func() {
					ask := session.List{Searcher: by, TenantID: inTenant, Match: func(*session.Device) bool { read[i]++; return matching }}
					for range pages {
						asked, before := time.Now(), read[i]
						page, err := m.List(t.Context(), ask)
						if took := time.Since(asked); err != nil || took > time.Second || read[i] == before || (page.Next == "") != (read[i] == stored) {
							t.Errorf("a page took %v, read sessions %d to %d, and returned the cursor %q and %v", took, before, read[i], page.Next, err)
						}
						if ask.Cursor = page.Next; page.Next == "" {
							return
						}
					}
				})
			}
			searches.Wait()
			for _, n := range read {
				perSecond += n
			}
			return int(float64(perSecond) / time.Since(began).Seconds())
		}
		want := func(situation string, got, least, most int) {
			t.Helper()
			if got < least || got > most {
				t.Errorf("%s: %d sessions per second, want %d to %d", situation, got, least, most)
			}
		}

		want("one search", search(staff, 1, stored), 300_000, 400_000)
		want("three searches at once", search(staff, 3, stored), 300_000, 400_000)
		m.SpendSearches(staff, 3*million/service.ListBatch)
		want("after nine searches of a million", search(staff, 1, stored), 300_000, 400_000)

		m.SpendSearches(tenant, service.SearchBurst)
		want("constant searching", search(tenant, 3, stored), 18_000, 25_000)
		want("200 constant searches", search(tenant, 200, 4), 6000, 20_000)
		want("staff after the tenants' searches", search(staff, 1, stored), 300_000, 400_000)
		want("apps after the tenants' searches", search(session.SearcherApp, 1, stored), 300_000, 400_000)

		inTenant = "acme"
		want("rows that are looked up", search(staff, 1, stored), 100_000, 120_000)
		l.Advance(2 * time.Hour) // expired sessions fill no page
		matching, inTenant = true, ""
		want("rows that are decoded in full", search(staff, 1, stored), 90_000, 110_000)
	})
}
