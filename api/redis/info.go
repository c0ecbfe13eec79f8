package redis

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/redis/resp"
)

// redisVersion is the version of Redis whose commands clients may expect.
const redisVersion = "7.2.0"

// serverCommands are the commands that tell about the server.
func serverCommands() []*command {
	return []*command{
		{name: "ping", arity: -1, flags: whileSubscribed, run: (*conn).runPing},
		{name: "echo", arity: 2, run: func(c *conn, args [][]byte) { c.out.Bulk(args[1]) }},
		{name: "time", arity: 1, run: func(c *conn, _ [][]byte) {
			now := time.Now()
			writeStrings(&c.out, []string{strconv.FormatInt(now.Unix(), 10), strconv.Itoa(now.Nanosecond() / 1000)})
		}},
		{name: "info", arity: -1, run: (*conn).runInfo},
		{name: "role", arity: 1, run: func(c *conn, _ [][]byte) {
			c.out.Array(3)
			c.out.String("master")
			c.out.Int(0)
			c.out.Array(0)
		}},
		{name: "wait", arity: 3, run: (*conn).runWait},
		beginsAs("standalone", clientCommand()),
		beginsAs("standalone", group("config", map[string]subcommand{"get": {-3, (*conn).runConfigGet}})),
		commandCommand(),
		sentinelCommand(),
	}
}

func (c *conn) runPing(args [][]byte) {
	switch {
	case len(args) > 2:
		c.out.Error(wrongArity("ping"))
	case len(c.subscriptions) > 0 && !c.out.RESP3:
		c.out.Array(2)
		c.out.String("pong")
		c.out.Bulk(bytes.Join(args[1:], nil))
	case len(args) == 2:
		c.out.Bulk(args[1])
	default:
		c.out.Simple("PONG")
	}
}

// runWait serves WAIT. Every acknowledged write is already on a majority of the nodes, so there is nothing to wait for.
func (c *conn) runWait(args [][]byte) {
	_, replicas := parseInt(args[1])
	timeout, ok := parseInt(args[2])
	switch {
	case !replicas:
		c.out.Error(errNotInteger)
	case !ok:
		c.out.Error("ERR timeout is not an integer or out of range")
	case timeout < 0:
		c.out.Error("ERR timeout is negative")
	default:
		c.out.Int(int64(c.srv.cfg.Replicas()))
	}
}

// infoSections are the sections of INFO. Clients look for redis_version, loading and role.
func (c *conn) infoSections() [][2]string {
	s := c.srv
	_, port, _ := net.SplitHostPort(s.cfg.NodeAddr)
	up := int64(time.Since(s.started).Seconds())
	return [][2]string{
		{"Server", fmt.Sprintf("redis_version:%s\r\nredis_mode:%s\r\nholdfast_version:%s\r\ntcp_port:%s\r\nuptime_in_seconds:%d\r\nuptime_in_days:%d\r\n",
			redisVersion, cmp.Or(c.mode, "standalone"), s.cfg.Version, port, up, up/86400)},
		{"Clients", fmt.Sprintf("connected_clients:%d\r\nmaxclients:%d\r\nblocked_clients:%d\r\n", s.connections(), s.cfg.MaxConnections, s.waiting())},
		{"Memory", "maxmemory:0\r\nmaxmemory_policy:noeviction\r\n"},
		{"Persistence", "loading:0\r\nasync_loading:0\r\naof_enabled:1\r\naof_last_write_status:ok\r\n"},
		{"Replication", "role:master\r\nconnected_slaves:0\r\nmaster_failover_state:no-failover\r\n"},
		{"Cluster", "cluster_enabled:0\r\n"},
	}
}

func (c *conn) runInfo(args [][]byte) {
	wanted := make(map[string]bool)
	for _, arg := range args[1:] {
		wanted[strings.ToLower(string(arg))] = true
	}
	all := len(wanted) == 0 || wanted["all"] || wanted["everything"] || wanted["default"]
	var texts []string
	for _, section := range c.infoSections() {
		if all || wanted[strings.ToLower(section[0])] {
			texts = append(texts, "# "+section[0]+"\r\n"+section[1])
		}
	}
	// The number of keys is not part of the default reply, because some clients send INFO with each new connection, and a
	// node without a leader does not know the number.
	if wanted["keyspace"] {
		n, err := await(c, func(ctx context.Context) (uint64, error) { return c.srv.cfg.Store.CountValues(ctx, c.client.namespace) })
		if err != nil {
			c.out.Error(c.srv.storeErrorText(err))
			return
		}
		text := "# Keyspace\r\n"
		if n > 0 {
			text += fmt.Sprintf("db%d:keys=%d,expires=0,avg_ttl=0\r\n", c.client.database, n)
		}
		texts = append(texts, text)
	}
	c.out.Text(strings.Join(texts, "\r\n"))
}

// runConfigGet responds with the settings that clients ask for.
func (c *conn) runConfigGet(args [][]byte) {
	settings := map[string]string{
		"appendonly": "yes", "databases": strconv.Itoa(len(c.grant.Load().Namespaces)), "maxclients": strconv.Itoa(c.srv.cfg.MaxConnections),
		"maxmemory": "0", "maxmemory-policy": "noeviction", "notify-keyspace-events": "", "replica-read-only": "yes", "save": "",
		"slave-read-only": "yes", "timeout": "0",
	}
	var found []string
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		if slices.ContainsFunc(args[2:], func(pattern []byte) bool { return matches(strings.ToLower(string(pattern)), name) }) {
			found = append(found, name)
		}
	}
	c.out.Map(len(found))
	for _, name := range found {
		c.out.String(name)
		c.out.String(settings[name])
	}
}

// commandCommand is COMMAND, which lists the commands.
func commandCommand() *command {
	cmd := group("command", map[string]subcommand{
		"count": {2, func(c *conn, _ [][]byte) { c.out.Int(int64(len(c.srv.commands))) }},
		"list":  {-2, func(c *conn, _ [][]byte) { writeStrings(&c.out, slices.Sorted(maps.Keys(c.srv.commands))) }},
		"docs":  {-2, func(c *conn, _ [][]byte) { c.out.Map(0) }},
		"info": {-2, func(c *conn, args [][]byte) {
			c.out.Array(len(args) - 2)
			for _, name := range args[2:] {
				writeCommand(&c.out, c.srv.find(name))
			}
		}},
	})
	ofSubcommand := cmd.run
	cmd.arity = -1
	cmd.run = func(c *conn, args [][]byte) {
		if len(args) > 1 {
			ofSubcommand(c, args)
			return
		}
		c.out.Array(len(c.srv.commands))
		for _, name := range slices.Sorted(maps.Keys(c.srv.commands)) {
			writeCommand(&c.out, c.srv.commands[name])
		}
	}
	return cmd
}

func writeCommand(w *resp.Writer, cmd *command) {
	if cmd == nil {
		w.NullArray()
		return
	}
	w.Array(6)
	w.String(cmd.name)
	w.Int(int64(cmd.arity))
	flag := "readonly"
	if cmd.change != nil || cmd.transact != nil {
		flag = "write"
	}
	w.Set(1)
	w.Simple(flag)
	w.Int(int64(cmd.keys.first))
	w.Int(int64(cmd.keys.last))
	w.Int(int64(cmd.keys.step))
}
