package forward

import (
	"context"
	"reflect"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

// opens reports whether a session is a login to the application. People who are no longer in Allow lose theirs at once.
func (f *Config) opens(of *session.Session, app string) bool {
	return of.UserID != "" && of.Profile.App == app && (!f.wasOwnLogin(of) || f.allows(&of.Profile))
}

// wasOwnLogin is like isOwnLogin, but stays true after a step-up.
func (f *Config) wasOwnLogin(of *session.Session) bool {
	return f.isOwnLogin(of) || f.isProvider(of.FormerIssuer)
}

// isOwnLogin reports whether a session with an application comes from /auth/callback, and not from a backend.
func (f *Config) isOwnLogin(of *session.Session) bool {
	return of.Auth.Method == session.MethodJWT && f.isProvider(of.Auth.Issuer)
}

func (f *Config) isProvider(issuer string) bool {
	if f.Login == nil {
		return false
	}
	own, _ := f.Login.Client()
	return issuer == own
}

// IntervalFor implements provider.Confirmer.
func (f *Config) IntervalFor(of *session.Session) time.Duration {
	if f.ConfirmInterval == 0 || of.Profile.App == "" || !f.wasOwnLogin(of) {
		return 0
	}
	return f.ConfirmInterval
}

// Profile implements provider.Confirmer.
func (f *Config) Profile(ctx context.Context, of *session.Session, issued session.ProviderTokens) (profile session.Profile, complete bool, err error) {
	person, err := f.Login.Describe(ctx, of, issued)
	if err != nil {
		return profile, false, err
	}
	profile = f.profileOf(App{Name: of.Profile.App}, &person.Identity).Sorted()
	if !reflect.DeepEqual(profile, of.Profile) {
		err = person.NoUserInfo // a failed request mustn't look like a removal from all groups
	}
	return profile, person.NoUserInfo == nil, err
}

// Ping implements provider.Confirmer.
func (f *Config) Ping(ctx context.Context) error { return f.Login.Ping(ctx) }
