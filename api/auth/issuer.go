package auth

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/session/duration"
)

const (
	defaultMaxLifetime = 24 * time.Hour
	// leeway is the accepted clock difference for exp, nbf and iat.
	leeway = 30 * time.Second
	// refreshAge is the age after which a key set is downloaded again, in the background.
	refreshAge = 15 * time.Minute
	// refreshInterval is how often that age is checked, and so how often a failed download is repeated.
	refreshInterval = time.Minute
	// fetchTimeout limits the download of one document, including redirects.
	fetchTimeout = 5 * time.Second
)

// Issuer is a provider of login JWTs: any OpenID Connect issuer.
type Issuer struct {
	// Issuer must be equal to the claim iss, byte for byte. For example, Auth0's issuers end in a slash. The path may
	// contain the placeholder TenantPart, which matches every tenant.
	Issuer string
	// Audiences are the accepted audiences: the claim aud must contain one of them.
	Audiences []string
	// LogoutAudiences are accepted in logout tokens in addition to Audiences. Providers address logout tokens to a
	// client, but access tokens to an API.
	LogoutAudiences []string
	// LogoutOnly accepts the issuer's logout tokens, but no login JWTs. Its users log in through forward authentication.
	LogoutOnly bool
	// RejectMachines rejects tokens whose subject is a client application instead of a person.
	RejectMachines bool
	// JWKSURL is the address of the key set. If it is empty, the address comes from the issuer's discovery document. An
	// issuer without this document must publish its key set at <Issuer>/.well-known/jwks.json. JWKSFile takes
	// precedence.
	JWKSURL string
	// JWKSFile is a file with the key set, read at the start and at each Reload.
	JWKSFile string
	// UserPrefix is put before the claim sub to form the user id. With several issuers, each needs a prefix, and no
	// prefix may begin with another one. Otherwise, two subjects could get the same user id.
	UserPrefix string
	// TenantClaim is the name of the claim with the tenant id. If it is empty, sessions have no tenant. This name and the
	// following ones may lead into an object, as findClaim describes.
	TenantClaim string
	// Some providers cannot send the claims auth_time, acr and amr. These fields name the claims that have their content
	// instead.
	AuthTimeClaim, LevelClaim, MethodsClaim string
}

// LoginConfig configures Logins.
type LoginConfig struct {
	Issuers []Issuer
	// InternalURLs are the addresses at which this node calls providers, if browsers use other ones.
	InternalURLs []InternalURL
	// Transport replaces the network in simulations, and is nil otherwise.
	Transport http.RoundTripper
	// MaxLifetime is the longest accepted time between iat and exp (default 24h). After a user has logged out
	// everywhere, JWTs issued before the logout are rejected for this long. By the end of this time, all of them have
	// expired.
	MaxLifetime time.Duration
	// Now is the clock for checking exp, nbf and iat. Default: time.Now.
	Now    func() time.Time
	Logger *slog.Logger // nil discards the log
}

// WithClient adds the provider at which forward authentication logs users in, so that its back-channel logouts are accepted. It also
// returns how that provider's ID tokens are read. If the provider issues login JWTs too, both kinds of login give the same user ID.
func (c LoginConfig) WithClient(provider Issuer, clientID string) (LoginConfig, Issuer) {
	c.Issuers = slices.Clone(c.Issuers)
	for i := range c.Issuers {
		known := &c.Issuers[i]
		tenant, ofTenant := tenantIn(known.Issuer, provider.Issuer)
		if known.Issuer != provider.Issuer && !ofTenant && !isGoogle(known.Issuer, provider.Issuer) {
			continue
		}
		known.LogoutAudiences = append(slices.Clone(known.LogoutAudiences), clientID)
		same := *known
		if ofTenant {
			same.Issuer, same.UserPrefix = provider.Issuer, known.UserPrefix+tenant+"|"
		}
		return c, same
	}
	provider.Audiences, provider.LogoutOnly = []string{clientID}, true
	c.Issuers = append(c.Issuers, provider)
	return c, provider
}

