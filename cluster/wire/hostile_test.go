package wire

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/cluster/pki"
	"github.com/holdfastdb/holdfast/cluster/testlog"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestMux_DropsGarbage(t *testing.T) {
	m, l, d, key := target(t, silent)
	for _, junk := range []string{
		"\x00", "GET / HTTP/1.1\r\n\r\n", strings.Repeat("\xff", 100_000), "HFPR\x00\x01\x00\x00\x00\x80\x00\x00",
		"\x16\x03\x01\x00\x05\x01\x00\x00\x01\x00", "",
	} {
		conn := rawDial(t, m)
		_, _ = io.WriteString(conn, junk)
		_ = conn.(*net.TCPConn).CloseWrite()
		if got, err := io.ReadAll(conn); len(got) > 64 || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%d bytes were answered, %v", len(got), err)
		}
	}
	stillServes(t, m, l, d, key)
}

func TestMux_CutsOffSlowHandshake(t *testing.T) {
	m, l, d, key := target(t, silent)
	silent, dripping := rawDial(t, m), rawDial(t, m)
	must.Get(dripping.Write([]byte("\x16\x03\x01\x02\x00")))(t)
	for _, conn := range []net.Conn{silent, dripping} {
		if _, err := io.Copy(io.Discard, conn); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Error("still open")
		}
	}
	stillServes(t, m, l, d, key)
}

func TestMux_IdleHandshakesBlockNoNode(t *testing.T) {
	var log testlog.Log
	m, l, d, key := target(t, logged(&log))
	for range 2 * maxHandshakes {
		rawDial(t, m)
	}
	until(t, "the oldest are ended before their time is over", func() bool {
		return log.Count("refused", net.ErrClosed.Error()) > 0
	})
	m.mu.Lock()
	running := len(m.handshaking)
	m.mu.Unlock()
	if running > maxHandshakes {
		t.Errorf("%d handshakes are running", running)
	}
	stillServes(t, m, l, d, key)
}

func TestServer_InvalidFrameClosesConnection(t *testing.T) {
	key := pki.NewKey()
	d := new(directory)
	b := newMux(t, "b", d, newAuthority(t, "b", key), silent)
	serve(t, b, func(context.Context, string, uint8, []byte) []byte { return nil })
	a := newMux(t, "a", d, newAuthority(t, "a", key), silent)
	for _, junk := range [][]byte{
		frame{kind: kindRequest, body: make([]byte, maxBody+1)}.appendHeader(nil),
		bytes.Repeat([]byte{0xff}, headerSize),
		make([]byte, headerSize),
		frame{kind: kindResponse, id: 1}.appendHeader(nil),
		frame{kind: 9, id: 1}.appendHeader(nil),
	} {
		conn := must.Get(a.Dial(within(t), "b", ProtocolPeer))(t)
		must.Do(t, readGreeting(conn))
		must.Get(conn.Write(junk))(t)
		if _, err := io.Copy(io.Discard, conn); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Error("still open")
		}
		_ = conn.Close()
	}
}
