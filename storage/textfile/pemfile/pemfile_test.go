package pemfile

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/storage/textfile/textfiletest"
)

// made is a certificate with its private key.
type made struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// issue returns a certificate that the given issuer has signed, or a self-signed one if
// issuer is nil.
func issue(t *testing.T, name string, issuer *made) *made {
	t.Helper()
	key := must.Get(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))(t)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: time.Unix(0, 0), NotAfter: time.Unix(1<<32, 0),
	}
	parent, signer := template, key
	if issuer != nil {
		parent, signer = issuer.cert, issuer.key
	}
	der := must.Get(x509.CreateCertificate(rand.Reader, template, parent, key.Public(), signer))(t)
	cert := must.Get(x509.ParseCertificate(der))(t)
	return &made{cert, key}
}

func (m *made) certPEM() string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: m.cert.Raw}))
}

func (m *made) keyPEM(t *testing.T) string {
	t.Helper()
	der := must.Get(x509.MarshalPKCS8PrivateKey(m.key))(t)
	return string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
}

func write(t *testing.T, name string, content []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	must.Do(t, os.WriteFile(path, content, 0o600))
	return path
}

func TestLoadKeyPair_ReadsAnyChainLayout(t *testing.T) {
	root := issue(t, "root", nil)
	middle := issue(t, "middle", root)
	leaf := issue(t, "leaf", middle)
	r, m, l, k := root.certPEM(), middle.certPEM(), leaf.certPEM(), leaf.keyPEM(t)
	join := func(parts ...string) string {
		return strings.ReplaceAll(strings.Join(parts, ""), "-----\n-----", "----------")
	}
	certs := map[string]string{
		"in order":                 l + m + r,
		"leaf last":                r + m + l,
		"root before middle":       l + r + m,
		"joined without a break":   join(l, m, r),
		"text around each":         "Bag Attributes\n  friendlyName: M\xFCller\nsubject=leaf\n" + l + "issuer\n" + m + "\n# root:\n" + r + "end",
		"the leaf twice":           l + l + m + r,
		"with the key":             k + l + m + r,
		"indented":                 "  " + strings.ReplaceAll(l+m+r, "\n", "\n  "),
		"each block in one line":   strings.ReplaceAll(l+m+r, "\n", " "),
		"line ends spelled out":    strings.ReplaceAll(l+m+r, "\n", `\n`),
		"a line of dashes between": l + "-----\n" + m + r,
	}
	for name, text := range certs {
		demandChain(t, name, write(t, "cert.pem", []byte(text)), write(t, "key.pem", []byte(k)), leaf, middle, root)
	}
	cert := write(t, "cert.pem", []byte(l+m+r))
	for name, text := range map[string]string{
		"parameters first": "-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n" + k, "text first": "Key:\n" + k,
	} {
		demandChain(t, name, cert, write(t, "key.pem", []byte(text)), leaf, middle, root)
	}
	savedKeys := textfiletest.SavedForms(k)
	for name, saved := range textfiletest.SavedForms(l + m + r) {
		demandChain(t, name, write(t, "cert.pem", saved), write(t, "key.pem", savedKeys[name]), leaf, middle, root)
	}
}

func demandChain(t *testing.T, name, certFile, keyFile string, want ...*made) {
	t.Helper()
	pair, err := LoadKeyPair(certFile, keyFile)
	if err != nil {
		t.Errorf("%s: %v", name, err)
		return
	}
	var got []string
	for _, der := range pair.Certificate {
		cert := must.Get(x509.ParseCertificate(der))(t)
		got = append(got, cert.Subject.CommonName)
	}
	if strings.Join(got, " ") != "leaf middle root" || !bytes.Equal(pair.Certificate[0], want[0].cert.Raw) {
		t.Errorf("%s: the chain is %v", name, got)
	}
	if !want[0].key.Equal(pair.PrivateKey) || pair.Leaf == nil || !pair.Leaf.Equal(want[0].cert) {
		t.Errorf("%s: the key or the leaf is another", name)
	}
}

func TestLoadPool_IncludesEveryAuthority(t *testing.T) {
	one, two := issue(t, "one", nil), issue(t, "two", nil)
	text := "one\n" + strings.TrimSuffix(one.certPEM(), "\n") + two.certPEM()
	for name, saved := range textfiletest.SavedForms(text) {
		pool, err := LoadPool(write(t, "ca.pem", saved))
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		for _, authority := range []*made{one, two} {
			leaf := issue(t, "leaf", authority)
			if _, err := leaf.cert.Verify(x509.VerifyOptions{Roots: pool, CurrentTime: time.Unix(1, 0)}); err != nil {
				t.Errorf("%s: a certificate of %s: %v", name, authority.cert.Subject.CommonName, err)
			}
		}
	}
}

func TestLoadKeyPair_ExplainsUnusableFiles(t *testing.T) {
	leaf, other := issue(t, "leaf", nil), issue(t, "other", nil)
	cert, key := leaf.certPEM(), leaf.keyPEM(t)
	block := func(label string, headers map[string]string) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: label, Headers: headers, Bytes: []byte("secret")}))
	}
	for name, test := range map[string]struct{ cert, key, want string }{
		"encrypted key": {cert, block("ENCRYPTED PRIVATE KEY", nil), "encrypted with a passphrase, which a server cannot enter: decrypt it (openssl pkey -in {key} -out NEW.pem)"},
		"encrypted key of old": {
			cert, block("RSA PRIVATE KEY", map[string]string{"Proc-Type": "4,ENCRYPTED", "DEK-Info": "AES-256-CBC,00"}), "encrypted with a passphrase",
		},
		"key of OpenSSH":       {cert, block("OPENSSH PRIVATE KEY", nil), "in OpenSSH format"},
		"no key":               {cert, cert, "{key} contains no private key, but CERTIFICATE"},
		"no certificate":       {key, key, "{cert} contains no certificate, but PRIVATE KEY"},
		"another's key":        {cert, other.keyPEM(t), "private key does not match"},
		"binary":               {string(leaf.cert.Raw), key, "{cert} is binary and must be PEM: convert a certificate with openssl x509 -inform der -in {cert}"},
		"empty":                {"", key, "{cert} contains no PEM block"},
		"cut off":              {cert[:200], key, `{cert}: PEM block 1 begins with "-----BEGIN CERTIFICATE-----" and has no "-----END CERTIFICATE-----"`},
		"cut off, then joined": {cert[:200] + cert, key, "PEM block 1 begins"},
		"a lost character":     {cert[:100] + cert[101:], key, "{cert}: PEM block 1, CERTIFICATE, is damaged"},
	} {
		certFile, keyFile := write(t, "cert.pem", []byte(test.cert)), write(t, "key.pem", []byte(test.key))
		_, err := LoadKeyPair(certFile, keyFile)
		want := strings.NewReplacer("{cert}", certFile, "{key}", keyFile).Replace(test.want)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", name, err, want)
		}
		if err != nil && strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: the error shows the key", name)
		}
	}
}

func TestLoadLeaves_SkipsIssuersInAnyOrder(t *testing.T) {
	root := issue(t, "root", nil)
	middle := issue(t, "middle", root)
	leaf := issue(t, "leaf", middle)
	for _, text := range []string{leaf.certPEM(), root.certPEM() + leaf.certPEM() + middle.certPEM(), middle.certPEM() + root.certPEM() + leaf.certPEM()} {
		got := must.Get(LoadLeaves(write(t, "chain.pem", []byte(text))))(t)
		if len(got) != 1 || !got[0].Equal(leaf.cert) {
			t.Errorf("got %d certificates, first %s", len(got), got[0].Subject)
		}
	}
}
