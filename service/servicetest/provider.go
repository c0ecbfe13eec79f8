package servicetest

import (
	"context"

	"github.com/holdfastdb/holdfast/session"
)

// TokenOf returns the provider's access token of a session.
func (m *Member) TokenOf(token session.Token) (string, error) {
	tokens, _, err := m.AccessToken(context.Background(), BackendOf(token), session.Consistency{})
	return tokens.Access, err
}
