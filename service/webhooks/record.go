package webhooks

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/service/documents"
	"github.com/holdfastdb/holdfast/session"
)

// Each webhook has up to three documents. Only the node that gets an operator's request changes the configuration, and
// only the leader changes the progress. Both change the failed events.
const (
	configPrefix   = "webhooks/config/"
	progressPrefix = "webhooks/progress/"
	failedPrefix   = "webhooks/failed/"
)

// record is the stored configuration of a webhook.
type record struct {
	URL         string    `json:"url"`
	Events      []string  `json:"events"`
	TenantID    string    `json:"tenant_id,omitempty"`
	Description string    `json:"description,omitempty"`
	Enabled     bool      `json:"enabled"`
	Reason      string    `json:"reason,omitempty"` // why Holdfast has disabled the webhook
	CreatedAt   time.Time `json:"created_at"`
	// MovedAt is when the URL last changed.
	MovedAt time.Time `json:"moved_at,omitzero"`

	// Cluster is the cluster whose events are delivered. An archive can bring the webhook into another cluster; it is off
	// there until an operator enables it. Start is the last event before the first one that is delivered.
	Cluster uint64 `json:"cluster"`
	Start   string `json:"start"`

	Secret []byte `json:"secret"` // encrypted
	// Former is the previous secret, encrypted. Until FormerUntil, requests are signed with both.
	Former      []byte    `json:"former,omitempty"`
	FormerUntil time.Time `json:"former_until,omitzero"`
	// Older are the secrets before Former, the newest first.
	Older []formerSecret `json:"older,omitempty"`
	// Requests are those that created Secret, Former, and Older, in this order. A record may lack them.
	Requests []keyedRequest `json:"requests,omitempty"`
}

// urlSince returns when the webhook got its current URL.
func (h *record) urlSince() time.Time { return cmp.Or(h.MovedAt, h.CreatedAt) }

// formerSecret is a replaced secret, with which requests are signed until the given time.
type formerSecret struct {
	Secret []byte    `json:"secret"` // encrypted
	Until  time.Time `json:"until"`
}

// FormerSecrets is how many former secrets a webhook can have.
const FormerSecrets = 4

// formerSecrets returns the former secrets with which requests are signed now, the newest first.
func (h *record) formerSecrets(now time.Time) []formerSecret {
	all := append([]formerSecret{{h.Former, h.FormerUntil}}, h.Older...)
	return slices.DeleteFunc(all, func(f formerSecret) bool { return !now.Before(f.Until) })
}

// progress is how far the delivery of a webhook has come. Every event up to Position was delivered, except those of the
// people in Waiting from the given event on.
type progress struct {
	Cluster  uint64    `json:"cluster"` // the one in which the ids of events are valid
	Position string    `json:"position"`
	Current  time.Time `json:"current,omitzero"` // when there were no events after Position
	Missed   *gap      `json:"missed,omitempty"`
	// Waiting has the oldest event first. Release 0.21.0 uses only a user ID's first entry, and so does a worker with other keys.
	Waiting []waitingEvent `json:"waiting,omitempty"`
	// Grouping is the digest of the keys that told the people in Waiting apart. Release 0.21.0 drops it.
	Grouping string `json:"grouping,omitempty"`

	// URLSince identifies the URL at which the attempts were made. Release 0.21.0 drops it.
	URLSince    time.Time `json:"url_since,omitzero"`
	DownSince   time.Time `json:"down_since,omitzero"`
	Failures    int       `json:"failures,omitempty"` // requests that failed since DownSince
	Oldest      time.Time `json:"oldest,omitzero"`    // time of the oldest event that waits
	LastSuccess time.Time `json:"last_success,omitzero"`
	LastFailure time.Time `json:"last_failure,omitzero"`
	Problem     string    `json:"problem,omitempty"` // of the last failure
}

// continues reports whether this is the progress of the webhook since its start. Enabling a restored webhook moves the start.
func (p *progress) continues(hook *record) bool {
	return p.Cluster == hook.Cluster && compareEventIDs(p.Position, hook.Start) >= 0
}

