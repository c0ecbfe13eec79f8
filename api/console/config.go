package console

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net/http"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/service/documents"
	"github.com/holdfastdb/holdfast/session"
)

// Config configures a Server.
type Config struct {
	// NodeID and Version are shown in the pages.
	NodeID, Version string
	// URL is the public address of the console, such as https://console.example.com. If it is empty, links have the host to
	// which the request for them was sent.
	URL string
	// TLS enables HTTPS. Without it, the console must listen on a loopback address only.
	TLS *tls.Config

	API API
	// Keys are the keys with which staff may log in; nil accepts none.
	Keys *auth.Keys
	// OpenID configures logins at the company's provider. Without an issuer there are none.
	OpenID OpenID

	Documents Documents
	Audit     AuditTrail
	// PendingFile is the path of a file for logins and logouts that wait for a majority of the nodes. It exists only while some
	// wait.
	PendingFile string
	// SealKeys returns secrets that all nodes of the cluster have. The first one encrypts, and all of them decrypt.
	SealKeys func() [][]byte
	// Cluster returns the id of the cluster, or 0 if the node has none yet.
	Cluster func() uint64
	// Now returns the time, which should differ little between the nodes.
	Now func() time.Time
	// ClientIP returns the address of the client that sent a request.
	ClientIP func(*http.Request) string
	Logger   *slog.Logger
}

// API serves the calls of the pages.
type API interface {
	// ServeStaff serves a request for a member of the staff. It ignores credentials in the request's headers.
	ServeStaff(http.ResponseWriter, *http.Request, auth.Staff)
}

// Documents stores small values in the cluster.
type Documents interface {
	documents.Store
	// LocalDocument returns this node's copy of a document, which may be out of date.
	LocalDocument(name string) (session.Document, error)
}

// AuditTrail records logins and logouts.
type AuditTrail interface {
	Audit(ctx context.Context, a session.AuditEntry) error
}

func (c *Config) validate() error {
	if c.API == nil || c.PendingFile == "" || c.Documents == nil || c.Audit == nil || c.SealKeys == nil || c.Cluster == nil || c.Now == nil || c.ClientIP == nil || c.Logger == nil {
		return errors.New("console: the configuration is incomplete")
	}
	if c.Keys == nil && c.OpenID.Issuer.Issuer == "" {
		return errors.New("console: nobody could log in without keys and without an OpenID provider")
	}
	return nil
}
