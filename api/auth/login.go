package auth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/session/duration"
)

// MaxJWTBytes limits the length of a login JWT. A JWT of Microsoft Entra can name 200 groups, which takes 11 KiB.
const MaxJWTBytes = 16 << 10

// Login is the content of a verified login JWT.
type Login struct {
	UserID   string // the issuer's UserPrefix, the tenant (if the issuer has several tenants) and the claim sub
	TenantID string // value of the claim Issuer.TenantClaim; may be empty
	Issuer   string
	Subject  string
	SID      string    // session id at the provider, for back-channel logout; may be empty
	IssuedAt time.Time // whole seconds; see issueTime
	AuthTime time.Time // when the user authenticated, or zero if that is unknown
	// Since is the earliest time in the token: IssuedAt, or a time at which the user authenticated. A logout rejects logins from
	// before it by this time, because a refresh token gives an old login new tokens, with a new iat.
	Since time.Time

	Level   string // claim acr; may be empty
	Methods string // claim amr, as session.Auth.Methods; may be empty
}

// Logins verifies login JWTs. It is safe for concurrent use.
type Logins struct {
	cfg     LoginConfig
	issuers []*trustedIssuer // in the order of the configuration
	parser  *jwt.Parser
	limit   int // of the bytes in a token
	client  *http.Client
	stop    context.CancelFunc
}

type trustedIssuer struct {
	Issuer
	source *keySource
	// Each of these logs that tokens lack a claim.
	withoutTime, withoutTenant sync.Once
}

// tokenIssuer is the issuer that a token names.
type tokenIssuer struct {
	*trustedIssuer
	name   string // issuer as stored in sessions
	tenant string // the tenant in the name; "" if the configured issuer has no TenantPart
}

// OpenLogins checks the configuration and reads the key sets from files. All other key sets are downloaded when the
// first login needs them, so that a node can start while an issuer is unavailable.
func OpenLogins(cfg LoginConfig) (*Logins, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.setDefaults()
	life, stop := context.WithCancel(context.Background())
	l := &Logins{cfg: cfg, client: newKeysClient(cfg.InternalURLs), stop: stop, limit: MaxJWTBytes}
	if cfg.Transport != nil {
		l.client.Transport = cfg.Transport
	}
	l.parser = jwt.NewParser(
		jwt.WithValidMethods(allAlgorithms),
		jwt.WithStrictDecoding(), jwt.WithJSONNumber(), jwt.WithoutClaimsValidation(),
	)
	for _, issuer := range cfg.Issuers {
		trusted := &trustedIssuer{Issuer: issuer, source: newKeySource(life, issuer, fetcher{l.client, fetchTimeout, cfg.InternalURLs}, cfg.Logger)}
		if issuer.OmitsAuthTime() && !issuer.LogoutOnly {
			trusted.warnWithoutTime(cfg.Logger)
		}
		if issuer.JWKSFile == "" {
			trusted.source.running.Go(trusted.source.refresh)
		}
		l.issuers = append(l.issuers, trusted)
	}
	if err := l.Reload(); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// Reload reads the key sets from files again. After an error the old keys remain valid.
func (l *Logins) Reload() error {
	var faults []error
	for _, issuer := range l.issuers {
		faults = append(faults, issuer.source.reload())
	}
	return errors.Join(faults...)
}

// Close aborts running downloads and waits for their goroutines.
func (l *Logins) Close() error {
	l.stop()
	for _, issuer := range l.issuers {
		issuer.source.mu.Lock()
		issuer.source.closed = true
		issuer.source.mu.Unlock()
		issuer.source.running.Wait()
	}
	l.client.CloseIdleConnections()
	return nil
}

// Verify checks a login JWT as RFC 8725 requires: its size, algorithm, signature, issuer, audience and times. If the
// token is invalid, it returns session.ErrLoginInvalid with the reason. If the issuer has signed it, the Login then has the
// UserID and TenantID. If the token's key is unknown and may be in the next download, Verify returns session.ErrStaleNode,
// because the token may be valid.
func (l *Logins) Verify(ctx context.Context, text string) (Login, error) {
	issuer, claims, err := l.verifyToken(ctx, text, "jwt", "at+jwt")
	if err != nil {
		return Login{}, err
	}
	return l.login(issuer, claims)
}

// verifyToken checks a token's size, type and signature, but not its claims. The caller passes the accepted values of the
// header typ, in lower case.
func (l *Logins) verifyToken(ctx context.Context, text string, types ...string) (*tokenIssuer, jwt.MapClaims, error) {
	if len(text) > l.limit {
		return nil, nil, invalid("the token has %d bytes, but the limit is %d", len(text), l.limit)
	}
	if strings.Count(text, ".") != 2 {
		return nil, nil, invalid("the token is not a signed JWT, which has three parts separated by dots")
	}
	var issuer *tokenIssuer
	find := func(token *jwt.Token) (any, error) {
		var err error
		if issuer, err = l.issuerOf(token, types); err != nil {
			return nil, err
		}
		return issuer.key(ctx, token)
	}
	token, err := l.parser.Parse(text, find)
	if errors.Is(err, jwt.ErrTokenSignatureInvalid) && issuer != nil && issuer.source.renew(ctx) {
		token, err = l.parser.Parse(text, find)
	}
	if err != nil {
		return nil, nil, verificationError(err)
	}
	return issuer, token.Claims.(jwt.MapClaims), nil
}

// verificationError converts an error of the JWT library to a session error. It keeps only details that help the
// caller.
func verificationError(err error) error {
	if errors.Is(err, ErrDownloadLimit) {
		return err
	}
	if own, ok := errors.AsType[*session.Error](err); ok {
		return own
	}
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return session.ErrStaleNode.With("the issuer's keys could not be downloaded in time")
	}
	switch {
	case errors.Is(err, jwt.ErrTokenMalformed):
		return invalid("the token is malformed")
	case errors.Is(err, jwt.ErrTokenSignatureInvalid):
		return invalid("the signature is invalid, or its algorithm is not accepted")
	}
	return invalid("the token cannot be verified: its algorithm must match its key, and be one of %s", strings.Join(allAlgorithms, ", "))
}

