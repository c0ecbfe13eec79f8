package frameworks

import (
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/internal/nodes"
)

// feature is something that a scenario needs, and that some frameworks can't do.
type feature string

const (
	ownSessions     feature = "Holdfast's own sessions"
	clientAddresses feature = "the address of the connection"
	streamedLogin   feature = "a login while the response is streamed"
	errorPageCookie feature = "cookies on the error page"
	impersonation   feature = "impersonation in the staff member's browser"
	reactRoutes     feature = "the routes for @holdfast/react"
	originCheck     feature = "a check of the origin"
	cacheHeaders    feature = "headers for caches"
	sharedPages     feature = "cacheable pages for visitors without a token"
	stepUp          feature = "step-up and rotation"
	lateResponses   feature = "late responses that leave the cookie alone"
	outageStatus    feature = "status 503 during an outage"
	frameworkStore  feature = "a framework's own sessions"
	twoKeyChanges   feature = "two key changes at once"
	holdfastCluster feature = "the Holdfast cluster"
	finalLogout     feature = "a logout that no slow request undoes"
)

// framework is a shop in one framework.
type framework struct {
	name    string
	cookie  string                      // the name of the session cookie, if it isn't __Host-holdfast
	command func(t *testing.T) []string // runs in the directory apps
	lacks   map[feature]string          // what it can't do, and why

	// usualStore starts the store that Holdfast replaces, and returns the variables that make the shop use it.
	usualStore func(t *testing.T) []string
}

const (
	notInJavaScript = "only the JavaScript packages have these routes"
	noSecondCookie  = "only the JavaScript packages keep the staff member's own cookie beside that of an impersonation"
	ownCookie       = "the framework owns the cookie and the session's data"
)

// withStore returns a shop that keeps its framework's own sessions in a store.
func withStore(name string, command func(*testing.T) []string, lacks map[feature]string) framework {
	all := map[feature]string{ownSessions: ownCookie, stepUp: ownCookie, cacheHeaders: ownCookie}
	maps.Copy(all, lacks)
	return framework{name: name, cookie: "sessionid", command: command, lacks: all}
}

var (
	expressSession = withStore("express-session", tool("node", "express-session.js"), map[feature]string{
		originCheck: "express-session leaves this to other middleware",
	})
	passport     = withStore("Passport", tool("node", "express-session.js", "passport"), expressSession.lacks)
	djangoEngine = withStore("Django engine", gunicorn("shop_django_engine:app", "--threads=4"), map[feature]string{
		outageStatus: "Django's own middleware responds with status 500",
	})
)

var frameworks = []framework{
	{name: "Express", command: tool("node", "express.js")},
	{name: "Next.js", command: nextStart, lacks: map[feature]string{
		clientAddresses: "Next.js doesn't tell route handlers the address, so trustedProxies: [] records none",
		streamedLogin:   "Next.js doesn't tell when a response has begun",
		sharedPages:     "Next.js adds the cookies after withSession has returned, so any response may set one",
		errorPageCookie: "Next.js drops the cookies of a route handler that throws",
	}},
	{name: "Hono", command: tool("node", "hono.js")},
	{name: "Django", command: gunicorn("shop_django:app", "--threads=20"), lacks: map[feature]string{
		impersonation: noSecondCookie, reactRoutes: notInJavaScript,
		streamedLogin: "Django streams a response after all middleware has returned",
	}},
	{
		name: "FastAPI", command: tool("uvicorn", "shop_fastapi:app", "--host=$HOST", "--port=$PORT", "--no-proxy-headers"),
		lacks: map[feature]string{impersonation: noSecondCookie, reactRoutes: notInJavaScript},
	},
	{
		name: "Flask", command: gunicorn("shop_flask:app", "--worker-class=gevent"),
		lacks: map[feature]string{impersonation: noSecondCookie, reactRoutes: notInJavaScript},
	},
	{name: "Go", command: goShop, lacks: map[feature]string{impersonation: noSecondCookie, reactRoutes: notInJavaScript}},

	expressSession,
	passport,
	withStore("Fastify", tool("node", "fastify.js"), map[feature]string{
		originCheck:   "@fastify/session leaves this to other plugins",
		lateResponses: "@fastify/session clears every cookie whose session it doesn't find, and a store never sees the response",
		twoKeyChanges: "@fastify/session requires every store to reject the second",
	}),
	djangoEngine,
}

