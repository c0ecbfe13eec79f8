package frameworks

import (
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/client/internal/must"
)

// safeguard is a column of the table. safeguards_test.go has the scenario of each.
type safeguard string

const (
	otherWrite  safeguard = "OtherOriginsWrite"
	otherSocket safeguard = "OtherOriginsWebSocket"
	private     safeguard = "Private"
	endedActing safeguard = "EndedImpersonation"
	staffReturn safeguard = "StaffReturns"
	outage503   safeguard = "Outage"
)

// except has the cells of a row that can't apply, each with its reason.
type except map[safeguard]string

func because(reason string, columns ...safeguard) except {
	cells := except{}
	for _, each := range columns {
		cells[each] = reason
	}
	return cells
}

// These are all reasons for an empty cell. A gap in a library isn't one.
var (
	noSockets    = because("it can't accept a WebSocket", otherSocket)
	socketsApart = because("the framework's WebSockets have their own row", otherSocket)
	noChannels   = because("Channels isn't supported", otherSocket)
	onlySockets  = because("a socket has no other writes, and its page sees neither status nor headers", otherWrite, private, outage503)
	noResponse   = because("it never sees the response", private)
	bareHandler  = because("no code of ours is around a bare handler", private, outage503)
	leftToRoute  = because("the route behind the proxy checks this", otherWrite, otherSocket, endedActing)
	onlyPage     = because("a prerendered page takes no writes: the other guard's row has them", otherWrite, endedActing)
	onlyCookie   = because("it never calls the cluster", outage503)
	appsHeaders  = because("the application sends the response", private)
	onlyJWT      = because("it can't get another JWT: tokenProxy does that", endedActing, staffReturn)
	emptyDelete  = because("the response is empty, and no cache stores that of a DELETE", private)
	leavesActing = because("logins, logouts, and switches of the user replace the customer's page", endedActing)
)

// entry is a row of the table: a way in which a request reaches its session.
type entry struct {
	shop, name  string
	covers      []string // the exports that it tests, each as "library name"
	path        string
	read, write string // its methods; read is empty if it only writes
	except      except

	hidesUser  bool // its response doesn't name the user, so only the status shows that it has accepted a session
	rejectsAs  int  // the status for another origin's write, if it isn't 403
	appRouter  bool // a page load can't delete a cookie
	hasHandler bool // it's around a handler that calls the cluster after the URL in X-Gate
	// open returns the first message of a real socket. Other rows get a handshake's headers without the upgrade.
	open func(b *browser, path string, headers []string) *response
}

type option func(*entry)

var (
	hidesUser  option = func(e *entry) { e.hidesUser = true }
	appRouter  option = func(e *entry) { e.appRouter = true }
	hasHandler option = func(e *entry) { e.hasHandler = true }
	throws     option = func(e *entry) { e.rejectsAs = http.StatusInternalServerError }
)

func but(cells ...except) option {
	return func(e *entry) {
		for _, each := range cells {
			maps.Copy(e.except, each)
		}
	}
}

func methods(read, write string) option { return func(e *entry) { e.read, e.write = read, write } }
func covers(names ...string) option     { return func(e *entry) { e.covers = append(e.covers, names...) } }

func socket(open func(*browser, string, []string) *response) option {
	return func(e *entry) { e.open = open; but(onlySockets)(e) }
}

