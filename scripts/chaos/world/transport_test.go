package world

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
	"github.com/holdfastdb/holdfast/internal/testing/chaos/traffic"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// asked sends a request to a fake node that responds with the given status and body. It returns the converted result, and the
// responses that the transport did not expect.
func asked(t *testing.T, r traffic.Request, status int, body string) (a traffic.Response, odd []string) {
	t.Helper()
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}))
	defer node.Close()
	d := newTransport("hfk_x", []string{strings.TrimPrefix(node.URL, "http://")})
	a = d.Do(t.Context(), 0, r)
	return a, d.Unexpected()
}

func TestTransport_SeparatesRejectedFromUnknown(t *testing.T) {
	read := traffic.Request{Kind: history.Read, Token: "t"}
	for code, want := range map[string]history.Outcome{
		"session_invalid": history.Dead, "version_conflict": history.Conflict, "no_leader": history.Rejected, "outcome_unknown": history.Unknown,
	} {
		if a, odd := asked(t, read, 503, `{"code":"`+code+`"}`); a.Outcome != want || a.Detail != code || odd != nil {
			t.Errorf("%s: %+v, odd: %v", code, a, odd)
		}
	}
	for what, body := range map[string]string{"a fault of the node": `{"code":"internal"}`, "nonsense": `{"session":{}}`} {
		status := 500
		if what == "nonsense" {
			status = 200
		}
		if a, odd := asked(t, read, status, body); a.Outcome != history.Unknown || len(odd) != 1 {
			t.Errorf("%s: %+v, odd: %v", what, a, odd)
		}
	}
}

func TestTransport_MissingResponseIsUnknown(t *testing.T) {
	listener := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	var conns atomic.Int64
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			buf := make([]byte, 4<<10)
			_, _ = conn.Read(buf)
			if conns.Add(1) == 1 { // the first request gets no response, the second loses its connection
				defer conn.Close()
				continue
			}
			conn.Close()
		}
	}()
	d := newTransport("", []string{listener.Addr().String()})
	patch := traffic.Request{Kind: history.Patch, Token: "t", N: 1}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	for range 2 {
		if a := d.Do(ctx, 0, patch); a.Outcome != history.Unknown {
			t.Errorf("without an answer: %+v", a)
		}
		ctx = t.Context()
	}
	listener.Close()
	if a := d.Do(t.Context(), 0, patch); a.Outcome != history.Rejected {
		t.Errorf("where nobody listens: %+v", a)
	}
}

// Go's HTTP client repeats some requests. If the second attempt found no node, the transport would report that nothing was
// sent, although the first attempt may have been executed.
func TestTransport_NeverRetriesWrite(t *testing.T) {
	var requests atomic.Int64
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if requests.Add(1) > 1 {
			panic(http.ErrAbortHandler) // the kept connection breaks
		}
		w.WriteHeader(http.StatusNoContent)
	}))
	defer node.Close()
	d := newTransport("", []string{strings.TrimPrefix(node.URL, "http://")})
	write := traffic.Request{Kind: history.Delete, Item: "i", Once: "o"}
	for i, want := range []history.Outcome{history.OK, history.Unknown} {
		if a := d.Do(t.Context(), 0, write); a.Outcome != want || requests.Load() != int64(i+1) {
			t.Errorf("request %d: %+v after %d attempts", i+1, a, requests.Load())
		}
	}
}
