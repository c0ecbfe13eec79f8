package raftnet

import (
	"bytes"
	"io"
	"net"
	"testing"
	"time"
)

// A connection is accepted only if it begins with the id of this cluster, or with 0 if the
// dialer does not belong to a cluster yet.
func FuzzGreeting(f *testing.F) {
	f.Add([]byte("HFR1\x00\x00\x00\x00\x00\x00\x00\x05rest"))
	f.Add([]byte("HFR1\x00\x00\x00\x00\x00\x00\x00\x06rest"))
	f.Add([]byte("HFR2\x00\x00\x00\x00\x00\x00\x00\x05\x00\x00\x00\x00\x00\x00\x00\x09rest"))
	f.Add([]byte("HFR2\x00\x00\x00\x00\x00\x00\x00\x05\x00\x00\x00\x00\x00\x00\x00\x0arest"))
	f.Add([]byte("GET \x00\x00\x00\x00\x00\x00\x00\x05rest"))
	f.Fuzz(func(t *testing.T, b []byte) {
		s := &Connections{
			cluster: func() uint64 { return 5 }, foreign: func(string, uint64) {},
			joinIndex: 9, replaced: func(string, uint64) {},
		}
		near, far := net.Pipe()
		defer near.Close()
		go func() {
			_, _ = far.Write(b)
			_ = far.Close()
		}()
		c := &acceptedConn{Conn: near, stream: s}
		rest, err := io.ReadAll(c)
		if err != nil || len(b) == 0 {
			return
		}
		sent := b[:len(b)-len(rest)]
		for _, cluster := range []uint64{0, 5} {
			for _, joinIndex := range []uint64{0, 9} {
				if bytes.Equal(sent, appendPreamble(nil, cluster, joinIndex)) {
					return
				}
			}
		}
		t.Errorf("%q was let through as %q", b, rest)
	})
}

func TestPreamble_EncodingIsStable(t *testing.T) {
	for joinIndex, want := range map[uint64]string{
		0: "HFR1\x00\x00\x00\x00\x00\x00\x00\x05",
		9: "HFR2\x00\x00\x00\x00\x00\x00\x00\x05\x00\x00\x00\x00\x00\x00\x00\x09",
	} {
		if got := string(appendPreamble(nil, 5, joinIndex)); got != want {
			t.Errorf("join index %d: %q, want %q", joinIndex, got, want)
		}
	}
}

type listenerFunc func() error

func (listenerFunc) Accept() (net.Conn, error) { return nil, net.ErrClosed }
func (listenerFunc) Addr() net.Addr            { return nil }
func (f listenerFunc) Close() error            { return f() }

func TestConnections_CloseListenerFirst(t *testing.T) {
	near, far := net.Pipe()
	defer far.Close()
	inTime := false
	s := &Connections{cancel: func() {}, open: map[net.Conn]struct{}{near: {}}}
	s.listener = listenerFunc(func() error {
		inTime = near.SetDeadline(time.Time{}) == nil // fails if near is closed
		return nil
	})
	if err := s.Close(); err != nil || !inTime || near.SetDeadline(time.Time{}) == nil {
		t.Errorf("%v; open while the listener closed: %v", err, inTime)
	}
}
