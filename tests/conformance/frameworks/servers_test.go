package frameworks

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"testing"

	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/internal/nodes"
)

func otherProcessSeesTheWrite(t *testing.T, s *shop) {
	second, _ := s.second()
	b, processes := s.loggedIn(t, newUser()), []*shop{s, second}
	for n := range 20 {
		b.patch("n", n).want(200)
		b.shop = processes[(n+1)%2]
		b.get("/me").wantData(fmt.Sprintf(`{"n":%d}`, n))
	}
}

func outage(t *testing.T, s *shop) {
	second, link := s.second()
	user := newUser()
	b := second.loggedIn(t, user)
	link.isDown.Store(true)
	defer link.isDown.Store(false)
	logout, login := b.inBackground("/logout", body{}), second.browser(t).inBackground("/login", body{"user": newUser()})
	for _, r := range []*response{b.get("/account"), logout(), login()} {
		if r.want(503).wantNoCookie(); s.cookie != "sessionid" && r.Header.Get("Retry-After") == "" {
			r.failf("want the header Retry-After")
		}
	}
	b.get("/static").want(200)
	link.isDown.Store(false)
	b.get("/account").wantUser(user)
}

func wrongKey(t *testing.T, s *shop) {
	b := s.loggedIn(t, newUser()).at(s.another(t, usualSettings(), "HOLDFAST_KEY=hfk_wrong"))
	for _, r := range []*response{b.get("/account"), b.post("/logout", nil)} {
		if r.wantNoCookie().StatusCode < 500 {
			r.failf("want a server error, because the user is still logged in")
		}
	}
}

func shutdownWithAnOpenStream(t *testing.T, s *shop) {
	own := s.another(t, usualSettings())
	keepsConnections := &http.Transport{}
	defer keepsConnections.CloseIdleConnections()
	request := own.loggedIn(t, newUser()).request(http.MethodGet, "/api/session?events", nil)
	stream := must.Get(keepsConnections.RoundTrip(request))(t)
	defer stream.Body.Close()
	must.Get(stream.Body.Read(make([]byte, 1)))(t)
	go func() { _, _ = io.Copy(io.Discard, stream.Body) }() // ends with the stream
	must.Do(t, own.Terminate())
	nodes.Await(t, "the shop to exit", func() error {
		if !own.HasEnded() {
			return errors.New("it still runs")
		}
		return nil
	})
}
