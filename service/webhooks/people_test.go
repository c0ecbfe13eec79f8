package webhooks

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/service/documents"
	"github.com/holdfastdb/holdfast/session"
)

// sharedID is a cluster in which the user ID 4 is in several tenants. Its receiver fails for some of them.
type sharedID struct {
	*cluster
	leader   *node
	id       string
	receiver receiver
	failing  sync.Map            // by tenant
	events   map[string][]string // by tenant
}

func newSharedID(t *testing.T, keyed ...string) *sharedID {
	n := &sharedID{events: map[string][]string{}}
	n.receiver.respond = func(m received, _ http.Header) int {
		time.Sleep(10 * time.Millisecond)
		if _, fails := n.failing.Load(m.Data["tenant_id"]); fails {
			return http.StatusInternalServerError
		}
		return http.StatusNoContent
	}
	n.cluster = newCluster(t, map[string]*receiver{"shop": &n.receiver})
	n.setKeys(keyed...)
	n.leader = n.node(true)
	n.id = n.hook(n.leader, "shop").ID
	return n
}

func (n *sharedID) fail(tenants ...string) {
	for _, tenant := range tenants {
		n.failing.Store(tenant, true)
	}
}

func (n *sharedID) logOut(tenants ...string) {
	for _, tenant := range tenants {
		n.events[tenant] = append(n.events[tenant], n.log.addIn(tenant, session.EventRevoked, "4"))
	}
	sleep(2 * time.Second)
}

// restart replaces the leader. The argument runs while there is none.
func (n *sharedID) restart(between func()) {
	must.Do(n.t, n.leader.Close())
	between()
	n.leader = n.node(true)
	sleep(2 * time.Second)
}

// changeProgress rewrites the stored progress.
func (c *cluster) changeProgress(id string, change func(*progress)) {
	put := session.PutDocument{Name: progressPrefix + id}
	must.Get(documents.Update(c.t.Context(), &c.documents, put, func(p *progress) error { change(p); return nil }))(c.t)
}

// accepted returns the events of some tenants that the receiver has accepted, with repetitions.
func (n *sharedID) accepted(tenants ...string) (ids []string) {
	n.receiver.mu.Lock()
	defer n.receiver.mu.Unlock()
	for _, m := range n.receiver.accepted {
		if slices.Contains(tenants, m.Data["tenant_id"]) {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// gotOnce checks that the receiver has accepted all events of some tenants, once and in order.
func (n *sharedID) gotOnce(tenants ...string) {
	n.t.Helper()
	var want []string
	for _, tenant := range tenants {
		want = append(want, n.events[tenant]...)
	}
	slices.SortFunc(want, compareEventIDs)
	equal(n.t, fmt.Sprintf("%q", tenants), n.accepted(tenants...), want)
}

// repair makes the receiver work, and checks that it gets every event of each tenant in order. Events may be repeated.
func (n *sharedID) repair() {
	n.t.Helper()
	n.failing.Clear()
	must.Get(n.leader.Redeliver(n.t.Context(), n.id, nil))(n.t)
	sleep(time.Minute)
	for tenant, want := range n.events {
		equal(n.t, tenant, slices.DeleteFunc(n.receiver.ids("4"), func(id string) bool { return !slices.Contains(want, id) }), want)
	}
}

func TestPeople_SameIDInOtherTenantDoesNotWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newSharedID(t, "acme", "globex")
		n.fail("acme")
		for range 2 {
			n.logOut(slices.Repeat([]string{"acme", "globex", ""}, 2*maxBuffered)...)
			n.restart(func() {})
			n.gotOnce("globex")
			n.gotOnce("")
		}
		n.repair()
		for tenant := range n.events {
			n.gotOnce(tenant)
		}
	})
}

func TestPeople_TenantsWithoutKeysStayInOrder(t *testing.T) {
	for _, keyed := range [][]string{nil, {"globex"}} {
		synctest.Test(t, func(t *testing.T) {
			n := newSharedID(t, keyed...)
			n.fail("north")
			n.logOut("north", "south", "", "north", "south")
			n.restart(func() {})
			equal(t, "behind north", n.accepted("south", ""), nil)
			n.repair()
			n.gotOnce("north", "south", "")
		})
	}
}

func TestPeople_FirstKeySplitsWaitingEvents(t *testing.T) {
	for _, keyed := range []string{"acme", "globex"} {
		for _, events := range []int{2, 2 * maxBuffered} {
			synctest.Test(t, func(t *testing.T) {
				n := newSharedID(t, "initech")
				n.fail("acme")
				n.logOut(slices.Repeat([]string{"acme", "globex", "initech"}, events)...)
				equal(t, "the same person", n.accepted("globex"), nil)
				n.setKeys("initech", keyed)
				sleep(2 * time.Second)
				n.gotOnce("globex")
				n.restart(func() {})
				n.repair()
				for tenant := range n.events {
					n.gotOnce(tenant)
				}
			})
		}
	}
}

func TestPeople_UpgradeSplitsWaitingEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newSharedID(t, "acme", "globex")
		n.fail("acme")
		n.restart(func() {
			n.logOut("acme", "globex", "", "acme", "globex")
			const stored = `{"cluster":7,"position":"15-4294967295","waiting":[{"event":"11-0","attempts":1}]}` // by 0.21.0
			must.Do(t, documents.Delete(t.Context(), &n.documents, progressPrefix+n.id))
			must.Get(n.documents.PutDocument(t.Context(), session.PutDocument{Name: progressPrefix + n.id, Value: []byte(stored)}))(t)
		})
		n.gotOnce("globex")
		n.gotOnce("")
		n.repair()
	})
}

// Release 0.21.0 uses only an ID's first entry, and finds all later events from there.
func TestPeople_OldestEntryComesFirstForRollback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tenants := []string{"a", "b", "c", "d", "e", "f", "g", "h"}
		n := newSharedID(t, tenants...)
		n.fail(tenants...)
		n.logOut(tenants...)
		n.changeProgress(n.id, func(p *progress) {
			for i, tenant := range tenants {
				equal(t, tenant, []string{p.Waiting[i].Event}, n.events[tenant])
			}
		})
	})
}

// Keys come and go if the nodes' keys files differ.
func TestPeople_NoEventIsLostWhenKeysAndLeadersChange(t *testing.T) {
	for seed := range uint64(20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				random := rand.New(rand.NewPCG(seed, 0))
				some := func(tenants ...string) []string {
					random.Shuffle(len(tenants), func(i, j int) { tenants[i], tenants[j] = tenants[j], tenants[i] })
					return tenants[:random.IntN(len(tenants)+1)]
				}
				n := newSharedID(t)
				for range 15 {
					n.failing.Clear()
					n.fail(some("a", "b", "c", "")...)
					n.logOut(some("a", "b", "c", "", "a", "b", "c", "")...)
					changeKeys := func() { n.setKeys(some("a", "b", "c")...) }
					if random.IntN(2) == 0 {
						n.restart(changeKeys)
					} else {
						changeKeys()
					}
				}
				n.repair()
			})
		})
	}
}