// yardsticks are shops with the stores that Holdfast replaces. Whatever a visitor can do there must work with Holdfast. What they
// lack is where Holdfast is stricter.
var yardsticks = []framework{
	expressSession.using("Redis", startRedis, redisLacks),
	passport.using("Redis", startRedis, redisLacks),
	djangoEngine.using("its database", func(*testing.T) []string { return []string{"USUAL_STORE=db"} }, map[feature]string{
		lateResponses: "Django deletes or overwrites the login's cookie, or fails the request",
		finalLogout:   "cycle_key creates the new key even if the old one is gone",
	}),
}

var redisLacks = map[feature]string{
	lateResponses: "express-session gives a late request a new session, whose cookie overwrites the login's",
	finalLogout:   "connect-redis saves any session, even one that has ended",
}

// using returns the shop with its framework's usual store.
func (f framework) using(store string, start func(*testing.T) []string, lacks map[feature]string) framework {
	f.name, f.usualStore, f.lacks = f.name+" with "+store, start, maps.Clone(f.lacks)
	maps.Copy(f.lacks, lacks)
	f.lacks[holdfastCluster] = "it uses the framework's usual store"
	return f
}

func startRedis(t *testing.T) []string {
	address := nodes.FreeAddresses(t, 1)[0]
	host, port, _ := net.SplitHostPort(address)
	nodes.Run(t, t.TempDir(), nil, "redis-server", "--bind", host, "--port", port, "--save", "", "--protected-mode", "no")
	return []string{"USUAL_STORE=redis://" + address}
}

// toolPath returns the path of a program that `scripts/ci-packages frameworks` installs.
func toolPath(t *testing.T, name string) string {
	t.Helper()
	path := filepath.Join(must.Get(os.UserHomeDir())(t), ".cache", "holdfast", "frameworks", "bin", name)
	if _, err := os.Stat(path); err != nil {
		t.Fatalf("run `make test-frameworks`, which installs the frameworks: %v", err)
	}
	return path
}

func tool(name string, args ...string) func(*testing.T) []string {
	return func(t *testing.T) []string { return append([]string{toolPath(t, name)}, args...) }
}

// gunicorn imports the application before it forks its workers.
func gunicorn(app, workers string) func(*testing.T) []string {
	return tool("gunicorn", app, "--bind=$HOST:$PORT", "--preload", "--no-control-socket", workers)
}

// build runs a command that builds an application.
func build(dir string, command ...string) error {
	process := exec.Command(command[0], command[1:]...)
	process.Dir, process.Env = dir, append(os.Environ(), noTelemetry...)
	if out, err := process.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", strings.Join(command, " "), err, out)
	}
	return nil
}

var noTelemetry = []string{"NEXT_TELEMETRY_DISABLED=1", "NUXT_TELEMETRY_DISABLED=1"}

// builtOnce returns a function that runs a build the first time it's called.
func builtOnce() func(t *testing.T, dir string, command ...string) {
	var once sync.Once
	var err error
	return func(t *testing.T, dir string, command ...string) {
		once.Do(func() { err = build(dir, command...) })
		must.Do(t, err)
	}
}

var buildNext, buildGo = builtOnce(), builtOnce()

func nextStart(t *testing.T) []string {
	next := tool("node", "../node_modules/next/dist/bin/next")(t)
	buildNext(t, "apps", append(next, "build", "next")...)
	return append(next, "start", "next", "--hostname=$HOST", "--port=$PORT")
}

func goShop(t *testing.T) []string {
	buildGo(t, "apps", "go", "build", "-o", "nethttp.generated.bin", "./nethttp")
	return []string{"./nethttp.generated.bin"}
}

// scenario is a situation in which all frameworks must behave the same.
type scenario struct {
	name  string
	run   func(*testing.T, *shop)
	needs []feature
	waits bool // runs beside the other scenarios, because it mostly waits
}

func needs(name string, run func(*testing.T, *shop), features ...feature) scenario {
	return scenario{name: name, run: run, needs: features}
}

