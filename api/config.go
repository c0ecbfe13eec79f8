package api

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfastdb/holdfast/api/budget"
	"github.com/holdfastdb/holdfast/api/forward"
	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/api/tokens"
	"github.com/holdfastdb/holdfast/service/figures"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/session/duration"
)

// Values of Config.AccessLog.
const (
	AccessLogErrors = "errors" // responses with status 500 or more
	AccessLogAll    = "all"    // every response; logging it takes as long as serving a read
)

const (
	defaultRequestTimeout = 5 * time.Second
	defaultIdleTimeout    = 2 * time.Minute
	defaultMaxConns       = 8192
)

// Parts of Config from an internal package.
type (
	CallConfig = request.Config
	Cookie     = request.Cookie
)

// Config configures a Server. Durations and counts of zero select the defaults.
type Config struct {
	CallConfig
	operator.Parts
	// Tokens signs short-lived JWTs for sessions; nil signs none.
	Tokens *tokens.Signer
	// ForwardAuth configures the routes under /auth/. They need Tokens.
	ForwardAuth forward.Config
	// LogoutWithoutSID extends a back-channel logout that names both sid and sub: it also ends the subject's sessions
	// that have no sid.
	LogoutWithoutSID bool
	// Policy holds the operator's session timeouts. A login may shorten them but not extend them.
	Policy session.Policy
	// Hosts ("name" or "name:port") are accepted in absolute-form request targets, in addition to the address of the
	// connection and localhost.
	Hosts []string

	// Requests counts the requests to /api/ for the figures; nil counts none.
	Requests *figures.Requests

	// ConsoleLinks makes links to the web console. If it is nil, the node has no console.
	ConsoleLinks ConsoleLinks

	// TLS enables HTTPS (HTTP/1.1 and HTTP/2).
	TLS *tls.Config
	// TLSOptional also accepts plain HTTP on the same port.
	TLSOptional bool
	// IdleTimeout limits the wait for the next request (default 2m).
	IdleTimeout time.Duration
	// MaxConns limits the open connections of one listener (default 8192). Further connections wait in the kernel's
	// queue.
	MaxConns int

	// AccessLog is AccessLogErrors (default) or AccessLogAll.
	AccessLog string
	// Metrics registers the HTTP metrics; nil does not publish them.
	Metrics prometheus.Registerer
	// Tracer creates a span for each request; nil disables tracing.
	Tracer Tracer
	// MetricsHandler serves GET /metrics. If it is nil, /metrics responds with 404.
	MetricsHandler http.Handler
	// MetricsOnAdmin serves /metrics through AdminHandler only.
	MetricsOnAdmin bool
}

// Validate returns all faults of the configuration at once.
func (c Config) Validate() error {
	var faults []error
	fault := func(format string, args ...any) { faults = append(faults, fmt.Errorf(format, args...)) }
	if !visibleASCII(c.NodeID) || len(c.NodeID) > 128 {
		fault("node-id %q: must be 1 to 128 visible ASCII characters", c.NodeID)
	}
	if c.RequestTimeout < 0 {
		fault("request-timeout: %s is negative", duration.Format(c.RequestTimeout))
	}
	if c.IdleTimeout < 0 {
		fault("http-idle-timeout: %s is negative", duration.Format(c.IdleTimeout))
	}
	if c.MaxConns < 0 {
		fault("max-conns: %d is negative", c.MaxConns)
	}
	if !(c.CreateRate >= 0) {
		fault("create-rate: must not be negative")
	}
	if !(c.BadTokenRate >= 0) {
		fault("bad-token-rate: must not be negative")
	}
	if !(c.RatePerAddress >= 0) || c.RateBurst < 0 {
		fault("rate-per-address: neither the rate nor the burst may be negative")
	}
	switch c.AccessLog {
	case "", AccessLogErrors, AccessLogAll:
	default:
		fault("access-log %q: must be %q or %q", c.AccessLog, AccessLogErrors, AccessLogAll)
	}
	for _, prefix := range c.TrustedProxies {
		if !prefix.IsValid() {
			fault("trusted-proxies: an entry is not an address range")
		}
	}
	if t := c.TLS; t != nil && len(t.Certificates) == 0 && t.GetCertificate == nil && t.GetConfigForClient == nil {
		fault("tls: no certificate is configured")
	}
	_, hosts := parseEach("hosts", c.Hosts, parseHost)
	_, trusted := parseEach("trusted-origins", c.TrustedOrigins, request.NormalizeOrigin)
	_, cors := parseEach("cors-origins", c.CORSOrigins, request.NormalizeOrigin)
	return errors.Join(append(faults, hosts, trusted, cors, c.Cookie.Validate(c.InsecureCookies))...)
}

// normalise converts hosts and origins to the form that clients send. Validate must have succeeded.
func (c *Config) normalise() {
	c.Hosts, _ = parseEach("", c.Hosts, parseHost)
	c.TrustedOrigins, _ = parseEach("", c.TrustedOrigins, request.NormalizeOrigin)
	c.CORSOrigins, _ = parseEach("", c.CORSOrigins, request.NormalizeOrigin)
}

func (c *Config) setDefaults() {
	if c.Budget == nil {
		c.Budget = budget.New()
	}
	c.RequestTimeout = cmp.Or(c.RequestTimeout, defaultRequestTimeout)
	c.HeaderTimeout = cmp.Or(c.HeaderTimeout, 5*time.Second)
	c.ReadTimeout = cmp.Or(c.ReadTimeout, 10*time.Second)
	// A slow body or the identity provider may take ten seconds before the work begins.
	c.WriteTimeout = cmp.Or(c.WriteTimeout, 10*time.Second+max(c.RequestTimeout, defaultRequestTimeout))
	c.IdleTimeout = cmp.Or(c.IdleTimeout, defaultIdleTimeout)
	c.MaxConns = cmp.Or(c.MaxConns, defaultMaxConns)
	c.AccessLog = cmp.Or(c.AccessLog, AccessLogErrors)
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	if c.Metrics == nil {
		c.Metrics = prometheus.NewRegistry()
	}
}

// visibleASCII reports whether a text is not empty and consists of visible ASCII characters without spaces.
func visibleASCII(text string) bool {
	return request.PrintableASCII(text) && !strings.Contains(text, " ")
}

// parseEach parses every entry of a list. It returns all errors, each with the setting's name and the entry.
func parseEach(setting string, entries []string, parse func(string) (string, error)) ([]string, error) {
	var faults []error
	parsed := make([]string, len(entries))
	for i, entry := range entries {
		var err error
		if parsed[i], err = parse(entry); err != nil {
			faults = append(faults, fmt.Errorf("%s %q: %w", setting, entry, err))
		}
	}
	return parsed, errors.Join(faults...)
}
