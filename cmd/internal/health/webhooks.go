package health

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/holdfastdb/holdfast/api/webhooks"
	"github.com/holdfastdb/holdfast/cmd/internal/output"
)

// webhooksFound reports the webhooks that deliver nothing, or not everything. It returns nothing if there are no webhooks.
func webhooksFound(all []webhooks.Webhook) []Finding {
	var found []Finding
	warn := func(remedy, format string, args ...any) {
		found = append(found, Warning("webhooks", remedy, format, args...))
	}
	for _, w := range all {
		if w.Status == nil {
			continue
		}
		id, problem := output.Printable(w.ID), cmp.Or(w.Status.LastProblem, "unknown")
		switch w.Status.State {
		case webhooks.StateOK:
			if w.Status.LastFailed() && w.Status.FailedEvents == 0 {
				warn("run holdfast webhooks test "+id+"; this warning ends once the receiver accepts an event", "the last delivery of %s failed: %s", id, problem)
			}
		case webhooks.StateDown:
			warn("repair the receiver, and run holdfast webhooks test "+id, "the receiver of %s is failing, and all its events are waiting: %s", id, problem)
		case webhooks.StateRetrying:
			if w.Status.WaitingUsers >= webhooks.MaxWaiting {
				warn("repair the receiver, and run holdfast webhooks redeliver "+id,
					"the receiver of %s rejects some events, and %d users are waiting, which is the limit, so new events of all users wait: %s", id, w.Status.WaitingUsers, problem)
				break
			}
			warn("read the receiver's log: after 24 hours, an event is given up", "the receiver of %s rejects some events: %s", id, problem)
		case webhooks.StateNoSecret:
			warn("run holdfast webhooks rotate-secret "+id, "%s delivers nothing: %s", id, problem)
		case webhooks.StateDisabled:
			if w.DisabledReason != "" {
				warn("run holdfast webhooks update "+id+" --enable, or delete it", "%s is disabled: %s", id, w.DisabledReason)
			}
		}
		if n := w.Status.FailedEvents; n > 0 {
			warn("run holdfast webhooks failed "+id+", repair the receiver, and run holdfast webhooks redeliver "+id, "%s gave up on %d %s", id, n, output.Plural(n, "event"))
		}
	}
	if found == nil && len(all) > 0 {
		found = append(found, Well("webhooks", "%s", countWebhooks(all)))
	}
	return found
}

// countWebhooks describes webhooks that have no problem. Only a delivery shows that one works.
func countWebhooks(all []webhooks.Webhook) string {
	var working, untried, disabled int
	for _, w := range all {
		switch {
		case w.Status == nil:
		case w.Status.Stopped():
			disabled++
		case w.Status.Untried():
			untried++
		default:
			working++
		}
	}
	var texts []string
	add := func(n int, one, several string) {
		if n == 1 {
			texts = append(texts, "1 webhook "+one)
		} else if n > 1 {
			texts = append(texts, fmt.Sprintf("%d webhooks %s", n, several))
		}
	}
	add(working, "works", "work")
	add(untried, "has sent no events yet", "have sent no events yet")
	add(disabled, "is disabled", "are disabled")
	return strings.Join(texts, ", ")
}
