package scsstore

import (
	"context"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/client/internal/logouts"
	"github.com/holdfastdb/holdfast/client/internal/recent"
	"github.com/holdfastdb/holdfast/client/internal/secret"
)

// maxHolders limits how many requests are remembered for one token.
const maxHolders = 64

// tokens remembers the tokens that a store has found or stored, by their keys.
type tokens struct{ byKey recent.Map[heldToken] }

type heldToken struct {
	token   secret.Text
	holders []logouts.Request // the requests that have used the token, and may still be running
}

// note records that the request of ctx uses a token.
func (t *tokens) note(ctx context.Context, key, token string) {
	if strings.HasPrefix(token, stored) {
		return
	}
	t.byKey.Update(key, func(held heldToken) heldToken {
		if held.token == nil {
			held.token = secret.Hide(strings.Clone(token)) // or it would keep the whole Cookie header in memory
		}
		holders := slices.DeleteFunc(slices.Clone(held.holders), logouts.Request.HasEnded)
		held.holders = append(holders[max(0, len(holders)-maxHolders+1):], logouts.RequestOf(ctx))
		return held
	})
}

func (t *tokens) has(key string) bool { return t.byKey.Get(key).token != nil }

// nameFor returns the token of a key if the request of ctx uses it, and otherwise the key with the prefix "stored".
func (t *tokens) nameFor(ctx context.Context, key string) string {
	held, request := t.byKey.Get(key), logouts.RequestOf(ctx)
	if slices.ContainsFunc(held.holders, func(holder logouts.Request) bool { return !holder.HasEnded() && holder.MayBe(request) }) {
		return held.token.Reveal()
	}
	return stored + key
}