// adaptTo removes what doesn't apply to the webhook as it is now: progress from before its start, and attempts at a former URL.
// So a new URL gets all waiting events at once, and each of them has another 24 hours.
func (p *progress) adaptTo(hook *record) {
	if !p.continues(hook) { // there is no progress yet, or it's from before a restore or a recovery
		*p = progress{Position: hook.Start, Current: hook.CreatedAt}
	}
	wasAtFormerURL := func(attempt time.Time) bool {
		if p.URLSince.IsZero() {
			return attempt.Before(hook.MovedAt)
		}
		return !p.URLSince.Equal(hook.urlSince()) // times can't tell: a worker notices a change late, and clocks differ
	}
	if wasAtFormerURL(p.LastSuccess) {
		p.LastSuccess = time.Time{}
	}
	if wasAtFormerURL(p.LastFailure) {
		p.LastFailure, p.Problem, p.DownSince, p.Failures = time.Time{}, "", time.Time{}, 0
		for i, waiting := range p.Waiting {
			p.Waiting[i] = waitingEvent{Event: waiting.Event}
		}
	}
}

// failing returns the number of people whose event has failed.
func (p *progress) failing() (people int) {
	for _, waiting := range p.Waiting {
		if waiting.Attempts > 0 {
			people++
		}
	}
	return people
}

// waitingEvent is the first event of a person that was not delivered yet.
type waitingEvent struct {
	Event    string    `json:"event"`
	Attempts int       `json:"attempts,omitempty"`
	Since    time.Time `json:"since,omitzero"` // first failure
	Next     time.Time `json:"next,omitzero"`  // next attempt
}

// failedEvents is the dead-letter list.
type failedEvents struct {
	Events []failedEvent `json:"events"`
	// RetryAt is when an operator asked to try everything again. The worker clears it once it has done so.
	RetryAt time.Time `json:"retry_at,omitzero"`
}

// failedEvent is an event that was given up. The event itself is in the event log.
type failedEvent struct {
	Event    string    `json:"event"`
	FailedAt time.Time `json:"failed_at"`
	Attempts int       `json:"attempts"`
	Problem  string    `json:"problem"`
	Again    bool      `json:"again,omitempty"` // an operator wants it to be delivered
}

// read returns the content of a document, and its revision.
func read[T any](ctx context.Context, from Documents, name string, at session.Consistency) (value T, revision uint64, err error) {
	d, err := from.Document(ctx, name, at)
	if err == nil {
		value, err = documents.Decode[T](d)
	}
	return value, d.Revision, err
}

func encode(value any) []byte {
	text, err := json.Marshal(value)
	if err != nil {
		panic("document of a webhook: " + err.Error()) // impossible: the types above can always be encoded
	}
	return text
}

// opened returns the secrets with which a request is signed now, the newest first.
func (h *record) opened(clusterKeys [][]byte, id string, now time.Time) ([]secret, error) {
	current, err := openSecret(clusterKeys, id, h.Secret)
	if err != nil {
		return nil, err
	}
	secrets := []secret{current}
	for _, f := range h.formerSecrets(now) {
		if former, err := openSecret(clusterKeys, id, f.Secret); err == nil {
			secrets = append(secrets, former)
		}
	}
	return secrets, nil
}

// stamp returns the time as documents store it.
func stamp(t time.Time) time.Time { return t.UTC().Truncate(time.Millisecond) }

// RestoredReason says why a webhook is off that a restore has brought back.
const RestoredReason = "it came back with a restore, and may have been deleted or changed since the backup: check its URL, enable it, and rotate its secret"

// Restored returns the value with which an archived document comes into a cluster that lacks it. A webhook comes back disabled
// and without its progress, so that it never receives the events from the time when it didn't exist.
func Restored(name string, value []byte) ([]byte, error) {
	switch {
	case strings.HasPrefix(name, progressPrefix), strings.HasPrefix(name, failedPrefix):
		return []byte("{}"), nil
	case strings.HasPrefix(name, configPrefix):
		var hook record
		if err := json.Unmarshal(value, &hook); err != nil {
			return nil, fmt.Errorf("document %s: %w", name, err)
		}
		hook.Enabled, hook.Cluster, hook.Reason = false, 0, RestoredReason
		return encode(hook), nil
	}
	return value, nil
}
