package access

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// The settings of the nodes, and what the manual promises.
const (
	maxStaleness    = 2 * time.Second
	sessionsPerUser = 6
	impersonations  = 16 // of one user, and by one session
	protectedField  = "role"
	issuer          = "https://id.example/"

	replicationLag = 300 * time.Millisecond // until a connected node knows of a write
	tokenGrace     = 30 * time.Second
	cookieLife     = 15 * time.Minute
	clockSlack     = time.Second
	forever        = 1000 * time.Hour
)

// verdict says whether a request must fail, may succeed, or must succeed. The function min combines verdicts.
type verdict int

const (
	no verdict = iota
	maybe
	yes
)

func (v verdict) String() string { return [...]string{"no", "maybe", "yes"}[v] }

func onlyIf(condition bool) verdict {
	if condition {
		return yes
	}
	return no
}

func sureIf(condition bool) verdict { return max(maybe, onlyIf(condition)) }

// life says until when a credential or a session is good.
type life struct {
	expires, ended time.Time
	confirmed      bool // the call that ended it promised that every node knows
	doubtful       bool // a call with an unknown outcome may have ended it
}

func (l *life) end(confirmed bool) {
	if l.ended.IsZero() {
		l.ended = time.Now()
	}
	l.confirmed = l.confirmed || confirmed
}

// good returns the verdict of a node that may be behind by the given time.
func (l *life) good(lag time.Duration) verdict {
	switch ended, expires := !l.ended.IsZero(), !l.expires.IsZero(); {
	case ended && (l.confirmed || time.Since(l.ended) >= lag), expires && time.Since(l.expires) > clockSlack:
		return no
	case ended, l.doubtful, expires && time.Until(l.expires) < clockSlack:
		return maybe
	}
	return yes
}

// role is a set of kinds of callers.
type role uint

const (
	browser role = 1 << iota // has at most a session token
	loginJWT
	service
	tenantService
	noTenantService // reaches only sessions without a tenant
	support
	operator
	signer // has the cluster key
	redisClient
	backupJob
	consoleSupport
	consoleOperator

	anyRole    = 1<<iota - 1
	operators  = operator | signer
	allTenants = service | operators
	backends   = allTenants | tenantService | noTenantService
	staff      = support | consoleSupport | consoleOperator
	admins     = operators | consoleOperator
)

// noTenant is the tenant of a key, or of a caller, that reaches only sessions without a tenant.
const noTenant = "(none)"

// within reports whether a caller that is limited to a tenant, or to "" if it has no limit, reaches a session's tenant.
func within(limit, tenant string) bool { return limit == "" || limit == cmp.Or(tenant, noTenant) }

type key struct {
	life
	name, text, tenant string
	role               role
	inFile, removed    bool // it is in keys.json; it was removed from there
}

// login is a login JWT. Its subject is its user.
type login struct {
	life
	text, user, tenant, sid, level string
	at                             time.Time
}

type cookie struct {
	life
	text string
	key  *key
}

type token struct {
	life
	text    string
	session *session
}

type session struct {
	life
	id, user, tenant string
	confined         bool
	item             string   // the path of a linked session's item, until that was seen to be gone
	app, group, name string   // for forward authentication; the email address is the name at example.com
	accessTokens     []string // that requests have tried to store
	hasTokens        bool
	staff            *session // of the person who impersonates the user
	writable         []string // nil if it has no list
	subject, sid     string   // of the provider's login
	viaJWT           verdict  // its latest login was a JWT; maybe if a token from before a step-up sees another login
	loggedIn         time.Time
	tokens           []*token
	values           []string // what its data may contain
	mayEnd           bool     // until the next look at all sessions
}

func (s *session) good(lag time.Duration) verdict {
	if s.staff != nil {
		return min(s.life.good(lag), s.staff.good(lag))
	}
	return s.life.good(lag)
}

func (t *token) good(lag time.Duration) verdict { return min(t.life.good(lag), t.session.good(lag)) }

// model holds everything that the cluster has handed out, including what has ended.
type model struct {
	writable       []string // --writable-keys
	loginWritable  []string // --jwt-writable-keys
	rejectsAtLimit bool     // --max-sessions-action reject
	keys           []*key
	logins         []*login
	cookies        []*cookie
	sessions       []*session
}

// caller holds the credentials of a request.
type caller struct {
	key     *key
	cookie  *cookie
	login   *login
	token   *token
	forUser bool // sends Holdfast-Authority: session
}

