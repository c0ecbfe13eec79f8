// Package testkit contains helpers for the tests of several command packages. No program imports it.
package testkit

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"errors"
	"io"
	"io/fs"
	"math/big"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/snapshot"
)

// DeadAddr returns an address on loopback that refuses connections until the test ends.
//
// It's the client's end of an open connection, so no other program can take the port. A socket that is only bound wouldn't
// do, because macOS lets connections to it time out.
func DeadAddr(t *testing.T) string {
	t.Helper()
	ln := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	t.Cleanup(func() { ln.Close() })
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}}
	conn := must.Get(dialer.Dial("tcp", ln.Addr().String()))(t)
	t.Cleanup(func() { conn.Close() })
	return conn.LocalAddr().String()
}

// ClusterOf returns the status of a cluster that has these members and can lose one of them.
func ClusterOf(leader string, members ...clusterstatus.Member) clusterstatus.Status {
	s := clusterstatus.Status{Cluster: "00000000000000aa", Leader: leader, Term: 7, Healthy: leader != "", FailureTolerance: 1, Members: members}
	for _, m := range members {
		s.Healthy = s.Healthy && m.Healthy
	}
	return s
}

// MemberIn returns a voter in the given state. It is healthy unless the state is down.
func MemberIn(id, state string) clusterstatus.Member {
	m := clusterstatus.Member{ID: id, State: state, Voter: true, Healthy: state != clusterstatus.StateDown, Version: "v1", Role: "voter", HTTPAddr: "h-" + id + ":1"}
	if state == clusterstatus.StateDown {
		m.Detail = "does not respond"
	}
	return m
}

// Certificate writes a self-signed certificate for 127.0.0.1 and the nodes n1 to n3 that is valid for an hour, and its key.
func Certificate(t *testing.T) (certFile, keyFile string) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "127.0.0.1"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, DNSNames: []string{"n1", "n2", "n3"},
		NotBefore: time.Now().Add(-time.Minute), NotAfter: time.Now().Add(time.Hour),
	}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	certFile, keyFile = filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	for file, block := range map[string]*pem.Block{certFile: {Type: "CERTIFICATE", Bytes: cert}, keyFile: {Type: "PRIVATE KEY", Bytes: secret}} {
		if err := os.WriteFile(file, pem.EncodeToMemory(block), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return certFile, keyFile
}

// StatusPage is a fake node that serves a cluster status, which the test can change. Without a status it breaks every
// connection.
type StatusPage struct {
	now atomic.Pointer[clusterstatus.Status]
}

// Set changes the status that the node shows.
func (n *StatusPage) Set(s clusterstatus.Status) { n.now.Store(&s) }

// Break makes the node break every connection.
func (n *StatusPage) Break() { n.now.Store(nil) }

func (n *StatusPage) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	status := n.now.Load()
	if status == nil {
		panic(http.ErrAbortHandler)
	}
	_ = json.NewEncoder(w).Encode(status)
}

// Pages is a fake node that serves the pages which `holdfast check` and `holdfast doctor` read.
type Pages struct {
	ID              string // default: the node's address
	NotReady, Leads bool
	Metrics         string
	Status          string // response to /cluster/status; if empty, the node rejects every key
}

func (s Pages) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	respond := func(status int, body string) {
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}
	switch r.URL.Path {
	case "/livez":
		w.Header().Set("Holdfast-Node", cmp.Or(s.ID, r.Host))
		respond(200, `{"status":"ok"}`)
	case "/readyz":
		if s.NotReady {
			respond(503, `{"code":"stale_node","checks":[{"name":"draining","ok":true},{"name":"fresh","ok":false,"detail":"last proof | is 7s old"}]}`)
			return
		}
		respond(200, `{"status":"ok","checks":[{"name":"fresh","ok":true}]}`)
	case "/leaderz":
		if s.Leads {
			respond(200, "{}")
			return
		}
		respond(429, "{}")
	case "/metrics":
		respond(200, s.Metrics)
	case "/cluster/status":
		if s.Status == "" || r.Header.Get("Authorization") != "Bearer hfo_secret" {
			respond(401, `{"code":"key_invalid","detail":"This key is not known."}`)
			return
		}
		respond(200, s.Status)
	}
}

// Eventually waits until a condition is true.
func Eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	err := harness.Poll(t.Context(), time.Minute, func() error {
		if !ok() {
			return errors.New("not yet: " + what)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// FreePorts returns n addresses on loopback that are free for TCP and UDP.
func FreePorts(t *testing.T, n int) []string {
	t.Helper()
	addrs, err := harness.FreeAddrs(n)
	if err != nil {
		t.Fatal(err)
	}
	return addrs
}

// EmptyArchive writes the archive of a node that has not applied any command.
func EmptyArchive(w io.Writer) error {
	archive, err := snapshot.NewWriter(w, snapshot.Header{Kind: snapshot.Saved})
	if err != nil {
		return err
	}
	return archive.Close()
}

// FindInFiles returns the distinct matches of a pattern in all files of a directory. It skips zero bytes, which
// fill most of the files.
func FindInFiles(t *testing.T, dir string, pattern *regexp.Regexp) (found []string) {
	t.Helper()
	must.Do(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() || entry.Name() == "reserve" {
			return err
		}
		content, err := os.ReadFile(path)
		for text := range strings.FieldsFuncSeq(string(content), func(r rune) bool { return r == 0 }) {
			found = append(found, pattern.FindAllString(text, -1)...)
		}
		return err
	}))
	return session.SortedKeys(found)
}
