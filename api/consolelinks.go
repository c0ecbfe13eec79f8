package api

import (
	"context"
	"net/http"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/session"
)

// ConsoleLinks returns a link to the web console that logs one browser in with the rights of a key. The argument "host" is
// the host to which the request for it was sent.
type ConsoleLinks func(ctx context.Context, key auth.Key, host string) (url string, expiresAt time.Time, err error)

// createConsoleLink serves POST /login/links/. The web console serves the same call on its own address.
func (s *Server) createConsoleLink(c *request.Call) error {
	if s.cfg.ConsoleLinks == nil {
		return session.ErrNotFound.With("this node has no web console: start it with --console-addr")
	}
	url, expiresAt, err := s.cfg.ConsoleLinks(c.Ctx, *c.Caller.Key, c.Request.Host)
	if err != nil {
		return err
	}
	return c.RespondJSON(http.StatusCreated, struct {
		URL       string    `json:"url"`
		ExpiresAt time.Time `json:"expires_at"`
	}{url, expiresAt})
}
