package scsstore_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/alexedwards/scs/v2"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/scsstore"
	"github.com/holdfastdb/holdfast/client/twin"
)

var (
	_ scs.CtxStore         = (*scsstore.Store)(nil)
	_ scs.IterableStore    = (*scsstore.Store)(nil)
	_ scs.IterableCtxStore = (*scsstore.Store)(nil)
)

// app is one process of an application.
type app struct {
	*scs.SessionManager
	t     *testing.T
	items *holdfast.Items
}

func newApp(t *testing.T, cluster *twin.Twin) app {
	t.Helper()
	hf := cluster.Client()
	t.Cleanup(hf.Close)
	items := hf.Items("shop")
	sessions := scs.New()
	sessions.Store = scsstore.New(items)
	return app{sessions, t, items}
}

// load begins a request with this session token.
func (a app) load(token string) context.Context {
	a.t.Helper()
	ctx := must.Get(a.Load(a.t.Context(), token))(a.t)
	return ctx
}

// commit saves the session at the end of the request, and returns the token that the browser then has.
func (a app) commit(ctx context.Context) string {
	a.t.Helper()
	token, _, err := a.Commit(ctx)
	if err != nil {
		a.t.Fatal(err)
	}
	return token
}

// begin creates a session in which n is 1, and returns its token.
func (a app) begin() string {
	a.t.Helper()
	ctx := a.load("")
	a.Put(ctx, "n", 1)
	return a.commit(ctx)
}

func (a app) want(token string, n int) {
	a.t.Helper()
	if got := a.GetInt(a.load(token), "n"); got != n {
		a.t.Errorf("the session holds %d, want %d", got, n)
	}
}

func TestStore_SharesSessionsAcrossProcesses(t *testing.T) {
	cluster := twin.New(twin.Config{})
	one, other := newApp(t, cluster), newApp(t, cluster)
	token := one.begin()
	other.want(token, 1)
	for n := 2; n < 5; n++ {
		ctx := one.load(token)
		one.Put(ctx, "n", n)
		if again := one.commit(ctx); again != token {
			t.Errorf("the token changed")
		}
		other.want(token, n)
		one, other = other, one
	}
}

// A request that is still running when its session ends must not restore the session. That would undo a logout.
func TestCommit_NeverRevivesEndedSession(t *testing.T) {
	for name, end := range map[string]func(a app, cluster *twin.Twin, token string){
		"destroyed": func(a app, _ *twin.Twin, token string) {
			must.Do(t, a.Destroy(a.load(token)))
		},
		"renewed": func(a app, _ *twin.Twin, token string) {
			ctx := a.load(token)
			must.Do(t, a.RenewToken(ctx))
			a.want(a.commit(ctx), 1)
		},
		"merged into another": func(a app, _ *twin.Twin, token string) {
			ctx := a.load("")
			must.Do(t, a.MergeSession(ctx, token))
			a.want(a.commit(ctx), 1)
		},
		"expired": func(_ app, cluster *twin.Twin, _ string) { cluster.Advance(25 * time.Hour) },
	} {
		for _, where := range []string{"here", "in another process"} {
			t.Run(name+" "+where, func(t *testing.T) {
				cluster := twin.New(twin.Config{})
				one := newApp(t, cluster)
				other := one
				if where != "here" {
					other = newApp(t, cluster)
				}
				token := one.begin()
				late := one.load(token)
				one.Put(late, "n", 2)
				end(other, cluster, token)
				one.commit(late)
				one.want(token, 0)
				other.want(token, 0)
			})
		}
	}
}

func TestCommit_StartsNewSessionAfterDestroy(t *testing.T) {
	a := newApp(t, twin.New(twin.Config{}))
	token := a.begin()
	ctx := a.load(token)
	must.Do(t, a.Destroy(ctx))
	a.Put(ctx, "n", 7)
	next := a.commit(ctx)
	a.want(token, 0)
	a.want(next, 7)
	if err := a.Destroy(a.load("")); err != nil { // a session that was never stored
		t.Error(err)
	}
}

func TestCommit_ExtendsIdleTimeout(t *testing.T) {
	cluster := twin.New(twin.Config{})
	a := newApp(t, cluster)
	a.IdleTimeout = 20 * time.Minute
	token := a.begin()
	for range 3 {
		cluster.Advance(15 * time.Minute)
		a.commit(a.load(token))
	}
	a.want(token, 1)
	cluster.Advance(21 * time.Minute)
	a.want(token, 0)
}

func TestCommit_PastDeadlineDeletes(t *testing.T) {
	a := newApp(t, twin.New(twin.Config{}))
	token := a.begin()
	ctx := a.load(token)
	a.SetDeadline(ctx, time.Now().Add(-time.Second))
	a.commit(ctx)
	a.want(token, 0)
}

func TestIterate_VisitsAndChangesAllSessions(t *testing.T) {
	a := newApp(t, twin.New(twin.Config{}))
	if all, err := a.Store.(*scsstore.Store).All(); all == nil || len(all) != 0 || err != nil {
		t.Errorf("got %v, %v", all, err)
	}
	tokens := make([]string, 205) // more than a page
	for i := range tokens {
		ctx := a.load("")
		a.Put(ctx, "n", i)
		tokens[i] = a.commit(ctx)
	}
	seen := 0
	err := a.Iterate(t.Context(), func(ctx context.Context) error {
		seen++
		switch n := a.GetInt(ctx, "n"); {
		case n%2 == 1:
			return a.Destroy(ctx)
		case n == 4:
			a.Put(ctx, "n", 400)
			_, _, err := a.Commit(ctx)
			return err
		}
		return nil
	})
	if err != nil || seen != len(tokens) {
		t.Fatalf("saw %d sessions, %v", seen, err)
	}
	a.want(tokens[2], 2)
	a.want(tokens[3], 0)
	a.want(tokens[4], 400)
}

