package checks

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdfastdb/holdfast/cli/devcluster"
	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/config"
	"github.com/holdfastdb/holdfast/server/datadir"
	"github.com/holdfastdb/holdfast/server/health"
	"github.com/holdfastdb/holdfast/storage/textfile/textfiletest"
)

// healthy returns the checks of a machine without faults, with the configuration of a server that has not been started.
func healthy(t *testing.T) *localChecks {
	t.Helper()
	files, err := devcluster.OpenFiles(filepath.Join(textfiletest.OpenDir(t), "keys"))
	if err = errors.Join(err, os.Chmod(files.Dir, 0o755)); err != nil { // otherwise the modes of the files do not matter
		t.Fatal(err)
	}
	ports := testkit.FreePorts(t, 3)
	data := filepath.Join(files.Dir, "n1")
	must.Do(t, os.Mkdir(data, 0o700))
	cfg, faults := config.Parse([]string{
		"--node-id", "n1", "--data-dir", data, "--http-addr", ports[0], "--cluster-addr", ports[1], "--gossip-addr", ports[2],
		"--cluster-key-file", files.ClusterKey(), "--keys-file", files.Keys(), "--bootstrap-expect", "1",
		"--jwt-issuer", devcluster.Issuer, "--jwt-audience", devcluster.Audience, "--jwt-jwks-file", files.Jwks(),
	}, nil)
	if faults != nil {
		t.Fatal(faults)
	}
	c := NewLocalChecks(cfg)
	c.syncData = func(*os.File) error { return nil }
	c.space = func(string) (int64, int64, error) { return 50 << 30, 100 << 30, nil }
	return c
}

func TestDoctor_FindsNothingOnHealthyMachine(t *testing.T) {
	for _, f := range healthy(t).Examine(t.Context()) {
		if f.Level != health.OK || f.Remedy != "" {
			t.Errorf("%+v", f)
		}
	}
}

// slowly sets a fake clock, which advances by the given time at every sync and otherwise stands still.
func slowly(c *localChecks, each time.Duration) {
	at := time.Unix(1_700_000_000, 0)
	c.now = func() time.Time { return at }
	c.syncData = func(*os.File) error {
		at = at.Add(each)
		return nil
	}
}

