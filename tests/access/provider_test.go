package access

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"sync"

	"github.com/golang-jwt/jwt/v5"

	"github.com/holdfastdb/holdfast/api/sso/devprovider"
)

// outages are the ways in which the provider can fail for everyone.
var outages = []string{"refuses", "hangs", "responds with 503"}

// provider is the identity provider of forward authentication.
type provider struct {
	*devprovider.Provider
	likeDex bool // it keeps one refresh token for each user, and responds to a removed user's with 500

	mu     sync.Mutex                                                // also protects Users
	outage string                                                    // one of outages, or ""
	hook   func(http.ResponseWriter, *http.Request) (responded bool) // runs first, unless it's nil
	owners map[string]string
	newest map[string]string
}

func (p *provider) change(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
}

func (p *provider) RoundTrip(r *http.Request) (*http.Response, error) {
	var outage string
	var hook func(http.ResponseWriter, *http.Request) bool
	p.change(func() { outage, hook = p.outage, p.hook })
	w := httptest.NewRecorder()
	switch outage {
	case "refuses":
		return nil, errors.New("connection refused")
	case "hangs":
		<-r.Context().Done()
		return nil, r.Context().Err()
	case "responds with 503":
		w.WriteHeader(http.StatusServiceUnavailable)
	default:
		if hook == nil || !hook(w, r) {
			p.change(func() { p.respond(w, r.Clone(r.Context())) })
		}
	}
	response := w.Result()
	response.Request = r
	return response, nil
}

func (p *provider) respond(w *httptest.ResponseRecorder, r *http.Request) {
	shown := r.PostFormValue("refresh_token")
	switch owner := p.owners[shown]; {
	case p.likeDex && shown != "" && p.newest[owner] != shown:
		w.WriteHeader(http.StatusBadRequest)
		return
	case p.likeDex && shown != "" && p.Users[owner] == nil:
		w.WriteHeader(http.StatusInternalServerError)
		return
	}
	p.ServeHTTP(w, r)
	var issued struct {
		Refresh string `json:"refresh_token"`
		ID      string `json:"id_token"`
	}
	var claims jwt.RegisteredClaims
	if json.Unmarshal(w.Body.Bytes(), &issued) == nil && issued.Refresh != "" {
		_, _, _ = jwt.NewParser().ParseUnverified(issued.ID, &claims) // the provider has just signed it
		p.owners[issued.Refresh], p.newest[claims.Subject] = claims.Subject, issued.Refresh
	}
}