// The usual loop for "log out my other devices" skips the request's own token.
func TestIterate_ShowsOnlyTheRequestsOwnToken(t *testing.T) {
	a, store, _ := linked(t, twin.New(twin.Config{}))
	request := func(connection net.Addr, token string) (context.Context, context.CancelFunc) {
		ctx, end := context.WithCancel(context.WithValue(t.Context(), http.LocalAddrContextKey, connection))
		t.Cleanup(end)
		return must.Get(a.Load(ctx, token))(t), end
	}
	for _, renews := range []bool{false, true} {
		connection, own, earlier, running := &net.TCPAddr{}, a.begin(), a.begin(), a.begin()
		_, end := request(connection, earlier)
		end()
		ctx, _ := request(connection, own)
		request(&net.TCPAddr{}, own) // another tab
		request(&net.TCPAddr{}, running)
		if renews {
			must.Do(t, store.Renew(ctx, a.SessionManager))
		}
		must.Do(t, a.Iterate(ctx, func(each context.Context) error {
			if a.Token(each) == a.Token(ctx) {
				return nil
			}
			if !strings.HasPrefix(a.Token(each), "sha256:") {
				t.Error("Iterate shows the token of another session")
			}
			return a.Destroy(each)
		}))
		a.want(a.commit(ctx), 1)
		a.want(earlier, 0)
		a.want(running, 0)
	}
}

func TestOwner_DeleteOwnedEndsAllSessions(t *testing.T) {
	a := newApp(t, twin.New(twin.Config{}))
	a.Store.(*scsstore.Store).Owner = func(data []byte) string {
		_, values, err := a.Codec.Decode(data)
		if err != nil {
			t.Error(err)
		}
		user, _ := values["user"].(string)
		return user
	}
	logIn := func(user string) string {
		ctx := a.load(a.begin())
		a.Put(ctx, "user", user)
		return a.commit(ctx)
	}
	here, there, other := logIn("ada"), logIn("ada"), logIn("bob")
	if n, err := a.items.DeleteOwned(t.Context(), "ada"); n != 2 || err != nil {
		t.Errorf("%d ended, %v", n, err)
	}
	a.want(here, 0)
	a.want(there, 0)
	a.want(other, 1)
}

func TestStore_HidesTokensFromCluster(t *testing.T) {
	cluster := twin.New(twin.Config{})
	sniffer := &sniffer{way: cluster}
	hf := must.Get(holdfast.New(holdfast.Config{Key: twin.Key, Transport: sniffer}))(t)
	defer hf.Close()
	a := newApp(t, cluster)
	a.Store = scsstore.New(hf.Items("shop"))
	token := a.begin()
	a.want(token, 1)
	must.Do(t, a.Destroy(a.load(token)))
	if len(sniffer.seen) < 4 || strings.Contains(strings.Join(sniffer.seen, "\n"), token) {
		t.Errorf("seen were %s", sniffer.seen)
	}
}

func TestStore_StoredKeyIsNoToken(t *testing.T) {
	a := newApp(t, twin.New(twin.Config{}))
	a.begin()
	page, err := a.items.Keys(t.Context())
	if err != nil || len(page.Keys) != 1 {
		t.Fatalf("%+v, %v", page, err)
	}
	for _, token := range []string{page.Keys[0], "sha256:" + page.Keys[0]} {
		a.want(token, 0)
	}
}

type sniffer struct {
	way  http.RoundTripper
	seen []string
}

func (s *sniffer) RoundTrip(r *http.Request) (*http.Response, error) {
	s.seen = append(s.seen, fmt.Sprint(r.URL, r.Header))
	return s.way.RoundTrip(r)
}

// linked returns an app with linked sessions that all belong to Ada, and the token of a login.
func linked(t *testing.T, cluster *twin.Twin) (app, *scsstore.Store, string) {
	a := newApp(t, cluster)
	store := a.Store.(*scsstore.Store)
	store.LinkSessions, store.Owner = true, func([]byte) string { return "ada" }
	return a, store, a.begin()
}

func TestLinkSessions_RenewTokenDoesNotUndoALogout(t *testing.T) {
	a, _, token := linked(t, twin.New(twin.Config{}))
	login := a.load(token)
	must.Do(t, a.RenewToken(login))
	token = a.commit(login)
	a.want(token, 1)

	slow, secondClick := a.load(token), a.load(token)
	must.Do(t, a.Destroy(a.load(token)))
	for _, err := range []error{a.RenewToken(slow), a.Destroy(secondClick)} {
		if !errors.Is(err, holdfast.ErrSessionInvalid) {
			t.Errorf("got %v", err)
		}
	}
	a.want(a.commit(slow), 0)
}

// After an error, the manager already has the new token, and its commit sets the cookie.
func TestRenew_CommitFinishesAfterAnOutage(t *testing.T) {
	cluster := twin.New(twin.Config{})
	a, store, token := linked(t, cluster)
	ctx := a.load(token)
	canceled, cancel := context.WithCancel(ctx)
	cancel()
	if store.Renew(canceled, a.SessionManager) == nil {
		t.Fatal("Renew has succeeded")
	}
	a.want(token, 1)
	a.want(a.commit(ctx), 1)
	a.want(token, 0)
}

func TestCommit_NamesTheLargestField(t *testing.T) {
	a := newApp(t, twin.New(twin.Config{}))
	ctx := a.load(a.begin())
	a.Put(ctx, "draft", strings.Repeat("x", 512<<10))
	if _, _, err := a.Commit(ctx); !strings.Contains(fmt.Sprint(err), `largest field is "draft"`) {
		t.Errorf("got %v", err)
	}
}
