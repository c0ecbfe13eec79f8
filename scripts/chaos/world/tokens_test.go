package world

import (
	"encoding/json"
	"testing"

	"github.com/golang-jwt/jwt/v5"

	"github.com/holdfastdb/holdfast/api/tokens"
	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
	"github.com/holdfastdb/holdfast/internal/testing/chaos/traffic"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestTransport_VerifiesJWTsWithNodeKeys(t *testing.T) {
	key := func(secret string) (tokens.Key, string) {
		k := must.Get(tokens.NewKey([]byte(secret)))(t)
		set := must.Get(json.Marshal(map[string]any{"keys": []tokens.PublicKey{k.Public()}}))(t)
		return k, string(set)
	}
	signer, published := key("one secret of thirty-two bytes..")
	_, others := key("another one of thirty-two bytes.")
	signed := must.Get(signer.Sign(jwt.RegisteredClaims{Subject: "u"}))(t)
	for _, c := range []struct {
		name, user, keys string
		want             history.Outcome
		odd              int
	}{
		{"the signer's keys", "u", published, history.OK, 0},
		{"other keys", "u", others, history.Conflict, 1},
		{"another user", "v", published, history.Conflict, 1},
	} {
		a, odd := asked(t, traffic.Request{Kind: history.Verify, Token: signed, User: c.user}, 200, c.keys)
		if a.Outcome != c.want || len(odd) != c.odd {
			t.Errorf("%s: got %v, odd: %v", c.name, a.Outcome, odd)
		}
	}
}