func TestDoctor_FindsLocalProblems(t *testing.T) {
	write := func(t *testing.T, path, text string, mode os.FileMode) {
		t.Helper()
		must.Do(t, os.WriteFile(path, []byte(text), mode))
		must.Do(t, os.Chmod(path, mode))
	}
	listen := func(t *testing.T, addr string) {
		t.Helper()
		ln := must.Get(net.Listen("tcp", addr))(t)
		t.Cleanup(func() { ln.Close() })
	}
	for _, c := range []struct {
		name  string
		spoil func(*testing.T, *localChecks)
		level clusterstatus.Level
		what  string
		says  string
	}{
		{"a wrong flag", func(_ *testing.T, c *localChecks) { c.cfg.RaftMultiplier = 99 }, health.Bad, "config", "raft-multiplier"},
		{"a cluster key that others may read", func(t *testing.T, c *localChecks) {
			must.Do(t, os.Chmod(c.cfg.ClusterKeyFile, 0o644))
		}, health.Bad, "cluster-key", "can be read by other users"},
		{"no cluster key", func(_ *testing.T, c *localChecks) { c.cfg.ClusterKeyFile += ".lost" }, health.Bad, "cluster-key", "no such file"},
		{"a second cluster key", func(t *testing.T, c *localChecks) {
			raw := must.Get(os.ReadFile(c.cfg.ClusterKeyFile))(t)
			write(t, c.cfg.ClusterKeyFile, string(raw)+strings.Repeat("ab", 32)+"\n", 0o600)
		}, health.Warn, "cluster-key", "contains 2 keys"},
		{"a data directory in which everybody can write", func(t *testing.T, c *localChecks) {
			must.Do(t, os.Chmod(c.cfg.DataDir, 0o777))
		}, health.Bad, "data-dir", "every user of this machine can write to"},
		{"a file for a directory", func(_ *testing.T, c *localChecks) { c.cfg.DataDir = c.cfg.KeysFile }, health.Bad, "data-dir", "not a directory"},
		{"a directory of another node", func(t *testing.T, c *localChecks) {
			write(t, filepath.Join(c.cfg.DataDir, "identity.json"), `{"format":1,"node_id":"n2","cluster":"00000000000000aa"}`, 0o600)
		}, health.Bad, "identity", `belongs to node "n2"`},
		{"a directory of another cluster", func(t *testing.T, c *localChecks) {
			write(t, filepath.Join(c.cfg.DataDir, "identity.json"), `{"format":1,"node_id":"n1","cluster":"00000000000000aa"}`, 0o600)
		}, health.Bad, "identity", "belongs to the cluster with key 00000000000000aa"},
		{"a node that took itself out of service", func(t *testing.T, c *localChecks) {
			must.Do(t, datadir.WriteMarker(c.cfg.DataDir, datadir.Marker{NodeID: "n1", Reason: "the table is damaged: page 7"}))
		}, health.Bad, "damage", "the table is damaged: page 7"},
		{"writes that the cluster has lost", func(t *testing.T, c *localChecks) {
			must.Do(t, datadir.WriteMarker(c.cfg.DataDir, datadir.Marker{Reason: "lost writes", Intact: true}))
		}, health.Bad, "damage", "only-disk-snapshots-are-left"},
		{"a damaged identity", func(t *testing.T, c *localChecks) {
			write(t, filepath.Join(c.cfg.DataDir, "identity.json"), "\x00", 0o600)
		}, health.Bad, "identity", "damaged"},
		{"a directory from the future", func(t *testing.T, c *localChecks) {
			write(t, filepath.Join(c.cfg.DataDir, "identity.json"), `{"format":99}`, 0o600)
		}, health.Bad, "identity", "newer release"},
		{"a disk below the mark", func(_ *testing.T, c *localChecks) {
			c.space = func(string) (int64, int64, error) { return 100 << 20, 100 << 30, nil }
		}, health.Bad, "disk", "100 MiB are free, below --disk-low-bytes (256 MiB)"},
		{"a disk that fills", func(_ *testing.T, c *localChecks) {
			c.space = func(string) (int64, int64, error) { return 9 << 30, 100 << 30, nil }
		}, health.Warn, "disk", "9216 of 102400 MiB"},
		{"a slow disk", func(_ *testing.T, c *localChecks) { slowly(c, 20*time.Millisecond) }, health.Warn, "fsync", "durable after 20ms (median of 64)"},
		{"a hopeless disk", func(_ *testing.T, c *localChecks) { slowly(c, 200*time.Millisecond) }, health.Bad, "fsync", "200ms (median of 25)"},
		{"a broken disk", func(_ *testing.T, c *localChecks) {
			c.syncData = func(*os.File) error { return errors.New("input/output error") }
		}, health.Bad, "fsync", "input/output error"},
		{"keys that others may write", func(t *testing.T, c *localChecks) {
			must.Do(t, os.Chmod(c.cfg.KeysFile, 0o666))
		}, health.Bad, "keys-file", "can add a key"},
		{"keys that do not parse", func(t *testing.T, c *localChecks) { write(t, c.cfg.KeysFile, "{", 0o600) }, health.Bad, "keys-file", "keys file"},
		{"a certificate without its key", func(_ *testing.T, c *localChecks) {
			c.cfg.TLSCert, c.cfg.TLSKey = c.cfg.KeysFile, c.cfg.KeysFile
		}, health.Bad, "tls", "tls-cert and tls-key"},
		{"an issuer that cannot be reached", func(t *testing.T, c *localChecks) {
			c.cfg.JWTJWKSFile, c.cfg.JWTJWKSURL = nil, []string{"http://" + testkit.DeadAddr(t) + "/jwks.json"}
		}, health.Bad, "logins", "allow this machine to connect to it"},
		{"an issuer whose keys are a web page", func(t *testing.T, c *localChecks) {
			page := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("<html>")) }))
			t.Cleanup(page.Close)
			c.cfg.JWTJWKSFile, c.cfg.JWTJWKSURL = nil, []string{page.URL}
		}, health.Bad, "logins", "check what this address returns"},
		{"a file without the issuer's keys", func(t *testing.T, c *localChecks) {
			write(t, c.cfg.JWTJWKSFile[0], `{"keys":[]}`, 0o600)
		}, health.Bad, "logins", "no usable key"},
		{"an issuer without its slash", func(t *testing.T, c *localChecks) {
			keys := must.Get(os.ReadFile(c.cfg.JWTJWKSFile[0]))(t)
			var issuer *httptest.Server
			issuer = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if strings.HasSuffix(r.URL.Path, "/jwks.json") {
					_, _ = w.Write(keys)
					return
				}
				fmt.Fprintf(w, `{"issuer":%q,"jwks_uri":%q}`, issuer.URL+"/", issuer.URL+"/keys")
			}))
			t.Cleanup(issuer.Close)
			c.cfg.JWTJWKSFile, c.cfg.JWTIssuer = nil, []string{issuer.URL}
		}, health.Warn, "logins", "they must be equal, byte for byte"},
		{"a port in use", func(t *testing.T, c *localChecks) { listen(t, c.cfg.ClusterAddr) }, health.Bad, "ports", "cluster-addr"},
		{"an address of another machine", func(_ *testing.T, c *localChecks) { c.cfg.GossipAddr = "192.0.2.7:7101" }, health.Bad, "ports", "cannot assign requested address"},
		{"nobody to join", func(t *testing.T, c *localChecks) { c.cfg.Join = []string{testkit.DeadAddr(t), c.cfg.GossipAddr} }, health.Warn, "join", "no node responds at"},
		{"a name that is none", func(_ *testing.T, c *localChecks) { c.cfg.Join = []string{"nowhere.invalid:7101"} }, health.Warn, "join", "nowhere.invalid"},
		{"a Redis port in use", func(t *testing.T, c *localChecks) {
			c.cfg.RedisAddr = testkit.FreePorts(t, 1)[0]
			listen(t, c.cfg.RedisAddr)
		}, health.Bad, "ports", "redis-addr"},
	} {
		t.Run(c.name, func(t *testing.T) {
			localChecks := healthy(t)
			c.spoil(t, localChecks)
			wantFinding(t, localChecks.Examine(t.Context()), c.level, c.what, c.says)
		})
	}
}