// entries returns the table.
func entries() (all []entry) {
	row := func(shop, name, path string, options ...option) {
		e := entry{
			shop: shop, name: name, path: path, read: http.MethodGet, write: http.MethodPost,
			except: except{}, rejectsAs: http.StatusForbidden,
		}
		for _, apply := range options {
			apply(&e)
		}
		all = append(all, e)
	}
	// rows adds a row for each of a library's exports. Its route is the folder, followed by the name.
	rows := func(shop, library, folder, names string, options ...option) {
		for name := range strings.FieldsSeq(names) {
			row(shop, folder[1:]+name, folder+name, append(options, covers(library+" "+name))...)
		}
	}
	post := methods("", http.MethodPost)
	writes := func(shop, library, folder string, options ...option) {
		options = slices.Clip(append(options, post, but(because("a handshake is a GET", otherSocket))))
		rows(shop, library, folder, "updateSession stepUp", options...)
		options = slices.Clip(append(options, hidesUser))
		rows(shop, library, folder, "signOutOthers devices signOutDevice shortToken setProviderTokens accessToken", options...)
		rows(shop, library, folder, "signIn signOut impersonate endImpersonation", append(options, but(leavesActing))...)
	}
	sessionRoutes := func(shop, path string, options ...option) {
		options = slices.Clip(append(options, but(noSockets)))
		row(shop, path[1:], path, append(options, methods(http.MethodGet, http.MethodPatch))...)
		row(shop, path[1:]+"/refresh", path+"/refresh", append(options, post)...)
		options = append(options, methods("", http.MethodDelete), hidesUser, but(leavesActing, emptyDelete))
		row(shop, path[1:]+" DELETE", path, options...)
		row(shop, path[1:]+" DELETE impersonation", path+"?impersonation", options...)
	}
	const guards = "requireFresh requireLevel refuseImpersonation"

	rows("Express", "node", "/alone/", "auth")
	writes("Express", "node", "/alone/")
	rows("Express", "node", "/alone/", guards, hidesUser)
	sessionRoutes("Express", "/api/session", covers("node handler", "node toNodeHandler"))

	rows("node:http", "node", "/alone/", "auth", but(noResponse))
	rows("node:http", "node", "/alone/", "visit updateSession", post, but(socketsApart))
	rows("node:http", "node", "/alone/", guards, hidesUser)
	row("node:http", "ws", "/socket", socket(openWebSocket))

	rows("Hono", "visit", "/alone/", "auth", covers("visit finish"))
	writes("Hono", "visit", "/alone/")
	rows("Hono", "node", "/alone/fetch/", "auth", but(noResponse))
	sessionRoutes("Hono", "/api/session")

	rows("Next.js", "next", "/alone/", "withSession", appRouter, but(noSockets))
	rows("Next.js", "next", "/alone/", "logoutHandler", appRouter, post, hidesUser, but(noSockets, leavesActing))
	rows("Next.js", "next", "/alone/", guards, appRouter, hidesUser, hasHandler, but(noSockets))
	row("Next.js", "a guard in proxy.js", "/alone/guardInProxy", appRouter, hidesUser, but(noSockets))
	row("Next.js", "a guard in proxy.js that returns nothing", "/members/emptyGuard", appRouter, hidesUser,
		methods(http.MethodGet, ""), but(noSockets, onlyPage))
	rows("Next.js", "next", "/bare/", "auth protect", appRouter, throws, but(noSockets, bareHandler))
	writes("Next.js", "next", "/bare/", appRouter, throws, but(bareHandler))
	sessionRoutes("Next.js", "/api/session", appRouter, covers("next handlers", "next refreshHandlers"))
	rows("Next.js", "next", "/api/alone/", "withRequest")
	rows("Next.js", "next", "/api/alone/", guards, hidesUser, hasHandler)
	sessionRoutes("Next.js", "/api/old-session", covers("next apiHandler"))
	rows("Next.js", "next", "/members/", "proxy", methods(http.MethodGet, ""), hidesUser, but(leftToRoute, onlyCookie))
	rows("Next.js", "next", "/members/", "strictProxy userProxy", methods(http.MethodGet, ""), hidesUser, but(leftToRoute))
	rows("Next.js", "next", "/alone/", "tokenAuth", appRouter, but(noSockets), covers("next tokenProxy"))
	row("Next.js", "tokenAuth without tokenProxy", withoutTokenProxy, throws, but(noSockets, bareHandler, onlyJWT))

	for _, shop := range []string{"Django", sharedDjango} {
		rows(shop, "django", "/alone/", `middleware.SessionMiddleware async authentication.SessionAuthentication
			decorators.require_fresh decorators.require_level decorators.refuse_impersonation
			permissions.require_fresh permissions.require_level permissions.RefuseImpersonation`, but(noChannels))
	}

	rows("FastAPI", "python", "/alone/", "asgi.session_of fastapi.current_session fastapi.logged_in fastapi.require_login",
		but(socketsApart), covers("python asgi.SessionMiddleware"))
	row("FastAPI", "WebSocket", "/socket", socket(openWebSocket))

	rows("Flask", "python", "/alone/", "flask.current_session flask.login_required", covers("python flask.SessionManager"))
	row("Flask", "Flask-SocketIO", "/socket.io/?EIO=4&transport=websocket", socket(openSocketIO))
	row("Flask", "Flask-SocketIO with polling", "/socket.io/?EIO=4&transport=polling", socket(pollSocketIO))

	rows("Go", "go", "/alone/", "Handler Protect RequireFresh RequireLevel RefuseImpersonation", but(socketsApart))
	row("Go", "WebSocket", "/socket", socket(openWebSocket))

	row(aNode, "current", "/api/sessions/current/", methods(http.MethodGet, http.MethodPatch), but(noSockets))
	row(aNode, "refresh", "/api/sessions/refresh/", post, but(noSockets))
	row(aNode, "forward authentication", checkPath, but(appsHeaders))
	return all
}