// issuerOf checks the header and returns the issuer that the token names. The signature is not verified yet.
func (l *Logins) issuerOf(token *jwt.Token, types []string) (*tokenIssuer, error) {
	if _, there := token.Header["crit"]; there {
		return nil, invalid("the header crit names unsupported extensions")
	}
	if !hasType(token.Header, types) {
		return nil, invalid("the header typ is not allowed for this call")
	}
	claims := token.Claims.(jwt.MapClaims)
	name, _ := claims["iss"].(string)
	for _, issuer := range l.issuers {
		if issuer.Issuer.Issuer == name && !strings.Contains(name, TenantPart) {
			return &tokenIssuer{issuer, name, ""}, nil
		}
	}
	for _, issuer := range l.issuers {
		if isGoogle(name, issuer.Issuer.Issuer) {
			return &tokenIssuer{issuer, issuer.Issuer.Issuer, ""}, nil
		}
		if tenant, ok := tenantIn(issuer.Issuer.Issuer, name); ok {
			if named, there := claims["tid"]; there && named != tenant {
				return nil, invalid("the claims iss and tid name different tenants")
			}
			return &tokenIssuer{issuer, name, tenant}, nil
		}
	}
	return nil, invalid("this node does not trust the issuer")
}

// key returns the issuer's keys that may verify the token.
func (i *tokenIssuer) key(ctx context.Context, token *jwt.Token) (any, error) {
	kid := ""
	if named, there := token.Header["kid"]; there {
		var ok bool
		if kid, ok = named.(string); !ok || kid == "" || len(kid) > maxKidBytes {
			return nil, invalid("the header kid must be a string of 1 to %d bytes", maxKidBytes)
		}
	}
	algorithm := token.Method.Alg()
	set, err := i.source.lookup(ctx, kid, algorithm)
	if err != nil {
		return nil, err
	}
	named := set.named(kid, algorithm)
	switch {
	case set.unusable != nil:
		return nil, session.ErrStaleNode.With("the issuer's key set has no usable key: run holdfast doctor on the node")
	case named == nil && kid == "":
		return nil, invalid("the token has no kid, and the issuer has several keys for its algorithm, or none")
	case named == nil:
		return nil, invalid("the issuer has no key with the token's kid")
	}
	var keys jwt.VerificationKeySet
	for _, key := range named {
		if slices.Contains(key.algorithms, algorithm) && key.mayVerify(i.name) {
			keys.Keys = append(keys.Keys, key.key)
		}
	}
	if len(keys.Keys) == 0 {
		return nil, invalid("the token cannot be verified: the key is for another algorithm or another tenant")
	}
	return keys, nil
}

// login checks the claims of a token whose signature is valid, and returns its content. If it rejects the token, it still returns
// the UserID and TenantID, so that the rejection appears in the right person's history.
func (l *Logins) login(issuer *tokenIssuer, claims jwt.MapClaims) (Login, error) {
	if issuer.LogoutOnly {
		return Login{}, invalid("this node does not accept login JWTs of the issuer: add it to --jwt-issuer")
	}
	login, err := issuer.login(claims)
	if err != nil {
		return Login{}, err
	}
	if err = l.checkLogin(issuer, claims); err == nil {
		err = l.describe(&login, issuer, claims)
	}
	if err != nil {
		rejected := Login{UserID: login.UserID}
		if issuer.TenantClaim != "" {
			rejected.TenantID, _ = tenantClaim(claims, issuer.TenantClaim) // an invalid claim names no tenant
		}
		return rejected, err
	}
	return login, nil
}

