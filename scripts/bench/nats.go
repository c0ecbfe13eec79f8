package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

const natsBucket = "sessions"

// natsConfig makes the server sync every write before it acknowledges it. By default it syncs every two minutes.
const natsConfig = `
server_name: n%d
listen: "%s"
jetstream { store_dir: "data", sync_interval: always }
cluster { name: bench, listen: "%s", routes: [ "nats://%s", "nats://%s", "nats://%s" ] }
`

// natsDriver uses a JetStream key-value bucket with three replicas. Each key has its own TTL. Any replica serves reads.
type natsDriver struct {
	conns   []*nats.Conn
	streams []jetstream.JetStream
	buckets []jetstream.KeyValue
	ttl     time.Duration
	leader  int // which of the processes led at the start
}

func startNATS(ctx context.Context, n *peerNodes) (*natsDriver, error) {
	addrs, err := harness.FreeAddrs(2 * nodeCount)
	if err != nil {
		return nil, err
	}
	clients, routes := addrs[:nodeCount], addrs[nodeCount:]
	for i := range nodeCount {
		if err := n.run(fmt.Sprintf(natsConfig, i+1, clients[i], routes[i], routes[0], routes[1], routes[2]), "nats-server", "-c", "config"); err != nil {
			return nil, err
		}
	}
	d := &natsDriver{ttl: peerTTL}
	for _, addr := range clients {
		if err := n.await(ctx, func(context.Context) error { return d.connect(addr) }); err != nil {
			return d, err
		}
	}
	if err := n.await(ctx, func(ctx context.Context) error {
		_, err := d.streams[0].CreateOrUpdateKeyValue(ctx, jetstream.KeyValueConfig{
			Bucket: natsBucket, Replicas: nodeCount, Storage: jetstream.FileStorage, History: 1, LimitMarkerTTL: time.Minute,
		})
		if err != nil {
			return err
		}
		return d.dropExpiryMarkers(ctx)
	}); err != nil {
		return d, err
	}
	for _, stream := range d.streams {
		if err := n.await(ctx, func(ctx context.Context) error {
			bucket, err := stream.KeyValue(ctx, natsBucket)
			if err == nil {
				d.buckets = append(d.buckets, bucket)
			}
			return err
		}); err != nil {
			return d, err
		}
	}
	return d, d.putFollowerFirst(ctx)
}

// putFollowerFirst makes a load with one client use a follower, as it does with Holdfast.
func (d *natsDriver) putFollowerFirst(ctx context.Context) error {
	stream, err := d.streams[0].Stream(ctx, "KV_"+natsBucket)
	if err != nil {
		return err
	}
	if d.leader = slices.Index([]string{"n1", "n2", "n3"}, stream.CachedInfo().Cluster.Leader); d.leader < 0 {
		return errors.New("the bucket has no leader")
	}
	if d.leader == 0 {
		slices.Reverse(d.streams)
		slices.Reverse(d.buckets)
	}
	return nil
}

func (d *natsDriver) connect(addr string) error {
	conn, err := nats.Connect("nats://"+addr, nats.IgnoreDiscoveredServers(), nats.MaxReconnects(-1))
	if err != nil {
		return err
	}
	d.conns = append(d.conns, conn)
	stream, err := jetstream.New(conn)
	d.streams = append(d.streams, stream)
	return err
}

// dropExpiryMarkers saves NATS a replicated write for each expiry. The client library allows a TTL per key only with such markers.
func (d *natsDriver) dropExpiryMarkers(ctx context.Context) error {
	stream, err := d.streams[0].Stream(ctx, "KV_"+natsBucket)
	if err != nil {
		return err
	}
	config := stream.CachedInfo().Config
	config.SubjectDeleteMarkerTTL = 0
	_, err = d.streams[0].UpdateStream(ctx, config)
	return err
}

func (d natsDriver) expiringAfter(ttl time.Duration) lifeDriver {
	d.ttl = ttl
	return &d
}

func (d *natsDriver) create(ctx context.Context, client int, key string, session []byte) error {
	_, err := d.buckets[client%nodeCount].Create(ctx, key, session, jetstream.KeyTTL(d.ttl))
	return err
}

func (d *natsDriver) get(ctx context.Context, client int, key string) error {
	_, err := d.entry(ctx, client, key)
	return err
}

func (d *natsDriver) entry(ctx context.Context, client int, key string) (jetstream.KeyValueEntry, error) {
	entry, err := d.buckets[client%nodeCount].Get(ctx, key)
	if errors.Is(err, jetstream.ErrKeyNotFound) {
		err = errNotFound
	}
	return entry, err
}

func (d *natsDriver) patch(ctx context.Context, client int, key string, step uint64) error {
	return d.rewrite(ctx, client, key, func(session []byte) ([]byte, error) { return patched(session, step) })
}

func (d *natsDriver) renew(ctx context.Context, client int, key string) error {
	return d.rewrite(ctx, client, key, func(session []byte) ([]byte, error) { return session, nil })
}

// remove leaves a marker that expires like the session. KeyValue.Delete would leave one forever.
func (d *natsDriver) remove(ctx context.Context, client int, key string) error {
	marker := nats.NewMsg("$KV." + natsBucket + "." + key)
	marker.Header.Set("KV-Operation", "DEL")
	_, err := d.streams[client%nodeCount].PublishMsg(ctx, marker, jetstream.WithMsgTTL(d.ttl))
	return err
}

// rewrite replaces a session unless another write came first, and restarts its TTL.
func (d *natsDriver) rewrite(ctx context.Context, client int, key string, change func([]byte) ([]byte, error)) error {
	for try := range maxConflicts {
		entry, err := d.entry(ctx, client, key)
		if err != nil {
			return err
		}
		// KeyValue.Update would remove the TTL of the key. So publish the update like that method, but with a TTL.
		update := nats.NewMsg("$KV." + natsBucket + "." + key)
		if update.Data, err = change(entry.Value()); err != nil {
			return err
		}
		_, err = d.streams[client%nodeCount].PublishMsg(ctx, update,
			jetstream.WithExpectLastSequencePerSubject(entry.Revision()), jetstream.WithMsgTTL(d.ttl))
		if !natsConflict(err) {
			return err
		}
		// The replica that served the read may be behind.
		if err := harness.Pause(ctx, time.Duration(try)*time.Millisecond); err != nil {
			return err
		}
	}
	return errConflict
}

// natsConflict reports whether an update was rejected because the key has changed, or because an update is in progress.
func natsConflict(err error) bool {
	const inProgress = 10164
	var rejected *jetstream.APIError
	return errors.As(err, &rejected) && (rejected.ErrorCode == jetstream.JSErrCodeStreamWrongLastSequence || rejected.ErrorCode == inProgress)
}
