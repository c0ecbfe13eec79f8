package auth

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/golang-jwt/jwt/v5"
	"golang.org/x/oauth2"
)

const (
	// maxNameBytes limits the claims with a person's names.
	maxNameBytes = 256
	// maxIDTokenBytes limits an ID token. It may be longer than a login JWT, because no header contains it: the provider sends it in
	// a response. The paths of 500 groups take 25 KiB.
	maxIDTokenBytes = 128 << 10
)

// Provider is an OpenID provider where people log in with a browser, by the authorization code flow. It checks their ID
// tokens. Package sso sends the requests of the flow.
type Provider struct {
	logins   *Logins
	clientID string
}

// OpenProvider returns the provider of the configuration's first issuer, for the client with this id. It sends no request yet.
func OpenProvider(cfg LoginConfig, clientID string) (*Provider, error) {
	issuer := cfg.Issuers[0]
	issuer.Audiences, issuer.LogoutOnly = []string{clientID}, false
	cfg.Issuers = []Issuer{issuer}
	logins, err := OpenLogins(cfg)
	if err != nil {
		return nil, err
	}
	logins.limit = maxIDTokenBytes
	return &Provider{logins: logins, clientID: clientID}, nil
}

// Login returns the login that a verified ID token proves, as if that token were a login JWT. The error is session.ErrLoginInvalid
// if a session can't store a claim.
func (p *Provider) Login(who Identity) (Login, error) {
	issuer := p.logins.issuers[0]
	named := &tokenIssuer{trustedIssuer: issuer, name: issuer.Issuer.Issuer}
	login, err := named.login(who.claims)
	if err == nil {
		err = p.logins.describe(&login, named, who.claims)
	}
	return login, err
}

// Transport sends requests to the provider, at its internal address if there is one.
func (p *Provider) Transport() http.RoundTripper { return p.logins.client.Transport }

// Close aborts running downloads and waits for their goroutines.
func (p *Provider) Close() error { return p.logins.Close() }

// Endpoints says how a client talks to a provider.
type Endpoints struct {
	Authorization, Token string   // URLs
	UserInfo             string   // URL, or "" if the provider has no such endpoint
	EndSession           string   // the same
	Scopes               []string // that the provider supports; may be incomplete
	// SecretInBody is set if the provider expects the client's secret in the body of a request for tokens instead of the
	// header Authorization.
	SecretInBody bool
}

// Asked returns the scopes that a login asks for: the configured ones, or else those that usually bring the name, the address
// and the groups of a person.
func (e Endpoints) Asked(configured []string) []string {
	scopes := configured
	if len(scopes) == 0 {
		scopes = []string{"profile", "email"}
		if slices.Contains(e.Scopes, "groups") {
			scopes = append(scopes, "groups") // Okta has the claim only with this scope
		}
	}
	return append([]string{"openid"}, slices.DeleteFunc(slices.Clone(scopes), func(s string) bool { return s == "openid" })...)
}

// Endpoints reads the provider's discovery document. It then fetches the keys in the background, because a slow
// provider would otherwise send them too late for the first login.
func (p *Provider) Endpoints(ctx context.Context) (Endpoints, error) {
	issuer := p.logins.issuers[0]
	var document struct {
		Authorization string   `json:"authorization_endpoint"`
		Token         string   `json:"token_endpoint"`
		UserInfo      string   `json:"userinfo_endpoint"`
		EndSession    string   `json:"end_session_endpoint"`
		Scopes        []string `json:"scopes_supported"`
		ClientAuth    []string `json:"token_endpoint_auth_methods_supported"`
	}
	fetcher := issuer.source.fetcher
	if err := fetcher.readDiscovery(ctx, issuer.Issuer, &document); err != nil {
		return Endpoints{}, err
	}
	issuer.source.prefetch()
	authorization, noAuthorization := fetcher.endpoint(issuer.Issuer, "authorization_endpoint", document.Authorization)
	token, noToken := fetcher.endpoint(issuer.Issuer, "token_endpoint", document.Token)
	userInfo, _ := fetcher.endpoint(issuer.Issuer, "userinfo_endpoint", document.UserInfo) // most providers need no request there
	endSession, _ := fetcher.endpoint(issuer.Issuer, "end_session_endpoint", document.EndSession)
	return Endpoints{
		Authorization: authorization, Token: token, UserInfo: userInfo, EndSession: endSession, Scopes: document.Scopes,
		SecretInBody: len(document.ClientAuth) > 0 && !slices.Contains(document.ClientAuth, "client_secret_basic"),
	}, errors.Join(noAuthorization, noToken)
}

