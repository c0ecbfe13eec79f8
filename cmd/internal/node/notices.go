package node

import (
	"log/slog"
	"slices"
	"sync"
	"time"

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
type notices struct{ overwrite, proxy notice }

func newNotices() *notices {
	return &notices{
		overwrite: notice{
			subject: "writable-keys", text: "users have changed existing fields of their sessions' data that no list covers: %q",
			remedy: "if your backend trusts such a field, add it to --protected-keys; better, list the fields that users may write: " +
				"in writable_keys when a backend creates a session, and in --jwt-writable-keys for sessions from login JWTs",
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
	return found
}
