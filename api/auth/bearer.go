package auth

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/holdfastdb/holdfast/session/duration"
)

// BearerRules says which tokens of a provider an API client may send.
type BearerRules struct {
	Audiences   []string
	Machines    []string // client IDs or subjects of the programs that may act as themselves
	MaxLifetime time.Duration
}

// Bearer is the content of an API client's token.
type Bearer struct {
	Identity
	Login Login
	// Alias is Login with the user ID of the person's sessions, if the token names that ID besides its subject. Otherwise, it's nil.
	Alias   *Login
	Until   time.Time // when the token stops being accepted
	Machine bool      // the subject is one of BearerRules.Machines
}

// VerifyBearer checks a JWT that the provider has issued for an API. The errors are those of Logins.Verify.
func (p *Provider) VerifyBearer(ctx context.Context, text string, rules BearerRules, groupsClaim string) (b Bearer, err error) {
	if len(text) > MaxJWTBytes {
		return b, invalid("the token has %d bytes, but the limit is %d", len(text), MaxJWTBytes)
	}
	_, claims, err := p.logins.verifyToken(ctx, text, "jwt", "at+jwt")
	if err != nil {
		return b, err
	}
	// Applications get the tokens of Holdfast's client, so one application could open another with them.
	if slices.Contains(clientsIn(claims), p.clientID) {
		return b, invalid("the token was issued to the client of Holdfast's login: get one with another client")
	}
	if checkAudience(claims, []string{p.clientID}) == nil {
		return b, invalid("the claim aud names the client of Holdfast's login: use another client, and make the provider leave that audience out of its tokens")
	}
	if claims["cnf"] != nil {
		return b, invalid("the token is bound to a key (claim cnf), which Holdfast can't verify: get one without DPoP or a client certificate")
	}
	issued, expires, err := p.logins.checkAccess(claims, rules.Audiences)
	if err != nil {
		return b, err
	}
	if lifetime := expires.Sub(issued); lifetime > rules.MaxLifetime+leeway {
		return b, invalid("the token is valid for %s, but --auth-bearer-max-lifetime is %s", duration.Format(lifetime.Round(time.Second)), duration.Format(rules.MaxLifetime))
	}
	if b.Identity, err = p.identity(claims, groupsClaim); err != nil {
		return b, err
	}
	b.Until = expires.Add(leeway)
	clients, machine := provenMachine(claims)
	listed := slices.ContainsFunc(append(clients, b.Subject), func(name string) bool { return slices.Contains(rules.Machines, name) })
	if !listed && (machine || isMachine(claims)) {
		return b, invalid("the subject of the token is a program that --auth-bearer-machines doesn't list for this application")
	}
	b.Machine = machine
	if b.Login, err = p.Login(b.Identity); err != nil || oktaUser(claims) == "" {
		return b, err
	}
	claims = maps.Clone(claims)
	claims["sub"] = oktaUser(claims)
	alias, err := p.Login(Identity{claims: claims})
	b.Alias = &alias
	return b, err
}

// clientsIn returns the client to which a token was issued, as each of the claims for that purpose names it.
func clientsIn(claims jwt.MapClaims) (clients []string) {
	for _, name := range []string{"client_id", "azp", "appid", "cid"} {
		if client, _ := claims[name].(string); client != "" {
			clients = append(clients, client)
		}
	}
	return clients
}