func TestDoctor_SkipsOwnJoinAddress(t *testing.T) {
	c := healthy(t)
	c.cfg.Join = []string{testkit.DeadAddr(t)}
	c.cfg.GossipAddr = c.cfg.Join[0][strings.LastIndex(c.cfg.Join[0], ":"):] // only the port, as in deploy/systemd/holdfast.env
	if found := c.joins(t.Context()); found != nil {
		t.Errorf("%+v", found)
	}
}

func TestDoctor_ChecksTLSCertificate(t *testing.T) {
	node := httptest.NewTLSServer(nil)
	defer node.Close()
	pair := node.TLS.Certificates[0] // of example.com and 127.0.0.1
	key := must.Get(x509.MarshalPKCS8PrivateKey(pair.PrivateKey))(t)
	c := healthy(t)
	c.cfg.TLSCert, c.cfg.TLSKey = c.cfg.KeysFile+".cert.pem", c.cfg.KeysFile+".key.pem"
	for path, block := range map[string]*pem.Block{
		c.cfg.TLSCert: {Type: "CERTIFICATE", Bytes: pair.Certificate[0]}, c.cfg.TLSKey: {Type: "PRIVATE KEY", Bytes: key},
	} {
		text := "\ufeff" + string(pem.EncodeToMemory(block)) // some editors save a byte order mark, and the server ignores it
		must.Do(t, os.WriteFile(path, []byte(text), 0o600))
	}
	c.cfg.Hosts = []string{"example.com"}
	if found := c.certificate(); health.Worst(found) != health.OK {
		t.Errorf("%+v", found)
	}
	c.cfg.Hosts = []string{"example.com", "other.test:443"}
	wantFinding(t, c.certificate(), health.Warn, "tls", "is not valid for other.test")
	must.Do(t, os.Chmod(c.cfg.TLSKey, 0o644))
	wantFinding(t, c.certificate(), health.Warn, "tls", "can read the private key")
}

func TestDoctor_ChecksClusterCertificate(t *testing.T) {
	cert, key := testkit.Certificate(t)
	c := healthy(t)
	c.cfg.ClusterCert, c.cfg.ClusterCertKey, c.cfg.ClusterCA = cert, key, cert
	wantFinding(t, c.Examine(t.Context()), health.Bad, "cluster-cert", "cert.pem expires in")
	if found := c.clusterCertificate(); !strings.Contains(found[0].Remedy, "by itself") {
		t.Errorf("the remedy %q asks for more than a new file", found[0].Remedy)
	}
	c.cfg.NodeID = "n4"
	wantFinding(t, c.clusterCertificate(), health.Bad, "cluster-cert", "not for node n4")
	c.cfg.ClusterCert, c.cfg.ClusterCertKey = "", ""
	if found := c.clusterCertificate(); health.Worst(found) != health.OK || len(found) != 1 {
		t.Errorf("%+v", found)
	}
}

