package provider_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/service/provider"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

// singleUse is a provider that accepts only its newest refresh token.
type singleUse struct {
	calls  int
	valid  string
	during func() // runs before the response
}

func (*singleUse) Client() (issuer, clientID string) { return "iss", "client" }

func (p *singleUse) Refresh(ctx context.Context, _ *session.Session, old session.ProviderTokens) (session.ProviderTokens, session.Lifetimes, error) {
	if p.calls++; old.Refresh != p.valid {
		return session.ProviderTokens{}, session.Lifetimes{}, session.ErrGrantInvalid
	}
	if p.valid = fmt.Sprint("secret-refresh-", p.calls); p.during != nil {
		p.during()
	}
	return session.ProviderTokens{Access: fmt.Sprint("secret-access-", p.calls), Refresh: p.valid}, session.Lifetimes{Access: time.Minute}, ctx.Err()
}

// withExpiredToken returns a member with a session whose access token has expired.
func withExpiredToken(t *testing.T) (*Member, *singleUse, session.Token) {
	p := &singleUse{valid: "secret-refresh-0"}
	m := NewMember(t, func(c *Config) { c.Provider = p })
	token := m.Login("ada", `{}`).Token
	must.Get(m.SetTokens(t.Context(), session.SetTokens{Actor: BackendOf(token), Lifetime: session.Lifetimes{Access: time.Minute, Refresh: time.Minute}, Tokens: session.ProviderTokens{
		Issuer: "iss", ClientID: "client", Access: "secret-access-0", Refresh: p.valid,
	}}))(t)
	m.Log.Advance(2 * time.Minute)
	return m, p, token
}

func TestRefresh_ConcurrentLogoutWins(t *testing.T) {
	m, p, token := withExpiredToken(t)
	p.during = func() { must.Get(m.Revoke(t.Context(), session.Revoke{Actor: Holder(token)}))(t) }
	_, err := m.TokenOf(token)
	WantCode(t, err, session.CodeSessionInvalid)
	if m.MustDead(token); m.Stored(format.TokensKey(token.ID)) != nil {
		t.Error("the tokens have outlived their session")
	}
}

func TestRefresh_AfterTheClaimOfADeadNode(t *testing.T) {
	for _, usedUp := range []bool{false, true} {
		m, p, token := withExpiredToken(t)
		claim := func(id uint64) format.Code {
			return m.Log.Entry(format.EncodeCommand(format.Envelope{Type: format.CmdRefreshTokens}, &format.RefreshTokensBody{
				ID: token.ID, Step: format.RefreshClaim, Claim: id, Seen: format.TokensDigest(m.Stored(format.TokensKey(token.ID))), WaitMillis: provider.ClaimLifetime.Milliseconds(),
			}))[0].Code
		}
		if first, again, other := claim(1), claim(1), claim(2); first != format.CodeOK || again != format.CodeOK || other != format.CodeVersionConflict {
			t.Errorf("a claim gets %d, its repetition %d, and another one %d", first, again, other)
		}
		if usedUp {
			p.valid = "lost with the node"
		}
		m.Log.Advance(provider.ClaimLifetime)
		access, err := m.TokenOf(token)
		if usedUp {
			WantCode(t, err, session.CodeNoProviderTokens)
		} else if access != "secret-access-1" {
			t.Errorf("%q, %v", access, err)
		}
		if m.MustLive(token); p.calls != 1 {
			t.Errorf("%d calls", p.calls)
		}
	}
}

func TestRefresh_StallLeavesTheProviderItsTime(t *testing.T) {
	for _, test := range []struct {
		name                   string
		claim, response, store time.Duration
		want                   error
	}{
		{"slow claim", 9 * time.Second, 9 * time.Second, 0, nil},
		{"late claim", 20 * time.Second, 9 * time.Second, 0, nil},
		{"no leader for the result", 0, 0, time.Minute, nil},
		{"silent provider", 0, 11 * time.Second, 0, session.ErrProviderFailed},
	} {
		synctest.Test(t, func(t *testing.T) {
			m, p, token := withExpiredToken(t)
			pass := func(d time.Duration) { time.Sleep(d); m.Log.Advance(d) }
			setLeaderless := func(to bool) { m.Log.Mu.Lock(); m.Log.Leaderless = to; m.Log.Mu.Unlock() }
			m.Log.OnCommit = func() {
				m.Log.OnCommit = nil
				m.Log.Mu.Unlock()
				pass(test.claim)
				m.Log.Mu.Lock()
			}
			p.during = func() {
				pass(test.response)
				if claim := must.Get(format.DecodeTokens(m.Stored(format.TokensKey(token.ID))))(t); claim.Until <= m.Log.Now {
					t.Errorf("%s: the claim expired during the call", test.name)
				}
				setLeaderless(true)
				time.AfterFunc(test.store, func() { setLeaderless(false) })
			}
			if _, err := m.TokenOf(token); !errors.Is(err, test.want) || p.calls != 1 {
				t.Errorf("%s: %v after %d calls", test.name, err, p.calls)
			}
		})
	}
}

