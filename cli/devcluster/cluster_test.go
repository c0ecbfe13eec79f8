package devcluster

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/cluster/pki"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	_ "github.com/holdfastdb/holdfast/internal/testing/uncached"
	"github.com/holdfastdb/holdfast/server/config"
	"github.com/holdfastdb/holdfast/server/datadir"
)

func TestOpenFiles_CreatesPrivateFilesOnce(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "dev")
	before := make(map[string]string)
	for range 2 {
		files := must.Get(OpenFiles(dir))(t)
		for _, path := range []string{files.ClusterKey(), files.Keys(), files.key(auth.RoleService), files.key(auth.RoleOperator), files.loginKey(), files.Jwks()} {
			stat := must.Get(os.Stat(path))(t)
			if stat.Mode().Perm() != 0o600 {
				t.Errorf("%s has mode %v", path, stat.Mode())
			}
			raw := must.Get(os.ReadFile(path))(t)
			if old, seen := before[path]; seen && old != string(raw) {
				t.Errorf("%s has changed", path)
			}
			before[path] = string(raw)
		}
		must.Get(pki.ParseKeyFile(files.ClusterKey()))(t)
	}
	if stat, err := os.Stat(dir); err != nil || stat.Mode().Perm() != 0o700 {
		t.Errorf("the directory: %v %v", stat, err)
	}
}

func TestOpenFiles_ReplacesLostKey(t *testing.T) {
	dir := t.TempDir()
	files := must.Get(OpenFiles(dir))(t)
	lost := must.Get(files.ReadKey(auth.RoleService))(t)
	must.Do(t, os.Remove(files.key(auth.RoleService)))
	must.Get(OpenFiles(dir))(t)
	found, err := files.ReadKey(auth.RoleService)
	if err != nil || found == lost {
		t.Fatal(found == lost, err)
	}
	keys := must.Get(auth.OpenKeys(files.Keys()))(t)
	if _, known := keys.Find(found); !known {
		t.Error("the new key is not in the file")
	}
	if _, known := keys.Find(lost); known {
		t.Error("the lost key still is")
	}
}

func TestLogin_IsAcceptedByServer(t *testing.T) {
	files := must.Get(OpenFiles(t.TempDir()))(t)
	logins := must.Get(auth.OpenLogins(auth.LoginConfig{Issuers: []auth.Issuer{{Issuer: Issuer, Audiences: []string{Audience}, JWKSFile: files.Jwks()}}}))(t)
	defer logins.Close()
	text := must.Get(files.Login("dev|grace", time.Now()))(t)
	login, err := logins.Verify(t.Context(), text)
	if err != nil || login.UserID != "dev|grace" || login.AuthTime.IsZero() { // a step-up needs the time
		t.Error(login, err)
	}
	token, _, err := jwt.NewParser().ParseUnverified(text, jwt.MapClaims{})
	if err != nil || token.Header["alg"] != "EdDSA" {
		t.Error(token, err)
	}
}

func devClusterIn(t *testing.T, dir string, nodes int) *localCluster {
	t.Helper()
	files := must.Get(OpenFiles(dir))(t)
	must.Do(t, files.EnsureRedisKey())
	c := &localCluster{flags: &Options{Nodes: nodes, Port: DefaultPort, ProtectedKeys: []string{"plan", "role"}}, files: files}
	for i := range nodes {
		c.nodes = append(c.nodes, newServer(c, "holdfast", i))
	}
	return c
}

func TestServerFlags_DefaultsAreValid(t *testing.T) {
	c := devClusterIn(t, t.TempDir(), 3)
	for i, n := range c.nodes {
		cfg, faults := config.Parse(n.args[1:], nil)
		if faults != nil || cfg.Validate() != nil {
			t.Fatal(faults, cfg.Validate())
		}
		if want := []string{"127.0.0.1:8081", "127.0.0.1:8082", "127.0.0.1:8083"}[i]; cfg.HTTPAddr != want {
			t.Errorf("node %d listens on %s", i, cfg.HTTPAddr)
		}
		if want := []string{"127.0.0.1:7391", "127.0.0.1:7392", "127.0.0.1:7393"}[i]; cfg.RedisAddr != want {
			t.Errorf("node %d serves Redis on %s", i, cfg.RedisAddr)
		}
		if want := []string{"127.0.0.1:7611", "127.0.0.1:7612", "127.0.0.1:7613"}[i]; cfg.ConsoleAddr != want {
			t.Errorf("node %d serves the console on %s", i, cfg.ConsoleAddr)
		}
		if want := []string{"127.0.0.1:7001", "127.0.0.1:7002", "127.0.0.1:7003"}[i]; cfg.ClusterAddr != want {
			t.Errorf("node %d has cluster address %s", i, cfg.ClusterAddr)
		}
		if !slices.Equal(cfg.ProtectedKeys, []string{"plan", "role"}) {
			t.Errorf("node %d protects the keys %q", i, cfg.ProtectedKeys)
		}
	}
}

