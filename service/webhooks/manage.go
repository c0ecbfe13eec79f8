package webhooks

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"math"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/holdfastdb/holdfast/service/documents"
	"github.com/holdfastdb/holdfast/session"
)

// secretOverlap is how long requests are signed with a former secret too, after the webhook got a new one.
const secretOverlap = 24 * time.Hour

// Settings are what an operator chooses. In an update, nil leaves a setting unchanged.
type Settings struct {
	URL         *string
	Events      *[]string // nil in a new webhook: all types
	TenantID    *string   // "": the events of all tenants
	Description *string
	Enabled     *bool
}

// Webhook describes a webhook to operators.
type Webhook struct {
	ID             string   `json:"id"`
	URL            string   `json:"url"`
	Events         []string `json:"events"`
	TenantID       *string  `json:"tenant_id"`
	Description    string   `json:"description"`
	Enabled        bool     `json:"enabled"`
	DisabledReason string   `json:"disabled_reason,omitempty"` // set if no operator has disabled it
	CreatedAt      string   `json:"created_at"`
	Secret         string   `json:"secret,omitempty"` // only in the response that makes it
	Status         *Status  `json:"status,omitempty"`
}

func timeText(t time.Time) string { return session.FromStd(t).String() }

func optionalTime(t time.Time) *string {
	if t.IsZero() {
		return nil
	}
	text := timeText(t)
	return &text
}

func describe(id string, hook *record) Webhook {
	w := Webhook{
		ID: id, URL: hook.URL, Events: hook.Events, Description: hook.Description, Enabled: hook.Enabled, DisabledReason: hook.Reason,
		CreatedAt: timeText(hook.CreatedAt),
	}
	if hook.TenantID != "" {
		w.TenantID = &hook.TenantID
	}
	return w
}

// foreignReason says why a webhook is off that this cluster got from an archive, or from the data of a cluster that had lost
// its majority.
const foreignReason = "it was created in another cluster, or before holdfast recover: enable it if this cluster should deliver to it"

// List returns all webhooks, the oldest first.
func (e *Engine) List(ctx context.Context) ([]Webhook, error) {
	stored, err := e.cfg.Documents.Documents(ctx, configPrefix, session.Consistency{Strong: true})
	if err != nil {
		return nil, err
	}
	all := make([]Webhook, 0, len(stored))
	for _, d := range stored {
		w, err := e.view(ctx, d)
		if err != nil {
			return nil, err
		}
		all = append(all, w)
	}
	slices.SortFunc(all, func(a, b Webhook) int { return cmp.Or(cmp.Compare(a.CreatedAt, b.CreatedAt), cmp.Compare(a.ID, b.ID)) })
	return all, nil
}

// Get returns one webhook.
func (e *Engine) Get(ctx context.Context, id string) (Webhook, error) {
	d, err := e.find(ctx, id)
	if err != nil {
		return Webhook{}, err
	}
	return e.view(ctx, d)
}

func (e *Engine) find(ctx context.Context, id string) (session.Document, error) {
	d, err := e.cfg.Documents.Document(ctx, configPrefix+id, session.Consistency{Strong: true})
	if err == nil && d.Revision == 0 {
		err = errUnknown
	}
	return d, err
}

// recordOf returns the stored configuration of a webhook.
func (e *Engine) recordOf(ctx context.Context, id string) (record, error) {
	d, err := e.find(ctx, id)
	if err != nil {
		return record{}, err
	}
	return documents.Decode[record](d)
}

var errUnknown = session.ErrNotFound.With("no webhook has this ID")

const idPrefix = "wh_"

// randomID returns 16 hex digits.
func randomID() string {
	raw := make([]byte, 8)
	rand.Read(raw) // never fails
	return hex.EncodeToString(raw)
}

// view describes a stored webhook and its deliveries.
func (e *Engine) view(ctx context.Context, d session.Document) (Webhook, error) {
	hook, err := documents.Decode[record](d)
	if err != nil {
		return Webhook{}, err
	}
	w := describe(strings.TrimPrefix(d.Name, configPrefix), &hook)
	if e.isForeign(&hook) {
		w.Enabled, w.DisabledReason = false, cmp.Or(hook.Reason, foreignReason)
	}
	w.Status, err = e.status(ctx, w.ID, &hook)
	return w, err
}

