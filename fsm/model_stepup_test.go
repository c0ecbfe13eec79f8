package fsm_test

import (
	"context"
	"slices"

	"pgregory.net/rapid"

	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

// replaced is a token that a rotation or a step-up has replaced, and that still works.
type replaced struct {
	token   session.Token
	until   session.Time
	auth    session.Time // identifies the login that the token reads
	rotated bool         // a rotation has replaced it, so a step-up has not
}

// inGrace returns the replaced tokens of a session that still work.
func (m *model) inGrace(s *modelled) []replaced {
	s.replaced = slices.DeleteFunc(s.replaced, func(r replaced) bool { return m.now >= r.until })
	return s.replaced
}

// replace gives a session a new token.
func (m *model) replace(old, next session.Token, rotated bool) {
	s := m.sessions[old]
	s.replaced = append(m.inGrace(s), replaced{token: old, until: m.now.Add(session.RotationGrace), auth: s.auth, rotated: rotated})
	delete(m.sessions, old)
	m.sessions[next] = s
}

// stepUp returns the expected rejection of a step-up, or an empty code.
func (m *model) stepUp(token session.Token) session.Code {
	s := m.sessions[token]
	switch {
	case s == nil || !s.liveAt(m.now):
		return session.CodeSessionInvalid
	case s.staff != session.ID{}:
		return session.CodeImpersonated
	case len(m.inGrace(s)) >= session.MaxFormerSecrets:
		return session.CodeOverloaded
	}
	return ""
}

// impersonate returns the expected rejection of an impersonation, or an empty code.
func (m *model) impersonate(token session.Token, user string) session.Code {
	s := m.sessions[token]
	ofUser, ofStaff := 0, 0
	for _, one := range m.live("*") {
		other := m.sessions[one]
		if other.staff != (session.ID{}) && other.user == user {
			ofUser++
		}
		if other.staff == token.ID {
			ofStaff++
		}
	}
	switch {
	case s == nil || !s.liveAt(m.now):
		return session.CodeSessionInvalid
	case s.staff != session.ID{}:
		return session.CodeImpersonated
	case s.user == user:
		return session.CodeInvalidRequest
	case ofUser >= session.MaxImpersonations || ofStaff >= session.MaxImpersonations:
		return session.CodeSessionLimit
	}
	return ""
}

// endOrphans ends the sessions whose staff member's session has ended. The machine does so
// at once, or when a sweep removes the staff member's session.
func (r *trial) endOrphans(t *rapid.T) {
	live := map[session.ID]bool{}
	for _, token := range r.live("*") {
		live[token.ID] = true
	}
	swept := false
	for _, token := range r.live("*") {
		staff := r.sessions[token].staff
		if staff == (session.ID{}) || live[staff] {
			continue
		}
		if !swept {
			_, err := r.log.Members[0].Sweep(context.Background())
			expect(t, err, true, "")
			swept = true
		}
		delete(r.sessions, token)
		r.dead = append(r.dead, token)
	}
}

func (r *trial) stepUpActions() map[string]func(*rapid.T) {
	ctx := context.Background()
	return map[string]func(*rapid.T){
		"step up": func(t *rapid.T) {
			token := r.token(t)
			rejection := r.stepUp(token)
			ask := session.StepUp{Actor: BackendOf(token), Token: token}
			if s := r.sessions[token]; s != nil {
				ask.Auth = session.Auth{Level: "aal2", Time: s.auth + 1}
			}
			done, err := r.any(t).StepUp(ctx, ask)
			if WantCode(t, err, rejection); err != nil {
				return
			}
			r.refresh(token)
			r.replace(token, *done.Token, false)
			r.sessions[*done.Token].auth++
		},
		"impersonate": func(t *rapid.T) {
			token, user := r.token(t), r.user(t)
			rejection := r.impersonate(token, user)
			made, err := r.any(t).Impersonate(ctx, session.Impersonate{Actor: BackendOf(token), UserID: user, Data: []byte(`{"n":0}`), Reason: "ticket"})
			if WantCode(t, err, rejection); err == nil {
				r.create(made.Token, user)
				s := r.sessions[made.Token]
				s.absolute, s.staff = min(r.now.Add(session.MaxImpersonation), r.sessions[token].absolute), token.ID
			}
		},
		"use an old token": func(t *rapid.T) {
			var all []replaced
			for _, token := range r.live("*") {
				all = append(all, r.inGrace(r.sessions[token])...)
			}
			if len(all) == 0 {
				t.Skip("no token was replaced")
			}
			old := rapid.SampledFrom(all).Draw(t, "old")
			got, err := r.any(t).Refresh(ctx, session.Refresh{Actor: Holder(old.token), Rotate: true, Token: old.token})
			if expect(t, err, true, ""); got.Session.Auth.Time != old.auth {
				t.Fatalf("an old token reads the login %d, want %d", got.Session.Auth.Time, old.auth)
			}
			if !old.rotated && got.Token != nil {
				t.Fatal("an old token was exchanged for that of a step-up")
			}
		},
	}
}

// agreeOnLogins compares the logins that all working tokens read with the model.
func (r *trial) agreeOnLogins(t *rapid.T, m *Member) {
	for _, token := range r.live("*") {
		s := r.sessions[token]
		want := map[session.Token]session.Time{token: s.auth}
		for _, old := range r.inGrace(s) {
			want[old.token] = old.auth
		}
		for token, auth := range want {
			v, err := m.Lookup(token)
			if err != nil || v.Session.Auth.Time != auth || v.Session.Impersonator.SessionID != s.staff {
				t.Fatalf("%v reads the login %d and %+v (%v), want %d", token, v.Session.Auth.Time, v.Session.Impersonator, err, auth)
			}
		}
	}
}
