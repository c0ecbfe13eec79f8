package main

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/child"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/needed"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/config"
	"github.com/holdfastdb/holdfast/server/node/nodetest"
)

// oneServer is a machine on which a user follows docs/one-server.md. It has its own home directory and free ports.
type oneServer struct {
	t       *testing.T
	home    string
	ports   []string // for HTTP, the cluster, and gossip
	environ []string
	server  *child.Process
}

func newOneServer(t *testing.T) *oneServer {
	s := &oneServer{t: t, home: t.TempDir(), ports: testkit.FreePorts(t, 3)}
	s.environ = []string{"HOME=" + s.home, "PATH=" + os.Getenv("PATH")}
	must.Do(t, os.MkdirAll(s.path(".config/holdfast"), 0o700)) // or the tests would use /etc/holdfast, if it exists
	return s
}

const (
	ownSettings = ".config/holdfast/holdfast.env"
	ownKey      = ".config/holdfast/cluster.key"
	ownData     = ".local/share/holdfast"
)

func (s *oneServer) path(name string) string { return filepath.Join(s.home, name) }

func (s *oneServer) read(name string) string { return string(must.Get(os.ReadFile(s.path(name)))(s.t)) }

func (s *oneServer) addSettings(lines string) {
	must.Do(s.t, os.WriteFile(s.path(ownSettings), []byte(s.read(ownSettings)+lines), 0o600))
}

// onPage returns the first code block of one-server.md or backups.md that contains a text.
func onPage(t *testing.T, text string) string {
	t.Helper()
	page := string(must.Get(os.ReadFile("../../docs/one-server.md"))(t)) + string(must.Get(os.ReadFile("../../docs/backups.md"))(t))
	for _, block := range regexp.MustCompile("(?s)```\\w+\n(.*?) *```").FindAllStringSubmatch(page, -1) {
		if strings.Contains(block[1], text) {
			return block[1]
		}
	}
	t.Fatalf("the page has no block with %q", text)
	return ""
}

// run runs commands in a shell, and checks their exit code and their output.
func (s *oneServer) run(commands string, code int, want string) (said string) {
	s.t.Helper()
	got, said := s.shell(commands)
	if got != code || !strings.Contains(said, want) {
		s.t.Fatalf("$ %s\n%s\nexit code %d, want %d and %q", commands, said, got, code, want)
	}
	return said
}

func (s *oneServer) shell(commands string) (code int, said string) {
	withPorts := fmt.Sprintf("holdfast init --http-addr %s --cluster-addr %s --gossip-addr %s", s.ports[0], s.ports[1], s.ports[2])
	shell := exec.CommandContext(s.t.Context(), "sh", "-ec", strings.ReplaceAll(commands, "holdfast init", withPorts))
	shell.Dir, shell.Env = s.home, s.environ
	out, _ := shell.CombinedOutput()
	return shell.ProcessState.ExitCode(), string(out)
}

// setUp runs the page's first two commands.
func (s *oneServer) setUp() {
	s.t.Helper()
	first, found := strings.CutSuffix(onPage(s.t, "holdfast server"), "holdfast server\n")
	if !found {
		s.t.Fatalf("the server doesn't start last: %s", first)
	}
	s.run(first, 0, "Keep a copy of the cluster key")
	s.start("/readyz")
}

// start starts the server, and waits until a health check succeeds.
func (s *oneServer) start(check string) {
	s.t.Helper()
	server := exec.Command("holdfast", "server")
	server.Env = append(s.environ, "HOLDFAST_DRAIN_WAIT=0s")
	s.server = must.Get(child.Start(server))(s.t)
	s.t.Cleanup(s.server.Kill)
	testkit.Eventually(s.t, check+" succeeds", func() bool { return s.ask("GET", check, "", "").Status == http.StatusOK })
}

func (s *oneServer) stop() { must.Do(s.t, s.server.Terminate(s.t.Context())) }

// ask returns status 0 if the node doesn't respond.
func (s *oneServer) ask(method, path, authorization, body string) nodetest.Response {
	got, _ := nodetest.Request(s.t.Context(), method, "http://"+s.ports[0]+path, authorization, body)
	return got
}

// key returns the Authorization header with the last key in .env.
func (s *oneServer) key() string {
	keys := regexp.MustCompile(`(?m)^HOLDFAST_KEY=(.*)$`).FindAllStringSubmatch(s.read(".env"), -1)
	return "Bearer " + keys[len(keys)-1][1]
}

func (s *oneServer) logIn() string {
	s.t.Helper()
	return "Session " + s.ask("POST", "/api/sessions/create/", s.key(), `{"user_id":"ada"}`).Member(s.t, "token").(string)
}

