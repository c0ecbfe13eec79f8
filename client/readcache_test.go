package holdfast_test

import (
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/twin"
)

// counted is a transport that passes requests to a twin.Twin and counts the reads of sessions.
type counted struct {
	*twin.Twin
	reads atomic.Int64
}

func (c *counted) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method == http.MethodGet {
		c.reads.Add(1)
	}
	return c.Twin.RoundTrip(r)
}

func TestReadCache_ServesUntilOutdated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		way := &counted{Twin: twin.New(twin.Config{})}
		hf := must.Get(holdfast.New(holdfast.Config{Key: twin.Key, Transport: way}))(t)
		defer hf.Close()
		elsewhere := way.Client() // another process
		defer elsewhere.Close()
		created := must.Get(hf.Create(ctx, holdfast.NewSession{UserID: "ada", Data: object{"n": 0}, IdleTimeout: time.Hour}))(t)

		// want reads the session as a new request would. It checks the data, and how many reads have reached the cluster.
		want := func(asked int64, data string, options ...holdfast.Option) {
			t.Helper()
			before := way.reads.Load()
			got := must.Get(hf.Session(created.Token, options...).Get(ctx, holdfast.MaxAge(time.Minute)))(t)
			wantData(t, got, data)
			if n := way.reads.Load() - before; n != asked {
				t.Fatalf("%d reads of the cluster, want %d", n, asked)
			}
			got.Data, got.UserID = nil, "eve" // this must not change the cached session
		}
		want(1, `{"n":0}`)
		want(0, `{"n":0}`)

		t.Log("its own writes are seen at once, also those about all of a user's sessions")
		must.Get(hf.Session(created.Token).Update(ctx, object{"n": 1}))(t)
		want(1, `{"n":1}`)
		must.Get(hf.User("ada").Update(ctx, object{"n": 2}))(t)
		want(1, `{"n":2}`)
		want(0, `{"n":2}`)

		t.Log("others' are seen after a second at most, and at once by whoever brings their index")
		updated := must.Get(elsewhere.User("ada").Update(ctx, object{"n": 3}))(t)
		want(0, `{"n":2}`)
		want(1, `{"n":3}`, holdfast.WithIndex(updated.Index))
		must.Get(elsewhere.User("ada").Update(ctx, object{"n": 4}))(t)
		time.Sleep(time.Second)
		want(0, `{"n":3}`)
		time.Sleep(time.Millisecond)
		want(1, `{"n":4}`)

		t.Log("another client is another question: the cluster may end the session for it")
		want(1, `{"n":4}`, holdfast.ForClient("192.0.2.1", ""))
		want(0, `{"n":4}`, holdfast.ForClient("192.0.2.1", ""))
		want(1, `{"n":4}`, holdfast.Strong())

		t.Log("who logs out here is logged out here")
		must.Do(t, hf.Session(created.Token).Revoke(ctx))
		_, err := hf.Session(created.Token).Get(ctx, holdfast.MaxAge(time.Minute))
		wantError(t, err, holdfast.ErrSessionInvalid)
	})
}

func TestReadCache_NeverServesExpiredSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := twin.New(twin.Config{})
		hf := cluster.Client()
		defer hf.Close()
		session := hf.Session(must.Get(hf.Create(t.Context(), holdfast.NewSession{IdleTimeout: 2500 * time.Millisecond}))(t).Token)
		time.Sleep(2 * time.Second)
		must.Get(session.Get(t.Context(), holdfast.MaxAge(time.Second), holdfast.NoTouch()))(t)
		time.Sleep(500 * time.Millisecond)
		_, err := session.Get(t.Context(), holdfast.MaxAge(time.Second))
		wantError(t, err, holdfast.ErrSessionInvalid)
	})
}
