// Package features opens all optional features on a session service, and connects them with each other. It only wires.
package features

import (
	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/provider"
)

// Options configures the features. Every field is optional.
type Options struct {
	// Provider refreshes the tokens of sessions. Without it, sessions can't store a refresh token.
	Provider provider.Provider
	// OnRefresh is called with the result of each refresh: one of provider.RefreshResults. It may be nil.
	OnRefresh func(result string)
}

// All holds the open features.
type All struct {
	Tokens *provider.Tokens
}

// Open opens the features. Close them before the session service.
func Open(o Options, sessions *fsm.Sessions) *All {
	core := sessions.Core()
	a := &All{}
	a.Tokens = provider.Open(core, sessions, o.Provider, o.OnRefresh)
	return a
}

// Close stops the features' goroutines, and waits for them.
func (a *All) Close() error {
	a.Tokens.Close()
	return nil
}