func (s *oneServer) wantStatus(session string, status int) {
	s.t.Helper()
	if got := s.ask("GET", "/api/sessions/current/", session, ""); got.Status != status {
		s.t.Fatalf("got %v, want status %d", got, status)
	}
}

func TestInit_StartsNodeThatCommandsFind(t *testing.T) {
	t.Parallel()
	s := newOneServer(t)
	s.setUp()
	session, key := s.logIn(), s.read(ownKey)
	if cfg, _ := config.Parse(nil, config.EnvFile{Text: s.read(ownSettings)}.Variables()); cfg.BootstrapExpect != 0 || cfg.ClusterSize != 0 {
		t.Errorf("the settings are:\n%s", s.read(ownSettings))
	}
	s.run("holdfast cluster status", 0, "healthy: a single node")
	// The exit code depends on how full this machine's disk is.
	if _, said := s.shell(onPage(t, "holdfast check")); !strings.Contains(said, "tolerance=0;0:") {
		t.Error(said)
	}
	s.run("holdfast cluster status --addr 127.0.0.1:1", 1, "127.0.0.1:1")
	s.run("holdfast doctor || true", 0, "no node has a backup")
	s.run("holdfast snapshot save first.archive; holdfast doctor || true", 0, "old, from holdfast snapshot save")

	s.run("holdfast init", 1, "already running")
	s.stop()
	s.run("holdfast init", 1, "already has a node's data")
	s.run("holdfast init --restore first.archive --sessions all", 1, "already has a node's data")
	s.run("mv "+ownKey+" moved.key; holdfast init", 1, "already has a node's data")
	s.run("mv moved.key "+ownKey, 0, "")
	s.start("/readyz")
	s.wantStatus(session, http.StatusOK)
	if s.read(ownKey) != key {
		t.Error("the cluster key has changed")
	}
}

func TestInit_RejectsMistakesBeforeWritingKey(t *testing.T) {
	t.Parallel()
	s := newOneServer(t)
	busy := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer busy.Close()
	for _, c := range []struct {
		command string
		code    int
		want    string
	}{
		{"holdfast server", 2, "run holdfast init"},
		{"holdfast init --http-addr " + busy.Addr().String(), 1, "choose another with --http-addr"},
		{"holdfast init --node-id 'a b'", 1, "node-id"},
		{"holdfast init --data-dir data --cluster-key-file data/key", 1, "must be outside data-dir"},
		{"mkdir -p shared/spool; holdfast init --data-dir shared", 1, "has other files"},
		{"HOLDFAST_BOOTSTRAP_EXPECT=1 holdfast init", 1, "remove HOLDFAST_BOOTSTRAP_EXPECT"},
		{"holdfast init --restore x", 2, "sessions"},
		{"holdfast init --restore '' --sessions all", 2, "must not be empty"},
		{"holdfast init --restore x --sessions all", 1, "copy the lost node's cluster key"},
	} {
		s.run(c.command, c.code, c.want)
		s.run("test -z \"$(ls .config/holdfast)\"", 0, "")
	}
}

func TestInit_StartsOverAfterFailure(t *testing.T) {
	t.Parallel()
	needed.Time(t)
	s := newOneServer(t)
	s.run("mkdir -p "+ownData+"/lost+found", 0, "")
	s.run("holdfast init > /dev/full", 1, "no space left") // nobody has seen the API key
	s.run("holdfast server", 2, "run holdfast init")
	s.setUp()
	s.wantStatus(s.logIn(), http.StatusOK)
}

func TestInit_ReplacesSampleOfPackage(t *testing.T) {
	t.Parallel()
	needed.Time(t)
	s := newOneServer(t)
	sample := must.Get(os.ReadFile("../../deploy/systemd/holdfast.env"))(t)
	must.Do(t, os.WriteFile(s.path(ownSettings), sample, 0o640))
	s.setUp()
	if s.read(ownSettings+".sample") != string(sample) || strings.Contains(s.read(ownSettings), "192.0.2.") {
		t.Errorf("the settings are:\n%s", s.read(ownSettings))
	}
}

