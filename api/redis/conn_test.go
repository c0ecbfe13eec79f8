package redis_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfastdb/holdfast/api/redis"
	"github.com/holdfastdb/holdfast/api/redis/resp"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/session"
)

func TestNamespace_SelectedByDatabaseAndUser(t *testing.T) {
	s := serve(t, nil)
	c := s.dial(t)
	c.want("OK", "SET", "k", "in n0")
	c.want("OK", "SELECT", "3")
	c.want("OK", "SET", "k", "in n3")
	for _, test := range []struct{ user, reply, value string }{
		{"default", "OK", `"in n3"`}, // AUTH keeps the database
		{"", "OK", `"in n3"`},        // from redis-cli with an address such as redis://:password@host
		{"n0", "OK", `"in n0"`},
		{"n3", "OK", `"in n3"`},
		{"other", "(error) WRONGPASS invalid username-password pair or user is disabled.", `"in n3"`},
	} {
		c.want(test.reply, "AUTH", test.user, password)
		c.want(test.value, "GET", "k")
	}
	c.want("(error) ERR DB index is out of range", "SELECT", "1") // the user n3 has only one database
	c.want("OK", "SELECT", "0")
	c.want("OK", "FLUSHALL") // as well
	c.want("OK", "AUTH", password)
	c.want(`"in n0"`, "GET", "k")

	s.keys.NoFlush = true
	c = s.dial(t)
	c.want("(error) NOPERM User default has no permissions to run the 'flushall' command", "FLUSHALL")
	c.want("(error) NOPERM User default has no permissions to run the 'flushdb' command", "FlushDB", "ASYNC")
	c.want(`"in n0"`, "GET", "k")
}

func TestCloseRevoked_ClosesConnectionsOfRevokedKey(t *testing.T) {
	s := serve(t, nil)
	c := s.dial(t)
	s.CloseRevoked()
	c.want("PONG", "PING")
	s.keys.Revoke(password)
	s.CloseRevoked()
	if _, err := c.Receive(); !errors.Is(err, io.EOF) {
		t.Errorf("the connection is still open: %v", err)
	}
	connect(t, "tcp", s.addr).want("(error) WRONGPASS invalid username-password pair or user is disabled.", "AUTH", password)
}

func TestLimits_OversizedCommandIsRejectedAndSkipped(t *testing.T) {
	c := serve(t, nil).dial(t)
	tooLarge := "(error) ERR the value or the command is too large: at most 512 KiB, 1024 changed keys and 4096 fields of hashes are allowed"
	tooLong := "(error) ERR the value or the command is too large: a value can have 512 KiB, and a command 65536 arguments with 1 MiB " +
		"(MGET, EXISTS, TOUCH, DEL and UNLINK: 262144 with 16 MiB)"
	c.want(tooLong, "SET", "k", strings.Repeat("x", 5<<20))
	c.want(tooLong, "DEL", strings.Repeat("x", 16<<20))
	c.want(tooLong, append([]string{"DEL"}, make([]string, 1<<18)...)...)
	c.want(tooLarge, "SET", "k", strings.Repeat("x", session.MaxValueBytes+1))
	c.want(tooLarge, "SET", "k", strings.Repeat("x", session.MaxValueBytes+1), "GET")
	c.want(tooLarge, "GETSET", "k", strings.Repeat("x", session.MaxValueBytes+1))
	c.want("OK", "SET", "k", strings.Repeat("x", session.MaxValueBytes-1))
	c.want(fmt.Sprintf("(integer) %d", session.MaxValueBytes-1), "STRLEN", "k")
	c.want(tooLarge, "HSET", "h", "f", strings.Repeat("x", session.MaxValueBytes+1))
	c.want(tooLarge, append([]string{"MSET"}, slices.Repeat([]string{"k", "v"}, session.MaxValueOps+1)...)...)
	c.want("(error) ERR the key is too long: at most 1024 bytes are allowed", "GET", strings.Repeat("x", 1025))
	c.want("OK", "MULTI")
	c.want(tooLong, "SET", "k", strings.Repeat("x", 5<<20))
	c.want("(error) EXECABORT Transaction discarded because of previous errors.", "EXEC")
	mget := []string{"MGET"}
	for range 40 {
		mget = append(mget, "k")
	}
	if reply, err := c.Do(mget...); err != nil || len(reply.List) != 40 || len(reply.List[39].Text) != session.MaxValueBytes-1 {
		t.Errorf("%d values, %v", len(reply.List), err)
	}
}

