package remote

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"slices"
	"sync/atomic"

	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/storage/textfile/pemfile"
)

// ownNode is the node in whose container, or on whose machine, this command runs.
type ownNode struct {
	port, certFile string
	leaves         []*x509.Certificate // in certFile when the command started
}

// trusted is nil unless the own node has TLS.
var trusted atomic.Pointer[ownNode]

// TrustOwnNode makes all requests of this process trust the certificate of the node at the given port of this machine, because an
// image has no private CA. Verification stays on: on loopback, the node must show that certificate, whichever names it has.
func TrustOwnNode(port, certFile string) error {
	leaves, err := pemfile.LoadLeaves(certFile)
	if err != nil {
		return err
	}
	trusted.Store(&ownNode{port: port, certFile: certFile, leaves: leaves})
	return nil
}

// isAt reports whether HOST:PORT is the own node's address on loopback.
func (n *ownNode) isAt(addr string) bool {
	host, port, err := net.SplitHostPort(addr)
	return n != nil && err == nil && port == n.port && settings.IsLoopback(host)
}

// tlsConfig returns how to verify the node at HOST:PORT.
func (n *ownNode) tlsConfig(addr string) *tls.Config {
	if n == nil {
		return nil
	}
	renewed, _ := pemfile.LoadLeaves(n.certFile) // a command may run for longer than a certificate is in use
	leaves := slices.Concat(n.leaves, renewed)
	if n.isAt(addr) {
		return &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(state tls.ConnectionState) error {
			return verifyPinned(state.PeerCertificates[0], leaves)
		}}
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	for _, leaf := range leaves {
		roots.AddCert(leaf) // the pods of a release share their certificate
	}
	return &tls.Config{RootCAs: roots}
}

// verifyPinned returns an error unless shown is one of the pinned certificates, and valid now.
func verifyPinned(shown *x509.Certificate, pinned []*x509.Certificate) error {
	roots := x509.NewCertPool()
	if slices.ContainsFunc(pinned, shown.Equal) {
		roots.AddCert(shown)
	}
	if _, err := shown.Verify(x509.VerifyOptions{Roots: roots}); err != nil {
		return &tls.CertificateVerificationError{UnverifiedCertificates: []*x509.Certificate{shown}, Err: err}
	}
	return nil
}

// dialTLS opens the connections of AskClient and TransferClient to https:// addresses.
func dialTLS(ctx context.Context, network, addr string) (net.Conn, error) {
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: transferDial}, Config: trusted.Load().tlsConfig(addr)}
	return dialer.DialContext(ctx, network, addr)
}
