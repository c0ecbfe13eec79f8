package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/internal/load"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

// visitedCluster makes a visit's calls through the Go client.
type visitedCluster struct {
	library library
	idle    time.Duration
}

var fromBrowser = holdfast.ForClient(browserIP, browser)

func (b *bench) startVisitedCluster(ctx context.Context, name, bin string, args ...string) (lifeStore, error) {
	// A node creates its reserve file some time after its start, so the file could count as the sessions' disk space.
	args = append(args, "--touch-interval", b.minute.String(), "--disk-reserve-bytes", "0")
	c, err := b.startCluster(ctx, 0, harness.ClusterConfig{Bin: bin, Args: args})
	if err != nil {
		return lifeStore{}, err
	}
	l, err := newLibrary(c)
	if err != nil {
		return lifeStore{}, err
	}
	s := lifeStore{store: c.store(name), visited: visitedCluster{l, b.idle}, kill: c.Kill}
	if s.empty, err = diskSpace(s.dirs...); err != nil {
		return s, err
	}
	if _, _, err := load.Preload(ctx, c.options(), b.some); err != nil {
		return s, err
	}
	return s, c.awaitIdle(ctx)
}

func loginBody(v *visit, idle time.Duration) []byte {
	return fmt.Appendf(v.sample.AppendOwner([]byte{'{'}), `,"data":%s,"idle_timeout":%q}`, v.sample.Data, idle)
}

func updateBody(step uint64) []byte {
	return fmt.Appendf(nil, `{"needs_onboarding":false,"step":%d,"subscription_plan":"professional"}`, step)
}

func tokenIn(response []byte) string {
	_, rest, _ := bytes.Cut(response, []byte(`"token":"`))
	token, _, _ := bytes.Cut(rest, []byte{'"'})
	return string(token)
}

func (c visitedCluster) login(ctx context.Context, v *visit) error {
	created, err := c.library[v.number%nodeCount].Create(ctx, newSession(v.sample, c.idle), fromBrowser)
	if err == nil {
		v.token = created.Token
	}
	return err
}

func (c visitedCluster) session(v *visit) *holdfast.UserSession {
	return c.library[v.number%nodeCount].Session(v.token, fromBrowser)
}

func (c visitedCluster) read(ctx context.Context, v *visit) error {
	_, err := c.session(v).Get(ctx)
	return err
}

func (c visitedCluster) update(ctx context.Context, v *visit, step uint64) error {
	_, err := c.session(v).Update(ctx, json.RawMessage(updateBody(step)))
	return err
}

func (c visitedCluster) logout(ctx context.Context, v *visit) error { return c.session(v).Revoke(ctx) }

// lifeDriver adds the calls that the row life needs from a peer: idle timeouts and logouts.
type lifeDriver interface {
	driver
	// expiringAfter returns a driver whose writes set this TTL.
	expiringAfter(time.Duration) lifeDriver
	// renew reads a session and restarts its TTL.
	renew(ctx context.Context, client int, key string) error
	remove(ctx context.Context, client int, key string) error
}

// visitedPeer does in the client what Holdfast's nodes do: it renews a session's TTL with the first read in each minute.
type visitedPeer struct {
	driver lifeDriver
	minute time.Duration
}

func (b *bench) startVisitedPeer(ctx context.Context, name string) (lifeStore, error) {
	n, d, err := b.startPeerNodes(ctx, name)
	if err != nil {
		return lifeStore{}, err
	}
	s := lifeStore{visited: &visitedPeer{driver: d.(lifeDriver).expiringAfter(b.idle), minute: b.minute}, kill: n.kill}
	if s.empty, err = diskSpace(n.dirs()...); err != nil {
		return s, err
	}
	s.store, err = b.fillPeer(ctx, n, d)
	return s, err
}

func (p *visitedPeer) login(ctx context.Context, v *visit) error {
	v.token, v.renewed = rand.Text()+rand.Text(), time.Now()
	return p.driver.create(ctx, int(v.number), v.token, peerSession(v.sample, fmt.Sprintf(`,"ip":%q,"user_agent":%q`, browserIP, browser)))
}

func (p *visitedPeer) read(ctx context.Context, v *visit) error {
	if time.Since(v.renewed) < p.minute {
		return p.driver.get(ctx, int(v.number), v.token)
	}
	v.renewed = time.Now()
	return p.driver.renew(ctx, int(v.number), v.token)
}

func (p *visitedPeer) update(ctx context.Context, v *visit, step uint64) error {
	v.renewed = time.Now()
	return p.driver.patch(ctx, int(v.number), v.token, step)
}

func (p *visitedPeer) logout(ctx context.Context, v *visit) error {
	return p.driver.remove(ctx, int(v.number), v.token)
}