func TestLimits_LargestValueFitsWithLongestKey(t *testing.T) {
	c := serve(t, nil).dial(t)
	key, value := strings.Repeat("k", session.MaxValueKeyBytes), strings.Repeat("x", session.MaxValueBytes)
	for _, write := range [][]string{
		{"SET", key, value}, {"SETEX", key, "600", value}, {"SET", key, value, "GET", "EX", "600"}, {"HSET", key, "f", value[1:]},
	} {
		for _, watched := range []bool{false, true} {
			c.do("DEL", key)
			if watched {
				c.want("OK", "WATCH", key)
				c.want("OK", "MULTI")
				c.want("QUEUED", write...)
				if got := c.do("EXEC"); strings.Contains(got, "error") {
					t.Errorf("%s in a transaction: %s", write[0], got)
				}
			} else if got := c.do(write...); strings.Contains(got, "error") {
				t.Errorf("%s: %s", write[0], got)
			}
			c.want("(integer) 1", "EXISTS", key)
			longer := slices.Clone(write)
			longer[slices.IndexFunc(write, func(arg string) bool { return len(arg) > session.MaxValueKeyBytes })] += "x"
			if got := c.do(longer...); !strings.HasPrefix(got, "(error) ERR the value or the command is too large") {
				t.Errorf("%s of one byte more: %s", write[0], got)
			}
		}
	}
}

func TestConn_UnauthenticatedHasTimeAndSizeLimits(t *testing.T) {
	inFakeTime(t, nil, func(t *testing.T, _ *served, p *pipes) {
		client, server := net.Pipe()
		p.accepted <- server
		began := time.Now()
		go func() { _, _ = io.WriteString(client, "*2\r\n$4\r\nAUTH\r\n") }()
		if _, err := io.ReadAll(client); err != nil {
			t.Error(err)
		}
		if took := time.Since(began); took != 10*time.Second {
			t.Errorf("the connection was closed after %v", took)
		}
	})
	s := serve(t, nil)
	for _, test := range []struct{ stream, reply string }{
		{"*11\r\n", "-ERR Protocol error: unauthenticated multibulk length\r\n"},
		{"*2\r\n$4\r\nAUTH\r\n$16385\r\n", "-ERR Protocol error: unauthenticated bulk length\r\n"},
		{strings.Repeat("x", 17<<10), "-ERR Protocol error: too big inline request\r\n"},
	} {
		c := connect(t, "tcp", s.addr)
		must.Get(io.WriteString(c, test.stream))(t)
		if reply, err := io.ReadAll(c.Conn); string(reply) != test.reply || err != nil {
			t.Errorf("%.30q: got %q, %v", test.stream, reply, err)
		}
	}
}

func TestConn_UnauthenticatedIsEvictedAtLimit(t *testing.T) {
	inFakeTime(t, func(c *redis.Config) { c.MaxConnections = 2 }, func(t *testing.T, _ *served, p *pipes) {
		stranger, server := net.Pipe()
		p.accepted <- server
		time.Sleep(2 * time.Second)
		first, second := p.dial(t), p.dial(t) // the second takes the stranger's slot
		if _, err := stranger.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("the stranger's connection is still open: %v", err)
		}
		first.want("PONG", "PING")
		second.want("PONG", "PING")
		rejected, server := net.Pipe()
		p.accepted <- server
		if reply, err := io.ReadAll(rejected); string(reply) != "-ERR max number of clients reached\r\n" || err != nil {
			t.Errorf("%q, %v", reply, err)
		}
	})
}

