package httpconn

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/api/optionaltls"
)

// tlsListener completes the TLS handshake before net/http sees a connection. net/http serves HTTP/2 connections
// directly. HTTP/1 connections are wrapped in Conn, which rejects malformed heads as it does without TLS.
//
//	accept ─▶ handshake (own goroutine, with a timeout) ─▶ HTTP/2: *tls.Conn
//	                                                    └▶ HTTP/1: *Conn around *tls.Conn
type tlsListener struct {
	*Listener
	config   *tls.Config
	optional bool // plain HTTP is accepted, too
	timeout  time.Duration
	log      *slog.Logger

	ready  chan net.Conn
	failed chan error
	ctx    context.Context
	cancel context.CancelFunc

	running     sync.WaitGroup // acceptLoop and all handshakes
	handshaking sync.WaitGroup // all handshakes
}

// TLS returns the listener for HTTPS. The configuration must come from WithALPN. A handshake may take as long as the
// timeout. If optional is set, the listener also accepts plain HTTP.
func (l *Listener) TLS(config *tls.Config, optional bool, timeout time.Duration, log *slog.Logger) net.Listener {
	h := &tlsListener{
		Listener: l, config: config, optional: optional, timeout: timeout, log: log,
		ready: make(chan net.Conn), failed: make(chan error),
	}
	h.ctx, h.cancel = context.WithCancel(context.Background())
	h.running.Go(h.acceptLoop)
	return h
}

// WithALPN returns a configuration that offers HTTP/2 and HTTP/1.1, as net/http does by default.
func WithALPN(config *tls.Config) *tls.Config {
	config = config.Clone()
	for _, protocol := range []string{"h2", "http/1.1"} {
		if !slices.Contains(config.NextProtos, protocol) {
			config.NextProtos = append(config.NextProtos, protocol)
		}
	}
	return config
}

func (h *tlsListener) acceptLoop() {
	for {
		raw, err := h.accept()
		if err == nil {
			h.handshaking.Add(1)
			h.running.Go(func() {
				defer h.handshaking.Done()
				h.handshake(raw)
			})
			continue
		}
		if errors.Is(err, net.ErrClosed) {
			h.handshaking.Wait() // after the error, net/http closes this listener, which would abort open handshakes
		}
		select {
		case h.failed <- err: // blocks until net/http calls Accept again, which it delays after an error
		case <-h.ctx.Done():
			return
		}
	}
}

// handshake passes a connection to net/http once its TLS handshake is complete. If the handshake fails, it closes the
// connection without a response. Only a client that sent plain HTTP gets an error response.
func (h *tlsListener) handshake(raw *countedConn) {
	ctx, cancel := context.WithTimeout(h.ctx, h.timeout)
	defer cancel()
	stream := net.Conn(raw)
	if h.optional {
		stop := context.AfterFunc(ctx, func() { raw.Close() })
		peeked, isTLS, err := optionaltls.Peek(raw)
		switch {
		case !stop() || err != nil:
			raw.Close()
			return
		case !isTLS:
			h.pass(&Conn{stream: peeked, counted: raw, reject: h.reject}, raw)
			return
		}
		stream = peeked
	}
	secure := tls.Server(stream, h.config)
	if err := secure.HandshakeContext(ctx); err != nil {
		if plain, ok := errors.AsType[tls.RecordHeaderError](err); ok && plain.Conn != nil && looksLikeHTTP(plain.RecordHeader) {
			_ = plain.Conn.SetWriteDeadline(time.Now().Add(lingerTime))
			_, _ = plain.Conn.Write(h.reject(PlainOnTLSPort))
		}
		h.log.Debug("tls handshake failed", "peer", raw.RemoteAddr().String(), "error", err)
		raw.Close()
		return
	}
	var out net.Conn = secure
	if secure.ConnectionState().NegotiatedProtocol != "h2" {
		out = secureConn{&Conn{stream: secure, counted: raw, reject: h.reject}}
	}
	h.pass(out, raw)
}

// secureConn is a Conn inside TLS. net/http sets Request.TLS only if a connection has the method ConnectionState.
type secureConn struct{ *Conn }

func (c secureConn) ConnectionState() tls.ConnectionState {
	return c.stream.(*tls.Conn).ConnectionState()
}

// pass hands a connection to net/http.
func (h *tlsListener) pass(out net.Conn, raw *countedConn) {
	select {
	case h.ready <- out:
	case <-h.ctx.Done():
		raw.Close()
	}
}

// looksLikeHTTP reports whether the first bytes of a connection are a plain HTTP request.
func looksLikeHTTP(head [5]byte) bool {
	for _, method := range []string{"GET /", "HEAD ", "POST ", "PUT /", "OPTIO", "PATCH", "DELET"} {
		if strings.EqualFold(string(head[:]), method) {
			return true
		}
	}
	return false
}

func (h *tlsListener) Accept() (net.Conn, error) {
	select {
	case c := <-h.ready:
		return c, nil
	case err := <-h.failed:
		return nil, err
	case <-h.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Close aborts open handshakes and waits for their goroutines.
func (h *tlsListener) Close() error {
	h.cancel()
	err := h.Listener.Close()
	h.running.Wait()
	return err
}
