package webhooks

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/service/documents"
	"github.com/holdfastdb/holdfast/session"
)

// A retry gets the stored response of its first attempt, but only once that attempt has finished. So a webhook also remembers
// which requests created its secrets. Overlapping attempts write the same document, and the loser returns the winner's secret.

// overlapLimit is how long after a request another one with its Idempotency-Key counts as overlapping. It allows for clock skew.
const overlapLimit = time.Hour

// keyedRequest identifies a request by the hashes of session.Idempotency. It's zero if the request had no Idempotency-Key.
type keyedRequest struct {
	Scope []byte    `json:"scope,omitempty"`
	Body  []byte    `json:"body,omitempty"`
	At    time.Time `json:"at,omitzero"`
}

// noteRequest records the request that creates the next secret.
func (h *record) noteRequest(idem *session.Idempotency) {
	var r keyedRequest
	if idem != nil {
		r = keyedRequest{Scope: idem.Scope[:], Body: idem.Body[:], At: stamp(time.Now())}
	}
	h.Requests = append([]keyedRequest{r}, h.Requests[:min(len(h.Requests), 1+len(h.Older))]...)
}

// secretFor returns the secret that an earlier attempt of the request has created, or nil.
func (e *Engine) secretFor(hook *record, id string, idem *session.Idempotency) (secret, error) {
	secrets := append([]formerSecret{{Secret: hook.Secret}}, hook.formerSecrets(time.Now())...)
	i := slices.IndexFunc(hook.Requests, func(r keyedRequest) bool {
		return idem != nil && bytes.Equal(r.Scope, idem.Scope[:]) && time.Since(r.At) < overlapLimit
	})
	switch {
	case i < 0 || i >= len(secrets):
		return nil, nil
	case !bytes.Equal(hook.Requests[i].Body, idem.Body[:]):
		return nil, session.ErrIdempotencyConflict
	}
	return openSecret(e.cfg.SealKeys(), id, secrets[i].Secret)
}

// createdBy returns a stored webhook with its secret if an earlier attempt of the request has created it, and otherwise zero.
func (e *Engine) createdBy(d session.Document, idem *session.Idempotency) (Webhook, error) {
	hook, err := documents.Decode[record](d)
	if err != nil {
		return Webhook{}, err
	}
	w := describe(strings.TrimPrefix(d.Name, configPrefix), &hook)
	plain, err := e.secretFor(&hook, w.ID, idem)
	if plain == nil {
		return Webhook{}, err
	}
	w.Secret = plain.text()
	return w, nil
}

// newID returns an unused ID, which is the same for all attempts of a request.
func newID(idem *session.Idempotency, existing []session.Document) string {
	if idem == nil {
		return idPrefix + randomID()
	}
	for hash := sha256.Sum256(idem.Scope[:]); ; hash = sha256.Sum256(hash[:]) {
		id := idPrefix + hex.EncodeToString(hash[:8])
		if !slices.ContainsFunc(existing, func(d session.Document) bool { return d.Name == configPrefix+id }) {
			return id
		}
	}
}
