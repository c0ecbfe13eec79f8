package redis

import (
	"errors"
	"net"
	"net/http"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	goredis "github.com/redis/go-redis/v9"

	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/internal/nodes"
)

// reader types the manual's commands into one shell, with the test's addresses in place of the examples.
type reader struct {
	t        *testing.T
	dir      string
	env      []string
	examples []string // pairs of an example and its replacement
}

// commandsUnder returns the blocks of shell commands under a heading.
func commandsUnder(t *testing.T, page, heading string) (blocks []string) {
	t.Helper()
	_, section, _ := strings.Cut(readFile(t, "../../../docs/"+page), "# "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n##")
	for _, match := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, -1) {
		blocks = append(blocks, match[1])
	}
	return blocks
}

// try runs commands, and keeps the variables that they export for the next ones.
func (r *reader) try(commands string) (string, error) {
	script := "[ ! -e exports ] || . ./exports; trap 'export -p >exports' EXIT\n" + strings.NewReplacer(r.examples...).Replace(commands)
	shell := exec.CommandContext(r.t.Context(), "bash", "-e", "-o", "pipefail", "-c", script)
	shell.Dir, shell.Env = r.dir, append(shell.Environ(), r.env...)
	said, err := shell.CombinedOutput()
	return string(said), err
}

func (r *reader) run(commands string) string {
	r.t.Helper()
	said, err := r.try(commands)
	if err != nil {
		r.t.Fatalf("%s: %v\n%s", commands, err, said)
	}
	return said
}

// startRedis starts a Redis server with the manual's password, and returns its address and a client.
func startRedis(t *testing.T) (string, *goredis.Client) {
	t.Helper()
	address := nodes.FreeAddresses(t, 1)[0]
	host, port, err := net.SplitHostPort(address)
	must.Do(t, err)
	startProcess(t, t.TempDir(), nil, "redis-server", "--bind", host, "--port", port, "--requirepass", "PASSWORD", "--save", "")
	client := goredis.NewClient(&goredis.Options{Addr: address, Password: "PASSWORD"})
	t.Cleanup(func() { client.Close() })
	nodes.Await(t, "Redis", func() error { return client.Ping(t.Context()).Err() })
	return address, client
}

func TestManual_MovesFromRedisAndBack(t *testing.T) {
	cluster := nodes.Start(t)
	for _, program := range []string{"node", "redis-server", "redis-cli"} {
		need(t, program)
	}
	address, old := startRedis(t)
	must.Do(t, old.LPush(t.Context(), "queue", "job").Err())
	node := cluster.Nodes[0]
	r := &reader{
		t: t, dir: t.TempDir(),
		env: []string{"HOLDFAST_ADDR=" + node.URL, "HOLDFAST_KEY=" + cluster.Operator, "REDIS_URL=redis://:PASSWORD@" + address},
		examples: []string{
			"holdfast ", node.Binary() + " ", "redis:6379", address, "n1:6379", node.Redis, "holdfast.internal:6379", node.Redis,
		},
	}

	site := &openShop{servers: []string{"http://" + nodes.FreeAddresses(t, 1)[0]}}
	start := func() *nodes.Program {
		env := []string{"REDIS_URL=" + r.run(`printf %s "$REDIS_URL"`), "SHOP_ADDR=" + strings.TrimPrefix(site.servers[0], "http://")}
		app := nodes.Run(t, "express", env, "node", "node-redis.js")
		site.awaitReady(t)
		return app
	}
	ada, bob, eve, joe := newBrowser(t, site), newBrowser(t, site), newBrowser(t, site), newBrowser(t, site)
	app := start()
	ada.want(t, http.MethodPost, "/login?user=ada", "ada", 0)
	eve.want(t, http.MethodPost, "/login?user=eve", "eve", 0)

	steps := commandsUnder(t, "redis.md", "Move an application")
	if len(steps) != 3 {
		t.Fatalf("want commands that create a key, copy, and switch, got %q", steps)
	}
	r.examples = append(r.examples, "hfr_…", regexp.MustCompile(`hfr_\S+`).FindString(r.run(steps[0])))
	bob.want(t, http.MethodPost, "/login?user=bob", "bob", 0)
	stop(t, app)
	r.run(steps[1])
	r.run(steps[2])
	app = start()
	ada.want(t, http.MethodPost, "/cart", "ada", 1)
	bob.want(t, http.MethodGet, "/", "bob", 0)
	joe.want(t, http.MethodPost, "/login?user=joe", "joe", 0)
	stolen := eve.copy(t)
	eve.want(t, http.MethodPost, "/logout", "", 0)
	r.run(steps[1]) // the second copy of a move without stopping
	stolen.want(t, http.MethodGet, "/", "", 0)

	stop(t, app)
	room := commandsUnder(t, "migration.md", "Make room in Redis")
	back := strings.Join(commandsUnder(t, "migration.md", "Copy the Redis port back to Redis"), "\n")
	if said, err := r.try(room[0] + back); err == nil || !strings.Contains(said, "already has matching keys") {
		t.Fatalf("the copy must reject the old sessions: %v\n%s", err, said)
	}
	r.run(strings.Join(room, "\n") + back)
	for _, node := range cluster.Nodes {
		node.Kill()
	}
	start()
	ada.want(t, http.MethodGet, "/", "ada", 1)
	bob.want(t, http.MethodGet, "/", "bob", 0)
	joe.want(t, http.MethodGet, "/", "joe", 0)
	stolen.want(t, http.MethodGet, "/", "", 0)
	if jobs := must.Get(old.LLen(t.Context(), "queue").Result())(t); jobs != 1 {
		t.Errorf("the queue has %d jobs, want 1", jobs)
	}
}

func stop(t *testing.T, app *nodes.Program) {
	t.Helper()
	must.Do(t, app.Terminate())
	nodes.Await(t, "the application to stop", func() error {
		if !app.HasEnded() {
			return errors.New("it still runs")
		}
		return nil
	})
}
