package simnet

import (
	"context"
	"slices"
)

// Gossip implements cluster.Peers. It always reports these nodes as alive.
type Gossip []string

func (g Gossip) Members() []string              { return slices.Clone(g) }
func (Gossip) TriedAll() bool                   { return true }
func (Gossip) SetKeys([][32]byte) error         { return nil }
func (Gossip) Changed() <-chan struct{}         { return nil }
func (Gossip) Address(string) (string, bool)    { return "", false }
func (Gossip) Addresses(string) []string        { return nil }
func (Gossip) Unreached() map[string]string     { return nil }
func (Gossip) Duplicates() map[string][2]string { return nil }
func (Gossip) Leave(context.Context)            {}
func (Gossip) Close() error                     { return nil }
