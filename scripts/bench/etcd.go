package main

import (
	"context"
	"fmt"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/holdfastdb/holdfast/scripts/harness"
)

// etcdDriver stores sessions without a TTL: a lease for each would be a second write for each create. The asked node answers
// reads from its own copy (serializable reads).
type etcdDriver struct{ clients []*clientv3.Client }

func startEtcd(ctx context.Context, n *peerNodes) (*etcdDriver, error) {
	addrs, err := harness.FreeAddrs(2 * nodeCount)
	if err != nil {
		return nil, err
	}
	var cluster []string
	for i, addr := range addrs[nodeCount:] {
		cluster = append(cluster, fmt.Sprintf("n%d=http://%s", i+1, addr))
	}
	for i := range nodeCount {
		client, member := "http://"+addrs[i], "http://"+addrs[nodeCount+i]
		if err := n.run("", "etcd", "--name", fmt.Sprintf("n%d", i+1), "--data-dir", "data", "--log-level", "error",
			"--listen-client-urls", client, "--advertise-client-urls", client,
			"--listen-peer-urls", member, "--initial-advertise-peer-urls", member,
			"--initial-cluster", strings.Join(cluster, ","), "--quota-backend-bytes", fmt.Sprint(8<<30)); err != nil {
			return nil, err
		}
	}
	d := &etcdDriver{}
	for _, addr := range addrs[:nodeCount] {
		client, err := clientv3.New(clientv3.Config{Endpoints: []string{addr}, Logger: zap.NewNop()})
		if err != nil {
			return d, err
		}
		d.clients = append(d.clients, client)
	}
	for i := range nodeCount {
		if err := n.await(ctx, func(ctx context.Context) error { return d.create(ctx, i, "ready", nil) }); err != nil {
			return d, err
		}
	}
	return d, nil
}

func (d *etcdDriver) create(ctx context.Context, client int, key string, session []byte) error {
	_, err := d.clients[client%nodeCount].Put(ctx, key, string(session))
	return err
}

func (d *etcdDriver) get(ctx context.Context, client int, key string) error {
	found, err := d.clients[client%nodeCount].Get(ctx, key, clientv3.WithSerializable())
	if err == nil && len(found.Kvs) == 0 {
		err = errNotFound
	}
	return err
}

func (d *etcdDriver) patch(ctx context.Context, client int, key string, step uint64) error {
	c := d.clients[client%nodeCount]
	found, err := c.Get(ctx, key, clientv3.WithSerializable())
	if err != nil {
		return err
	}
	stored := found.Kvs
	for range maxConflicts {
		if len(stored) == 0 {
			return errNotFound
		}
		value, err := patched(stored[0].Value, step)
		if err != nil {
			return err
		}
		done, err := c.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", stored[0].ModRevision)).
			Then(clientv3.OpPut(key, string(value))).Else(clientv3.OpGet(key)).Commit()
		if err != nil || done.Succeeded {
			return err
		}
		stored = done.Responses[0].GetResponseRange().Kvs
	}
	return errConflict
}
