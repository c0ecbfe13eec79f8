package holdfast_test

import (
	"testing"
	"testing/synctest"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/twin"
)

func TestTokenSource_RenewsEarlyAndSurvivesOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := twin.New(twin.Config{})
		hf := cluster.Client()
		defer hf.Close()
		created := must.Get(hf.Create(t.Context(), holdfast.NewSession{UserID: "ada"}))(t)
		source := holdfast.NewTokenSource(holdfast.TokenRequest{Audience: "orders", Lifetime: 3 * time.Minute})
		began := time.Now()
		token := func(at time.Duration) string {
			t.Helper()
			time.Sleep(time.Until(began.Add(at)))
			return must.Get(source.Token(t.Context(), hf.Session(created.Token)))(t)
		}
		first := token(0)
		if token(2*time.Minute-time.Second) != first {
			t.Error("the token was renewed while more than a third of its lifetime was left")
		}
		second := token(2 * time.Minute)
		if second == first {
			t.Error("the token was not renewed")
		}
		cluster.SetOutage(true)
		if token(4*time.Minute+time.Second) != second || time.Since(began) > 4*time.Minute+4*time.Second {
			t.Error("an outage delayed the call, or replaced a valid token")
		}
		asked := time.Now()
		if token(time.Since(began)) != second || time.Since(asked) != 0 {
			t.Error("the next call asked a node again")
		}
		time.Sleep(time.Minute)
		_, err := source.Token(t.Context(), hf.Session(created.Token))
		wantError(t, err, holdfast.ErrUnavailable)
		cluster.SetOutage(false)
		if token(6*time.Minute) == second {
			t.Error("the token has expired")
		}
	})
}
