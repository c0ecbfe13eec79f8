package auth

import (
	"crypto/sha256"

	"github.com/holdfastdb/holdfast/session"
)

// ErrStaffOutdated is ErrOutdated for people at the console, who run no command.
var ErrStaffOutdated = session.ErrStaleNode.With("This node has lost contact with the cluster, so it can't tell whether your key was revoked. " +
	"Try the console of another node, or wait until the cluster is back.")

// Staff is a person who is logged in to the console.
type Staff struct {
	Role   Role   // RoleOperator or RoleSupport
	Key    string // name of the key of the login, or ""
	Person string // name from the company's OpenID provider, or ""
	// LastKnown is set if this node can't tell whether the key is still valid; see Keys.FindLastKnown.
	LastKnown bool
}

// Credential returns a key with the name and the role of the person, for a request that the person makes. No keys file has
// this key, and Keys.Holds does not know it.
func (s Staff) Credential() Key {
	return Key{Name: s.Key, Role: s.Role, hash: sha256.Sum256([]byte("staff\n" + s.Key + "\n" + s.Person))}
}
