package fsm

import (
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// reasonRefreshRejected is the reason in the event about a session whose refresh token the provider has rejected.
const reasonRefreshRejected = "refresh_rejected"

// setTokens stores a provider's tokens for the actor's session. A refresh of the previous ones loses its claim.
func (e *entry) setTokens(env *format.Envelope) format.Reply {
	body := bodyOf[format.SetTokensBody](e, env)
	a, err := e.authorize(env.Actor)
	if err == nil {
		err = a.MayUseTokens()
	}
	if err != nil {
		return rejectError(err)
	}
	e.put(format.TokensKey(a.own.ID), format.EncodeTokens(&format.TokensRecord{Sealed: body.Sealed}))
	if !a.own.HasTokens {
		a.own.HasTokens = true
		e.save(a.own)
	}
	return countReply(1)
}

// refreshTokens lets one node at a time refresh the tokens of a live session. The reply's count is 0 if the tokens were dropped.
func (e *entry) refreshTokens(env *format.Envelope) format.Reply {
	body := bodyOf[format.RefreshTokensBody](e, env)
	h, ok := e.live(body.ID)
	if !ok {
		return reject(format.CodeSessionInvalid)
	}
	key := format.TokensKey(h.ID)
	raw, ok := e.get(key)
	if !ok || body.Claim == 0 {
		return reject(format.CodeVersionConflict)
	}
	rec, err := format.DecodeTokens(raw)
	if err != nil {
		panic(fmt.Sprintf("fsm: %v", err))
	}
	next := format.TokensRecord{Sealed: rec.Sealed, Until: e.now.Add(time.Duration(body.WaitMillis) * time.Millisecond), Doubtful: rec.Doubtful}
	switch mine := rec.Claim == body.Claim; {
	case body.Step == format.RefreshClaim && mine:
		return countReply(1)
	case body.Step == format.RefreshClaim && format.TokensDigest(raw) == body.Seen && e.now >= rec.Until:
		// If an earlier claim has run out, its node may have called the provider before it died.
		next.Claim, next.Doubtful = body.Claim, rec.Doubtful || rec.Claim != 0
	case !mine:
		return reject(format.CodeVersionConflict)
	case body.Step == format.RefreshDone:
		next = format.TokensRecord{Sealed: body.Sealed}
	case body.Step == format.RefreshRejected && rec.Doubtful: // we may have used up the token ourselves, so it says nothing about the user
		e.dropTokens(&h)
		e.save(&h)
		return countReply(0)
	case body.Step == format.RefreshRejected:
		e.end(&h, session.EventRevoked, reasonRefreshRejected)
		return countReply(1)
	case body.Step != format.RefreshFailed:
		next.Doubtful = true
	}
	e.replace(key, raw, format.EncodeTokens(&next))
	return countReply(1)
}

// confirm stores what the provider has said about the user of a live session, unless the session has a later confirmation.
func (e *entry) confirm(env *format.Envelope) format.Reply {
	body := bodyOf[format.ConfirmBody](e, env)
	h, ok := e.live(body.ID)
	switch {
	case !ok:
		return reject(format.CodeSessionInvalid)
	case body.Failed && body.At == h.ConfirmedAt():
		h.Confirmation.FailedAt = e.now
	case !body.Failed && body.At > h.ConfirmedAt():
		body.Profile.App = h.Profile.App
		h.Profile, h.Confirmation = body.Profile.Sorted(), session.Confirmation{At: body.At}
		e.passRefreshToken(&h, &body)
	default:
		return reject(format.CodeVersionConflict)
	}
	e.save(&h)
	return countReply(1)
}

// passRefreshToken replaces the tokens of a session and of its lender together, so that only one of them has the refresh token.
func (e *entry) passRefreshToken(h *format.SessionRecord, body *format.ConfirmBody) {
	if _, live := e.live(body.Lender); !live || !h.HasTokens {
		return
	}
	key := format.TokensKey(body.Lender)
	raw, ok := e.get(key)
	if !ok || format.TokensDigest(raw) != body.Seen {
		return
	}
	e.replace(key, raw, format.EncodeTokens(&format.TokensRecord{Sealed: body.LenderSealed}))
	e.put(format.TokensKey(h.ID), format.EncodeTokens(&format.TokensRecord{Sealed: body.Sealed}))
}

// dropTokens deletes the tokens of a session. The caller saves or removes the session.
func (e *entry) dropTokens(h *format.SessionRecord) {
	if !h.HasTokens {
		return
	}
	key := format.TokensKey(h.ID)
	raw, ok := e.get(key)
	if !ok {
		panic(fmt.Sprintf("fsm: the tokens of session %s are missing", h.ID))
	}
	e.remove(key, raw)
	h.HasTokens = false
}
