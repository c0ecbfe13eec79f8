package node

import (
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/api/redis"
	"github.com/holdfastdb/holdfast/cmd/internal/health"
)

const (
	// noticeLife is how long after the last such request a notice remains a finding.
	noticeLife = 24 * time.Hour
	// maxExamples limits the examples in a notice. Clients choose them, so they must not be able to fill the log.
	maxExamples = 8
)

// notice is a risk in the settings that only requests reveal. It becomes a finding, and each new example is logged.
type notice struct {
	subject, remedy string
	text            string // a format for the list of examples

	mu       sync.Mutex
	last     time.Time
	examples []string
}

// notices holds one notice for each risk.
type notices struct {
	overwrite, proxy notice
	rejected         rejections
}

func newNotices() *notices {
	return &notices{
		rejected: rejections{last: make(map[redis.Rejection]time.Time)},
		overwrite: notice{
			subject: "writable-keys",
			text:    "* lets users overwrite their session data, and they have done so for %q: that's fine for a cart, but not for a role or a plan",
			remedy:  "replace the * in --writable-keys or --jwt-writable-keys with the fields that users may write",
		},
		proxy: notice{
			subject: "trusted-proxies", text: "it ignores X-Forwarded-For and Forwarded from %q, so all clients behind such an address share its rate limits",
			remedy: "if the address is your load balancer, add it to --trusted-proxies; never add an address that you don't control, because it could then claim to be any client",
		},
	}
}

// recorder returns the function that records an example of the risk.
func (n *notice) recorder(log *slog.Logger) func(example string) {
	return func(example string) {
		if n.add(example, time.Now()) {
			logProblem(log, health.Warning(n.subject, n.remedy, n.text, []string{example}))
		}
	}
}

func (n *notice) add(example string, now time.Time) (isNew bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if now.Sub(n.last) > noticeLife {
		n.examples = nil
	}
	n.last = now
	if isNew = len(n.examples) < maxExamples && !slices.Contains(n.examples, example); isNew {
		n.examples = append(n.examples, example)
	}
	return isNew
}

func (all *notices) findings(now time.Time) (found []health.Finding) {
	for _, n := range []*notice{&all.overwrite, &all.proxy} {
		n.mu.Lock()
		if now.Sub(n.last) <= noticeLife {
			found = append(found, health.Warning(n.subject, n.remedy, n.text, n.examples))
		}
		n.mu.Unlock()
	}
	return append(found, all.rejected.findings(now)...)
}

// maxRejections limits the pairs of a command and an API key that a node remembers.
const maxRejections = 128

// rejections records what the Redis port has rejected. It logs each command once for each API key.
type rejections struct {
	mu   sync.Mutex
	last map[redis.Rejection]time.Time
}

func (r *rejections) add(log *slog.Logger, rejection redis.Rejection, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, known := r.last[rejection]; !known {
		maps.DeleteFunc(r.last, func(_ redis.Rejection, at time.Time) bool { return now.Sub(at) > noticeLife })
		if len(r.last) >= maxRejections {
			return
		}
		log.Warn("the Redis port rejected a command", "command", rejection.What, "key", rejection.Key, "remedy", rejection.Remedy)
	}
	r.last[rejection] = now
}

// findings returns one finding for the commands that have the same API key and remedy.
func (r *rejections) findings(now time.Time) (found []health.Finding) {
	r.mu.Lock()
	defer r.mu.Unlock()
	commands := make(map[redis.Rejection][]string)
	for rejection, at := range r.last {
		if group := (redis.Rejection{Key: rejection.Key, Remedy: rejection.Remedy}); now.Sub(at) <= noticeLife {
			commands[group] = append(commands[group], rejection.What)
		}
	}
	for group, names := range commands {
		slices.Sort(names)
		found = append(found, health.Warning("redis", group.Remedy, "in the last 24 hours, its Redis port rejected %s from the API key %s", strings.Join(names, ", "), group.Key))
	}
	slices.SortFunc(found, func(a, b health.Finding) int { return strings.Compare(a.Text, b.Text) })
	return found
}
