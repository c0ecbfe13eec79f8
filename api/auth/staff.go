package auth

import "crypto/sha256"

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