func TestShutdown_WaitsForBusyClients(t *testing.T) {
	inFakeTime(t, nil, func(t *testing.T, s *served, p *pipes) {
		idle, busy := p.dial(t), p.dial(t)
		time.Sleep(time.Minute) // they belong to a pool
		s.store.Fail = func(string) error {
			time.Sleep(500 * time.Millisecond)
			return nil
		}
		busy.Send("SET", "k", "v")
		must.Do(t, busy.Flush())
		synctest.Wait()
		began, ended := time.Now(), make(chan error)
		go func() { ended <- s.Shutdown(context.Background()) }()
		if _, err := idle.Receive(); !errors.Is(err, io.EOF) || time.Since(began) > 100*time.Millisecond {
			t.Errorf("%v after %v", err, time.Since(began))
		}
		if reply := busy.next(); reply != "OK" {
			t.Error(reply)
		}
		busy.want("PONG", "PING") // it still serves a client that is not quiet, but not for ever
		for time.Since(began) < 2*time.Second {
			time.Sleep(10 * time.Millisecond)
			if _, err := busy.Do("PING"); err != nil {
				break
			}
		}
		if took := time.Since(began); took < time.Second || took > 1100*time.Millisecond {
			t.Errorf("a busy connection ended after %v", took)
		}
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

func TestConn_OnlyUnfinishedCommandsTimeOut(t *testing.T) {
	inFakeTime(t, nil, func(t *testing.T, _ *served, p *pipes) {
		c := p.dial(t)
		time.Sleep(24 * time.Hour)
		c.want("PONG", "PING")
		must.Get(io.WriteString(c, "*2\r\n$3\r\nGET\r\n"))(t)
		began := time.Now()
		if _, err := c.Receive(); !errors.Is(err, io.EOF) || time.Since(began) != 30*time.Second {
			t.Errorf("%v after %v", err, time.Since(began))
		}
	})
}

func TestConn_PanicClosesOnlyItsConnection(t *testing.T) {
	var log bytes.Buffer
	configure := func(c *redis.Config) { c.Logger = slog.New(slog.NewTextHandler(&log, nil)) }
	inFakeTime(t, configure, func(t *testing.T, s *served, p *pipes) {
		c, other := p.dial(t), p.dial(t)
		s.store.Fail = func(string) error { panic("out of order") }
		c.Send("GET", "k")
		must.Do(t, c.Flush())
		if _, err := c.Receive(); !errors.Is(err, io.EOF) {
			t.Error(err)
		}
		other.want("PONG", "PING")
		if !strings.Contains(log.String(), "out of order") {
			t.Errorf("the log does not have the reason: %s", &log)
		}
	})
}

func TestConn_WorksOverTLS(t *testing.T) {
	certificates := httptest.NewTLSServer(nil) // only its certificates are used
	defer certificates.Close()
	s := serve(t, func(c *redis.Config) { c.TLS = &tls.Config{Certificates: certificates.TLS.Certificates} })
	conn := must.Get(tls.Dial("tcp", s.addr, certificates.Client().Transport.(*http.Transport).TLSClientConfig))(t)
	defer conn.Close()
	c := &connection{t, conn, resp.NewClient(conn, 1<<20)}
	c.want("OK", "AUTH", password)
	long := strings.Repeat("x", 100_000)
	for range 3 {
		c.Send("SET", "k", long)
		c.Send("GET", "k")
	}
	must.Do(t, c.Flush())
	for range 3 {
		if ok, value := c.next(), c.next(); ok != "OK" || value != `"`+long+`"` {
			t.Errorf("%s, %d bytes", ok, len(value))
		}
	}
}

func TestCloseRevoked_DoesNotWaitForTLSClient(t *testing.T) {
	certificates := httptest.NewTLSServer(nil) // only its certificate is used
	certificates.Close()
	withTLS := func(c *redis.Config) {
		c.TLS = &tls.Config{Certificates: certificates.TLS.Certificates, SessionTicketsDisabled: true}
	}
	inFakeTime(t, withTLS, func(t *testing.T, s *served, p *pipes) {
		client, server := net.Pipe()
		defer client.Close()
		p.accepted <- server
		conn := tls.Client(client, &tls.Config{InsecureSkipVerify: true})
		(&connection{t, conn, resp.NewClient(conn, 1<<20)}).want("OK", "AUTH", password)
		synctest.Wait()
		s.keys.Revoke(password)
		began := time.Now()
		if s.CloseRevoked(); time.Since(began) > 0 {
			t.Errorf("it waited for %v", time.Since(began))
		}
	})
}

func TestHandshake_ReportsWhatClientsExpect(t *testing.T) {
	s := serve(t, nil)
	c := s.dial(t)
	info := c.do("INFO")
	for _, line := range []string{`redis_version:7.2.0\r\n`, `loading:0\r\n`, `role:master\r\n`, `holdfast_version:test\r\n`} {
		if !strings.Contains(info, line) {
			t.Errorf("INFO has no line %s", line)
		}
	}
	if one := c.do("INFO", "replication"); strings.Contains(one, "loading") || !strings.Contains(one, "role:master") {
		t.Error(one)
	}
	c.want("OK", "SET", "k", "v")
	c.want(`"# Keyspace\r\ndb0:keys=1,expires=0,avg_ttl=0\r\n"`, "INFO", "keyspace")
	c.want(`["127.0.0.1" "6379"]`, "SENTINEL", "get-master-addr-by-name", "mymaster")
	if masters := c.do("SENTINEL", "masters"); !strings.Contains(masters, `["name" "holdfast" `) || !strings.Contains(masters, `["name" "mymaster" `) {
		t.Error(masters)
	}
	c.want("[]", "SENTINEL", "replicas", "mymaster")
	c.want(`["master" (integer) 0 []]`, "ROLE")
	c.want("(integer) 1", "WAIT", "1", "0")
	c.want("OK", "CLIENT", "SETINFO", "LIB-NAME", "ioredis")
	if hello := c.do("HELLO", "3"); !strings.HasPrefix(hello, `%["server" "redis" "version" "7.2.0" "proto" (integer) 3 "id" (integer) `) ||
		!strings.HasSuffix(hello, `"mode" "standalone" "role" "master" "modules" []]`) {
		t.Error(hello)
	}
}

// StackExchange.Redis sends these commands to each of its endpoints when it connects, and uses the first one that calls itself
// a master. SENTINEL makes it take a node for a Sentinel, until INFO says otherwise.
func TestHandshake_StackExchangeSeesMaster(t *testing.T) {
	c := serve(t, nil).dial(t)
	for _, step := range []struct{ command, reply string }{
		{"CLIENT SETNAME web-1", "OK"},
		{"CLIENT SETINFO lib-name SE.Redis", "OK"},
		{"CONFIG GET timeout", `["timeout" "0"]`},
		{"CONFIG GET replica-read-only", `["replica-read-only" "yes"]`},
		{"CONFIG GET databases", `["databases" "16"]`},
		{"SENTINEL MASTERS", `"flags" "master"`},
		{"INFO replication", "role:master"},
		{"INFO server", "redis_mode:standalone"},
		{"CLUSTER NODES", "(error) ERR unknown command 'CLUSTER'"},
		{"GET __Booksleeve_TieBreak", "(nil)"},
		{"ECHO 0123456789abcdef", `"0123456789abcdef"`},
		{"SUBSCRIBE __Booksleeve_MasterChanged", `["subscribe" "__Booksleeve_MasterChanged" (integer) 1]`},
	} {
		if got := c.do(strings.Fields(step.command)...); !strings.Contains(got, step.reply) {
			t.Errorf("%s: got %s, want %s", step.command, got, step.reply)
		}
	}
}

func TestMetrics_CountCommandsConnectionsAndWaits(t *testing.T) {
	registry := prometheus.NewRegistry()
	inFakeTime(t, func(c *redis.Config) { c.Metrics = registry }, func(t *testing.T, s *served, p *pipes) {
		c := p.dial(t)
		c.do("GET", "k")
		c.do("GET", "k")
		c.do("INCRBY", "k", "x")
		c.do("NOTHING")
		c.do("SLOWLOG", "LEN")
		s.store.Fail = func(string) error {
			time.Sleep(time.Second)
			return nil
		}
		go c.do("GET", "k")
		time.Sleep(200 * time.Millisecond)
		got := make(map[string]float64)
		families := must.Get(registry.Gather())(t)
		for _, family := range families {
			for _, m := range family.GetMetric() {
				name := family.GetName()
				for _, label := range m.GetLabel() {
					name += " " + label.GetValue()
				}
				got[name] = m.GetCounter().GetValue() + m.GetGauge().GetValue()
			}
		}
		for name, want := range map[string]float64{
			"holdfast_redis_commands_total get ok": 2, "holdfast_redis_commands_total incrby error": 1,
			"holdfast_redis_commands_total unknown error": 1, "holdfast_redis_commands_total auth ok": 1,
			"holdfast_redis_commands_total probe error": 1, "holdfast_redis_connections": 1, "holdfast_redis_waiting_commands": 1,
		} {
			if got[name] != want {
				t.Errorf("%s is %v, want %v", name, got[name], want)
			}
		}
		time.Sleep(time.Second)
	})
}

func TestShutdown_LetsAWebRequestFinishOnItsNewConnection(t *testing.T) {
	inFakeTime(t, nil, func(t *testing.T, s *served, p *pipes) {
		c, ended := p.dial(t), make(chan error)
		c.want("OK", "SET", "session", "v")
		go func() { ended <- s.Shutdown(context.Background()) }()
		time.Sleep(3 * time.Second) // the page is rendered
		c.want("OK", "SET", "session", "w")
		must.Do(t, <-ended)
	})
}

func TestStaleNode_SendsEveryClientAway(t *testing.T) {
	var stale atomic.Bool
	inFakeTime(t, func(c *redis.Config) { c.Stale = stale.Load }, func(t *testing.T, s *served, p *pipes) {
		for _, command := range []string{"SET k v", "AUTH " + password, "SENTINEL get-master-addr-by-name mymaster", ""} {
			stale.Store(false)
			c := p.dial(t)
			c.do("MULTI")
			synctest.Wait()
			stale.Store(true)
			if command == "" {
				s.CloseIdle()
			} else if reply := c.do(strings.Fields(command)...); !strings.Contains(reply, "LOADING") {
				t.Errorf("%s: %s", command, reply)
			}
			if _, err := c.Receive(); !errors.Is(err, io.EOF) {
				t.Errorf("%s: the connection stays: %v", command, err)
			}
		}
	})
}

func TestRejections_NameCommandsButNoArguments(t *testing.T) {
	var told []string
	inFakeTime(t, func(c *redis.Config) { c.OnRejected = func(r redis.Rejection) { told = append(told, r.What) } }, func(t *testing.T, _ *served, p *pipes) {
		c, full := p.dial(t), []string{"SADD", "all"}
		for i := range 4096 {
			full = append(full, strconv.Itoa(i))
		}
		c.do(full...)
		for _, command := range []string{
			"lpush secret x", "CONFIG SET notify-keyspace-events Ex", "SUBSCRIBE secret", "hfr_secret", "EVAL secret 0", "SADD all secret",
			"CLIENT MAINT_NOTIFICATIONS on", "CLUSTER NODES", "EVALSHA " + strings.Repeat("0", 40) + " 0", "RESET", "LLEN stranger",
		} {
			c.do(strings.Fields(command)...)
		}
	})
	want := []string{
		"LPUSH", "CONFIG SET", "SUBSCRIBE", "an unknown command", "the Lua script with the SHA-1 e5e9fa1ba31ecd1ae84f75caaa474f3a663f05f4",
		"SADD beyond 4,096 entries or 512 KiB",
	}
	if !slices.Equal(told, want) {
		t.Errorf("%q\nwant %q", told, want)
	}
}
