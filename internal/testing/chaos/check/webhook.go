package check

import (
	"fmt"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
)

// eventID identifies an event in the event stream and in the requests of a webhook.
type eventID struct {
	index   uint64
	ordinal uint32
}

// Undelivered returns the events that a reader of the event stream received, and that have not arrived at the webhook.
func Undelivered(h *history.History) (missing []history.Event) {
	arrived := make(map[eventID]bool, len(h.Deliveries))
	for _, d := range h.Deliveries {
		arrived[eventID{d.Index, d.Ordinal}] = true
	}
	for _, e := range h.Events {
		id := eventID{e.Index, e.Ordinal}
		if (e.Type == "created" || e.Type == "revoked") && !arrived[id] {
			missing, arrived[id] = append(missing, e), true
		}
	}
	return missing
}

// webhook checks I18: every event arrives at the webhook, and those of one user arrive in order. An event may arrive again
// after later ones, because a new leader repeats the last deliveries. So only the first arrival of each event counts.
func (r *run) webhook() (t tally) {
	if !r.Webhook {
		return t
	}
	for _, e := range Undelivered(r.History) {
		t.broken(fmt.Sprintf("the webhook never got event %s", text(e)))
	}
	seen, newest := make(map[eventID]bool), make(map[string]eventID)
	for _, d := range r.Deliveries {
		id := eventID{d.Index, d.Ordinal}
		if seen[id] {
			continue
		}
		seen[id] = true
		t.judged++
		last := newest[d.User]
		if d.User != "" && (id.index < last.index || id.index == last.index && id.ordinal < last.ordinal) {
			t.broken(fmt.Sprintf("the webhook got event %d-%d of %s after %d-%d", id.index, id.ordinal, d.User, last.index, last.ordinal))
			continue
		}
		newest[d.User] = id
	}
	return t
}