// withoutRow has the exports that need no row, by reason. Each line is a library, followed by names.
var withoutRow = map[string]string{
	"it takes no request": `
		node holdfast isFresh refusal createHoldfast . ./routes ./internal ./testing ./http
		visit toJSON
		next holdfast createHoldfast createTokens createLogin returnPath loginParameters problems . ./client ./edge ./oidc
		next HoldfastError SessionInvalidError UnavailableError VersionConflictError
		go New BehindProxies
		python direct.attempt
		django redis.RetryingPool`,
	"it only uses the session that a row's entry point has found": `
		go FromContext Fail SignIn Update Refresh StepUp SignOut SignOutEverywhere Devices SignOutDevice User KeepIndex
		go EndImpersonation
		next sessionHeaders
		django devices.list_devices devices.log_out_device services.SessionService services.follow_logout`,
	"it's a part of an entry point that has a row": `
		python web.Session asgi.Connection asgi.Visit asgi.messages flask.web_request
		python responses.response_to responses.planned_response responses.explain
		django middleware.LazyUserSession`,
	"the framework owns the cookie": `
		node ./express-session ./auth0 ./better-auth
		django admin.UserSessionAdmin`,
	"it reads no session cookie": `
		node ./tokens ./webhooks
		next updateUser
		django tokens.bearer tokens.token_required tokenauthentication.TokenAuthentication
		django webhooks.read_webhook webhooks.webhook_view`,
	"a login at a provider comes from another site, and checks its own state": `
		next loginHandler callbackHandler`,
}

// The manual can't name a function that this test misses, because `make test-js` compares it with the exports.
func TestSafeguards_EveryExportHasARow(t *testing.T) {
	t.Parallel()
	exports, known := exportsOfTheLibraries(t), map[string]bool{}
	for _, e := range entries() {
		for _, name := range e.covers {
			known[name] = true
		}
	}
	for _, lines := range withoutRow {
		for line := range strings.Lines(strings.TrimSpace(lines)) {
			words := strings.Fields(line)
			for _, word := range words[1:] {
				name := words[0] + " " + word
				if known[name] = true; !slices.Contains(exports, name) {
					t.Errorf("%s isn't exported anymore: remove it from withoutRow", name)
				}
			}
		}
	}
	for _, name := range exports {
		if !known[name] {
			t.Errorf("nothing tests the safeguards of %s: give it a route and a row in entries, or a reason in withoutRow", name)
		}
	}
}

// exportsOfTheLibraries returns the public names that may take a request, each as "library name".
func exportsOfTheLibraries(t *testing.T) (all []string) {
	for program, script := range map[string]string{"node": "exports.js", "python": "exports.py"} {
		var complaints strings.Builder
		list := exec.Command(toolPath(t, program), script)
		list.Dir, list.Stderr = "apps", &complaints
		out, err := list.Output()
		if err != nil {
			t.Fatalf("%s: %v\n%s", script, err, &complaints)
		}
		all = append(all, strings.Split(strings.TrimSpace(string(out)), "\n")...)
	}
	exported := regexp.MustCompile(`(?m)^func (?:\(\w+ \*?[A-Z]\w*\) )?([A-Z]\w*)\(.*(?:http\.|context\.|\*Sessions)`)
	for _, file := range must.Get(filepath.Glob("../../../client/web/*.go"))(t) {
		if !strings.HasSuffix(file, "_test.go") {
			for _, found := range exported.FindAllStringSubmatch(string(must.Get(os.ReadFile(file))(t)), -1) {
				all = append(all, "go "+found[1])
			}
		}
	}
	return all
}