// isForeign reports whether a webhook came with a restore or a recovery, and wasn't enabled since. Enabling it discards its
// progress and its failed events.
func (e *Engine) isForeign(hook *record) bool { return hook.Cluster != e.cfg.Cluster() }

// Create adds a webhook. It gets the events from now on. idem is nil if the request has no Idempotency-Key.
func (e *Engine) Create(ctx context.Context, s Settings, idem *session.Idempotency) (Webhook, error) {
	if s.URL == nil {
		return Webhook{}, session.ErrInvalidRequest.With("the field url is missing")
	}
	if s.Events == nil {
		all := EventTypes()
		s.Events = &all
	}
	hook := record{Enabled: true, CreatedAt: stamp(time.Now())}
	if err := e.apply(&hook, s); err != nil {
		return Webhook{}, err
	}
	existing, err := e.cfg.Documents.Documents(ctx, configPrefix, session.Consistency{Strong: true})
	if err != nil {
		return Webhook{}, err
	}
	for _, d := range existing {
		if first, err := e.createdBy(d, idem); first.ID != "" || err != nil {
			return first, err
		}
	}
	if len(existing) >= MaxWebhooks {
		return Webhook{}, session.ErrChangeRefused.With("there are %d webhooks already, which is the limit: delete one first", len(existing))
	}
	e.startNow(&hook)
	id := newID(idem, existing)
	plain, err := e.giveSecret(&hook, id, idem)
	if err != nil {
		return Webhook{}, err
	}
	_, err = e.cfg.Documents.PutDocument(ctx, session.PutDocument{Name: configPrefix + id, Value: encode(hook)})
	if errors.Is(err, session.ErrVersionConflict) {
		return e.Create(ctx, s, idem) // an overlapping retry was faster
	}
	if err != nil {
		return Webhook{}, err
	}
	w := describe(id, &hook)
	w.Secret = plain.text()
	return w, nil
}

// startNow makes the webhook begin with the next event of this cluster.
func (e *Engine) startNow(hook *record) {
	hook.Cluster = e.cfg.Cluster()
	hook.Start = session.EventID{Index: e.cfg.Events.Index().Index, Ordinal: math.MaxUint32}.String()
}

func (e *Engine) giveSecret(hook *record, id string, idem *session.Idempotency) (secret, error) {
	keys := e.cfg.SealKeys()
	if len(keys) == 0 {
		return nil, errSealed
	}
	hook.noteRequest(idem)
	plain := newSecret()
	var err error
	hook.Secret, err = plain.seal(keys[0], id)
	return plain, err
}

// Update changes settings of a webhook.
func (e *Engine) Update(ctx context.Context, id string, s Settings) (Webhook, error) {
	_, err := e.change(ctx, id, func(hook *record) error {
		if s.Enabled != nil {
			hook.Reason = ""
			if *s.Enabled && e.isForeign(hook) {
				e.startNow(hook)
			}
		}
		return e.apply(hook, s)
	})
	if err != nil {
		return Webhook{}, err
	}
	return e.Get(ctx, id)
}

// RotateSecret gives the webhook a new secret. For a day, requests are signed with the old one too. Of the secrets before it,
// those that exceed FormerSecrets end now.
func (e *Engine) RotateSecret(ctx context.Context, id string, idem *session.Idempotency) (Webhook, error) {
	var plain secret
	hook, err := e.change(ctx, id, func(hook *record) (err error) {
		if plain, err = e.secretFor(hook, id, idem); plain != nil || err != nil {
			return err
		}
		now := time.Now()
		older := hook.formerSecrets(now)
		hook.Older = older[:min(len(older), FormerSecrets-1)]
		hook.Former, hook.FormerUntil = hook.Secret, stamp(now.Add(secretOverlap))
		plain, err = e.giveSecret(hook, id, idem)
		return err
	})
	if err != nil {
		return Webhook{}, err
	}
	w := describe(id, &hook)
	w.Secret = plain.text()
	return w, nil
}

// Delete removes a webhook. The leader stops within a second, and then deletes the rest of its data.
func (e *Engine) Delete(ctx context.Context, id string) error {
	d, err := e.find(ctx, id)
	if err != nil {
		return err
	}
	return documents.Delete(ctx, e.cfg.Documents, d.Name)
}

