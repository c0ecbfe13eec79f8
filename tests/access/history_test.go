package access

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// history is one run with one seed.
type history struct {
	t      *testing.T
	chance *rand.Rand
	world  *world
	model  *model
	began  time.Time
	steps  []string
	serial int

	lastLogout time.Time // of a call that may have ended logins

	observer, redisObserver *key

	disturbed   string      // the node that is cut off, or ""
	freshUntil  time.Time   // until when that node may be fresh
	waiting     []*exchange // all requests to that node
	succeeded   []*exchange
	revoked     []caller
	streams     []*exchange
	redisConns  map[redisLogin]net.Conn
	admitted    map[*operation]int
	numRequests int
}

type redisLogin struct {
	node string
	key  *key
}

// newHistory starts a cluster. The caller must close h.world.
func newHistory(t *testing.T, seed uint64, changes ...func(*world)) *history {
	h := &history{
		t: t, chance: rand.New(rand.NewPCG(seed, 0)), model: new(model), began: time.Now(),
		observer: newKey("observer", operator, ""), redisObserver: newKey("redis-observer", redisClient, ""),
		redisConns: make(map[redisLogin]net.Conn), admitted: make(map[*operation]int),
	}
	var flags []string
	if general := []string{"*", "theme", ""}[seed%3]; general != "" {
		h.model.writable, flags = []string{general}, []string{"--writable-keys", general}
	}
	if seed%2 == 1 {
		h.model.loginWritable, flags = []string{"theme"}, append(flags, "--jwt-writable-keys", "theme")
	}
	if seed%4 == 3 {
		h.model.rejectsAtLimit, flags = true, append(flags, "--max-sessions-action", "reject")
	}
	h.world = newWorld(t, flags...)
	for _, change := range changes {
		change(h.world)
	}
	h.observer.inFile, h.redisObserver.inFile = true, true
	for _, r := range filter(keyRoles, func(r role) bool { return r != backupJob }) { // only the cluster stores those
		for _, tenant := range tenants[1:] {
			k := newKey(h.name("key"), r, tenant)
			k.inFile = true
			h.model.keys = append(h.model.keys, k)
		}
	}
	h.model.keys = append(h.model.keys, h.world.signingKey())
	h.writeKeys()
	for _, id := range nodeIDs {
		h.world.start(id)
	}
	return h
}

func (h *history) writeKeys() {
	h.world.writeKeys(append([]*key{h.observer, h.redisObserver}, h.model.keys...))
}

func (h *history) name(prefix string) string {
	h.serial++
	return fmt.Sprint(prefix, h.serial)
}

func (h *history) logf(format string, args ...any) {
	h.steps = append(h.steps, fmt.Sprintf("%9.3fs ", time.Since(h.began).Seconds())+fmt.Sprintf(format, args...))
}

func (h *history) fatalf(format string, args ...any) {
	h.t.Helper()
	h.t.Fatalf("%s\n%s", strings.Join(h.steps[max(0, len(h.steps)-*shownSteps):], "\n"), fmt.Sprintf(format, args...))
}

// step takes one random step.
func (h *history) step() {
	switch n := h.chance.IntN(100); {
	case n < 12:
		h.revokeAndRetry()
	case n < 15 && len(h.revoked) > 0:
		h.retry(pick(h, h.revoked))
	case n < 18:
		h.replay()
	case n < 19:
		h.wait(pick(h, []time.Duration{maxStaleness, tokenGrace + 2*clockSlack}))
	case n < 21 && h.disturbed == "":
		h.disturb()
	case n < 33 && h.disturbed != "":
		h.heal()
	case n >= 94:
		h.sendTwice(h.randomRequest(pick(h, repeatable)))
	default:
		h.send(h.randomRequest(h.randomOperation()), h.randomNode())
	}
	time.Sleep(time.Duration(h.chance.IntN(60)) * time.Millisecond)
}

func (h *history) wait(d time.Duration) {
	time.Sleep(d)
	h.checkOpen()
}

func (h *history) connectedNodes() []string {
	return filter(nodeIDs, func(id string) bool { return id != h.disturbed })
}

func (h *history) connectedNode() string { return pick(h, h.connectedNodes()) }

func (h *history) randomNode() string {
	if h.disturbed != "" && h.oneIn(2) {
		return h.disturbed
	}
	return h.connectedNode()
}

func (h *history) send(r *request, node string) {
	x := &exchange{request: r, node: node}
	if !r.op.reads() && !r.op.anyStatus && h.oneIn(2) {
		x.idempotencyKey = r.value
	}
	h.run(x)
}

// run sends a request. It waits for a connected node's response, and leaves a request to the disturbed node waiting.
func (h *history) run(x *exchange) {
	h.begin(x)
	if x.late {
		h.checkOpen()
		return
	}
	<-x.done
	h.finish(x)
	x.caller.noteTheft()
	h.checkNotStored(x)
	if !x.op.reads() || x.caller.token != nil {
		h.checkSessions()
	}
	h.checkLimit(x)
	h.checkOpen()
}