func (c caller) role() role {
	switch {
	case c.cookie != nil && c.cookie.key.role == support:
		return consoleSupport
	case c.cookie != nil:
		return consoleOperator
	case c.key != nil:
		return c.key.role
	case c.login != nil:
		return loginJWT
	}
	return browser
}

// own returns the session of the caller's token, or nil.
func (c caller) own() *session {
	if c.token == nil {
		return nil
	}
	return c.token.session
}

func (c caller) impersonates() bool { return c.token != nil && c.own().staff != nil }

// user returns the only user whom the caller reaches, if there is such a limit.
func (c caller) user() (user string, limited bool) {
	switch {
	case c.login != nil:
		return c.login.user, true
	case c.token != nil:
		return c.own().user, true
	}
	return "", false
}

func (c caller) keyTenant() string {
	if c.key == nil {
		return ""
	}
	return c.key.tenant
}

// tenant returns the only tenant that the caller reaches, or "".
func (c caller) tenant() string {
	if c.keyTenant() == "" && c.token != nil && c.own().confined {
		return cmp.Or(c.own().tenant, noTenant)
	}
	return c.keyTenant()
}

// tenantOfNew returns the tenant of a session that the caller's key creates.
func (c caller) tenantOfNew(named string) string {
	if c.keyTenant() == noTenant {
		return ""
	}
	return cmp.Or(c.keyTenant(), named)
}

// home returns the tenant of a user's own login JWT or session.
func (c caller) home() string {
	if c.login != nil {
		return c.login.tenant
	}
	return c.own().tenant
}

func (c caller) reaches(s *session) bool {
	user, limited := c.user()
	if limited && s.confined && s.tenant != c.home() { // that may be somebody else with the same user ID
		return false
	}
	return within(c.tenant(), s.tenant) && (!limited || s == c.own() || user != "" && user == s.user)
}

// mayName reports whether a request may name this user and this tenant. Both may be empty.
func (c caller) mayName(user, tenant string) bool {
	own, limited := c.user()
	return (user == "" || !limited || user == own) && (tenant == "" || c.keyTenant() == "" || tenant == c.keyTenant())
}

// tokenGood returns the verdict on the caller's token. Beside a key of another tenant, a token is as bad as an unknown one.
func (c caller) tokenGood(lag time.Duration) verdict {
	if c.token == nil {
		return yes
	}
	return min(c.token.good(lag), onlyIf(within(c.keyTenant(), c.own().tenant)))
}

// othersGood returns the verdict on the caller's other credentials.
func (c caller) othersGood(lag time.Duration) verdict {
	switch {
	case c.cookie != nil: // the console responds to a logout before the cluster has stored it
		return min(c.cookie.good(max(lag, replicationLag)), c.cookie.key.good(lag))
	case c.key != nil:
		return c.key.good(lag)
	case c.login != nil:
		return c.login.good(lag)
	}
	return yes
}

// allows says whether the lists let a field of a session's data be written. The general list is that of the sessions
// without another one.
func (m *model) allows(s *session, field string, general []string) verdict {
	in := func(list []string) verdict { return onlyIf(slices.Contains(list, field) || slices.Contains(list, "*")) }
	switch {
	case field == protectedField:
		return no
	case s.writable != nil:
		return in(s.writable)
	case m.loginWritable == nil || in(m.loginWritable) == in(general):
		return in(general)
	case in(general) == yes:
		return yes - s.viaJWT
	}
	return s.viaJWT
}

func (m *model) mayWrite(c caller, s *session, field string) verdict {
	switch {
	case c.key != nil && c.forUser && c.token == nil:
		return no
	case c.key == nil || c.forUser:
		return m.allows(s, field, m.writable)
	case c.impersonates():
		return m.allows(s, field, []string{"*"})
	}
	return yes
}

// sessionsOf returns the sessions of a user that the caller reaches, including ended ones.
func (m *model) sessionsOf(c caller, user string) []*session {
	return filter(m.sessions, func(s *session) bool { return c.reaches(s) && s.user == user && (user != "" || s == c.own()) })
}

// rivals returns the live sessions that count toward the same session limit as s. A confined session competes only within its tenant.
func (m *model) rivals(s *session) []*session {
	return filter(live(m.sessions), func(other *session) bool {
		apart := (s.confined || other.confined) && s.tenant != other.tenant
		return other != s && s.user != "" && other.user == s.user && other.staff == nil && !apart
	})
}

