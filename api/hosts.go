package api

import (
	"errors"
	"net"
	"net/http"
	"strings"

	"github.com/rs/cors"

	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/session"
)

// checkHost rejects a request whose target is in absolute form (`GET http://host/path`) and names another host. Such a
// request was meant for a proxy or for another server.
func (s *Server) checkHost(r *http.Request) error {
	named := strings.ToLower(r.URL.Host)
	name, port := request.SplitHost(named)
	for _, own := range s.cfg.Hosts {
		if own == named || own == name {
			return nil
		}
	}
	local, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	if ok {
		ip, ownPort := request.SplitHost(local.String())
		if (port == ownPort || port == "" && (ownPort == "80" || ownPort == "443")) && (name == ip || name == "localhost") {
			return nil
		}
	}
	return session.ErrMisdirectedRequest.With("the request's target names another host")
}

// parseHost returns "name" or "name:port" in the form that clients send.
func parseHost(text string) (string, error) {
	name, port := request.SplitHost(text)
	if port == "" {
		return request.ParseHostName(text)
	}
	if strings.Trim(port, "0123456789") != "" {
		return "", errors.New("must be name or name:port")
	}
	name, err := request.ParseHostName(name)
	if strings.Contains(name, ":") {
		name = "[" + name + "]"
	}
	return name + ":" + port, err
}

// corsMaxAge is how many seconds a browser may cache the response to a preflight request.
const corsMaxAge = 600

// withCORS responds to preflight requests and lets pages of the allowed origins read our headers. No origin is allowed by
// default, because in most applications the pages and the nodes have the same origin.
func withCORS(origins []string, next http.Handler) http.Handler {
	if len(origins) == 0 {
		return next
	}
	return cors.New(cors.Options{
		AllowedOrigins: origins,
		AllowedMethods: []string{http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete},
		AllowedHeaders: []string{
			request.HeaderAuth, request.HeaderContentType, request.HeaderIfMatch, request.HeaderIfNoneMatch, request.HeaderIdempotency,
			request.HeaderConsistency, request.HeaderIndex, request.HeaderTouch, request.HeaderLastEventID,
		},
		ExposedHeaders:   []string{request.HeaderETag, request.HeaderExpiresIn, request.HeaderIndex, request.HeaderNode, request.HeaderRequestID, request.HeaderRetryAfter},
		AllowCredentials: true,
		MaxAge:           corsMaxAge,
	}).Handler(next)
}
