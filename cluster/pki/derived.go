package pki

import (
	"bytes"
	"crypto"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"math/big"
	"net/url"
	"slices"
	"time"
)

const (
	// leafBackdate is how long before its creation a certificate becomes valid, so that
	// nodes whose clocks are behind accept it.
	leafBackdate = 24 * time.Hour
	leafLifetime = 30 * 24 * time.Hour
	// leafRenewal is the remaining lifetime at which a certificate is replaced.
	leafRenewal = 10 * 24 * time.Hour
)

// shown is what this node shows to other nodes.
type shown struct {
	cert *tls.Certificate
	own  *tls.Certificate // the operator's certificate in cert; nil if there is none
	// proof is the certificate in cert that is signed with the cluster key.
	proof *x509.Certificate
}

// issuer is the certificate authority that is derived from one cluster key.
type issuer struct {
	name   string
	cert   *x509.Certificate
	signer ed25519.PrivateKey
	pool   *x509.CertPool // contains only cert
}

// SetKeys replaces the valid keys. Handshakes that begin later accept only the new keys.
// The caller must then check the existing connections with Peer, and close those for which
// it returns an error.
func (a *Authority) SetKeys(keys []Key) error {
	if len(keys) == 0 {
		return errors.New("no cluster key")
	}
	issuers := make([]issuer, 0, len(keys))
	for _, key := range keys {
		i, err := newIssuer(key)
		if err != nil {
			return err
		}
		issuers = append(issuers, i)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.issuers) == 0 || a.issuers[0].name != issuers[0].name {
		a.current = shown{}
	}
	a.issuers = issuers
	return nil
}

// newIssuer returns the certificate authority that belongs to a key. Every node derives the
// same one. The authority's own certificate is never sent or stored, so it does not need to
// expire.
func newIssuer(key Key) (issuer, error) {
	signer := ed25519.NewKeyFromSeed(key.derive(purposeAuthority))
	name := key.Name()
	template := &x509.Certificate{
		SerialNumber:          big.NewInt(1),
		Subject:               pkix.Name{CommonName: "holdfast cluster " + name},
		NotBefore:             time.Unix(0, 0).UTC(),
		NotAfter:              time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC), // RFC 5280, 4.1.2.5
		BasicConstraintsValid: true,
		IsCA:                  true,
		MaxPathLenZero:        true,
		KeyUsage:              x509.KeyUsageCertSign,
	}
	raw, err := x509.CreateCertificate(rand.Reader, template, template, signer.Public(), signer)
	if err != nil {
		return issuer{}, fmt.Errorf("make the certificate authority of cluster %s: %w", name, err)
	}
	cert, err := x509.ParseCertificate(raw)
	if err != nil {
		return issuer{}, fmt.Errorf("make the certificate authority of cluster %s: %w", name, err)
	}
	pool := x509.NewCertPool()
	pool.AddCert(cert)
	return issuer{name: name, cert: cert, signer: signer, pool: pool}, nil
}

// leaf returns the certificate that this node shows to other nodes. It first signs a new one
// if the current one expires soon, is not valid yet because the clock was set back, or is not
// for the operator's present certificate.
func (a *Authority) leaf(now time.Time) (*tls.Certificate, error) {
	var own *tls.Certificate
	if a.own != nil {
		own = a.own.latest(now, lookInterval).cert
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	c := a.current
	if c.cert != nil && c.own == own && !now.Before(c.proof.NotBefore) && c.proof.NotAfter.Sub(now) >= leafRenewal {
		return c.cert, nil
	}
	fresh, err := a.issuers[0].issue(a.id, own, now)
	if err != nil {
		return nil, fmt.Errorf("make the certificate of node %s: %w", a.id, err)
	}
	a.current = fresh
	return fresh.cert, nil
}

// issue signs a certificate for the node with this id. Without an operator's certificate,
// its private key is new and never leaves this process. Otherwise it is for the public key
// of the operator's certificate, and is appended to that certificate's chain.
func (i issuer) issue(id string, own *tls.Certificate, now time.Time) (shown, error) {
	signer, err := keyOf(own)
	if err != nil {
		return shown{}, err
	}
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
	if err != nil {
		return shown{}, err
	}
	uri, err := url.Parse(NodeURI(i.name, id))
	if err != nil {
		return shown{}, err
	}
	template := &x509.Certificate{
		SerialNumber: serial.Add(serial, big.NewInt(1)),
		Subject:      pkix.Name{CommonName: "holdfast node " + id},
		URIs:         []*url.URL{uri},
		NotBefore:    now.Add(-leafBackdate),
		NotAfter:     now.Add(leafLifetime),
		KeyUsage:     x509.KeyUsageDigitalSignature,
		ExtKeyUsage:  []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	raw, err := x509.CreateCertificate(rand.Reader, template, i.cert, signer.Public(), i.signer)
	if err != nil {
		return shown{}, err
	}
	proof, err := x509.ParseCertificate(raw)
	if err != nil {
		return shown{}, err
	}
	cert := &tls.Certificate{Certificate: [][]byte{raw}, PrivateKey: signer, Leaf: proof}
	if own != nil {
		cert.Certificate = append(slices.Clone(own.Certificate), raw)
		cert.Leaf = own.Leaf
	}
	return shown{cert: cert, own: own, proof: proof}, nil
}

// keyOf returns the private key of a certificate, or a new one if the certificate is nil.
func keyOf(own *tls.Certificate) (crypto.Signer, error) {
	if own == nil {
		_, private, err := ed25519.GenerateKey(rand.Reader)
		return private, err
	}
	signer, ok := own.PrivateKey.(crypto.Signer)
	if !ok {
		return nil, fmt.Errorf("a private key of type %T cannot sign", own.PrivateKey)
	}
	return signer, nil
}

// verifyKey returns the id of the node that shows this chain. The chain must contain a
// certificate that is signed with a valid cluster key, for the public key with which the
// node has made the handshake. That is the first certificate or, if the first one is an
// operator's, the last.
func (a *Authority) verifyKey(chain []*x509.Certificate, now time.Time) (string, error) {
	c, last := chain[0], chain[len(chain)-1]
	if bytes.Equal(c.RawSubjectPublicKeyInfo, last.RawSubjectPublicKeyInfo) {
		c = last
	}
	cluster, id, err := nodeOf(c)
	if err != nil {
		return "", err
	}
	a.mu.Lock()
	issuers := a.issuers
	a.mu.Unlock()
	i := slices.IndexFunc(issuers, func(i issuer) bool { return i.name == cluster })
	if i < 0 {
		return "", fmt.Errorf("node %s is not trusted: certificate is of cluster %s", id, cluster)
	}
	if err := verify(c, issuers[i].pool, nil, now); err != nil {
		return "", fmt.Errorf("node %s is not trusted: %w", id, err)
	}
	return id, nil
}

// KeyNames returns the names of the valid keys, the signing key first. A name reveals
// nothing about its key.
func (a *Authority) KeyNames() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	names := make([]string, len(a.issuers))
	for i := range a.issuers {
		names[i] = a.issuers[i].name
	}
	return names
}
