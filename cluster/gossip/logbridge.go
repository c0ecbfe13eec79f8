package gossip

import (
	"context"
	"log"
	"log/slog"
	"strings"
	"time"

	"golang.org/x/time/rate"

	"github.com/holdfastdb/holdfast/cluster/hostwarn"
)

// warnBurst is how many warnings may follow each other. After that, there may be one more every
// warnPause. There is a limit because anybody who reaches the gossip port can cause warnings.
const (
	warnBurst = 20
	warnPause = 3 * time.Second
)

// bridge passes memberlist's log to slog. memberlist's errors and warnings are logged as
// warnings, but only as many as the limit allows. Everything else is logged as a debug
// message. The bridge needs no lock, because log.Logger calls Write once at a time.
type bridge struct {
	to         *slog.Logger
	warnings   *rate.Limiter
	suppressed int // how many warnings were not logged since the last one that was
	otherKeys  hostwarn.Hosts
}

// isOtherKey reports whether a log line or an error of memberlist says that a message was
// encrypted with an unknown key. memberlist has no error value for this, so isOtherKey
// searches for the text of the message.
func isOtherKey(text string) bool {
	return strings.Contains(text, "no installed keys could decrypt the message")
}

// isPortCheck reports whether a log line is about a connection that was closed before it brought anything. Load balancers and
// monitoring open such connections every few seconds.
func isPortCheck(text string) bool {
	return strings.Contains(text, `discarding stream with unacceptable label ""`) ||
		strings.Contains(text, "stream label header") && strings.Contains(text, "connection reset by peer")
}

func newBridge(to *slog.Logger) *log.Logger {
	return log.New(&bridge{to: to, warnings: rate.NewLimiter(rate.Every(warnPause), warnBurst)}, "", 0)
}

func (b *bridge) Write(line []byte) (int, error) {
	text := strings.TrimSpace(string(line))
	level := slog.LevelDebug
	if tag, rest, ok := strings.Cut(text, "] "); ok && strings.HasPrefix(tag, "[") {
		text = rest
		if tag == "[ERR" || tag == "[ERROR" || tag == "[WARN" {
			level = slog.LevelWarn
		}
	}
	text = strings.TrimPrefix(text, "memberlist: ")
	if strings.Contains(text, "over TCP but UDP probes failed") {
		text += ": open the gossip port for UDP in the firewalls between the nodes"
	}
	if isOtherKey(text) {
		_, from, _ := strings.Cut(text, "from=")
		b.logOtherKey(from)
		return len(line), nil
	}
	if isPortCheck(text) {
		level = slog.LevelDebug
	}
	attrs := []any{"text", text}
	switch {
	case level != slog.LevelWarn:
	case !b.warnings.Allow():
		level = slog.LevelDebug
		b.suppressed++
	case b.suppressed > 0:
		attrs = append(attrs, "suppressed", b.suppressed)
		b.suppressed = 0
	}
	b.to.Log(context.Background(), level, "gossip", attrs...)
	return len(line), nil
}

// logOtherKey logs that a message from the given address was encrypted with an unknown key.
func (b *bridge) logOtherKey(from string) {
	level := slog.LevelDebug
	if b.otherKeys.Allow(from, time.Now()) {
		level = slog.LevelWarn
	}
	b.to.Log(context.Background(), level, "gossip refused", "from", from,
		"error", "the sender has another cluster key")
}
