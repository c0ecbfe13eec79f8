// Package features opens all optional features on a session service, and connects them with each other. It only wires.
package features

import (
	"github.com/holdfastdb/holdfast/service"
	"github.com/holdfastdb/holdfast/service/admin"
	"github.com/holdfastdb/holdfast/service/blinding"
	"github.com/holdfastdb/holdfast/service/events"
	"github.com/holdfastdb/holdfast/service/items"
	"github.com/holdfastdb/holdfast/service/provider"
)

// Options configures the features. Every field is optional.
type Options struct {
	// FinalKey reports whether deletions of a Redis key are final. It's nil if that is true of no key.
	FinalKey func(key string) bool
	// MaxStreams limits the event streams of this node. The default is 5,000.
	MaxStreams int
	// ArchiveKeys is like service.Config.SealKeys, its default, but includes former keys, which may only open archives.
	ArchiveKeys func() ([][]byte, error)
	// RestoreDocument returns the value with which an archived document is restored if the cluster lacks it. It may be nil.
	RestoreDocument func(name string, value []byte) ([]byte, error)
	// Provider refreshes the tokens of sessions. Without it, sessions can't store a refresh token.
	Provider provider.Provider
	// Confirmer says which sessions the provider must confirm. It may be nil.
	Confirmer provider.Confirmer
	// OnRefresh is called with the result of each refresh: one of provider.RefreshResults. It may be nil.
	OnRefresh func(result string)
}

// All holds the open features.
type All struct {
	Blinding *blinding.Keeper
	Items    *items.Items
	Events   *events.Events
	Admin    *admin.Admin
	Tokens   *provider.Tokens
}

// Open opens the features. Close them before the session service.
func Open(o Options, sessions *service.Sessions) *All {
	core := sessions.Core()
	a := &All{}
	a.Blinding = blinding.New(core)
	a.Items = items.New(core, a.Blinding, o.FinalKey)
	a.Events = events.Open(core, o.MaxStreams)
	a.Admin = admin.New(core, admin.Config{
		Sessions: sessions, Items: a.Items, Events: a.Events, Keys: a.Blinding, ArchiveKeys: o.ArchiveKeys, RestoreDocument: o.RestoreDocument,
	})
	a.Tokens = provider.Open(core, a.Blinding, o.Provider, o.Confirmer, o.OnRefresh)
	return a
}

// Close stops the features' goroutines, and waits for them.
func (a *All) Close() error {
	a.Tokens.Close()
	a.Events.Close()
	return nil
}
