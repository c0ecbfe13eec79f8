package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"

	"github.com/holdfastdb/holdfast/internal/load"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

// redisCells lists the measurements of the Redis port. The first one is made with --redis-consistency=local.
var redisCells = []cell{
	{name: "redis-local", profile: load.Get, clients: 64},
	{name: "redis-get", profile: load.Get, clients: 64},
	{name: "redis-set", profile: load.Create, clients: 64},
}

// measureRedisPort compares the Redis port of the nodes with redis-server.
func (b *bench) measureRedisPort(ctx context.Context) error {
	local, strong := b.chosen(redisCells[:1]), b.chosen(redisCells[1:])
	if len(local)+len(strong) == 0 {
		return nil
	}
	b.noteVersion(ctx, "redis-server", "redis-server", "--version")
	n := &peerNodes{dir: b.work, name: "redis-server", children: &b.children}
	d, err := startRedis(ctx, n)
	if err != nil {
		return fmt.Errorf("redis-server: %w", n.withLogs(err))
	}
	values := &redisValues{conns: d.primary, number: uint64(b.some), replicated: true}
	if err := values.preload(ctx); err != nil {
		return fmt.Errorf("redis-server: %w", err)
	}
	server := store{name: "redis-server", pids: n.pids()}
	return errors.Join(
		b.compareRedisPort(ctx, "local", local, server, values),
		b.compareRedisPort(ctx, "strong", strong, server, values),
	)
}

// compareRedisPort measures cells with redis-server and with nodes whose reads have the given consistency.
func (b *bench) compareRedisPort(ctx context.Context, consistency string, cells []cell, server store, values *redisValues) error {
	if len(cells) == 0 {
		return nil
	}
	c, err := b.startCluster(ctx, 0, harness.ClusterConfig{RedisNamespace: "bench", Args: []string{"--redis-consistency", consistency}})
	if err != nil {
		return err
	}
	port := &redisValues{number: values.number}
	if port.conns, err = dialRedis(ctx, c.Redis, c.RedisAddrs()...); err != nil {
		return err
	}
	if err := port.preload(ctx); err != nil {
		return err
	}
	nodes := c.store("Holdfast")
	nodes.options, server.options = load.Options{Send: port.send(1)}, load.Options{Send: values.send(1)}
	for _, cell := range cells {
		if err := b.compare(ctx, cell, []store{nodes, server}); err != nil {
			return err
		}
	}
	return c.stop()
}

// redisValues sends GET and SET for values of 500 bytes, which is the size of an ordinary session.
type redisValues struct {
	conns      []*harness.Redis // one for each client
	number     uint64           // of the values
	replicated bool             // a SET waits for a replica; a node of Holdfast always waits for a majority
	sent       atomic.Uint64
}

// preload stores all values.
func (v *redisValues) preload(ctx context.Context) error {
	const batch = 50
	r, err := load.Run(ctx, load.Options{Profile: load.Create, Count: v.number / batch, Send: v.send(batch)})
	if err == nil && r.Errors > 0 {
		err = errors.New(r.MostFrequentError())
	}
	return err
}

// send returns a function for package load that sends so many commands at once.
func (v *redisValues) send(batch uint64) func(context.Context, int, string) error {
	return func(_ context.Context, client int, kind string) error {
		var commands [][]string
		for range batch {
			// A step of a large prime number visits all keys, and rarely two neighbours soon after each other.
			sent := v.sent.Add(1)
			key := "session:" + strconv.FormatUint(sent*1_000_003%v.number, 10)
			if kind == "create" {
				commands = append(commands, []string{"SET", key, fmt.Sprintf("%0500d", sent), "EX", "3600"})
			} else {
				commands = append(commands, []string{"GET", key})
			}
		}
		if kind == "create" && v.replicated {
			return writeRedis(v.conns[client], 1, commands...)
		}
		_, err := sendRedis(v.conns[client], commands...)
		return err
	}
}