// wantFinding fails the test unless there is a finding with this level, subject and text. The finding must have a remedy.
func wantFinding(t *testing.T, findings []health.Finding, l clusterstatus.Level, what, says string) {
	t.Helper()
	for _, f := range findings {
		if f.Level == l && f.Subject == what && strings.Contains(f.Text+": "+f.Remedy, says) {
			if f.Remedy == "" {
				t.Errorf("no remedy: %+v", f)
			}
			return
		}
	}
	t.Errorf("no %s %s with %q in:", l, what, says)
	for _, f := range findings {
		t.Errorf("%s  %s  %s", f.Level, f.Subject, f.Text)
	}
}

func TestDoctor_LeavesDataDirUntouched(t *testing.T) {
	c := healthy(t)
	c.Examine(t.Context())
	left, err := os.ReadDir(c.cfg.DataDir)
	if err != nil || len(left) > 0 {
		t.Errorf("%v %v", left, err)
	}
	c.cfg.DataDir = filepath.Join(c.cfg.DataDir, "not", "yet")
	if health.Worst(c.Examine(t.Context())) != health.OK {
		t.Error("a data directory that the server will make is no fault")
	}
	if _, err := os.Stat(c.cfg.DataDir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("it was made: %v", err)
	}
}

func TestDoctor_RecognizesRunningNode(t *testing.T) {
	c := healthy(t)
	ln := must.Get(net.Listen("tcp", c.cfg.HTTPAddr))(t)
	node := &httptest.Server{Listener: ln, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Holdfast-Node", "n1")
		_, _ = w.Write([]byte(`{"status":"ok"}`))
	})}}
	node.Start()
	defer node.Close()
	cluster := must.Get(net.Listen("tcp", c.cfg.ClusterAddr))(t)
	defer cluster.Close()
	found := c.ports(t.Context())
	if len(found) != 1 || found[0].Level != health.OK || !strings.Contains(found[0].Text, "node n1 is running here") {
		t.Errorf("%+v", found)
	}
	c.cfg.NodeID = "n2"
	wantFinding(t, c.ports(t.Context()), health.Bad, "ports", "http-addr")
}

func TestDoctor_RecognizesNodeWithUntrustedCertificate(t *testing.T) {
	c := healthy(t)
	node := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Holdfast-Node", "n1")
		_, _ = w.Write([]byte(`{"status":"ok"}`))
	}))
	defer node.Close()
	c.cfg.HTTPAddr, c.cfg.TLSCert = node.Listener.Addr().String(), "cert.pem"
	if found := c.ports(t.Context()); len(found) != 1 || found[0].Level != health.OK || !strings.Contains(found[0].Text, "node n1 is running here") {
		t.Errorf("%+v", found)
	}
}

func TestDoctor_JudgesRoomLikeTheNode(t *testing.T) {
	c := healthy(t)
	c.cfg.DiskLowBytes = 4 << 20
	db := must.Get(bbolt.Open(datadir.TablePath(c.cfg.DataDir), 0o600, &bbolt.Options{NoSync: true}))(t)
	for _, size := range []int{3 << 20, 1 << 20} { // leaves 3 MiB unused
		must.Do(t, db.Update(func(tx *bbolt.Tx) error {
			return must.Get(tx.CreateBucketIfNotExists([]byte("data")))(t).Put([]byte("a"), make([]byte, size))
		}))
	}
	must.Do(t, db.Close())
	expect := func(free int64, want clusterstatus.Level) {
		c.space = func(string) (int64, int64, error) { return free << 20, 10 << 20, nil }
		found := c.Examine(t.Context())
		if f := found[slices.IndexFunc(found, func(f health.Finding) bool { return f.Subject == "disk" })]; f.Level != want {
			t.Errorf("with %d MiB: %+v", free, f)
		}
	}
	expect(1, health.Bad)
	expect(3, health.Warn)
	expect(6, health.Warn)
	expect(7, health.OK)

	running := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Holdfast-Node", "n1")
		fmt.Fprint(w, "holdfast_disk_low 0\nholdfast_disk_needed_bytes 9e6\n")
	}))
	defer running.Close()
	c.cfg.HTTPAddr = running.Listener.Addr().String()
	expect(1, health.Warn)
	expect(7, health.Warn)
}