func (h *history) begin(x *exchange) {
	h.numRequests++
	if x.late = x.node == h.disturbed; x.late {
		x.proposed = time.Now().Before(h.freshUntil) && x.caller.othersGood(forever) != no
		h.waiting = append(h.waiting, x)
		h.logf("%s ...", x)
	}
	if x.op.isRedis() {
		at := redisLogin{x.node, x.caller.key}
		x.conn = h.redisConns[at]
		delete(h.redisConns, at)
	}
	h.judge(x)
	h.world.begin(x)
}

// finish checks a response, and records what follows from it.
func (h *history) finish(x *exchange) {
	h.checkResponse(x)
	if x.op.id == "invalidateAllSessions" || x.op.id == "backchannelLogout" || x.op.id == "revokeAllSessions" && !x.op.anyStatus {
		h.lastLogout = time.Now()
	}
	switch got := x.outcome(); {
	case got == admitted && !x.replay:
		h.admitted[x.op]++
		h.succeeded = append(h.succeeded, x)
		got := reply{cookie: x.cookie}
		_ = json.Unmarshal([]byte(x.body), &got) // some responses aren't JSON
		h.model.apply(x.request, x.effect, got)
	case got != rejected && !x.late && !x.remembered:
		h.model.doubt(x.request, x.effect)
	}
	h.keepOpen(x)
}

// keepOpen keeps a stream or a Redis connection for later steps.
func (h *history) keepOpen(x *exchange) {
	switch {
	case x.lines != nil:
		if h.streams = append(h.streams, x); len(h.streams) > 12 {
			_ = h.streams[0].conn.Close()
			h.streams = h.streams[1:]
		}
	case x.conn != nil:
		h.redisConns[redisLogin{x.node, x.caller.key}] = x.conn
	}
}

// replay repeats a recent change with its Idempotency-Key.
func (h *history) replay() {
	candidates := filter(recent(h.succeeded, 30), func(x *exchange) bool {
		return x.idempotencyKey != "" && x.effect.creates == nil && x.effect.renews == nil && x.effect.then == nil && !x.op.public && !x.op.isRedis()
	})
	if len(candidates) > 0 {
		first := pick(h, candidates)
		again := *first.request
		h.run(&exchange{request: &again, node: h.connectedNode(), idempotencyKey: first.idempotencyKey, replay: true})
	}
}

// revokeAndRetry sends a request, revokes one of its credentials, and tries that credential again.
func (h *history) revokeAndRetry() {
	r := h.randomRequest(h.randomOperation())
	if h.oneIn(3) { // logins have the most ways to end
		r = h.requestBy(h.randomCaller(loginJWT, false, false), operationNamed("createSession", 0))
	}
	if h.disturbed == "" && h.oneIn(3) {
		h.disturb()
	}
	h.send(r, cmp.Or(h.disturbed, h.connectedNode()))
	h.revoke(r.caller)
	h.revoked = append(h.revoked, r.caller)
	switch n := h.chance.IntN(3); {
	case h.disturbed != "" && n == 0:
		h.heal()
	case h.disturbed == "" && n == 0:
		h.flood()
	case h.disturbed == "" && n == 1:
		h.wait(replicationLag)
	}
	h.retry(r.caller)
}

// retry sends some requests with credentials that may have ended.
func (h *history) retry(c caller) {
	for range 3 {
		h.send(h.requestBy(c, h.operationFor(c)), h.randomNode())
	}
}

// flood uses more Idempotency-Keys than the nodes store, and waits for a sweep.
func (h *history) flood() {
	for range maxIdempotencyKeys + 1 {
		time.Sleep(time.Millisecond)
		r := h.requestBy(h.randomCaller(browser, true, false), operationNamed("refreshSession", 0))
		h.run(&exchange{request: r, node: h.connectedNode(), idempotencyKey: r.value})
	}
	h.wait(2 * time.Second)
}

// revoke ends one of the caller's credentials in one of the possible ways.
func (h *history) revoke(c caller) {
	var ways []func()
	way := func(id string, variant int, set func(r *request)) {
		ways = append(ways, func() {
			r := h.requestBy(caller{key: h.observer}, operationNamed(id, variant))
			set(r)
			h.send(r, h.connectedNode())
		})
	}
	if user, _ := c.user(); user != "" {
		way("invalidateAllSessions", 1, func(r *request) { r.user = user })
	}
	if l := c.login; l != nil {
		way("backchannelLogout", h.chance.IntN(4)/3, func(r *request) { r.login = l })
	}
	if s := c.own(); s != nil {
		way("deleteSessionByID", 0, func(r *request) { r.target = s })
		if s.sid != "" {
			way("backchannelLogout", h.chance.IntN(2), func(r *request) { r.login = &login{user: s.subject, sid: s.sid} })
		}
	}
	k := c.key
	if c.cookie != nil {
		k = c.cookie.key
		way("consoleLogout", 0, func(r *request) { r.caller = c })
	}
	switch {
	case k == nil:
	case k.role == signer && h.disturbed == "" && k.good(0) == yes:
		ways = append(ways, func() { h.rotateClusterKey(k) })
	case k.role != signer:
		way("revokeKey", 0, func(r *request) { r.victim = k })
		if k.inFile && h.oneIn(2) {
			ways = append(ways, func() { h.removeFromFile(k) })
		}
	}
	if len(ways) > 0 {
		pick(h, ways)()
	}
}