// slotsOf returns the tenant whose impersonation slots a session uses, or "" for those that all other sessions share.
func (s *session) slotsOf() string {
	if s.confined {
		return s.tenant
	}
	return ""
}

// hasRoom says whether a limit admits one more session beside these live ones.
func hasRoom(r *request, others []*session, limit int) verdict {
	certain := filter(others, func(s *session) bool { return s.good(0) == yes && !s.mayEnd })
	switch {
	case r.late:
		return maybe
	case len(certain) >= limit:
		return no
	}
	return sureIf(len(others) < limit)
}

func filter[T any](all []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(one T) bool { return !keep(one) })
}

func live(all []*session) []*session {
	return filter(all, func(s *session) bool { return s.good(0) != no })
}

// effect is what a request changes if it succeeds.
type effect struct {
	creates              *session
	storesTokens         *session
	renews               *session // may get a new token
	ends, mayEnd, writes []*session
	revokes              []*life // logins, keys, and cookies
	everywhere           bool    // the response comes only when every node knows what has ended
	then                 func(reply)
}

// reply holds the fields of successful responses that the model needs.
type reply struct {
	Token   string
	Missing []string
	Session struct {
		ID string
	}
	cookie string
}

// judge returns the verdict on a request to a node that may be behind by the given time, and the request's effect.
func (m *model) judge(r *request, lag time.Duration) (verdict, effect) {
	op, c := r.op, r.caller
	var v verdict
	switch {
	case op.public:
		v = yes
	case op.cookieOnly:
		v = min(onlyIf(c.token != nil), caller{token: c.token}.tokenGood(lag))
	case c.token == nil:
		v = min(onlyIf(c.role()&op.alone != 0), c.othersGood(lag))
	case op.ignoresToken:
		v = min(maybe, onlyIf(c.role()&op.alone != 0), c.othersGood(lag))
	case op.toleratesToken:
		v = min(onlyIf(c.role()&op.withToken != 0), c.othersGood(lag))
	default:
		v = min(onlyIf(c.role()&op.withToken != 0), c.othersGood(lag), c.tokenGood(lag))
	}
	if v == no || op.rule == nil {
		return v, effect{}
	}
	permitted, e := op.rule(m, r, lag)
	if permitted == no {
		return no, effect{}
	}
	return min(v, permitted), e
}

// apply records the effect of a request that has succeeded.
func (m *model) apply(r *request, e effect, got reply) {
	confirmed := e.everywhere && len(got.Missing) == 0
	for _, s := range e.ends {
		s.end(confirmed)
	}
	for _, l := range e.revokes {
		l.end(confirmed)
	}
	m.allow(r, e)
	if s := e.creates; s != nil {
		s.id = got.Session.ID
		s.tokens = []*token{{text: got.Token, session: s}}
		if s.item != "" { // it has no token, so a made-up one must never work
			s.tokens[0].text = "hfs_" + s.id + "." + strings.Repeat("A", 43)
			s.tokens[0].end(true)
		}
		m.sessions = append(m.sessions, s)
	}
	if s := e.renews; s != nil && got.Token != "" && !slices.ContainsFunc(s.tokens, func(t *token) bool { return t.text == got.Token }) {
		s.tokens[len(s.tokens)-1].expires = time.Now().Add(tokenGrace)
		s.tokens = append(s.tokens, &token{text: got.Token, session: s})
	}
	if e.then != nil {
		e.then(got)
	}
}

// doubt records the effect of a request whose outcome is unknown.
func (m *model) doubt(r *request, e effect) {
	e.mayEnd = slices.Concat(e.mayEnd, e.ends)
	if e.renews != nil { // a provider's logout may match its new login
		e.renews.mayEnd = true
	}
	m.allow(r, e)
	for _, l := range e.revokes {
		l.doubtful = true
	}
}

func (m *model) allow(r *request, e effect) {
	for _, s := range e.mayEnd {
		s.mayEnd = true
	}
	for _, s := range e.writes {
		s.values = append(s.values, r.value)
	}
	if s := e.storesTokens; s != nil {
		s.accessTokens = append(s.accessTokens, "access-"+r.value)
	}
}

// noteTheft records that a replaced token may end its session, whatever the request is for.
func (c caller) noteTheft() {
	if c.token != nil && c.token.life.good(0) != yes {
		c.own().mayEnd = true
	}
}