// Identity is the content of a verified ID token.
type Identity struct {
	Subject       string
	Email         string
	EmailVerified bool   // the provider vouches that the address belongs to the person
	Username      string // claim preferred_username
	Groups        []string
	HasGroups     bool // the token has the claim with the groups, which may be empty
	// Claims are the names of the claims that could contain groups, for somebody who looks for the right one.
	Claims []string
	// TooManyGroups is set if the provider has left out the groups because they are too many. Microsoft Entra does so above 200
	// (learn.microsoft.com/entra/identity-platform/access-token-claims-reference, "Groups overage claim").
	TooManyGroups bool

	claims   jwt.MapClaims // of the ID token
	userInfo jwt.MapClaims // nil unless Complete has added them
}

// Text returns a claim as the value of a header, with commas between the elements of a list. It returns "" if the claim is missing,
// exceeds the limit, or would change in a header, where "ada " becomes "ada".
func (i *Identity) Text(claim string, limit int) string {
	value, _ := findClaim(i.claims, claim)
	if value == nil {
		value, _ = findClaim(i.userInfo, claim)
	}
	var parts []string
	list, isList := value.([]any)
	if !isList {
		parts = []string{scalarText(value)}
	}
	for _, element := range list {
		parts = append(parts, strings.ReplaceAll(scalarText(element), ",", "%2C"))
	}
	text := strings.Join(parts, ",")
	if len(text) > limit || strings.TrimSpace(text) != text || strings.ContainsFunc(text, isUnprintable) {
		return ""
	}
	return text
}

func scalarText(value any) string {
	switch value.(type) {
	case string, bool, json.Number:
		return fmt.Sprint(value)
	}
	return ""
}

// IsWhole reports whether the identity has a verified address, the groups, and the wanted claims. Otherwise, the provider may have more at
// its UserInfo endpoint.
func (i *Identity) IsWhole(wanted []string) bool {
	lacks := func(name string) bool {
		_, there := findClaim(i.claims, name)
		return !there
	}
	return i.EmailVerified && (i.HasGroups || i.TooManyGroups) && !slices.ContainsFunc(wanted, lacks)
}

// UserInfo asks the provider's UserInfo endpoint about the person with an access token (OpenID Connect Core, section 5.3).
func (p *Provider) UserInfo(ctx context.Context, endpoint, accessToken, groupsClaim string) (Identity, error) {
	raw, err := p.logins.issuers[0].source.fetcher.get(ctx, endpoint, &oauth2.Token{AccessToken: accessToken}, maxDiscoveryBytes)
	if err != nil {
		return Identity{}, err
	}
	var claims jwt.MapClaims
	decoder := json.NewDecoder(bytes.NewReader(raw))
	decoder.UseNumber()
	if err := decoder.Decode(&claims); err != nil {
		return Identity{}, fmt.Errorf("%s is not JSON", endpoint)
	}
	return p.identity(claims, groupsClaim)
}

