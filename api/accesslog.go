package api

import (
	"cmp"
	"context"
	"log/slog"
	"regexp"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/internal/request"
)

// secretText matches tokens, keys and JWTs, whole or truncated, that a caller has put into a path by mistake. It looks
// for their prefixes, and for 40 or more base64url characters in a row, which no path of this API has. A key from Render
// is in standard base64, so it may contain slashes.
var secretText = regexp.MustCompile(`(?i:hf[skorpb]_)(?:(?:[A-Za-z\d+/]|%2[BbFf]){43})?[^/]*|[\w-]{40,}(\.[\w-]*)*`)

// maxLoggedPath limits the length of a path in a log line.
const maxLoggedPath = 512

// maxFailuresLogged limits the failed requests that AccessLogErrors logs in a second. A node without a quorum fails all
// requests, and would fill its disk.
const maxFailuresLogged = 100

// writeAccessLog logs a completed call. If Config.AccessLog is AccessLogErrors, it skips health checks, all responses
// with a status below 500, and streams beyond the node's limit. It also drops the failures above
// maxFailuresLogged, and adds their number to its next line as "suppressed".
//
// Every request of operators, support staff, and backup jobs is also logged as "audit", except for successful
// reads of the cluster's state by the console, which repeats them every few seconds. The values of parameters and headers are
// never logged, because both may contain secrets.
func (s *Server) writeAccessLog(c *request.Call) {
	if (c.IsOperator() || c.IsSupport() || c.IsBackupJob()) && !polls(c) {
		s.log.LogAttrs(context.Background(), slog.LevelInfo, "audit", s.logAttributes(c)...)
	}
	if s.cfg.AccessLog != AccessLogAll {
		if c.Status < 500 || c.Route.Probe || c.NoRoom {
			return
		}
		if !s.failuresLogged.Allow() {
			s.failuresSuppressed.Add(1)
			return
		}
	}
	level, attributes := slog.LevelInfo, s.logAttributes(c)
	if c.Status >= 500 {
		level = slog.LevelError
	}
	if n := s.failuresSuppressed.Swap(0); n > 0 {
		attributes = append(attributes, slog.Int64("suppressed", n))
	}
	s.log.LogAttrs(context.Background(), level, "request", attributes...)
}

// polls reports whether this is a successful read of the cluster's state by the console.
func polls(c *request.Call) bool {
	return c.Staff != nil && c.Status < 400 && c.Route.NeedsOperator() && !c.Route.Writes && c.Route.Audit == nil
}

// logAttributes returns the attributes of the access log and of the audit log.
func (s *Server) logAttributes(c *request.Call) []slog.Attr {
	attributes := []slog.Attr{
		slog.String("method", loggable(c.Request.Method)),
		slog.String("path", loggable(c.Request.URL.Path)),
		slog.String("route", c.Route.Path),
		slog.Int("status", c.Status),
		slog.Int("bytes", c.Size),
		slog.Float64("duration_ms", float64(time.Since(c.Started).Microseconds())/1000),
		slog.String("client", loggable(cmp.Or(c.Client.IP, c.Address()))),
		slog.String("request_id", c.ID),
	}
	if c.Code != "" {
		attributes = append(attributes, slog.String("code", string(c.Code)))
	}
	if c.SentKey.Name != "" {
		attributes = append(attributes, slog.String("key", c.SentKey.Name))
	}
	if c.Staff != nil && c.Staff.Person != "" {
		attributes = append(attributes, slog.String("person", loggable(c.Staff.Person)))
	}
	if c.Status < 400 && c.Route.Writes && c.Route.NeedsOperator() {
		if names := c.IgnoredParameters(); names != "" {
			attributes = append(attributes, slog.String("ignored_parameters", loggable(names)))
		}
	}
	return attributes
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
