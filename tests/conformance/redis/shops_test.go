package redis

import (
	"cmp"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/internal/nodes"
)

// shop is an application for Redis. Its program serves on SHOP_ADDR; a shop in Go has a handler instead.
type shop struct {
	name    string
	folder  string
	program []string
	handler func(*testing.T, redisPort) http.Handler

	processes   int  // if 0, there is one
	repeats     bool // the Redis client repeats commands whose connection has ended, so no request fails
	lists       bool // /users lists the users of all sessions
	locks       bool // concurrent requests of one session wait for each other
	finalDelete bool // a late request can't undo a logout
}

var (
	rails     = shop{name: "Rails on redis-rb", folder: "rails", program: []string{"ruby", "shop.rb"}}
	strictPHP = shop{name: "PHP in strict mode", folder: "php", program: []string{"php", "-c", "php.ini", "-d", "session.use_strict_mode=1", "-S", "SHOP_ADDR", "shop.php"}}
)

var shops = []shop{
	{name: "connect-redis on node-redis", folder: "express", program: []string{"node", "node-redis.js"}, lists: true, finalDelete: true},
	{name: "connect-redis on ioredis", folder: "express", program: []string{"node", "ioredis.js"}, lists: true, repeats: true, finalDelete: true},
	{name: "Django on redis-py", folder: "django", program: []string{
		cmp.Or(os.Getenv("PYTHON"), "/usr/bin/python3"), "-m", "django", "runserver", "--noreload", "--pythonpath=.", "--settings=shop", "SHOP_ADDR",
	}, repeats: true},
	{name: "PHP on phpredis", folder: "php", program: []string{"php", "-c", "php.ini", "-S", "SHOP_ADDR", "shop.php"}, processes: 3, locks: true},
	rails,
	{name: "scs on redigo", handler: scsOnRedigo, lists: true, finalDelete: true},
	{name: "scs on go-redis", handler: scsOnGoRedis, lists: true, repeats: true, finalDelete: true},
	{name: "gorilla/sessions on redigo", handler: gorillaOnRedigo},
}

// redisPort is what a shop knows about the cluster.
type redisPort struct {
	balancer string   // HOST:PORT
	nodes    []string // the same of the nodes
	password string
	database int
}

func (p redisPort) url() string {
	return fmt.Sprintf("redis://:%s@%s/%d", p.password, p.balancer, p.database)
}

func (p redisPort) environment() []string {
	return []string{
		"REDIS_URL=" + p.url(), "REDIS_PASSWORD=" + p.password, fmt.Sprint("REDIS_DB=", p.database), "REDIS_NODES=" + strings.Join(p.nodes, ","),
	}
}

// openShop is a running shop.
type openShop struct {
	shop
	servers []string // URLs
}

// open starts a shop. Its processes end with the test.
func (s shop) open(t *testing.T, port redisPort) *openShop {
	t.Helper()
	open := &openShop{shop: s}
	if s.handler != nil {
		server := httptest.NewServer(s.handler(t, port))
		t.Cleanup(server.Close)
		open.servers = []string{server.URL}
		return open
	}
	for _, address := range nodes.FreeAddresses(t, max(1, s.processes)) {
		var command []string
		for _, word := range s.program {
			command = append(command, strings.ReplaceAll(word, "SHOP_ADDR", address))
		}
		startProcess(t, s.folder, append(port.environment(), "SHOP_ADDR="+address), command...)
		open.servers = append(open.servers, "http://"+address)
	}
	return open
}

// awaitReady waits until all processes of the shop answer.
func (s *openShop) awaitReady(t *testing.T) {
	t.Helper()
	for _, url := range s.servers {
		b := newBrowser(t, &openShop{servers: []string{url}})
		nodes.Await(t, s.name, func() error {
			_, err := b.do(http.MethodGet, "/")
			return err
		})
	}
}

// startProcess starts a program that ends with the test.
func startProcess(t *testing.T, dir string, env []string, command ...string) {
	t.Helper()
	nodes.Run(t, dir, env, append([]string{must.Get(find(command[0]))(t)}, command[1:]...)...)
}

// find returns the path of a program.
func find(name string) (string, error) {
	path, err := exec.LookPath(name)
	if err != nil {
		path, err = exec.LookPath(filepath.Join("/usr/sbin", name))
	}
	if err != nil {
		return "", fmt.Errorf("%w; run scripts/ci-packages to install it", err)
	}
	return path, nil
}

func installed(program string) bool {
	_, err := find(program)
	return err == nil
}

// need skips the test if a program is not installed. With HOLDFAST_TOOLS=required the test fails.
func need(t *testing.T, name string) {
	t.Helper()
	if _, err := find(name); err != nil && os.Getenv("HOLDFAST_TOOLS") == "required" {
		t.Fatal(err)
	} else if err != nil {
		t.Skip("NOT CHECKED: ", err)
	}
}

// startBalancer starts HAProxy with the configuration in deploy/lb, and returns the address of the Redis port.
func startBalancer(t *testing.T, cluster *nodes.Cluster) string {
	t.Helper()
	own := nodes.FreeAddresses(t, 3)
	env := []string{"HOLDFAST_BIND=" + own[0], "HOLDFAST_STATS=" + own[1], "HOLDFAST_REDIS_BIND=" + own[2]}
	for i, node := range cluster.Nodes {
		http := strings.TrimPrefix(node.URL, "http://")
		env = append(env, fmt.Sprintf("HOLDFAST_N%d=%s", i+1, http), fmt.Sprintf("HOLDFAST_REDIS_N%d=%s", i+1, node.Redis))
	}
	startProcess(t, "../../../deploy/lb", env, "haproxy", "-db", "-f", "haproxy.cfg", "-f", "haproxy-redis.cfg")
	nodes.Await(t, "HAProxy", func() error {
		conn, err := net.Dial("tcp", own[2])
		if err != nil {
			return err
		}
		return conn.Close()
	})
	return own[2]
}
