package wire

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"syscall"
	"time"
)

// logRejection logs that this node has rejected an incoming connection.
func (m *Mux) logRejection(from net.Addr, err error) {
	m.c.Logger.Log(context.Background(), m.level(from.String(), err), "cluster connection refused",
		"from", from.String(), "error", explain(err))
}

// logDialFailure logs a failed handshake with a node that this one has dialled.
func (m *Mux) logDialFailure(id string, at net.Addr, err error) {
	m.c.Logger.Log(context.Background(), m.level(id, err), "no cluster connection",
		"node", id, "addr", at.String(), "error", explain(err))
}

// logFallback logs that a node does not respond at its first address, but at another one.
func (m *Mux) logFallback(id, first, used string, err error) {
	if !m.rejections.Allow(first, time.Now()) {
		return
	}
	if err == nil {
		err = context.DeadlineExceeded // it has not responded within fallbackAfter
	}
	m.c.Logger.Warn("a node does not respond at its advertised address, so its gossip address is used",
		"node", id, "advertised", first, "used", used, "reason", Reason(err), "do", "if this outlasts the name server's cache, repair the name server, or correct --advertise-addr on that node")
}

// level returns the log level for a failed handshake with a node, or with a client at an
// address. Repeated failures of the same one are logged at debug level. Broken connections
// always are, because programs that check whether the port is open cause them. Failures
// because a node starts, joins or stops are not logged as warnings either, because they
// occur at every restart.
func (m *Mux) level(other string, err error) slog.Level {
	if isBroken(err) {
		return slog.LevelDebug
	}
	if errors.Is(err, errNotOpen) || isNotOpenThere(err) {
		if m.startRejections.Allow(other, time.Now()) {
			return slog.LevelInfo
		}
		return slog.LevelDebug
	}
	if !m.rejections.Allow(other, time.Now()) {
		return slog.LevelDebug
	}
	return slog.LevelWarn
}

// errNotOpen means that another node requests a protocol that this node serves only
// while it is a member of the cluster.
var errNotOpen = errors.New("this node does not serve the protocol while it starts, joins or stops")

// isClosedFor reports whether a client requests only ProtocolRaft or ProtocolPeer, and this
// node currently serves none of the requested ones.
func isClosedFor(asked, served []string) bool {
	return len(asked) > 0 && !slices.ContainsFunc(asked, func(protocol string) bool {
		return protocol != ProtocolRaft && protocol != ProtocolPeer || slices.Contains(served, protocol)
	})
}

// isNotOpenThere reports whether a handshake failed because the other node serves none of
// the requested protocols.
func isNotOpenThere(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "remote error" && op.Err.Error() == noProtocol.Error()
}

// noProtocol is the TLS alert no_application_protocol, which a node sends if it serves none
// of the requested protocols.
const noProtocol = tls.AlertError(120)

// isBroken reports whether err means that a connection was closed or timed out during the
// handshake.
func isBroken(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET) ||
		errors.Is(err, net.ErrClosed) || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}

// explain adds the probable reason to the error if the other node ended the handshake with
// a TLS alert. The log of the other node has the details.
func explain(err error) error {
	if err == nil {
		return nil
	}
	if isNotOpenThere(err) {
		return fmt.Errorf("the other node does not serve the protocol while it starts, joins or stops: %w", err)
	}
	_, isAlert := errors.AsType[tls.AlertError](err)
	if op, ok := errors.AsType[*net.OpError](err); isAlert || ok && op.Op == "remote error" {
		return fmt.Errorf("the other node does not trust this node's certificate, possibly because it has another cluster key, or demands a certificate (--cluster-ca-only): %w", err)
	}
	return err
}