// login returns a Login with only the fields that name the user.
func (i *tokenIssuer) login(claims jwt.MapClaims) (Login, error) {
	subject, err := textClaim(claims, "sub", session.MaxSubjectBytes)
	if err != nil || subject == "" {
		return Login{}, invalid("the claim sub must be a string of 1 to %d bytes without control characters", session.MaxSubjectBytes)
	}
	user, err := i.userID(subject)
	return Login{UserID: user, Issuer: i.name, Subject: subject}, err
}

// checkLogin checks the audience, the kind, and the times of a login JWT.
func (l *Logins) checkLogin(issuer *tokenIssuer, claims jwt.MapClaims) error {
	issued, expires, err := l.checkAccess(claims, issuer.Audiences)
	switch {
	case err != nil:
		return err
	case issuer.RejectMachines && isMachine(claims):
		return invalid("the subject of the token is a client application, but only people may log in")
	case expires.Sub(issued) > l.cfg.MaxLifetime:
		return invalid("the time between iat and exp exceeds the limit of %s", duration.Format(l.cfg.MaxLifetime))
	}
	return nil
}

// checkAccess checks that a token grants access to one of the audiences now, and returns the times in iat and exp.
func (l *Logins) checkAccess(claims jwt.MapClaims, audiences []string) (issued, expires time.Time, err error) {
	if !isForClient(claims, audiences) {
		if err := checkAudience(claims, audiences); err != nil {
			return issued, expires, err
		}
	}
	if _, there := claims["events"]; there {
		return issued, expires, invalid("a token with the claim events is not a login")
	}
	issued, expires, err = l.checkTimes(claims)
	if err == nil && expires.IsZero() {
		err = invalid("the claim exp is missing")
	}
	return issued, expires, err
}

// describe sets the fields of a login that say when and how the user logged in.
func (l *Logins) describe(login *Login, issuer *tokenIssuer, claims jwt.MapClaims) error {
	issued, err := issueTime(claims, l.cfg.Now())
	if err != nil {
		return err
	}
	login.IssuedAt = issued.Truncate(time.Second)
	login.Since = login.IssuedAt
	if login.SID, err = textClaim(claims, "sid", session.MaxSIDBytes); err != nil {
		return err
	}
	if issuer.TenantClaim != "" {
		if login.TenantID, err = tenantClaim(claims, issuer.TenantClaim); err != nil {
			return err
		}
		if login.TenantID == "" {
			issuer.warnWithoutTenant(l.cfg.Logger)
		}
	}
	login.readAuthentication(claims, &issuer.Issuer)
	if login.AuthTime.IsZero() { // iat is no substitute, because a refresh token renews it without a password
		issuer.warnWithoutTime(l.cfg.Logger)
	}
	return nil
}

func (i *trustedIssuer) warnWithoutTenant(log *slog.Logger) {
	i.withoutTenant.Do(func() {
		log.Warn("a JWT of this issuer lacks the claim of --jwt-tenant-claim: its session has no tenant, so no tenant's logout ends it",
			"until", "restart", "issuer", i.Issuer.Issuer, "claim", i.TenantClaim,
			"do", "if every user has a tenant, correct the flag, or make the provider put the claim into the token")
	})
}

// warnWithoutTime is called for a token that does not say when the user authenticated. Some providers leave the time only out of
// tokens that they issue for a refresh token.
func (i *trustedIssuer) warnWithoutTime(log *slog.Logger) {
	i.withoutTime.Do(func() {
		log.Warn("login JWTs of this issuer do not say when users authenticated: they fail checks for a recent login, "+
			"and a refreshed one undoes a log out everywhere",
			"until", "restart", "issuer", i.Issuer.Issuer, "claim", cmp.Or(i.AuthTimeClaim, "auth_time"),
			"do", "add the claim, also to refreshed tokens, or set --jwt-auth-time-claim, as docs/logins.md describes")
	})
}

// userID returns the user id for a subject. It includes the tenant, because different tenants may use the same subject.
func (i *tokenIssuer) userID(subject string) (string, error) {
	user := i.UserPrefix + subject
	if i.tenant != "" {
		user = i.UserPrefix + i.tenant + "|" + subject
	}
	if len(user) > session.MaxUserIDBytes {
		return "", invalid("the user id from the claim sub exceeds the limit of %d bytes", session.MaxUserIDBytes)
	}
	return user, nil
}

func invalid(format string, args ...any) error {
	return session.ErrLoginInvalid.With("%s", fmt.Sprintf(format, args...))
}