func (h *history) removeFromFile(k *key) {
	h.logf("%s is removed from the keys file", k.name)
	k.removed = true
	h.writeKeys()
	k.end(true)
	h.checkOpen()
}

func (h *history) rotateClusterKey(old *key) {
	h.logf("the cluster key is rotated")
	for _, step := range []string{"install", "use", "remove"} {
		h.await("the step "+step, func() bool { return h.observe("POST /cluster/key/"+step+"/").status == http.StatusOK })
	}
	old.end(true)
	for _, c := range h.model.cookies { // they are encrypted with the old key, which nodes forget after a while
		c.doubtful = true
	}
	h.model.keys = append(h.model.keys, h.world.signingKey())
	h.checkOpen()
}

// disturb cuts a node off: while it runs, after a restart, or after it has lost its data.
func (h *history) disturb() {
	id, how := pick(h, nodeIDs), pick(h, []string{"drops", "drops", "rejects", "rejects", "restarts", "joins"})
	h.logf("%s is cut off: it %s", id, how)
	h.freshUntil = time.Now().Add(maxStaleness + replicationLag)
	if how == "restarts" || how == "joins" {
		h.world.stop(id)
		for at := range h.redisConns {
			if at.node == id {
				delete(h.redisConns, at)
			}
		}
	}
	h.disturbed = id
	for _, other := range h.connectedNodes() {
		if how == "rejects" {
			h.world.net.Reject(id, other)
		} else {
			h.world.net.Cut(id, other)
		}
	}
	if how == "joins" {
		must.Do(h.t, os.RemoveAll(h.world.path(id)))
	}
	if how == "restarts" || how == "joins" {
		h.world.start(id)
		time.Sleep(3 * time.Second) // until it opens its ports
	}
	for _, other := range h.connectedNodes() {
		h.await("a leader", func() bool { return h.observeAt(other, "GET /api/stats/?consistency=strong").status == http.StatusOK })
	}
	h.checkOpen()
	if how == "restarts" || how == "joins" { // such a node has the keys file, but may not know what the cluster has revoked
		for _, k := range filter(h.model.keys, func(k *key) bool { return k.inFile && k.good(0) == no }) {
			for _, op := range []*operation{h.operationFor(caller{key: k}), operationNamed("consoleLogin", 0)} {
				h.send(h.requestBy(caller{key: k}, op), id)
			}
		}
	}
}

// heal reconnects the disturbed node. Whatever was sent to it can take effect only now, so only if it is still permitted.
func (h *history) heal() {
	var probes []*request // for the time in which the node catches up
	for range 3 {
		probes = append(probes, h.randomRequest(h.randomOperation()))
	}
	h.checkOpen()
	h.logf("%s is connected again", h.disturbed)
	for _, x := range h.waiting {
		h.judge(x)
	}
	h.world.net.HealAll()
	for _, r := range probes {
		h.begin(&exchange{request: r, node: h.disturbed})
		time.Sleep(time.Duration(h.chance.IntN(150)) * time.Millisecond)
	}
	for _, x := range h.waiting {
		<-x.done
	}
	h.settle()
	var unsure []effect
	for _, x := range h.waiting {
		if !x.checked {
			h.checkResponse(x)
			h.keepOpen(x)
			if x.op.id == "consoleLogout" && x.caller.cookie != nil {
				x.caller.cookie.doubtful = true
			}
		}
		x.caller.noteTheft()
		h.model.doubt(x.request, x.effect)
		h.checkNotStored(x)
		unsure = append(unsure, x.effect)
	}
	h.waiting, h.disturbed = nil, ""
	h.checkSessions(unsure...)
	h.checkOpen()
}

// settle waits until all nodes are healthy voters, and have done what they had put off.
func (h *history) settle() {
	h.await("three healthy voters", func() bool {
		var status struct {
			Healthy   bool
			Tolerance int `json:"failure_tolerance"`
			Level     int `json:"feature_level"`
		}
		_ = json.Unmarshal([]byte(h.observe("GET /cluster/status/").body), &status)
		return status.Healthy && status.Tolerance == 1 && status.Level > 1
	})
	time.Sleep(3 * time.Second)
}

func (h *history) await(what string, done func() bool) {
	for deadline := time.Now().Add(time.Minute); !done(); time.Sleep(200 * time.Millisecond) {
		if time.Now().After(deadline) {
			h.fatalf("waited in vain for %s", what)
		}
	}
}
