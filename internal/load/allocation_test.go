package load

import (
	"bufio"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// endless is a connection that repeats one response. Each Read returns one complete response.
type endless struct{ wire string }

func (e endless) Read(p []byte) (int, error) { return copy(p, e.wire), nil }

func leanPair(t testing.TB) (*writer, *bufio.Reader) {
	tokens := &Tokens{}
	must.Do(t, tokens.Add(testToken(1)))
	w := &writer{
		options: &Options{Profile: Mixed}, tokens: tokens.snapshot(), samples: NewSamples(1, 0),
		rng: rand.New(rand.NewPCG(1, 2)),
	}
	wire := "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nEtag: \"1\"\r\nCache-Control: no-store\r\n" +
		"Holdfast-Index: 0123456789abcdef.123456\r\nHoldfast-Node: n1\r\nDate: Thu, 01 Jan 2026 00:00:00 GMT\r\n" +
		"Content-Length: 1000\r\n\r\n" + strings.Repeat("x", 1000)
	return w, bufio.NewReader(endless{wire})
}

func TestRequest_DoesNotAllocate(t *testing.T) {
	w, p := leanPair(t)
	var response response
	for _, k := range []kind{read, patch, create, logout} {
		w.request(k, "127.0.0.1:8081", 1, 0) // makes the buffers grow before the measurement
		if n := testing.AllocsPerRun(100, func() {
			w.request(k, "127.0.0.1:8081", 7, 0)
			if err := response.read(p); err != nil || response.status != 200 || len(response.body) != 1000 {
				t.Fatal(response, err)
			}
		}); n != 0 {
			t.Errorf("kind %d: %v allocations", k, n)
		}
	}
}