func (c *LoginConfig) setDefaults() {
	c.MaxLifetime = cmp.Or(c.MaxLifetime, defaultMaxLifetime)
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	if c.Now == nil {
		c.Now = time.Now
	}
}

// Validate returns all faults of the configuration at once.
func (c LoginConfig) Validate() error {
	var faults []error
	if c.MaxLifetime < 0 {
		faults = append(faults, fmt.Errorf("jwt-max-lifetime: %s is negative", duration.Format(c.MaxLifetime)))
	}
	for i, issuer := range c.Issuers {
		if err := issuer.validate(); err != nil {
			faults = append(faults, fmt.Errorf("jwt-issuer %q: %w", issuer.Issuer, err))
		}
		for _, other := range c.Issuers[:i] {
			if other.Issuer == issuer.Issuer {
				faults = append(faults, fmt.Errorf("jwt-issuer %q: configured twice", issuer.Issuer))
			}
			if strings.HasPrefix(issuer.UserPrefix, other.UserPrefix) || strings.HasPrefix(other.UserPrefix, issuer.UserPrefix) {
				faults = append(faults, fmt.Errorf("jwt-issuer %q and %q: each issuer needs a user prefix, and no prefix may begin with another", other.Issuer, issuer.Issuer))
			}
		}
	}
	return errors.Join(faults...)
}

func (i Issuer) validate() error {
	var faults []error
	if i.Issuer == "" || strings.ContainsAny(i.Issuer, " \t") {
		faults = append(faults, errors.New("must be the claim iss of login JWTs, without spaces"))
	}
	// Sessions store the issuer, so it must be within their limits. Otherwise every login would fail.
	if err := session.ValidAuth(session.Auth{Issuer: strings.Replace(i.Issuer, TenantPart, strings.Repeat("t", maxTenantBytes), 1)}); err != nil {
		faults = append(faults, err)
	}
	if err := session.ValidUserID(i.UserPrefix); err != nil {
		faults = append(faults, fmt.Errorf("user prefix: %w", err))
	}
	if len(i.Audiences) == 0 {
		faults = append(faults, errors.New("jwt-audience is missing: without it, tokens for other services would be accepted"))
	}
	if slices.Contains(i.Audiences, "") {
		faults = append(faults, errors.New("jwt-audience is empty"))
	}
	if slices.Contains(i.LogoutAudiences, "") {
		faults = append(faults, errors.New("jwt-logout-audience is empty"))
	}
	if i.JWKSURL != "" && i.JWKSFile != "" {
		faults = append(faults, errors.New("set only one of jwt-jwks-url and jwt-jwks-file"))
	}
	if err := i.validateTenant(); err != nil {
		faults = append(faults, err)
	}
	if i.JWKSFile == "" && i.Issuer != "" {
		address := i.JWKSURL
		if address == "" {
			address = i.defaultURL()
		}
		if err := validAddress(address); err != nil {
			faults = append(faults, err)
		}
	}
	return errors.Join(faults...)
}

// validateTenant checks that TenantPart, if used, is one complete segment of the issuer's path.
func (i Issuer) validateTenant() error {
	if !strings.ContainsAny(i.Issuer, "{}") {
		return nil
	}
	_, rest, _ := strings.Cut(i.Issuer, "://")
	parts := strings.Split(rest, "/")
	if strings.Count(i.Issuer, "{") != 1 || strings.Count(i.Issuer, "}") != 1 || !slices.Contains(parts[1:], TenantPart) {
		return fmt.Errorf("a pattern must contain %s exactly once, as a complete part of the path", TenantPart)
	}
	return nil
}

// documentBase returns the URL under which the issuer publishes its discovery document and its default key set.
func (i Issuer) documentBase() string {
	if i.Issuer == googleShortIssuer {
		return googleIssuer
	}
	return strings.TrimSuffix(strings.Replace(i.Issuer, TenantPart, anyTenant, 1), "/")
}

func (i Issuer) discoveryURL() string { return i.documentBase() + discoveryPath }

// defaultURL returns the address of the key set if neither the configuration nor a discovery document gives one.
func (i Issuer) defaultURL() string { return i.documentBase() + "/.well-known/jwks.json" }
