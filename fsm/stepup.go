package fsm

import (
	"cmp"
	"errors"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

var (
	errStepUpUser      = session.ErrLoginInvalid.With("the login belongs to another user than the session")
	errStepUpOld       = session.ErrLoginInvalid.With("the login is not newer than the last one of this session: send the user to the login issuer again, with max_age=0")
	errStepUpEarly     = session.ErrLoginInvalid.With("auth.time lies in the future: check the clock of the login issuer")
	errStepUpAnonymous = session.ErrInvalidRequest.With("the session is anonymous, so it has no login to renew: create a session for the user")
)

// reasonStepUp is the reason in the event about a new secret if a step-up has caused it.
const reasonStepUp = "step_up"

// stepUp gives the actor's session a new login of its user and a new secret. The secrets
// from before stay valid for the grace period. Their holders still read the old login.
//
// If the actor presents such a secret together with the session's present login, the
// request repeats an earlier one whose response may be lost. It changes nothing, and the
// node decrypts the current secret for the client.
func (e *entry) stepUp(env *format.Envelope) format.Reply {
	body := bodyOf[format.StepUpBody](e, env)
	h, err := e.mayStepUp(env.Actor, body.Auth())
	if err != nil {
		return rejectError(err)
	}
	auth, keptLogin := body.Auth(), false
	if e.reached(format.LevelAccess) {
		if auth, err = h.Auth.Renewed(auth); err != nil {
			return rejectError(err)
		}
		// Only a JWT that names the whole login proves that the provider has seen the user again.
		keptLogin = auth.Issuer != "" && auth.SameLogin(h.Auth) && (env.Actor.Login == nil || !auth.SameLogin(body.Auth()))
	}
	switch {
	case auth == h.Auth && h.Former(env.Actor.Session.Hash) != nil:
		return sessionReply(h)
	case auth.Time <= h.Auth.Time:
		return rejectError(errStepUpOld)
	case auth.Time > e.now.Add(session.MaxAuthAhead):
		return rejectError(errStepUpEarly)
	}
	next := *h
	if next.Session, err = h.Refreshed(e.now).SteppedUp(auth, body.Hash, body.Sealed, e.now); err != nil {
		return rejectError(err)
	}
	next.KeptLogin, next.LoginIssuedAt = keptLogin, 0
	if keptLogin && e.reached(format.LevelIssuedAt) {
		next.LoginIssuedAt = h.ProviderTime()
	}
	if was := h.Auth; e.reached(format.LevelRetention) && was.Method == session.MethodJWT && (auth.Method != was.Method || auth.Issuer != was.Issuer) {
		next.FormerIssuer = cmp.Or(h.FormerIssuer, was.Issuer)
	}
	e.moveGraceKey(h.ID, h.Rotation.GraceUntil, next.Rotation.GraceUntil)
	e.moveLoginKeys(h, &next)
	e.save(&next)
	e.event(session.EventRotated, &next, reasonStepUp)
	return sessionReply(&next)
}

// mayStepUp returns the actor's session if the actor may give it this login.
func (e *entry) mayStepUp(actor *session.Actor, auth session.Auth) (*format.SessionRecord, error) {
	a, err := e.authorize(actor)
	switch {
	case errors.Is(err, session.ErrForbidden):
		return nil, errStepUpUser
	case err != nil:
		return nil, err
	case a.own == nil:
		return nil, session.ErrSessionInvalid
	case a.own.Impersonated():
		return nil, session.ErrImpersonated
	case a.own.UserID == "":
		return nil, errStepUpAnonymous
	case actor.Login != nil: // older commands name the provider's login only in the body
		return a.own, actor.Login.Check(session.Logouts{AtProvider: e.providerLogout(auth.Issuer, auth.SID, auth.Subject)})
	case !actor.Service:
		return nil, session.ErrForbidden
	}
	return a.own, nil
}

// moveLoginKeys updates the indexes by login after the login of a session has changed.
func (e *entry) moveLoginKeys(old, next *format.SessionRecord) {
	if old.Auth.SameLogin(next.Auth) {
		return
	}
	e.removeAll(format.LoginKeys(old))
	e.insertAll(format.LoginKeys(next))
}
