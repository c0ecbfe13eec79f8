package access

import (
	"encoding/json"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// lag returns how far the node of a request may be behind when it responds.
func (h *history) lag(x *exchange) time.Duration {
	switch {
	case x.late && x.op.takesLastKnownKey && x.caller.role()&admins != 0:
		return forever
	case x.late && x.op.needsNoLeader && x.caller.key != nil:
		return maxStaleness + replicationLag
	case x.late && x.op.needsNoLeader:
		return forever
	case !x.op.reads():
		return 0
	case x.late:
		return maxStaleness + replicationLag
	}
	return replicationLag
}

// judge renews the verdict on a request.
func (h *history) judge(x *exchange) {
	r := x.request
	if c := r.caller; x.proposed && c.key != nil && c.key.removed {
		// The state machine doesn't know the keys files, and a node can't take back a command that it has sent.
		kept, unaware := *r, *c.key
		unaware.life = life{doubtful: true}
		kept.caller.key, r = &unaware, &kept
	}
	x.verdict, x.effect = h.model.judge(r, h.lag(x))
	x.othersGood = r.caller.othersGood(h.lag(x))
}

// checkResponse compares a response with the verdict from before it arrived.
func (h *history) checkResponse(x *exchange) {
	x.checked = true
	h.logf("%s -> %d %.200s (model: %s)", x, x.status, strings.TrimSpace(x.body), x.verdict)
	switch x.outcome() {
	case admitted:
		// A repetition gets the stored outcome, even if the first attempt has ended its session or login.
		repeats := x.replay && (x.caller.login != nil || x.caller.othersGood(0) != no)
		if x.verdict == no && x.op.id == "createSession" {
			h.judge(x) // a login ignores a token whose session has ended, which may have happened while the login waited
		}
		if x.verdict == no && !repeats || x.status >= http.StatusInternalServerError {
			h.fatalf("the model forbids this response")
		}
		h.checkContent(x, x.body)
	case rejected:
		if now, _ := h.model.judge(x.request, h.lag(x)); min(x.verdict, now) == yes && !x.late && !x.replay {
			h.fatalf("the model permits this request")
		}
	case unavailable:
		needsAll := h.disturbed != "" && strings.Contains(x.op.line, " /cluster/")
		if !x.late && !needsAll && x.op.id != "leaderz" && !(x.verdict == maybe && strings.Contains(x.body, "overloaded")) {
			h.fatalf("a connected node is unavailable")
		}
	}
}

var (
	sessionIDs   = regexp.MustCompile(`"(?:id|session_id)":"([0-9a-f-]{36})"`)
	userIDs      = regexp.MustCompile(`"user_id":"(\w+)"`)
	tenantIDs    = regexp.MustCompile(`"tenant_id":"(\w+)"`)
	accessTokens = regexp.MustCompile(`access-value\d+`)
	dataValue    = regexp.MustCompile(`"value\d+"`)
)

// checkContent checks that a response or an event reveals only what the caller may see.
func (h *history) checkContent(x *exchange, text string) {
	c := x.caller
	if strings.Contains(text, `\u0000`) {
		h.fatalf("%s shows a key's limit to sessions without a tenant as a tenant", x)
	}
	if x.op.anyStatus || x.op.id == "createSession" || x.op.id == "impersonateUser" {
		return // these show nothing about sessions, or only the new one, or they are for operators
	}
	for _, match := range sessionIDs.FindAllStringSubmatch(text, -1) {
		at := slices.IndexFunc(h.model.sessions, func(s *session) bool { return s.id == match[1] })
		if at < 0 {
			continue // checkSessions deals with sessions that the model doesn't know
		}
		s := h.model.sessions[at]
		// A step-up shows the token's session, whatever the JWT's tenant.
		stepsUp := x.op.id == "stepUpSession" && s == c.own()
		if !c.reaches(s) && !stepsUp || x.replay && c.tokenGood(replicationLag) == no { // a repetition reads the session
			h.fatalf("%s reveals %s", x, s)
		}
		if x.filtersOut(s) {
			h.fatalf("%s finds %s, whose name is %q", x, s, s.name)
		}
		if x.op.id == "introspect" && !x.late && s.good(replicationLag) == no {
			h.fatalf("%s takes %s for live", x, s)
		}
	}
	for _, match := range userIDs.FindAllStringSubmatch(text, -1) {
		if !c.mayName(match[1], "") {
			h.fatalf("%s reveals something about %s", x, match[1])
		}
	}
	for _, match := range tenantIDs.FindAllStringSubmatch(text, -1) {
		if c.tenant() != "" && c.tenant() != match[1] {
			h.fatalf("%s reveals something about %s", x, match[1])
		}
	}
	for _, access := range accessTokens.FindAllString(text, -1) {
		mayRead := (x.op.id == "getAccessToken" || x.op.sendsProxyKey) && c.role()&backends != 0 && c.token != nil && !c.impersonates()
		if !mayRead || !c.reaches(c.own()) || !slices.Contains(c.own().accessTokens, access) {
			h.fatalf("%s reveals the provider's token %s", x, access)
		}
	}
	_, isUser := c.user()
	switch {
	case c.role()&(support|consoleSupport) != 0 && dataValue.MatchString(text):
		h.fatalf("%s reveals data to support staff", x)
	case x.effect.renews == nil && strings.Contains(text, "hfs_"):
		h.fatalf("%s reveals a token", x)
	case isUser && strings.Contains(text, `"key":`):
		h.fatalf("%s reveals the name of a key to a user", x)
	}
}

// checkOpen checks the responses that have arrived since the last call, and the new events of all streams. It renews the
// verdicts on everything that still waits.
func (h *history) checkOpen() {
	synctest.Wait()
	for _, x := range h.waiting {
		switch {
		case x.checked:
		case x.responded():
			h.finish(x)
		default:
			h.judge(x)
		}
	}
	for _, x := range h.streams {
		for len(x.lines) > 0 {
			line := <-x.lines
			// A session has no events after its end, so its stream may finish. The stream of a replaced token ends with a rotation.
			c := x.caller
			mayFinish := c.token != nil && x.othersGood != no && (c.own().good(0) != yes || strings.Contains(line, `"type":"rotated"`))
			if strings.HasPrefix(line, "data:") && x.verdict == no && !mayFinish {
				h.fatalf("the stream of %s continues: %s", x, line)
			}
			h.checkContent(x, line)
		}
		x.late = x.node == h.disturbed
		h.judge(x)
	}
}

// observe sends a request as an operator whom nobody revokes, without asking the model. It makes no random choice,
// because the number of calls depends on timing.
func (h *history) observe(line string) *exchange { return h.observeAt(h.connectedNodes()[0], line) }

func (h *history) observeAt(node, line string) *exchange {
	x := &exchange{request: &request{op: &operation{line: line}, caller: caller{key: h.observer}}, node: node}
	if !strings.Contains(line, " /") {
		x.op.id, x.caller.key = "redis", h.redisObserver
	}
	h.world.begin(x)
	<-x.done
	if x.conn != nil {
		_ = x.conn.Close()
	}
	return x
}

type listedSession struct {
	ID     string
	User   string `json:"user_id"`
	Tenant string `json:"tenant_id"`
	Data   map[string]string
}

func (h *history) listSessions() (all []listedSession) {
	for cursor := ""; ; {
		var page struct {
			Sessions []listedSession
			Next     string
		}
		x := h.observe("GET /api/sessions/?consistency=strong&limit=200" + cursor)
		if x.status != http.StatusOK {
			h.fatalf("listing all sessions: %d %s", x.status, x.body)
		}
		must.Do(h.t, json.Unmarshal([]byte(x.body), &page))
		if all, cursor = append(all, page.Sessions...), "&cursor="+page.Next; page.Next == "" {
			return all
		}
	}
}

// checkSessions compares all sessions of the cluster with the model. The requests in "unsure" may have created sessions, or replaced
// tokens. The model can't follow those sessions, so checkSessions ends them.
func (h *history) checkSessions(unsure ...effect) {
	var lost []string
	listed := make(map[string]listedSession)
	for _, l := range h.listSessions() {
		listed[l.ID] = l
	}
	for _, s := range h.model.sessions {
		l, there := listed[s.id]
		delete(listed, s.id)
		switch good := s.good(0); {
		case there && good == no:
			h.fatalf("%s has not ended", s)
		case !there && good == yes && !s.mayEnd:
			h.fatalf("%s has ended without a reason", s)
		case !there:
			s.end(false)
		}
		for field, value := range l.Data {
			if field != "label" && !slices.Contains(s.values, value) {
				h.fatalf("%s has %s=%s, which no permitted request wrote", s, field, value)
			}
		}
		s.mayEnd = false
		h.checkItemOf(s, there)
	}
	for _, l := range listed {
		if !slices.ContainsFunc(unsure, func(e effect) bool {
			return e.creates != nil && e.creates.user == l.User && e.creates.tenant == l.Tenant
		}) {
			h.fatalf("no permitted request created %+v", l)
		}
		lost = append(lost, l.ID)
	}
	for _, e := range unsure {
		if e.renews != nil {
			lost = append(lost, e.renews.id)
			e.renews.end(false)
		}
	}
	for _, id := range lost {
		h.observe("DELETE /api/sessions/by-id/" + id + "/")
	}
}

// checkItemOf checks that the item of a linked session can be read exactly as long as the session is listed.
func (h *history) checkItemOf(s *session, listed bool) {
	if s.item == "" || s.good(0) == maybe {
		return
	}
	if status := h.observe("GET " + s.item + "?consistency=strong").status; (status == http.StatusOK) != listed {
		h.fatalf("the item of %s has the status %d", s, status)
	}
	if !listed {
		s.item = ""
	}
}

// checkLimit checks that a login has left its user within the session limit. It must follow checkSessions.
func (h *history) checkLimit(x *exchange) {
	s := x.effect.creates
	if s == nil || s.staff != nil || x.replay || x.outcome() != admitted {
		return
	}
	if n := len(h.model.rivals(s)); n >= sessionsPerUser {
		h.fatalf("%s has passed the limit, beside %d other sessions", s, n)
	}
}

// checkNotStored checks that a forbidden request has left no item or Redis value.
func (h *history) checkNotStored(x *exchange) {
	switch {
	case x.verdict != no, x.replay: // the first attempt of a replay was checked by itself
	case x.op.id == "redisSet" && h.observe("EXISTS "+x.value).body != "0",
		slices.Contains(itemOperations, x.op) && h.observe("GET /api/items/"+x.namespace+"/"+x.value+"/?consistency=strong").status != http.StatusNotFound:
		h.fatalf("%s was stored", x)
	}
}