func TestInit_RestoresLostNodeOnlyOnRequest(t *testing.T) {
	t.Parallel()
	needed.Time(t)
	s := newOneServer(t)
	s.setUp()
	session := s.logIn()
	s.stop()
	s.addSettings(strings.ReplaceAll(onPage(t, "SNAPSHOT_SCHEDULE"), "/var", s.home))
	s.start("/readyz")
	testkit.Eventually(t, "there is a backup", func() bool {
		code, _ := s.shell("holdfast snapshot download newest newest.archive")
		return code == 0
	})
	s.server.Kill()
	must.Do(t, os.RemoveAll(s.path(ownData)))

	s.start("/livez")
	s.wantStatus(session, http.StatusServiceUnavailable)
	s.stop()
	s.run("holdfast init", 1, "has no data")
	s.run("head -c 100 newest.archive > cut.archive; holdfast init --restore cut.archive --sessions all", 1, "nothing was changed")
	s.run("holdfast init", 1, "has no data")

	oldKey := s.key()
	s.run(onPage(t, "--restore newest"), 0, "restored 1 API key")
	if s.key() != oldKey {
		t.Error("the application got another key")
	}
	s.start("/readyz")
	s.wantStatus(session, http.StatusOK)
	s.wantStatus(s.logIn(), http.StatusOK)
	s.run("holdfast keys list > keys; grep app keys; ! grep operator keys", 0, "")
}

func TestInit_GrowsToThreeUnderLoad(t *testing.T) {
	t.Parallel()
	needed.Time(t)
	nodes := []*oneServer{newOneServer(t), newOneServer(t), newOneServer(t)}
	first := nodes[0]
	first.setUp()
	var addresses []string
	for i, n := range nodes {
		addresses = append(addresses, fmt.Sprintf("192.0.2.1%d:7001", i+1), n.ports[1], fmt.Sprintf("192.0.2.1%d:7101", i+1), n.ports[2])
	}
	local := strings.NewReplacer(append(addresses, ":8080", first.ports[0])...)

	var logins []nodetest.Response
	var count atomic.Int64
	var load sync.WaitGroup
	key, oldest, done := first.key(), first.logIn(), make(chan struct{})
	endLoad := sync.OnceFunc(func() { close(done); load.Wait() })
	defer endLoad()
	load.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(20 * time.Millisecond):
			}
			login := first.ask("POST", "/api/sessions/create/", key, fmt.Sprintf(`{"user_id":"u%d"}`, count.Load()))
			for _, got := range []nodetest.Response{login, first.ask("GET", "/api/sessions/current/", oldest, "")} {
				if got.Status >= 300 && got.Status != http.StatusServiceUnavailable {
					t.Errorf("no library retries this response: %v", got)
				}
			}
			if login.Status == http.StatusCreated {
				logins = append(logins, login)
				count.Add(1)
			}
		}
	})
	progress := func() {
		before := count.Load()
		testkit.Eventually(t, "logins go on", func() bool { return count.Load() > before+10 })
	}

	progress()
	first.addSettings(local.Replace(onPage(t, "HOLDFAST_JOIN")))
	first.stop()
	first.start("/readyz")
	progress()
	second := onPage(t, "HOLDFAST_NODE_ID=n2")
	for i, lines := range []string{second, strings.NewReplacer("n2", "n3", ".12:", ".13:").Replace(second)} {
		n := nodes[i+1]
		n.run("cp "+first.path(ownSettings)+" "+first.path(ownKey)+" .config/holdfast", 0, "")
		// Unlike real machines, these share their paths and ports.
		n.addSettings(local.Replace(lines) + "HOLDFAST_DATA_DIR=" + n.path(ownData) + "\nHOLDFAST_HTTP_ADDR=" + n.ports[0] + "\n")
		n.start("/readyz")
	}
	awaitThree := func() {
		testkit.Eventually(t, "three nodes vote", func() bool {
			_, said := first.shell("holdfast cluster status")
			return strings.Contains(said, "healthy: survives the loss of 1 more node")
		})
	}
	awaitThree()
	progress()
	endLoad()

	first.server.Kill()
	must.Do(t, os.RemoveAll(first.path(ownData)))
	first.run("holdfast init --restore x --sessions all", 1, "belongs to a cluster with other nodes")
	first.start("/readyz")
	awaitThree()
	for _, n := range nodes {
		for _, login := range logins {
			n.wantStatus("Session "+login.Member(t, "token").(string), http.StatusOK)
		}
	}
}

func TestFinishUpgrade_AsksOnlyInATerminal(t *testing.T) {
	t.Parallel()
	needed.Time(t)
	s := newOneServer(t)
	s.setUp()
	inTerminal := func(answer, flags string) string {
		return fmt.Sprintf("echo %s | %s -qec 'holdfast cluster finish-upgrade %s' /dev/null", answer, needed.Program(t, "script"), flags)
	}
	s.run(inTerminal("no", ""), 1, "You can't roll back")
	s.run(inTerminal("yes", ""), 0, "the upgrade is finished")
	s.run(inTerminal("no", "--yes"), 0, "the upgrade is finished")
	s.run("echo no | holdfast cluster finish-upgrade", 0, "the upgrade is finished")
}
