package redis_test

import (
	"context"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/api/redis"
	"github.com/holdfastdb/holdfast/api/redis/resp"
)

// FuzzCommands sends any bytes to an authenticated connection. Whatever they are, the server writes valid replies, and no
// command panics.
func FuzzCommands(f *testing.F) {
	for name, text := range conversations {
		if name != "connection" { // it has wrong passwords, which take a while
			f.Add(text)
		}
	}
	for _, stream := range streams {
		f.Add(stream)
	}
	f.Fuzz(func(t *testing.T, stream string) {
		if strings.Contains(strings.ToLower(stream), "auth") {
			t.Skip()
		}
		s, p := newServed(t, func(c *redis.Config) { c.Logger = slog.New(failing{t}) }), &pipes{accepted: make(chan net.Conn), closed: make(chan struct{})}
		ended := make(chan error, 1)
		go func() { ended <- s.Serve(p) }()
		client, server := net.Pipe()
		p.accepted <- server
		go func() { _, _ = io.WriteString(client, "AUTH "+password+"\r\n"+stream+"\r\nPING\r\n\r\nQUIT\r\n") }()
		_ = client.SetDeadline(time.Now().Add(5 * time.Second))
		for c := resp.NewClient(client, 64<<20); ; {
			if _, err := c.Receive(); err != nil {
				if _, malformed := err.(resp.ProtocolError); malformed {
					t.Error(err)
				}
				break
			}
		}
		client.Close()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_ = s.Shutdown(ctx)
		<-ended
	})
}

// failing is a log that fails the test.
type failing struct{ t *testing.T }

func (f failing) Enabled(context.Context, slog.Level) bool { return true }
func (f failing) Handle(_ context.Context, r slog.Record) error {
	r.Attrs(func(a slog.Attr) bool { f.t.Errorf("%s: %v", r.Message, a); return true })
	return nil
}
func (f failing) WithAttrs([]slog.Attr) slog.Handler { return f }
func (f failing) WithGroup(string) slog.Handler      { return f }
