package auth

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

// Role determines which calls a key permits. The values are stored in keys files and must not change.
type Role string

const (
	// RoleService is for backends. It permits all calls for all users, except those under /cluster/. A key with a tenant
	// permits less.
	RoleService Role = "service"
	// RoleOperator is for people and tools that run the cluster. It permits everything that RoleService does, and all
	// calls under /cluster/.
	RoleOperator Role = session.RoleOperator
	// RoleSupport is for support staff. It permits them to list, find and end sessions and to list events, but not to read the
	// data of sessions.
	RoleSupport Role = "support"
	// RoleRedis is for applications that use the Redis port. It opens the key's namespaces there, and nothing in the HTTP
	// interface.
	RoleRedis Role = "redis"
	// RoleBackup is for jobs that save, list, and download backups. It permits nothing else. Only the cluster stores such keys.
	RoleBackup Role = session.RoleBackup
)

const (
	servicePrefix  = "hfk_"
	operatorPrefix = "hfo_"
	supportPrefix  = "hfp_"
	redisPrefix    = "hfr_"
	backupPrefix   = "hfb_"
	keySecretBytes = 32

	redisDefaultUser = "default"

	// keyTextBytes is the length of a key: the prefix and 43 base64url characters.
	keyTextBytes = 4 + 43

	// MaxKeys limits the number of keys in a keys file, because the key in a request is compared with all of them.
	MaxKeys = 1024
	// MaxKeyNameBytes limits the name of a key.
	MaxKeyNameBytes = session.MaxKeyNameBytes
	// MaxKeyNamespaces limits the namespaces of a key. On the Redis port each is a database, and Redis has 16 too.
	MaxKeyNamespaces = 16
)

// Key is an entry of a keys file. It has the hash of the key, not the key itself.
type Key struct {
	Name    string
	Role    Role
	Created time.Time // UTC, in whole seconds
	// Tenant limits a key with RoleService to the sessions of one tenant, and to the items in Namespaces. It may be
	// session.NoTenant. If it's empty, the key is not limited.
	Tenant string
	// Namespaces are those that the key opens, if it has RoleRedis or a tenant. On the Redis port, database 0 is the first
	// one.
	Namespaces []string
	// NoFlush forbids a key with RoleRedis to delete all values of a namespace at once.
	NoFlush bool

	hash [sha256.Size]byte
}

// WithTenant returns a key with the limit that the fields "tenant" and "no_tenant" of a file or a request describe.
func (k Key) WithTenant(tenant string, none bool) (Key, error) {
	switch {
	case none && tenant != "":
		return k, errors.New("tenant and no-tenant can't be combined")
	case none:
		tenant = session.NoTenant
	case tenant == session.NoTenant:
		return k, errTenant(tenant)
	}
	k.Tenant = tenant
	return k, nil
}

// TenantFields returns the arguments of WithTenant.
func (k Key) TenantFields() (tenant string, none bool) {
	return session.TenantOf(k.Tenant), k.Tenant == session.NoTenant
}

func errTenant(tenant string) error {
	return fmt.Errorf("tenant: %q must have at most %d bytes of UTF-8 without control characters", tenant, session.MaxTenantIDBytes)
}

// WithHash returns a key with the SHA-256 of its text, which is given in hex. It returns an error if no such key can exist.
func (k Key) WithHash(text string) (Key, error) {
	if err := checkKeyName(k.Name); err != nil {
		return Key{}, err
	}
	if _, err := k.Role.prefix(); err != nil {
		return Key{}, err
	}
	if err := k.CheckLimits(); err != nil {
		return Key{}, err
	}
	hash, err := ParseHash(text)
	k.hash = hash
	return k, err
}

// ParseHash parses the SHA-256 of a key.
func ParseHash(text string) (hash session.KeyHash, err error) {
	raw, err := hex.DecodeString(text)
	if err != nil || len(raw) != len(hash) {
		return hash, errors.New("sha256 must be 64 hex digits")
	}
	return session.KeyHash(raw), nil
}

// Hash returns the SHA-256 of the key's text. It identifies the key, but cannot be used as a key.
func (k Key) Hash() [sha256.Size]byte { return k.hash }

