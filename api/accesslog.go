package api

import (
	"context"
	"log/slog"
	"regexp"
	"strings"
	"time"
)

// secretText matches tokens, keys and JWTs, whole or truncated, that a caller has put into a path by mistake. It looks
// for their prefixes, and for 40 or more base64url characters in a row, which no path of this API has.
var secretText = regexp.MustCompile(`(?i:hf[skorp]_)[^/]*|[\w-]{40,}(\.[\w-]*)*`)

// maxLoggedPath limits the length of a path in a log line.
const maxLoggedPath = 512

// writeAccessLog logs an answered call. If Config.AccessLog is AccessLogErrors, it skips health checks and all answers
// with a status below 500. Every request of operators and support staff is also logged as "audit", except for successful
// reads of the cluster's state by the console, which repeats them every few seconds. The values of parameters and headers are
// never logged, because both may contain secrets.
func (s *Server) writeAccessLog(c *call) {
	if (c.operator || c.support) && !c.polls() {
		s.log.LogAttrs(context.Background(), slog.LevelInfo, "audit", s.logAttributes(c)...)
	}
	if !s.logAll && (c.status < 500 || c.route != nil && c.route.probe) {
		return
	}
	level := slog.LevelInfo
	if c.status >= 500 {
		level = slog.LevelError
	}
	s.log.LogAttrs(context.Background(), level, "request", s.logAttributes(c)...)
}

// polls reports whether this is a successful read of the cluster's state by the console.
func (c *call) polls() bool {
	return c.staff != nil && c.status < 400 && c.route.needsOperator() && !c.route.Writes && c.route.Audit == nil
}

// logAttributes returns the attributes of the access log and of the audit log.
func (s *Server) logAttributes(c *call) []slog.Attr {
	attributes := []slog.Attr{
		slog.String("method", loggable(c.r.Method)),
		slog.String("path", loggable(c.r.URL.Path)),
		slog.String("route", c.routeName()),
		slog.Int("status", c.status),
		slog.Int("bytes", c.size),
		slog.Float64("duration_ms", float64(time.Since(c.started).Microseconds())/1000),
		slog.String("client", loggable(c.clientIP())),
		slog.String("request_id", c.requestID),
	}
	if c.code != "" {
		attributes = append(attributes, slog.String("code", string(c.code)))
	}
	if c.keyName != "" {
		attributes = append(attributes, slog.String("key", c.keyName))
	}
	if c.staff != nil && c.staff.Person != "" {
		attributes = append(attributes, slog.String("person", loggable(c.staff.Person)))
	}
	if c.status < 400 && c.route != nil && c.route.Writes && c.route.needsOperator() {
		if names := c.ignoredParameters(); names != "" {
			attributes = append(attributes, slog.String("ignored_parameters", loggable(names)))
		}
	}
	return attributes
}

func (c *call) clientIP() string {
	if c.client.IP != "" {
		return c.client.IP
	}
	return c.s.proxies.clientIP(c.r)
}

// loggable makes text from a caller safe for every log format: it replaces control characters, line separators and
// tokens, and truncates long text.
func loggable(text string) string {
	text = secretText.ReplaceAllString(text, "***")
	if len(text) > maxLoggedPath {
		text = text[:maxLoggedPath] + "…"
	}
	return strings.Map(func(r rune) rune {
		if r < 0x20 || r >= 0x7f && r < 0xa0 || r == '\u2028' || r == '\u2029' || r >= 0x202a && r <= 0x202e || r >= 0x2066 && r <= 0x2069 {
			return '\uFFFD' // characters in the last two ranges change the direction of the text around them
		}
		return r
	}, strings.ToValidUTF8(text, "\uFFFD"))
}

// netHTTPLog receives the log of net/http. It lowers failed TLS handshakes to debug level, because any port scanner
// causes them.
type netHTTPLog struct{ slog.Handler }

func (h netHTTPLog) Handle(ctx context.Context, record slog.Record) error {
	if strings.HasPrefix(record.Message, "http: TLS handshake error") {
		record.Level = slog.LevelDebug
	}
	if !h.Enabled(ctx, record.Level) {
		return nil
	}
	line := slog.NewRecord(record.Time, record.Level, "http server", record.PC)
	line.AddAttrs(slog.String("detail", loggable(record.Message)))
	return h.Handler.Handle(ctx, line)
}
