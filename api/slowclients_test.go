package api_test

import (
	"errors"
	"io"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/api"
	. "github.com/holdfastdb/holdfast/api/internal/apitest"
)

// TestConn_SlowClientsAreDisconnected sends the beginning of a request, and then one more byte at a time. The timeouts must
// not start again with each byte.
func TestConn_SlowClientsAreDisconnected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const timeout, pause = 300 * time.Millisecond, 50 * time.Millisecond
		n := NewNodeInMemory(t, func(c *api.Config) { c.HeaderTimeout, c.ReadTimeout = timeout, timeout })
		create := "POST /api/sessions/create/ HTTP/1.1\r\nHost: x\r\n" + Bearer(n.Service) + "\r\nContent-Type: application/json\r\n"
		for name, c := range map[string]struct{ begin, rest string }{
			"nothing":                    {"", ""},
			"half a first line":          {"GET /li", ""},
			"half a header":              {"GET /livez HTTP/1.1\r\nHost: x\r\nX: ", ""},
			"half a body":                {create + "Content-Length: 100\r\n\r\n{", ""},
			"half a chunk":               {create + "Transfer-Encoding: chunked\r\n\r\n5\r\n{", ""},
			"a header, byte for byte":    {"GET /livez HTTP/1.1\r\nHost: x\r\nX: ", strings.Repeat("a", 100)},
			"a body, byte for byte":      {create + "Content-Length: 101\r\n\r\n{", strings.Repeat(" ", 100)},
			"a TLS hello to a HTTP port": {"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03", ""},
		} {
			connection := Must(n.Connect())
			defer connection.Close()
			began := time.Now()
			Must(io.WriteString(connection, c.begin))
			for range c.rest {
				_ = connection.SetReadDeadline(time.Now().Add(pause))
				if _, err := connection.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
					break
				}
				if _, err := connection.Write([]byte{c.rest[0]}); err != nil {
					break
				}
			}
			_ = connection.SetReadDeadline(time.Now().Add(2 * time.Second))
			if _, err := io.Copy(io.Discard, connection); errors.Is(err, os.ErrDeadlineExceeded) || time.Since(began) > 4*time.Second {
				t.Errorf("%s: the connection was open for %s: %v", name, time.Since(began), err)
			}
		}
	})
}