// IsKeyText reports whether a bearer credential has the prefix of a key for the HTTP interface.
func IsKeyText(text string) bool {
	return strings.HasPrefix(text, servicePrefix) || IsStaffKeyText(text) || strings.HasPrefix(text, backupPrefix)
}

// IsStaffKeyText reports whether a bearer credential has the prefix of an operator or support key.
func IsStaffKeyText(text string) bool {
	return strings.HasPrefix(text, operatorPrefix) || strings.HasPrefix(text, supportPrefix)
}

// IsRedisKeyText reports whether a text has the prefix of a key for the Redis port.
func IsRedisKeyText(text string) bool { return strings.HasPrefix(text, redisPrefix) }

// HashKeyText returns the hash of a key's text, and false if the text has no valid prefix or length. It avoids heap
// allocations, because it runs for every request with a key.
func HashKeyText(text string) (hash [sha256.Size]byte, ok bool) {
	if len(text) != keyTextBytes || !IsKeyText(text) && !IsRedisKeyText(text) {
		return hash, false
	}
	var buf [keyTextBytes]byte
	copy(buf[:], text)
	return sha256.Sum256(buf[:]), true
}

func (r Role) prefix() (string, error) {
	switch r {
	case RoleService:
		return servicePrefix, nil
	case RoleOperator:
		return operatorPrefix, nil
	case RoleSupport:
		return supportPrefix, nil
	case RoleRedis:
		return redisPrefix, nil
	case RoleBackup:
		return backupPrefix, nil
	}
	return "", fmt.Errorf("role %q: must be %q, %q, %q, %q or %q", string(r), RoleService, RoleOperator, RoleSupport, RoleRedis, RoleBackup)
}

// NewKeyText generates the text of a new key.
func NewKeyText(role Role) (string, error) {
	prefix, err := role.prefix()
	if err != nil {
		return "", err
	}
	var secret [keySecretBytes]byte
	rand.Read(secret[:]) // never fails
	return prefix + base64.RawURLEncoding.EncodeToString(secret[:]), nil
}

func checkKeyName(name string) error {
	if name == "" || len(name) > MaxKeyNameBytes {
		return fmt.Errorf("key name %q: must have 1 to %d characters", name, MaxKeyNameBytes)
	}
	for _, c := range []byte(name) {
		switch {
		case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9', c == '.', c == '_', c == '-':
		default:
			return fmt.Errorf("key name %q: only letters, digits, '.', '_' and '-' are allowed", name)
		}
	}
	return nil
}

// CheckLimits returns an error unless a key with this role can have these limits.
func (k Key) CheckLimits() error {
	role, tenant, namespaces := k.Role, k.Tenant, k.Namespaces
	switch {
	case k.NoFlush && role != RoleRedis:
		return fmt.Errorf("no-flush: applies only to keys with the role %q", RoleRedis)
	case tenant == session.NoTenant && role != RoleService:
		return fmt.Errorf("no-tenant: applies only to keys with the role %q", RoleService)
	case tenant != "" && role != RoleService:
		return fmt.Errorf("tenant: only a key with the role %q can be limited to one", RoleService)
	case session.ValidTenantID(session.TenantOf(tenant)) != nil:
		return errTenant(tenant)
	case role != RoleRedis && tenant == "" && len(namespaces) > 0:
		return fmt.Errorf("namespaces: apply only to keys with the role %q or with a tenant, and to no-tenant keys", RoleRedis)
	case role == RoleRedis && len(namespaces) == 0:
		return fmt.Errorf("namespaces: a key with the role %q needs at least one", RoleRedis)
	case len(namespaces) > MaxKeyNamespaces:
		return fmt.Errorf("namespaces: a key can have up to %d, got %d", MaxKeyNamespaces, len(namespaces))
	}
	for i, name := range namespaces {
		switch {
		case session.ValidNamespace(name) != nil:
			return fmt.Errorf("namespaces: %q must have 1 to %d of A-Z a-z 0-9 . _ - and begin with a letter or a digit", name, session.MaxNamespaceBytes)
		case slices.Contains(namespaces[:i], name):
			return fmt.Errorf("namespaces: %q occurs twice", name)
		case role == RoleRedis && name == redisDefaultUser && i > 0:
			return fmt.Errorf("namespaces: %q must come first, because it is also the default Redis user name", name)
		}
	}
	return nil
}