func TestRefresh_NotWithAnotherClient(t *testing.T) {
	m, p, token := withExpiredToken(t)
	m.Config.Provider = otherClient{p}
	m.Reopen()
	_, err := m.TokenOf(token)
	WantCode(t, err, session.CodeNoProviderTokens)
	m.MustLive(token)
}

type otherClient struct{ *singleUse }

func (otherClient) Client() (issuer, clientID string) { return "iss", "another client" }

func TestProviderTokens_StayOutOfBackups(t *testing.T) {
	m, _, token := withExpiredToken(t)
	must.Get(m.TokenOf(token))(t)
	if stored := m.Stored(format.TokensKey(token.ID)); len(stored) == 0 || bytes.Contains(stored, []byte("secret-")) {
		t.Errorf("the table holds %q", stored)
	}
	contents := must.Get(format.ReadArchive(t.Context(), bytes.NewReader(m.Saved()), func(key, _ []byte) error {
		if key[0] == format.PrefixTokens {
			t.Error("the backup has the tokens")
		}
		return nil
	}))(t)
	if contents.Sessions != 1 {
		t.Errorf("the backup has %d sessions", contents.Sessions)
	}
}

// slowConfirmer confirms every session after this time.
type slowConfirmer time.Duration

func (slowConfirmer) IntervalFor(*session.Session) time.Duration { return 5 * time.Minute }
func (slowConfirmer) Ping(context.Context) error                 { return nil }

func (c slowConfirmer) Profile(ctx context.Context, _ *session.Session, _ session.ProviderTokens) (session.Profile, bool, error) {
	select {
	case <-ctx.Done():
	case <-time.After(time.Duration(c)):
	}
	return session.Profile{}, true, ctx.Err()
}

// strictLog proposes nothing after its context has ended, like a real node.
type strictLog struct{ *Member }

func (l strictLog) Propose(ctx context.Context, command []byte) ([]byte, uint64, error) {
	if ctx.Err() != nil {
		return nil, 0, Unavailable(session.CodeNoLeader)
	}
	return l.Member.Propose(ctx, command)
}

func TestClose_StoresTokensThatTheProviderHasIssued(t *testing.T) {
	for _, test := range []struct {
		name            string
		tokens, profile time.Duration
		want            string
	}{
		{"silent UserInfo", 0, time.Hour, "secret-refresh-1"},
		{"slow tokens", 5500 * time.Millisecond, 0, "secret-refresh-1"},
		{"late tokens", 6500 * time.Millisecond, 0, "secret-refresh-0"},
	} {
		synctest.Test(t, func(t *testing.T) {
			m, p, token := withExpiredToken(t)
			m.Config.Confirmer, p.during = slowConfirmer(test.profile), func() { time.Sleep(test.tokens) }
			m.ReopenOn(strictLog{m})
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			_, _, err := m.AccessToken(ctx, BackendOf(token), session.Consistency{})
			WantCode(t, err, session.CodeProviderFailed)
			m.Reopen()
			if stored := must.Get(m.StoredTokens(token.ID))(t); stored.Refresh != test.want {
				t.Errorf("%s: the session has %s, want %s", test.name, stored.Refresh, test.want)
			}
			if must.Get(format.DecodeTokens(m.Stored(format.TokensKey(token.ID))))(t).Claim != 0 {
				t.Errorf("%s: other nodes must wait for the claim to expire", test.name)
			}
		})
	}
}

// A node that is cut off can't claim the refresh, so the check waits until its deadline. By then, "log out everywhere" has
// stopped waiting for the node.
func TestConfirm_NodeMustBeFreshAfterTheWait(t *testing.T) {
	for stale, want := range map[bool]error{true: session.ErrStaleNode, false: nil} {
		synctest.Test(t, func(t *testing.T) {
			m, _, token := withExpiredToken(t)
			m.Config.Confirmer = slowConfirmer(0)
			m.Reopen()
			m.Log.Advance(4 * time.Minute)
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			view := must.Get(m.Sessions.Get(ctx, token, session.Client{}, false, session.Consistency{}))(t)
			m.Log.Set(func() { m.Log.Leaderless = true })
			time.AfterFunc(time.Second, func() { m.Log.Set(func() { m.Stale = stale }) })
			if trust, err := m.Confirm(ctx, &view.Session); !errors.Is(err, want) || (trust == session.Current) == stale {
				t.Errorf("stale is %t: got the trust %v and the error %v", stale, trust, err)
			}
		})
	}
}
