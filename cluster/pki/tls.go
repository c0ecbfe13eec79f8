package pki

import (
	"crypto/tls"
	"errors"
	"fmt"
)

// ServerTLS returns the configuration for connections that this node accepts. A handshake
// succeeds only with a node of this cluster that requests one of the given protocols
// (ALPN). Peer returns the id of that node.
func (a *Authority) ServerTLS(protocols ...string) *tls.Config {
	c := a.base(protocols)
	// The function VerifyConnection below verifies the certificate. crypto/tls itself would
	// use a fixed set of certificate authorities, but here the set changes when a cluster
	// key is added or removed.
	c.ClientAuth = tls.RequireAnyClientCert
	c.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		return a.leaf(a.now())
	}
	c.VerifyConnection = func(state tls.ConnectionState) error {
		if state.NegotiatedProtocol == "" {
			return errors.New("peer requested no protocol")
		}
		_, err := a.Peer(state)
		return err
	}
	return c
}

// ClientTLS returns the configuration for a connection that this node opens to the node
// with this id. The handshake fails if another node responds.
func (a *Authority) ClientTLS(id, protocol string) *tls.Config {
	c := a.base([]string{protocol})
	// This disables only the verification by crypto/tls, which needs a host name, and a
	// node's certificate has none. VerifyConnection verifies the certificate and the node
	// id instead.
	c.InsecureSkipVerify = true
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		return a.leaf(a.now())
	}
	c.VerifyConnection = func(state tls.ConnectionState) error {
		if state.NegotiatedProtocol != protocol {
			return fmt.Errorf("node %s does not serve %s", id, protocol)
		}
		found, err := a.Peer(state)
		if err != nil {
			return err
		}
		if found != id {
			return fmt.Errorf("node %s responded where node %s was expected", found, id)
		}
		return nil
	}
	return c
}

func (a *Authority) base(protocols []string) *tls.Config {
	return &tls.Config{
		Time:       a.now,
		MinVersion: tls.VersionTLS13,
		NextProtos: protocols,
		// A resumed TLS session would remain valid after the cluster key of its certificate
		// was removed.
		SessionTicketsDisabled: true,
		// With dynamic sizing, a connection begins with small records, and each record
		// costs a system call. Most writes here are whole frames, which should be sent at
		// once.
		DynamicRecordSizingDisabled: true,
	}
}
