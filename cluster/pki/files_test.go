package pki

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"log/slog"
	"math/big"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/storage/textfile/pemfile"
	"github.com/holdfastdb/holdfast/storage/textfile/textfiletest"
)

// company is an operator's certificate authority, which also signs for other services.
type company struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

func newCompany(t *testing.T) *company { t.Helper(); return newAuthority(t, nil) }

// newAuthority returns an authority that the given one has signed, or a self-signed one if
// that is nil.
func newAuthority(t *testing.T, above *company) *company {
	t.Helper()
	key := must.Get(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))(t)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "company"}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: start.AddDate(-1, 0, 0), NotAfter: start.AddDate(10, 0, 0),
	}
	parent, signer := template, key
	if above != nil {
		template.Subject.CommonName = "department"
		parent, signer = above.cert, above.key
	}
	raw := must.Get(x509.CreateCertificate(rand.Reader, template, parent, key.Public(), signer))(t)
	cert := must.Get(x509.ParseCertificate(raw))(t)
	return &company{cert, key}
}

// files writes the certificate of a node to a directory. The functions can change it before
// it is signed.
func (c *company) files(t *testing.T, dir, name string, changes ...func(*x509.Certificate)) Files {
	t.Helper()
	key := must.Get(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))(t)
	return c.filesFor(t, key, dir, name, changes...)
}

func (c *company) filesFor(t *testing.T, key crypto.Signer, dir, name string, changes ...func(*x509.Certificate)) Files {
	t.Helper()
	template := &x509.Certificate{
		SerialNumber: big.NewInt(2), Subject: pkix.Name{CommonName: "a service"}, DNSNames: []string{name},
		NotBefore: start.Add(-time.Hour), NotAfter: start.Add(90 * 24 * time.Hour),
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	for _, change := range changes {
		change(template)
	}
	raw := must.Get(x509.CreateCertificate(rand.Reader, template, c.cert, key.Public(), c.key))(t)
	private := must.Get(x509.MarshalPKCS8PrivateKey(key))(t)
	f := Files{CA: filepath.Join(dir, "ca.crt"), Cert: filepath.Join(dir, "tls.crt"), Key: filepath.Join(dir, "tls.key")}
	writePEM(t, f.CA, "CERTIFICATE", c.cert.Raw)
	writePEM(t, f.Cert, "CERTIFICATE", raw)
	writePEM(t, f.Key, "PRIVATE KEY", private)
	return f
}

func writePEM(t *testing.T, path, label string, blocks ...[]byte) {
	t.Helper()
	var text []byte
	for _, raw := range blocks {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: label, Bytes: raw})...)
	}
	must.Do(t, os.WriteFile(path, text, 0o600))
}

func (f Files) only() Files { f.Only = true; return f }

func openNode(t *testing.T, id string, c *clock, files Files, keys ...Key) *Authority {
	t.Helper()
	return must.Get(Open(Config{NodeID: id, Keys: keys, Files: files, Now: c.now}))(t)
}

// meet returns the errors of handshakes between two nodes in both directions.
func meet(a, b *Authority) (errs []error) {
	for _, pair := range [][2]*Authority{{a, b}, {b, a}} {
		if client, server := shake(pair[0].ClientTLS(pair[1].id, protocol), pair[1].ServerTLS(protocol)); client != nil || server != nil {
			errs = append(errs, client, server)
		}
	}
	return errs
}

func TestOwnCertificates_AdjacentMigrationStepsConnect(t *testing.T) {
	c, ca := &clock{start}, newCompany(t)
	own := map[string]Files{"a": ca.files(t, t.TempDir(), "a.nodes.example"), "b": ca.files(t, t.TempDir(), "b")}
	steps := []func(id string) Files{
		func(string) Files { return Files{} },
		func(id string) Files { return Files{CA: own[id].CA} },
		func(id string) Files { return own[id] },
		func(id string) Files { return own[id].only() },
	}
	for i, step := range steps {
		for j := max(0, i-1); j <= i; j++ { // a node of this step, and one of the same step or the one before
			a, b := openNode(t, "a", c, step("a"), testKey(1)), openNode(t, "b", c, steps[j]("b"), testKey(1))
			if errs := meet(a, b); errs != nil {
				t.Errorf("steps %d and %d: %v", i, j, errs)
			}
		}
	}
	// A node that nobody has configured yet can join until the last step.
	joining := openNode(t, "b", c, Files{}, testKey(1))
	if errs := meet(openNode(t, "a", c, own["a"], testKey(1)), joining); errs != nil {
		t.Errorf("a joining node: %v", errs)
	}
	if errs := meet(openNode(t, "a", c, own["a"].only(), testKey(1)), joining); len(errs) != 4 {
		t.Errorf("after the last step, a node without a certificate got in: %v", errs)
	}
}

