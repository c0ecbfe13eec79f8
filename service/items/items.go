// Package items stores data beside sessions: the items of the HTTP API, and the values of the Redis port. A value is an item whose
// key is blinded; see docs/contributing/decisions/0057-keys-of-values-are-blinded.md.
//
// It knows neither HTTP nor the Redis protocol.
package items

import (
	"context"

	"github.com/holdfastdb/holdfast/service"
	"github.com/holdfastdb/holdfast/session"
)

// Keys has the key that hides the keys of values.
type Keys interface {
	Blinder() (*session.Blinder, error)
	EnsureBlinder(context.Context, *session.BlindingKey) (*session.Blinder, error)
}

// Items is the service. Any goroutine may call its methods.
type Items struct {
	core     service.Core
	keys     Keys
	finalKey func(key string) bool
	written  writtenValues
}

// New returns the service. finalKey reports whether deletions of a Redis key are final. It's nil if that is true of no key.
func New(core service.Core, keys Keys, finalKey func(key string) bool) *Items {
	return &Items{core: core, keys: keys, finalKey: finalKey}
}
