package access

import (
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfastdb/holdfast/cluster/pki"
	"github.com/holdfastdb/holdfast/cluster/wire/simnet"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/server/config"
	"github.com/holdfastdb/holdfast/server/node"
)

const maxIdempotencyKeys = 4

var nodeIDs = []string{"n1", "n2", "n3"}

// world is a cluster of real nodes on a simulated network.
type world struct {
	t        *testing.T
	dir      string
	net      *simnet.Network
	flags    []string
	provider ed25519.PrivateKey
	sso      http.RoundTripper // the provider of forward authentication, if there is one
	nodes    map[string]*process
}

type process struct {
	server *node.Server
	stop   func() error
}

// newWorld writes the files of the nodes, except for the keys file. They are on a RAM disk if there is one, because fsync would take
// most of the time.
func newWorld(t *testing.T, flags ...string) *world {
	dir, err := os.MkdirTemp("/dev/shm", "holdfast-access-")
	if err != nil {
		dir = t.TempDir()
	}
	w := &world{t: t, dir: dir, net: simnet.New(), flags: flags, provider: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), nodes: make(map[string]*process)}
	public := base64.RawURLEncoding.EncodeToString(w.provider.Public().(ed25519.PublicKey))
	w.write("jwks.json", `{"keys":[{"kty":"OKP","crv":"Ed25519","kid":"k","x":"`+public+`"}]}`)
	secret := pki.NewKey().Reveal()
	for _, id := range nodeIDs {
		w.write(id+".key", secret)
	}
	return w
}

func (w *world) path(name string) string { return filepath.Join(w.dir, name) }

func (w *world) write(name, text string) {
	must.Do(w.t, os.WriteFile(w.path(name), []byte(text), 0o600))
}

func (w *world) start(id string) {
	cfg, faults := config.Parse(append([]string{
		"--node-id", id, "--data-dir", w.path(id), "--bootstrap-expect", "3", "--cluster-key-file", w.path(id + ".key"), "--keys-file", w.path("keys.json"),
		"--cluster-addr", "127.0.0.1:1", "--gossip-addr", "127.0.0.1:2", "--http-addr", "127.0.0.1:3", "--redis-addr", "127.0.0.1:4", "--console-addr", "127.0.0.1:5",
		"--jwt-issuer", issuer, "--jwt-audience", "shop", "--jwt-jwks-file", w.path("jwks.json"), "--jwt-tenant-claim", "org", "--jwt-max-lifetime", "13h",
		"--max-staleness", maxStaleness.String(), "--max-sessions-per-user", strconv.Itoa(sessionsPerUser), "--protected-keys", protectedField,
		"--idle-timeout", "24h", "--create-rate", "0", "--bad-token-rate", "0", "--insecure-cookies",
		"--auth-apps", "wiki=http://wiki.example,blog=http://blog.example", "--trusted-proxies", "192.0.2.1",
		"--disk-reserve-bytes", "0", "--disk-low-bytes", "0", "--drain-wait", "0s",
	}, w.flags...), nil)
	must.Do(w.t, errors.Join(faults...))
	sim := node.Simulation{Network: w.net.Node(id), Peers: simnet.Gossip(nodeIDs), Provider: w.sso, MaxIdempotencyKeys: maxIdempotencyKeys}
	log := slog.New(slog.DiscardHandler)
	if os.Getenv("HOLDFAST_TEST_LOG") != "" {
		log = slog.New(slog.NewTextHandler(os.Stderr, nil)).With("node", id)
	}
	server := must.Get(sim.Open(cfg, log, prometheus.NewRegistry()))(w.t)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- errors.Join(server.Run(ctx), server.Close()) }()
	w.nodes[id] = &process{server, func() error { cancel(); return <-ended }}
}

// stop ends a node as SIGTERM does.
func (w *world) stop(id string) {
	p := w.nodes[id]
	delete(w.nodes, id)
	if err := p.stop(); err != nil {
		w.t.Errorf("%s: %v", id, err)
	}
}

func (w *world) close() {
	w.net.HealAll()
	w.net.Kill(clientID)
	for id := range w.nodes {
		w.stop(id)
	}
	must.Do(w.t, os.RemoveAll(w.dir))
}

// signingKey returns the current cluster key as a credential.
func (w *world) signingKey() *key {
	keys := must.Get(pki.ParseKeyFile(w.path(nodeIDs[0] + ".key")))(w.t)
	return &key{name: "(cluster key)", text: string(keys[0].Requests()), role: signer}
}

// writeKeys writes the keys file, and makes the running nodes read it.
func (w *world) writeKeys(keys []*key) {
	var entries []string
	anchor := newKey("anchor", service, "") // it's never revoked, so every new service key can name it as its app
	for _, k := range append(filter(keys, func(k *key) bool { return k.inFile && !k.removed }), anchor) {
		entries = append(entries, `{"created":"2000-01-01T00:00:00Z",`+keyJSON(k)[1:])
	}
	w.write("keys.json", `{"version":1,"keys":[`+strings.Join(entries, ",")+`]}`)
	for _, p := range w.nodes {
		p.server.Reload()
	}
}

var keyKinds = map[role]struct{ name, prefix string }{
	service: {"service", "hfk_"}, tenantService: {"service", "hfk_"}, noTenantService: {"service", "hfk_"},
	operator: {"operator", "hfo_"}, support: {"support", "hfp_"}, redisClient: {"redis", "hfr_"}, backupJob: {"backup", "hfb_"},
}

func newKey(name string, r role, tenant string) *key {
	secret := sha256.Sum256([]byte(name))
	k := &key{name: name, role: r, text: keyKinds[r].prefix + base64.RawURLEncoding.EncodeToString(secret[:])}
	k.tenant = map[role]string{tenantService: tenant, noTenantService: noTenant}[r]
	return k
}

func keyHash(k *key) string {
	sum := sha256.Sum256([]byte(k.text))
	return hex.EncodeToString(sum[:])
}

func keyJSON(k *key) string {
	text := fmt.Sprintf(`{"name":%q,"role":%q,"sha256":%q`, k.name, keyKinds[k.role].name, keyHash(k))
	if k.role == tenantService {
		text += fmt.Sprintf(`,"tenant":%q`, k.tenant)
	}
	if k.role == noTenantService {
		text += `,"no_tenant":true`
	}
	if k.role&(tenantService|noTenantService|redisClient) != 0 {
		text += fmt.Sprintf(`,"namespaces":[%q]`, onlyTenantNamespace)
	}
	return text + "}"
}