func TestOwnCertificates_RejectInvalidPeers(t *testing.T) {
	c, ca := &clock{start}, newCompany(t)
	a := openNode(t, "a", c, ca.files(t, t.TempDir(), "a").only(), testKey(1))
	// The authority signs for this service too. Its first label is even the id of a node.
	service := ca.files(t, t.TempDir(), "b.shop.example")
	expired := func(x *x509.Certificate) { x.NotAfter = start.Add(time.Hour) }
	later := &clock{start}
	for name, b := range map[string]*Authority{
		"a service without the cluster key": openNode(t, "b", c, service, testKey(2)),
		"another company":                   openNode(t, "b", c, newCompany(t).files(t, t.TempDir(), "b"), testKey(1)),
		"another node's certificate":        stolen(t, openNode(t, "c", c, ca.files(t, t.TempDir(), "c"), testKey(1)), "b"),
		"an expired one":                    openNode(t, "b", later, ca.files(t, t.TempDir(), "b", expired), testKey(1)),
	} {
		if name == "an expired one" {
			c.at = start.Add(2 * time.Hour)
		}
		if errs := meet(a, b); len(errs) != 4 || errs[0] == nil || errs[1] == nil || errs[2] == nil || errs[3] == nil {
			t.Errorf("%s: %v", name, errs)
		}
		c.at = start
	}
	// The operator's certificate alone, without the proof of the cluster key.
	b := openNode(t, "b", c, ca.files(t, t.TempDir(), "b"), testKey(1))
	cert := must.Get(b.leaf(start))(t)
	cert.Certificate = cert.Certificate[:1]
	if errs := meet(a, b); len(errs) != 4 {
		t.Errorf("without a proof of the cluster key: %v", errs)
	}
	// The proof of another node, which is for another private key.
	other := must.Get(openNode(t, "b", c, Files{}, testKey(1)).leaf(start))(t)
	cert.Certificate = append(cert.Certificate, other.Certificate...)
	if errs := meet(a, b); len(errs) != 4 {
		t.Errorf("with a proof for another private key: %v", errs)
	}
}

// stolen returns a node with the given id that uses the certificate of another node.
func stolen(t *testing.T, from *Authority, id string) *Authority {
	t.Helper()
	thief := &Authority{id: id, now: from.now, own: from.own}
	must.Do(t, thief.SetKeys([]Key{testKey(1)}))
	return thief
}

func TestOwnCertificates_MustNameNode(t *testing.T) {
	c, ca := &clock{start}, newCompany(t)
	uri := func(text string) func(*x509.Certificate) {
		return func(x *x509.Certificate) {
			u := must.Get(url.Parse(text))(t)
			x.DNSNames, x.URIs = []string{"other"}, []*url.URL{u}
		}
	}
	for _, test := range []struct {
		id, name string
		change   func(*x509.Certificate)
		valid    bool
	}{
		{"n1", "n1", nil, true},
		{"n1", "N1.nodes.example", nil, true},
		{"n1", "*.nodes.example", nil, false},
		{"n1", "n10.nodes.example", nil, false},
		{"n1", "nodes.n1", nil, false},
		{"n.1", "n.1", nil, true},
		{"n1", "", uri("holdfast:n1"), true},
		{"n_1", "", uri("holdfast:n_1"), true},
		{"n1", "", uri("holdfast:n2"), false},
		{"n1", "", uri("https://n1"), false},
		{"n1", "x", func(x *x509.Certificate) { x.DNSNames = append(x.DNSNames, "localhost", "n1.svc") }, true},
	} {
		if test.change == nil {
			test.change = func(*x509.Certificate) {}
		}
		files := ca.files(t, t.TempDir(), test.name, test.change)
		_, err := Open(Config{NodeID: test.id, Keys: []Key{testKey(1)}, Files: files, Now: c.now})
		if valid := err == nil; valid != test.valid {
			t.Errorf("node %s, name %q: %v", test.id, test.name, err)
		}
	}
}