func TestServerFlags_IncludeUserFlags(t *testing.T) {
	c := devClusterIn(t, t.TempDir(), 2)
	c.flags.ServerFlags = []string{"--zone", "zone-of-{node}", "--drain-timeout=7s"}
	for i, zone := range []string{"zone-of-n1", "zone-of-n2"} {
		cfg, faults := config.Parse(newServer(c, "holdfast", i).args[1:], nil)
		if faults != nil || cfg.Zone != zone || cfg.DrainTimeout != 7*time.Second {
			t.Errorf("node %d has zone %q and drain timeout %s: %v", i, cfg.Zone, cfg.DrainTimeout, faults)
		}
	}
}

func TestServerFlags_UserListReplacesDevList(t *testing.T) {
	c := devClusterIn(t, t.TempDir(), 1)
	for flags, want := range map[string]string{"": "cart,coupon,theme", "--writable-keys lang": "lang", "--writable-keys=[]": ""} {
		c.flags.ServerFlags = strings.Fields(flags)
		cfg, faults := config.Parse(newServer(c, "holdfast", 0).args[1:], nil)
		if got := strings.Join(cfg.WritableKeys, ","); got != want || faults != nil {
			t.Errorf("with %q, users may write %q: %v", flags, got, faults)
		}
	}
}

func TestServerFlags_UserIssuerReplacesDevIssuer(t *testing.T) {
	c := devClusterIn(t, t.TempDir(), 1)
	const mine = "https://sso.shop.example"
	for _, issuer := range [][]string{{"--jwt-issuer", mine}, {"--jwt-issuer=" + mine}} {
		c.flags.ServerFlags = append(issuer, "--jwt-audience", "shop-web")
		cfg, faults := config.Parse(newServer(c, "holdfast", 0).args[1:], nil)
		if faults != nil || cfg.Validate() != nil || !slices.Equal(cfg.JWTIssuer, []string{mine}) || !slices.Equal(cfg.JWTAudience, []string{"shop-web"}) {
			t.Errorf("%q: %q, %q, %v, %v", issuer, cfg.JWTIssuer, cfg.JWTAudience, faults, cfg.Validate())
		}
	}
	if guide, err := c.guide(""); err != nil || strings.Contains(guide, "dev login") {
		t.Error(guide, err)
	}
}

func TestServerFlags_RejectReservedFlags(t *testing.T) {
	for _, c := range []struct {
		args []string
		want string
	}{
		{nil, ""},
		{[]string{"--log-level", "debug"}, ""},
		{[]string{"lgoin"}, "unexpected argument"},
		{[]string{"--log-level", "debug", "--http-addr=127.0.0.1:1"}, "--http-addr cannot be changed"},
		{[]string{"--join", "x"}, "--join cannot be changed"},
	} {
		if err := CheckServerFlags(c.args); c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%q: %v", c.args, err)
		}
	}
	own := devClusterIn(t, t.TempDir(), 1).nodes[0].args
	for _, name := range ownFlags {
		if !strings.HasSuffix(name, "advertise-addr") && !slices.Contains(own, name) {
			t.Errorf("%s is reserved, but dev does not set it", name)
		}
	}
}

func TestPorts_Clusters50ApartDoNotCollide(t *testing.T) {
	ports := func(balancer int) map[int]bool {
		c := &localCluster{flags: &Options{Nodes: maxDevNodes, Port: balancer}}
		taken := map[int]bool{balancer: true, c.port(devRedisPort, -1): true, c.port(devConsolePort, -1): true}
		for i := range maxDevNodes {
			for _, usual := range []int{DefaultPort, devClusterPort, devGossipPort, devRedisPort, devConsolePort} {
				taken[c.port(usual, i)] = true
			}
		}
		if len(taken) != 3+5*maxDevNodes {
			t.Errorf("the ports of the cluster at %d collide with each other", balancer)
		}
		return taken
	}
	first := ports(DefaultPort)
	for apart := 50; DefaultPort+apart+maxDevNodes <= 65535; apart += 50 {
		for port := range ports(DefaultPort + apart) {
			if first[port] {
				t.Errorf("clusters on ports %d and %d both want port %d", DefaultPort, DefaultPort+apart, port)
			}
		}
	}
}

