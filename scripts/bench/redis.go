package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/api/redis/resp"
	"github.com/holdfastdb/holdfast/internal/load"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

// redisConfig makes the server sync every write before it acknowledges it. It makes no snapshots beside the append-only file.
const redisConfig = `
bind %s
replica-announce-ip %[1]s
port %s
protected-mode no
appendonly yes
appendfsync always
save ""
repl-diskless-sync-delay 0
`

// redisPatch changes a session on the server, which takes one round trip and has no conflicts.
const redisPatch = `
local stored = redis.call('GET', KEYS[1])
if not stored then return redis.error_reply('session not found') end
local session = cjson.decode(stored)
session.data.step = tonumber(ARGV[1])
session.data.needs_onboarding = false
session.data.subscription_plan = 'professional'
return redis.call('SET', KEYS[1], cjson.encode(session), 'KEEPTTL')`

// redisDriver writes to the primary and waits until one replica has received the write (WAIT 1). This is less than a majority
// on disk, because the replica has the write only in memory. The replicas serve reads.
type redisDriver struct {
	primary, replicas []*harness.Redis // one for each client
	patchID           string           // of redisPatch on the server
}

// startRedis starts a primary and two replicas.
func startRedis(ctx context.Context, n *peerNodes) (*redisDriver, error) {
	addrs, err := harness.FreeAddrs(nodeCount)
	if err != nil {
		return nil, err
	}
	primary, primaryPort, _ := net.SplitHostPort(addrs[0]) // FreeAddrs returns valid addresses
	for i, addr := range addrs {
		host, port, _ := net.SplitHostPort(addr)
		config := fmt.Sprintf(redisConfig, host, port)
		if i > 0 {
			config += fmt.Sprintf("replicaof %s %s\n", primary, primaryPort)
		}
		if err := n.run(config, "redis-server", "config"); err != nil {
			return nil, err
		}
	}
	d := &redisDriver{}
	if err := n.await(ctx, func(ctx context.Context) (err error) {
		d.primary, err = dialRedis(ctx, "", addrs[0])
		return err
	}); err != nil {
		return nil, err
	}
	if err := n.await(ctx, func(ctx context.Context) (err error) {
		d.replicas, err = dialRedis(ctx, "", addrs[1:]...)
		return err
	}); err != nil {
		return nil, err
	}
	script, err := sendRedis(d.primary[0], []string{"SCRIPT", "LOAD", redisPatch})
	if err != nil {
		return nil, err
	}
	d.patchID = script.Text
	return d, n.await(ctx, func(context.Context) error {
		return writeRedis(d.primary[0], len(addrs)-1, []string{"SET", "ready", "1"})
	})
}

func (d *redisDriver) create(_ context.Context, client int, key string, session []byte) error {
	return writeRedis(d.primary[client], 1, []string{"SET", key, string(session), "EX", strconv.Itoa(int(peerTTL.Seconds()))})
}

func (d *redisDriver) get(_ context.Context, client int, key string) error {
	_, err := sendRedis(d.replicas[client], []string{"GET", key})
	return err
}

func (d *redisDriver) patch(_ context.Context, client int, key string, step uint64) error {
	return writeRedis(d.primary[client], 1, []string{"EVALSHA", d.patchID, "1", key, strconv.FormatUint(step, 10)})
}

// dialRedis opens a connection for each client of a load, spread evenly over the addresses.
func dialRedis(ctx context.Context, password string, addrs ...string) ([]*harness.Redis, error) {
	all := make([]*harness.Redis, peerClients)
	for i := range all {
		var err error
		if all[i], err = harness.DialRedis(ctx, addrs[i%len(addrs)], password); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// sendRedis sends commands at once and returns the last reply. An error reply or a missing value is an error.
func sendRedis(c *harness.Redis, commands ...[]string) (last resp.Reply, fault error) {
	if err := c.SetDeadline(time.Now().Add(load.DefaultTimeout)); err != nil {
		return last, err
	}
	replies, err := c.Pipeline(commands...)
	if err != nil {
		return last, err
	}
	for _, last = range replies {
		switch last.Kind {
		case resp.ErrorKind:
			fault = resp.Error(last.Text)
		case resp.NullKind:
			fault = errNotFound
		}
	}
	return last, fault
}

// writeRedis sends commands to a primary and waits until so many replicas have received them.
func writeRedis(c *harness.Redis, replicas int, commands ...[]string) error {
	const milliseconds = "1000"
	reply, err := sendRedis(c, append(commands, []string{"WAIT", strconv.Itoa(replicas), milliseconds})...)
	if err == nil && reply.Int() < int64(replicas) {
		err = errors.New("too few replicas have received a write in time")
	}
	return err
}