// change changes the stored configuration of a webhook.
func (e *Engine) change(ctx context.Context, id string, change func(*record) error) (record, error) {
	return documents.Update(ctx, e.cfg.Documents, session.PutDocument{Name: configPrefix + id}, func(hook *record) error {
		if hook.URL == "" { // there is no such document
			return errUnknown
		}
		return change(hook)
	})
}

// apply checks settings and puts them into a record.
func (e *Engine) apply(hook *record, s Settings) error {
	if s.URL != nil {
		if err := e.checkURL(*s.URL); err != nil {
			return err
		}
		if hook.URL != "" && hook.URL != *s.URL {
			hook.MovedAt = stamp(time.Now())
		}
		hook.URL = *s.URL
	}
	if s.Events != nil {
		events := slices.Clone(*s.Events)
		slices.Sort(events)
		if events = slices.Compact(events); len(events) == 0 {
			return session.ErrInvalidRequest.With("events is empty: it must contain some of %s", strings.Join(EventTypes(), ", "))
		}
		for _, kind := range events {
			if !slices.Contains(EventTypes(), kind) {
				return session.ErrInvalidRequest.With("unknown event type %q: the types are %s", clip(kind), strings.Join(EventTypes(), ", "))
			}
		}
		hook.Events = events
	}
	if s.TenantID != nil {
		if err := session.ValidTenantID(*s.TenantID); err != nil {
			return err
		}
		hook.TenantID = *s.TenantID
	}
	if s.Description != nil {
		text := *s.Description
		if len(text) > MaxDescriptionBytes || !utf8.ValidString(text) || strings.ContainsFunc(text, unicode.IsControl) {
			return session.ErrInvalidRequest.With("description must be one line of at most %d bytes", MaxDescriptionBytes)
		}
		hook.Description = text
	}
	if s.Enabled != nil {
		hook.Enabled = *s.Enabled
	}
	return nil
}

// endsInNumber reports whether the last label of a host name is a number. No domain has such a name, and some resolvers
// read it as an IPv4 address: 127.1, 2130706433 or 0x7f.1.
func endsInNumber(host string) bool {
	host = strings.TrimSuffix(host, ".")
	last := strings.ToLower(host[strings.LastIndexByte(host, '.')+1:])
	if digits, hex := strings.CutPrefix(last, "0x"); hex {
		return strings.Trim(digits, "0123456789abcdef") == ""
	}
	return last != "" && strings.Trim(last, "0123456789") == ""
}

// checkURL rejects URLs that can never work. The address behind a host name is checked at each connection.
func (e *Engine) checkURL(text string) error {
	invalid := session.ErrInvalidRequest
	if len(text) > MaxURLBytes {
		return invalid.With("url has %d bytes; the limit is %d", len(text), MaxURLBytes)
	}
	u, err := url.Parse(text)
	switch {
	case err != nil || u.Hostname() == "" || u.Opaque != "" || strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r == 0x7f }):
		return invalid.With("url must have the form https://host/path")
	case u.User != nil:
		return invalid.With("url must not contain a user name or a password: the receiver recognizes requests by their signature")
	case u.Fragment != "":
		return invalid.With("url must not contain a fragment (#…)")
	case u.Scheme == "http" && len(e.cfg.Allow) == 0, u.Scheme != "http" && u.Scheme != "https":
		return invalid.With("url must begin with https://; http:// is for the address ranges of --webhook-allow")
	}
	if port, err := strconv.ParseUint(u.Port(), 10, 16); u.Port() != "" && (err != nil || port == 0) {
		return invalid.With("url: the port must be a number from 1 to 65535, not %s", clip(u.Port()))
	}
	if address, err := netip.ParseAddr(u.Hostname()); err == nil {
		d := dialer{allowed: e.cfg.Allow, plain: u.Scheme == "http"}
		if err := d.check(address); err != nil {
			return invalid.With("url: %v", err)
		}
	} else if endsInNumber(u.Hostname()) {
		return invalid.With("url: %s is neither a host name nor a complete IP address, such as 192.0.2.1", clip(u.Hostname()))
	}
	return nil
}
