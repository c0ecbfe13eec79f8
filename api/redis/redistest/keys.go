package redistest

import (
	"slices"
	"sync"

	"github.com/holdfastdb/holdfast/api/redis"
	"github.com/holdfastdb/holdfast/session"
)

// Keys are passwords with the namespaces that they permit.
type Keys struct {
	NoFlush bool // of all passwords; set it before the first use

	mu     sync.Mutex
	grants map[string][]string
}

// NewKeys returns credentials with one password.
func NewKeys(password string, namespaces ...string) *Keys {
	return &Keys{grants: map[string][]string{password: namespaces}}
}

// Grant implements redis.Credentials.
func (k *Keys) Grant(password string) (redis.Grant, bool) {
	check := func() error {
		if _, ok := k.namespaces(password); !ok {
			return session.ErrKeyRevoked
		}
		return nil
	}
	namespaces, ok := k.namespaces(password)
	return redis.Grant{Namespaces: namespaces, NoFlush: k.NoFlush, Credential: &session.Credential{Check: check}}, ok
}

func (k *Keys) namespaces(password string) ([]string, bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	namespaces, ok := k.grants[password]
	return slices.Clone(namespaces), ok
}

// Revoke removes a password.
func (k *Keys) Revoke(password string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	delete(k.grants, password)
}