func TestPorts_ConflictSuggestsAnotherPort(t *testing.T) {
	taken := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer taken.Close()
	port := taken.Addr().(*net.TCPAddr).Port
	for makeLevel, command := range map[string]string{
		"":  programName() + " dev --port %d",
		"1": "make run ARGS='--port %d'",
	} {
		t.Setenv("MAKELEVEL", makeLevel)
		err := (&localCluster{flags: &Options{Port: port}}).checkPorts()
		want := fmt.Sprintf("port %d is taken: if Holdfast already runs there, use it; otherwise: "+command, port, port+1400)
		if err == nil || err.Error() != want {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

func TestPorts_ChecksUDPToo(t *testing.T) {
	// Another program may have one of the TCP ports, which are checked first. So try further ports.
	var err error
	for port := 21_000; port < 31_000; port += 100 {
		c := &localCluster{flags: &Options{Port: port}, nodes: make([]*server, 1)}
		gossip := c.port(devGossipPort, 0)
		if taken, listenErr := net.ListenPacket("udp", loopback(gossip)); listenErr == nil {
			err = c.checkPorts()
			must.Do(t, taken.Close())
			if err == nil {
				t.Fatal("the taken port went unnoticed")
			}
			if strings.HasPrefix(err.Error(), fmt.Sprintf("UDP port %d is taken", gossip)) {
				return
			}
		}
	}
	t.Fatal(err)
}

func TestRun_RejectsDirectoryInUse(t *testing.T) {
	dir := t.TempDir()
	first := must.Get(datadir.LockDir(dir))(t)
	defer first.Close()
	err := Run(t.Context(), &Options{DataDir: dir, Port: DefaultPort}, io.Discard)
	if err == nil || !strings.Contains(err.Error(), "already running with "+dir) {
		t.Error(err)
	}
	if written := must.Get(os.ReadDir(dir))(t); len(written) > 0 {
		t.Errorf("it has written %s", written[0].Name())
	}
}

func TestRunning_FindsOnlyALiveClusterOnLoopback(t *testing.T) {
	c := devClusterIn(t, t.TempDir(), 3)
	must.Do(t, c.announce())
	if _, runs := Running(c.files.Dir); runs {
		t.Error("a cluster that was killed counts as running")
	}
	defer must.Get(datadir.LockDir(c.files.Dir))(t).Close()
	dev, runs := Running(c.files.Dir)
	if !runs || len(dev.Nodes) != 3 || !strings.HasPrefix(dev.Key, "hfo_") {
		t.Fatalf("got %+v", dev)
	}
	for addrs, want := range map[string]bool{
		"127.0.0.1:8080": true, "http://localhost:8082/,127.0.0.1:8083": true,
		"127.0.0.1:8084": false, "127.0.0.1:8081,n2:8080": false, "https://127.0.0.1:8081": false, "": false,
	} {
		if got := dev.Has(strings.Split(addrs, ",")); got != want {
			t.Errorf("Has(%s) = %t", addrs, got)
		}
	}
	if os.Geteuid() == 0 { // only root can give a directory away
		must.Do(t, os.Chown(c.files.Dir, 1, 1))
		if _, runs := Running(c.files.Dir); runs {
			t.Error("another user's cluster is used")
		}
		must.Do(t, os.Chown(c.files.Dir, 0, 0))
	}
	must.Do(t, os.WriteFile(c.files.addrs(), []byte("127.0.0.1:8080 192.0.2.1:8081"), 0o600))
	if _, runs := Running(c.files.Dir); runs {
		t.Error("an address on another machine is used")
	}
}

func TestGuide_IsValidShell(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		c := devClusterIn(t, filepath.Join(t.TempDir(), "it's a dir"), nodes)
		guide := must.Get(c.guide("http://127.0.0.1:7610/login?code=x"))(t)
		if strings.Contains(guide, "<no value>") || strings.Contains(guide, "{{") {
			t.Error(guide)
		}
		if got := strings.Contains(guide, "kill -9"); got != (nodes == 3) {
			t.Errorf("%d nodes: kill -9 is in the guide: %v", nodes, got)
		}
		_, session, _ := strings.Cut(guide, "another shell:\n")
		session, _, _ = strings.Cut(session, "\nCtrl-C")
		shell, err := exec.LookPath("sh")
		if err != nil {
			t.Skip("NOT CHECKED: the commands that dev prints: there is no shell here")
		}
		check := exec.Command(shell, "-n")
		check.Stdin = strings.NewReader(session)
		if out, err := check.CombinedOutput(); err != nil {
			t.Errorf("%v: %s", err, out)
		}
	}
}