// Complete adds what an ID token lacks, from the UserInfo endpoint. Authelia, Zitadel and Okta's custom authorization servers have the
// groups and the address only there.
func (p *Provider) Complete(ctx context.Context, who Identity, endpoint, accessToken, groupsClaim string) (Identity, error) {
	more, err := p.UserInfo(ctx, endpoint, accessToken, groupsClaim)
	if err != nil {
		return who, err
	}
	if more.Subject != who.Subject {
		return who, fmt.Errorf("%s returned information about another person", endpoint)
	}
	if who.Email == "" || strings.EqualFold(who.Email, more.Email) && !who.EmailVerified {
		who.Email, who.EmailVerified = more.Email, more.EmailVerified
	}
	who.Username = cmp.Or(who.Username, more.Username)
	if !who.HasGroups {
		who.Groups, who.HasGroups = more.Groups, more.HasGroups
	}
	who.Claims, who.userInfo = append(who.Claims, more.Claims...), more.claims
	return who, nil
}

// Verify checks an ID token as OpenID Connect Core, section 3.1.3.7, requires. The caller passes the nonce of its request,
// and the name of the claim with the person's groups. The errors are those of Logins.Verify.
func (p *Provider) Verify(ctx context.Context, idToken, nonce, groupsClaim string) (Identity, error) {
	return p.verifyID(ctx, idToken, groupsClaim, func(sent any) bool { return nonce != "" && sent == nonce })
}

// VerifyRefreshed is Verify for an ID token from a refresh, which needs no nonce.
func (p *Provider) VerifyRefreshed(ctx context.Context, idToken, groupsClaim string) (Identity, error) {
	return p.verifyID(ctx, idToken, groupsClaim, func(any) bool { return true })
}

func (p *Provider) verifyID(ctx context.Context, idToken, groupsClaim string, isNonce func(any) bool) (Identity, error) {
	_, claims, err := p.logins.verifyToken(ctx, idToken, "jwt")
	if err != nil {
		return Identity{}, err
	}
	if err := checkAudience(claims, []string{p.clientID}); err != nil {
		return Identity{}, err
	}
	if party, there := claims["azp"]; there && party != p.clientID {
		return Identity{}, invalid("the claim azp names another client")
	}
	if !isNonce(claims["nonce"]) {
		return Identity{}, invalid("the claim nonce is not that of the request")
	}
	_, expires, err := p.logins.checkTimes(claims)
	if err != nil {
		return Identity{}, err
	}
	if expires.IsZero() {
		return Identity{}, invalid("the claim exp is missing")
	}
	return p.identity(claims, groupsClaim)
}

// Names returns the user and the tenant of an identity, as Login does. It also accepts the result of UserInfo.
func (p *Provider) Names(who Identity) (user, tenant string, err error) {
	issuer := p.logins.issuers[0]
	if user, err = (&tokenIssuer{trustedIssuer: issuer}).userID(who.Subject); err != nil || issuer.TenantClaim == "" {
		return user, "", err
	}
	tenant, err = tenantClaim(who.claims, issuer.TenantClaim)
	return user, tenant, err
}

func (p *Provider) identity(claims jwt.MapClaims, groupsClaim string) (who Identity, err error) {
	if who.Subject, err = textClaim(claims, "sub", maxNameBytes); err != nil {
		return Identity{}, err
	}
	// Nobody needs the other names, so one of another type, such as a personnel number, counts as missing.
	who.Email, _ = textClaim(claims, "email", maxNameBytes)
	who.Username, _ = textClaim(claims, "preferred_username", maxNameBytes)
	if who.Subject == "" {
		return Identity{}, invalid("the claim sub is missing")
	}
	verified, said := claims["email_verified"]
	if !said {
		verified = claims["xms_edov"] // Microsoft Entra's optional claim: the owner of the domain has verified the address
		if verified == "1" {
			verified = true
		}
	}
	who.EmailVerified = who.Email != "" && (verified == true || verified == "true") // Cognito sends a string
	if isGoogle(p.logins.issuers[0].Issuer.Issuer, googleIssuer) {
		who.EmailVerified = who.EmailVerified && googleOwns(who.Email, claims)
	}
	who.readGroups(claims, groupsClaim)
	who.claims = claims
	return who, nil
}
