package console

import (
	"crypto/rand"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/httpconn"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestServe_LimitsHeaders(t *testing.T) {
	trusted := httptest.NewTLSServer(nil) // for its certificate and its client
	defer trusted.Close()
	for scheme, config := range map[string]*tls.Config{"http": nil, "https": {Certificates: trusted.TLS.Certificates}} {
		c := newCluster(t)
		c.key(auth.RoleOperator, "ada")
		n := c.node(func(cfg *Config) { cfg.TLS = config })
		ln := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
		served := make(chan error)
		go func() { served <- n.Serve(ln) }()
		for headers, want := range map[int]int{100: http.StatusOK, httpconn.MaxHeaders: http.StatusRequestHeaderFieldsTooLarge} {
			request := must.Get(http.NewRequestWithContext(t.Context(), "GET", scheme+"://"+ln.Addr().String()+"/login", nil))(t)
			request.Header["X"] = slices.Repeat([]string{"1"}, headers)
			response := must.Get(trusted.Client().Do(request))(t)
			if response.Body.Close(); response.StatusCode != want {
				t.Errorf("%s with %d headers: got %s", scheme, headers, response.Status)
			}
		}
		chunked := must.Get(trusted.Client().Post(scheme+"://"+ln.Addr().String()+"/login", "text/plain", io.LimitReader(rand.Reader, 1)))(t)
		if chunked.Body.Close(); !chunked.Close {
			t.Errorf("%s: the connection stays open after a chunked request, although nothing checks its next heads", scheme)
		}
		must.Do(t, n.Shutdown(t.Context()))
		must.Do(t, <-served)
	}
}