func TestOwnCertificates_CommonKindsWork(t *testing.T) {
	c, ca := &clock{start}, newCompany(t)
	large := must.Get(rsa.GenerateKey(rand.Reader, 2048))(t)
	anyUse := func(x *x509.Certificate) { x.ExtKeyUsage = nil }
	a := openNode(t, "a", c, ca.filesFor(t, large, t.TempDir(), "a", anyUse).only(), testKey(1))
	department := newAuthority(t, ca)
	files := department.files(t, t.TempDir(), "b")
	leaf := must.Get(pemfile.LoadKeyPair(files.Cert, files.Key))(t)
	writePEM(t, files.CA, "CERTIFICATE", ca.cert.Raw)
	writePEM(t, files.Cert, "CERTIFICATE", leaf.Certificate[0], department.cert.Raw)
	b := openNode(t, "b", c, files.only(), testKey(1), testKey(2))
	if errs := meet(a, b); errs != nil {
		t.Fatal(errs)
	}
	// A rotation of the cluster key and the end of a proof do not matter.
	must.Do(t, a.SetKeys([]Key{testKey(2), testKey(1)}))
	c.at = start.Add(80 * 24 * time.Hour)
	if errs := meet(a, b); errs != nil {
		t.Error(errs)
	}
}

func TestOwnCertificates_OpenExplainsBadFiles(t *testing.T) {
	c, ca := &clock{start}, newCompany(t)
	good := func(*x509.Certificate) {}
	for _, test := range []struct {
		name, fault string
		change      func(*x509.Certificate)
		spoil       func(*Files)
	}{
		{"another node's", "not for node a: it needs the DNS name a, ", func(x *x509.Certificate) { x.DNSNames = []string{"b.example"} }, nil},
		{"expired", "expired", func(x *x509.Certificate) { x.NotAfter = start.Add(-1) }, nil},
		{"for servers alone", "serverAuth and clientAuth", func(x *x509.Certificate) { x.ExtKeyUsage = x.ExtKeyUsage[:1] }, nil},
		{"another authority's", "unknown authority", good, func(f *Files) { f.CA = newCompany(t).files(t, t.TempDir(), "a").CA }},
		{"missing file", "no such file", good, func(f *Files) { os.Remove(f.Cert) }},
		{"no authority in it", "contains no PEM block", good, func(f *Files) { os.WriteFile(f.CA, []byte("x"), 0o600) }},
		{"garbage", "tls.crt", good, func(f *Files) { os.WriteFile(f.Cert, []byte("x"), 0o600) }},
		{"readable by all", "chmod 600", good, func(f *Files) { os.Chmod(f.Key, 0o644) }},
		{"no private key", "cluster-cert and cluster-cert-key", good, func(f *Files) { f.Key = "" }},
		{"no authority", "cluster-ca is required", good, func(f *Files) { f.CA = "" }},
		{"only, without a certificate", "cluster-ca-only needs", good, func(f *Files) { *f = Files{CA: f.CA, Only: true} }},
	} {
		files := ca.files(t, textfiletest.OpenDir(t), "a", test.change)
		if test.spoil != nil {
			test.spoil(&files)
		}
		_, err := Open(Config{NodeID: "a", Keys: []Key{testKey(1)}, Files: files, Now: c.now})
		if err == nil || !strings.Contains(err.Error(), test.fault) {
			t.Errorf("%s: got %v, want %q", test.name, err, test.fault)
		}
	}
}

func TestOwnCertificates_ReloadOnlyValidFiles(t *testing.T) {
	var log bytes.Buffer
	c, ca, dir := &clock{start}, newCompany(t), t.TempDir()
	files := ca.files(t, dir, "a")
	a := must.Get(Open(Config{NodeID: "a", Keys: []Key{testKey(1)}, Files: files, Now: c.now, Logger: slog.New(slog.NewTextHandler(&log, nil))}))(t)
	expiry := func() time.Time {
		return must.Get(a.NotAfter())(t)
	}
	longer := start.Add(200 * 24 * time.Hour)
	ca.files(t, dir, "a", func(x *x509.Certificate) { x.NotAfter = longer })
	c.at = c.at.Add(lookInterval)
	if !expiry().Equal(longer) {
		t.Errorf("not read again: %s", &log)
	}
	for range 3 { // the reason is logged once
		must.Do(t, os.WriteFile(files.Cert, []byte("half a fi"), 0o600))
		c.at = c.at.Add(lookInterval)
		if !expiry().Equal(longer) {
			t.Error("the last good one did not stay")
		}
	}
	if n := strings.Count(log.String(), "not valid"); n != 1 {
		t.Errorf("%d warnings: %s", n, &log)
	}
}

