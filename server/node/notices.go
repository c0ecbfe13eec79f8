package node

import (
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/api/redis"
	"github.com/holdfastdb/holdfast/server/health"
	"github.com/holdfastdb/holdfast/session"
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
	text            string // a format for the list of examples, unless the notice has none

	mu   sync.Mutex
	last map[string]time.Time // by example; a notice without examples uses the empty string
}

// notices holds one notice for each risk.
type notices struct {
	overwrite, unlisted, noList, proxy notice
	rejected                           rejections
}

func newNotices() *notices {
	return &notices{
		rejected: rejections{last: make(map[redis.Rejection]time.Time)},
		overwrite: notice{
			subject: "writable-keys",
			text:    "* lets users overwrite their session data, and they have done so for %q: that's fine for a cart, but not for a role or a plan",
			remedy:  "replace the * in --writable-keys or --jwt-writable-keys with the fields that users may write",
		},
		unlisted: notice{
			subject: "writable-keys",
			text:    "in the last 24 hours, it rejected users' writes to %q with 403 protected_key, because they aren't listed as writable",
			remedy: "if your own frontend writes these fields, add them to the list that applies: --writable-keys, --jwt-writable-keys, " +
				"or the writable_keys of new sessions; anybody can try a field, so never add a role or a plan: " +
				"put those in --protected-keys, which also ends this warning",
		},
		noList: notice{
			subject: "writable-keys",
			text:    "in the last 24 hours, it rejected users' writes or logins with 403 protected_key, because no fields are listed as writable",
			remedy: "set --writable-keys to the fields that your own frontend writes, which the 403 responses name, or to [] for none; " +
				"anybody can try a field, so never add a role or a plan",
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
			logProblem(log, n.finding([]string{example}))
		}
	}
}

// unlistedRecorder returns the function that records a write that a list of writable fields has rejected.
func (all *notices) unlistedRecorder(log *slog.Logger) func(*session.Unlisted) {
	named, unnamed := all.unlisted.recorder(log), all.noList.recorder(log)
	return func(u *session.Unlisted) {
		for _, field := range u.Fields {
			named(field)
		}
		if u.NoList {
			unnamed("")
		}
	}
}

func (n *notice) add(example string, now time.Time) (isNew bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.expire(now)
	_, known := n.last[example]
	if !known && len(n.last) >= maxExamples {
		return false
	}
	if n.last == nil {
		n.last = make(map[string]time.Time)
	}
	n.last[example] = now
	return !known
}

// expire forgets the examples that haven't recurred. The caller holds mu.
func (n *notice) expire(now time.Time) {
	maps.DeleteFunc(n.last, func(_ string, at time.Time) bool { return now.Sub(at) > noticeLife })
}

// finding is only a warning, because any user can cause a notice, and a failure would set off `holdfast check`.
func (n *notice) finding(examples []string) health.Finding {
	if !strings.Contains(n.text, "%q") {
		return health.Warning(n.subject, n.remedy, "%s", n.text)
	}
	return health.Warning(n.subject, n.remedy, n.text, examples)
}

func (all *notices) findings(now time.Time) (found []health.Finding) {
	for _, n := range []*notice{&all.overwrite, &all.unlisted, &all.noList, &all.proxy} {
		n.mu.Lock()
		n.expire(now)
		if len(n.last) > 0 {
			found = append(found, n.finding(slices.Sorted(maps.Keys(n.last))))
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
