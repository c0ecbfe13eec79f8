package main

import (
	"context"
	"encoding/json"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/internal/load"
)

// library calls the nodes through the Go client that users install, as a peer's driver uses the peer's library. It has one
// client for each node, like the drivers.
type library []*holdfast.Client

func newLibrary(c *cluster) (l library, err error) {
	for _, addr := range c.Addrs() {
		// A client chooses its node at random, so it gets only one. A second spelling makes it watch for a failover, as it does for users.
		alias := "[::ffff:" + strings.Replace(addr, ":", "]:", 1)
		client, err := holdfast.New(holdfast.Config{Addresses: []string{addr, alias}, Key: c.Service})
		if err != nil {
			return nil, err
		}
		l = append(l, client)
	}
	return l, nil
}

func newSession(sample load.Sample, idle time.Duration) holdfast.NewSession {
	return holdfast.NewSession{UserID: sample.UserID(), TenantID: sample.TenantID(), Data: json.RawMessage(sample.Data), IdleTimeout: idle}
}

// librarySessions sends the requests of package load through the library.
type librarySessions struct {
	library
	tokens  *load.Tokens // of the sessions that reads and patches use
	samples *load.Samples
	writes  atomic.Uint64
}

// activeTokens selects the sessions that are read, evenly from all. A user makes many requests in a minute, and only the first one
// records activity, which takes a write. Reads of all sessions at random would mostly measure these writes.
func (b *bench) activeTokens(c *cluster) *load.Tokens {
	active := &load.Tokens{}
	for i := range b.active {
		_ = active.Add(c.tokens.At(i * c.tokens.Len() / b.active)) // the token is valid
	}
	return active
}

// libraryStore returns a store for the cells.
func (b *bench) libraryStore(c *cluster, name string) (store, error) {
	l, err := newLibrary(c)
	all := &librarySessions{library: l, tokens: c.tokens, samples: load.NewSamples(rand.Uint64(), 0)}
	active := &librarySessions{library: l, tokens: b.activeTokens(c)}
	s := c.store(name)
	s.options, s.active = load.Options{Send: all.send}, &load.Options{Send: active.send}
	return s, err
}

func (s *librarySessions) send(ctx context.Context, number int, kind string) (err error) {
	ctx, cancel := context.WithTimeout(ctx, load.DefaultTimeout)
	defer cancel()
	client := s.library[number%nodeCount]
	if kind == "create" {
		_, err = client.Create(ctx, newSession(s.samples.At(s.writes.Add(1)), 0))
		return err
	}
	session := client.Session(s.tokens.At(rand.IntN(s.tokens.Len())))
	if kind == "patch" {
		_, err = session.Update(ctx, json.RawMessage(updateBody(1_000_000_000+s.writes.Add(1))))
		return err
	}
	_, err = session.Get(ctx)
	return err
}
