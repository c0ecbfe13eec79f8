package remote

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"strings"
	"sync/atomic"

	"github.com/holdfastdb/holdfast/cmd/internal/settings"
	"github.com/holdfastdb/holdfast/storage/textfile"
)

// ownNode is the node in whose container, or on whose machine, this command runs.
type ownNode struct {
	port  string
	leaf  *x509.Certificate
	roots *x509.CertPool // the system's, and leaf
}

// trusted is nil unless the own node has TLS.
var trusted atomic.Pointer[ownNode]

// TrustOwnNode makes all requests of this process trust the certificate of the node at the given port of this machine, because an
// image has no private CA. Verification stays on: on loopback, the node must show that certificate, whichever names it has.
func TrustOwnNode(port, certFile string) error {
	text, err := textfile.Read(certFile, 1<<20)
	if err != nil {
		return err
	}
	own := &ownNode{port: port}
	if own.roots, err = x509.SystemCertPool(); err != nil {
		own.roots = x509.NewCertPool()
	}
	for block, rest := pem.Decode(text); block != nil && own.leaf == nil; block, rest = pem.Decode(rest) {
		own.leaf, _ = x509.ParseCertificate(block.Bytes) // other blocks may come first
	}
	if own.leaf == nil {
		return fmt.Errorf("%s has no certificate", certFile)
	}
	own.roots.AddCert(own.leaf)
	trusted.Store(own)
	return nil
}

// isAt reports whether HOST:PORT is the own node's address on loopback.
func (n *ownNode) isAt(addr string) bool {
	host, port, err := net.SplitHostPort(addr)
	return n != nil && err == nil && port == n.port && settings.IsLoopback(host)
}

// tlsConfig returns how to verify the node at HOST:PORT.
func (n *ownNode) tlsConfig(addr string) *tls.Config {
	switch {
	case n == nil:
		return nil
	case !n.isAt(addr):
		return &tls.Config{RootCAs: n.roots} // the pods of a release share their certificate
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AddCert(n.leaf)
	if len(n.leaf.DNSNames) > 0 {
		config.ServerName = strings.Replace(n.leaf.DNSNames[0], "*", "any", 1)
	} else if len(n.leaf.IPAddresses) > 0 {
		config.ServerName = n.leaf.IPAddresses[0].String()
	}
	return config
}

// dialTLS opens the connections of AskClient and TransferClient to https:// addresses.
func dialTLS(ctx context.Context, network, addr string) (net.Conn, error) {
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: transferDial}, Config: trusted.Load().tlsConfig(addr)}
	return dialer.DialContext(ctx, network, addr)
}
