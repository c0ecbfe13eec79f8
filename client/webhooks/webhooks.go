// Package webhooks receives the webhooks of a cluster. It checks their signatures, which are those of Standard Webhooks.
//
//	receiver, err := webhooks.New("") // reads HOLDFAST_WEBHOOK_SECRET
//	mux.Handle("POST /webhooks/holdfast", receiver.Handler(func(ctx context.Context, event *webhooks.Event) error {
//		return forget(ctx, event.SessionID)
//	}))
//
// A cluster delivers each event at least once, and the events of a user in order.
package webhooks

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	holdfast "github.com/holdfastdb/holdfast/client"
)

// The types of events. Later releases may add others.
const (
	TypeCreated    = "session.created"
	TypeRevoked    = "session.revoked"
	TypeExpired    = "session.expired"
	TypeSuspicious = "session.suspicious"
	TypeMissed     = "events.missed" // events were deleted before they could be delivered: read the sessions again
	TypeTest       = "webhook.test"
)

// maxBodyBytes is larger than any webhook of a cluster.
const maxBodyBytes = 64 << 10

// ErrInvalid means that a request is no webhook of the cluster: its signature is wrong or older than five minutes.
var ErrInvalid = errors.New("webhooks: the request is not a valid webhook")

// Event is the content of a webhook.
type Event struct {
	ID   string    // the same in each attempt to deliver the event
	Type string    // such as TypeRevoked
	Time time.Time // when it happened

	SessionID string // public id of the session, and the claim sid of its short tokens
	UserID    string // "" for an anonymous session
	TenantID  string
	Reason    string

	Impersonator *holdfast.Impersonator // the staff member who acts for the user, or nil
	Device       *holdfast.Device       // nil if it is unknown

	From, To string // for TypeMissed: the ids of the events between which some are missing
}

// Receiver checks the webhooks that are signed with one secret. It is safe for concurrent use.
type Receiver struct {
	verify func(body []byte, header http.Header) error // fmt can't print the secret inside a function
}

// New returns a receiver for the secret "whsec_…" that "holdfast webhooks create" has printed. Default:
// HOLDFAST_WEBHOOK_SECRET.
func New(secret string) (*Receiver, error) {
	secret = strings.Trim(cmp.Or(secret, os.Getenv("HOLDFAST_WEBHOOK_SECRET")), "\ufeff \t\r\n\"'")
	signed, err := standardwebhooks.NewWebhook(secret)
	if err != nil || !strings.HasPrefix(secret, "whsec_") { // the error may quote the secret
		return nil, errors.New("webhooks: set HOLDFAST_WEBHOOK_SECRET to the secret whsec_… of the webhook")
	}
	return &Receiver{signed.Verify}, nil
}

// Read checks the signature of a request and returns its event. It needs the body as it was sent. If the request is no
// webhook of the cluster, the error is ErrInvalid.
func (r *Receiver) Read(request *http.Request) (*Event, error) {
	body, err := io.ReadAll(io.LimitReader(request.Body, maxBodyBytes+1))
	if err != nil {
		return nil, fmt.Errorf("webhooks: read the request: %w", err)
	}
	if len(body) > maxBodyBytes {
		return nil, fmt.Errorf("%w: it is longer than %d bytes", ErrInvalid, maxBodyBytes)
	}
	if err := r.verify(body, request.Header); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	var read struct {
		Type      string
		Timestamp time.Time
		Data      struct {
			SessionID string `json:"session_id"`
			UserID    string `json:"user_id"`
			TenantID  string `json:"tenant_id"`
			Reason    string
			Act       *holdfast.Impersonator
			Device    *holdfast.Device
			From, To  string
		}
	}
	if err := json.Unmarshal(body, &read); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	d := read.Data
	return &Event{
		ID: request.Header.Get(standardwebhooks.HeaderWebhookID), Type: read.Type, Time: read.Timestamp,
		SessionID: d.SessionID, UserID: d.UserID, TenantID: d.TenantID, Reason: d.Reason, Impersonator: d.Act, Device: d.Device,
		From: d.From, To: d.To,
	}, nil
}

// Handler passes the event of each webhook to handle. If handle returns an error, the cluster delivers the event again
// later. It should return nil for types that it does not know.
func (r *Receiver) Handler(handle func(context.Context, *Event) error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		event, err := r.Read(request)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		if err := handle(request.Context(), event); err != nil {
			slog.ErrorContext(request.Context(), "a webhook was not handled", "type", event.Type, "id", event.ID, "error", err)
			http.Error(w, "The event was not handled. Deliver it again.", http.StatusInternalServerError)
			return
		}
		w.WriteHeader(http.StatusNoContent)
	})
}