// Kubernetes writes the files of a secret into a new folder, and then changes the symbolic
// link ..data to it. The files have the same size and, on some disks, the same time.
func TestOwnCertificates_ReloadAfterSymlinkChange(t *testing.T) {
	c, ca, dir := &clock{start}, newCompany(t), t.TempDir()
	folder := func(name string, changes ...func(*x509.Certificate)) {
		t.Helper()
		must.Do(t, os.Mkdir(filepath.Join(dir, name), 0o700))
		f := ca.files(t, filepath.Join(dir, name), "a", changes...)
		for _, path := range []string{f.CA, f.Cert, f.Key} {
			must.Do(t, os.Chtimes(path, start, start))
		}
		next := filepath.Join(dir, "..data_tmp")
		must.Do(t, os.Symlink(name, next))
		must.Do(t, os.Rename(next, filepath.Join(dir, "..data")))
	}
	folder("..first")
	for _, name := range []string{"ca.crt", "tls.crt", "tls.key"} {
		must.Do(t, os.Symlink(filepath.Join("..data", name), filepath.Join(dir, name)))
	}
	a := openNode(t, "a", c, Files{CA: filepath.Join(dir, "ca.crt"), Cert: filepath.Join(dir, "tls.crt"), Key: filepath.Join(dir, "tls.key")}, testKey(1))
	longer := start.Add(100 * 24 * time.Hour)
	folder("..second", func(x *x509.Certificate) { x.NotAfter = longer })
	c.at = c.at.Add(lookInterval)
	if until, err := a.NotAfter(); err != nil || !until.Equal(longer) {
		t.Errorf("the certificate ends at %s, %v", until, err)
	}
}

func TestOwnCertificates_ReloadCABeforeRejecting(t *testing.T) {
	c, before, after, dir := &clock{start}, newCompany(t), newCompany(t), t.TempDir()
	files := before.files(t, dir, "a")
	a := openNode(t, "a", c, files.only(), testKey(1))
	b := openNode(t, "b", c, after.files(t, t.TempDir(), "b"), testKey(1))
	if errs := meet(a, b); len(errs) != 4 {
		t.Fatalf("an unknown authority: %v", errs)
	}
	writePEM(t, files.CA, "CERTIFICATE", before.cert.Raw, after.cert.Raw)
	if errs := meet(a, b); errs != nil { // in the same second
		t.Errorf("the changed file was not read: %v", errs)
	}
	if !a.Reread() || a.Reread() {
		t.Error("Reread does not report each change of the authorities once")
	}
}

func TestOwnCertificates_ReportedBeforeRequired(t *testing.T) {
	var log bytes.Buffer
	c, ca := &clock{start}, newCompany(t)
	a := must.Get(Open(Config{
		NodeID: "a", Keys: []Key{testKey(1)}, Files: ca.files(t, t.TempDir(), "a"), Now: c.now, Logger: slog.New(slog.NewTextHandler(&log, nil)),
	}))(t)
	brief := openNode(t, "b", c, ca.files(t, t.TempDir(), "b", func(x *x509.Certificate) { x.NotAfter = start.Add(time.Hour) }), testKey(1))
	cert := must.Get(brief.leaf(start))(t)
	state := tls.ConnectionState{PeerCertificates: []*x509.Certificate{cert.Leaf}}
	for _, step := range []struct {
		at    time.Duration
		valid bool
		lines int
	}{{0, true, 1}, {2 * time.Hour, false, 2}, {3 * time.Hour, false, 2}} {
		c.at = start.Add(step.at)
		if errs := meet(a, brief); errs != nil {
			t.Errorf("after %s: %v", step.at, errs)
		}
		if lines := strings.Count(log.String(), "node=b"); a.OwnIsValid("b", state, c.at) != step.valid || lines != step.lines {
			t.Errorf("after %s: valid %v, %d lines:\n%s", step.at, !step.valid, lines, &log)
		}
	}
	if !a.OwnIsValid("b", state, start) {
		t.Error("a connection from before the expiry is reported, although the node may have renewed its certificate")
	}
	c.at = start
	if !a.OwnIsValid("b", state, start.AddDate(-10, 0, 0)) {
		t.Error("a connection that is older than the authority's reissued certificate is reported")
	}
	if a.OwnIsValid("c", state, start) {
		t.Error("valid for another node")
	}
}