var scenarios = []scenario{
	{name: "LostLoginResponse", run: lostLoginResponse, waits: true},
	needs("LogInAndOut", logInAndOut),
	needs("LoginReplacesTheSession", loginReplacesTheSession),
	needs("DoubleClick", doubleClick, ownSessions),
	needs("FailedLoginCanBeRepeated", failedLoginCanBeRepeated, ownSessions),
	needs("LateRequest", lateRequest, lateResponses),
	needs("RequestInFlight", requestInFlight, lateResponses),
	needs("LateRequestOfThePreviousUser", lateRequestOfThePreviousUser, lateResponses),
	needs("EndedSessionBecomesAGuest", endedSessionBecomesAGuest),
	needs("TwoTabs", twoTabs),
	needs("BackButton", backButton),
	needs("LoginInTwoSteps", loginInTwoSteps),
	needs("LargeSession", largeSession, frameworkStore),
	needs("OverlappingKeyChanges", overlappingKeyChanges, frameworkStore, twoKeyChanges),
	needs("KeyChangeDuringALogout", keyChangeDuringALogout, frameworkStore, finalLogout),
	needs("KeyChangeDuringRevokeUser", keyChangeDuringRevokeUser, frameworkStore, holdfastCluster),
	needs("PasswordChange", passwordChange, frameworkStore, holdfastCluster),
	needs("LogOutEverywhere", logOutEverywhere, holdfastCluster),
	needs("LogOutOthers", logOutOthers, ownSessions),
	needs("Devices", devices, holdfastCluster),
	needs("OperatorEndsLogins", operatorEndsLogins, holdfastCluster),
	needs("DevicesOfAGuest", devicesOfAGuest, holdfastCluster),

	needs("WritableFields", writableFields, ownSessions),
	needs("StepUp", requireStepUp, stepUp),
	needs("ImpersonatorIsLimited", impersonatorIsLimited, ownSessions),
	needs("StaffReturnsToItsOwnSession", staffReturnsToItsOwnSession, ownSessions, impersonation),
	needs("EndImpersonationInTheFirstCookie", endImpersonationInTheFirstCookie, ownSessions),
	needs("OtherOrigins", otherOrigins, originCheck),
	needs("OtherOriginsByDefault", otherOriginsByDefault, ownSessions, originCheck),
	needs("ReactOnATrustedOrigin", reactOnATrustedOrigin, ownSessions, reactRoutes),
	needs("TenantKeys", tenantKeys, ownSessions),

	needs("DefaultCookie", defaultCookie, ownSessions),
	needs("ConfiguredCookie", configuredCookie, ownSessions),
	needs("PartitionedCookie", partitionedCookie, ownSessions),
	needs("SeveralCookies", severalCookies, ownSessions),
	needs("Caches", caches, cacheHeaders),
	needs("SharedCaches", sharedCaches, cacheHeaders),
	needs("SharedCachesOfStrangers", sharedCachesOfStrangers, cacheHeaders, sharedPages),
	needs("ErrorPageBringsTheNewToken", errorPageBringsTheNewToken, stepUp, errorPageCookie),
	needs("LoginAfterTheResponseHasBegun", loginAfterTheResponseHasBegun, ownSessions, streamedLogin),
	needs("AddressWithoutAProxy", addressWithoutAProxy, ownSessions, clientAddresses),
	needs("AddressBehindAProxy", addressBehindAProxy, ownSessions),

	needs("OtherProcessSeesTheWrite", otherProcessSeesTheWrite, holdfastCluster),
	needs("CallsPerPage", callsPerPage, holdfastCluster),
	needs("Outage", outage, holdfastCluster, outageStatus),
	needs("LeavesASickNode", leavesASickNode, holdfastCluster),
	needs("WrongKey", wrongKey, holdfastCluster),
	needs("ShutdownWithAnOpenStream", shutdownWithAnOpenStream, ownSessions, reactRoutes),
	needs("Remember", remember, ownSessions), // last, because it waits until its tokens are old enough to be rotated
}

func TestFrameworks_PassAllScenarios(t *testing.T) {
	t.Parallel()
	cluster := nodes.Start(t, "--protected-keys", "role")
	for _, f := range slices.Concat(frameworks, yardsticks) {
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			s := openShop(t, f, cluster)
			var waiting sync.WaitGroup
			defer waiting.Wait()
			for _, each := range scenarios {
				if each.waits {
					waiting.Go(func() { s.play(t, each) })
				} else {
					s.play(t, each)
				}
			}
		})
	}
}

// play runs a scenario as a subtest, unless the shop lacks what it needs.
func (s *shop) play(t *testing.T, each scenario) {
	t.Run(each.name, func(t *testing.T) {
		for _, needed := range each.needs {
			if why, lacks := s.lacks[needed]; lacks {
				t.Skipf("%s lacks %s: %s", s.name, needed, why)
			}
			if needed == frameworkStore && s.hasTokens() {
				t.Skipf("%s lacks %s: it uses %s", s.name, needed, ownSessions)
			}
		}
		each.run(t, s)
	})
}

// hasTokens reports whether a shop uses Holdfast's own sessions.
func (f framework) hasTokens() bool { return f.lacks[ownSessions] == "" }
