package auth

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/session/spelling"
	"github.com/holdfastdb/holdfast/storage/durable"
	"github.com/holdfastdb/holdfast/storage/textfile"
	"github.com/holdfastdb/holdfast/storage/textfile/provided"
)

const (
	// keyFileVersion is the version that is written. Versions 1 to 5 only lack some roles and fields.
	keyFileVersion  = 6
	maxKeyFileBytes = 1 << 20
)

// ErrNoSuchKey is returned by RevokeKey if the file has no key with the given name.
var ErrNoSuchKey = errors.New("no key has this name")

type keyFile struct {
	Version int        `json:"version"`
	Keys    []keyEntry `json:"keys"`
}

type keyEntry struct {
	Name       string    `json:"name"`
	Role       Role      `json:"role"`
	Tenant     string    `json:"tenant,omitempty"`
	NoTenant   bool      `json:"no_tenant,omitempty"`
	Namespaces []string  `json:"namespaces,omitempty"`
	NoFlush    bool      `json:"no_flush,omitempty"`
	SHA256     string    `json:"sha256"`
	Created    time.Time `json:"created"`
}

// AddKey generates the text of a key, adds the key to the keys file and returns the text. The text cannot be read again,
// because the file has only its hash. A missing file is created with mode 0600. The name must be unique in the file. The file is
// replaced atomically, so a server never reads a partial one.
func AddKey(path string, key Key) (string, error) {
	if err := cmp.Or(checkKeyName(key.Name), key.CheckLimits(), key.Role.checkInFile()); err != nil {
		return "", err
	}
	keys, err := ListKeys(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	if slices.ContainsFunc(keys, func(k Key) bool { return k.Name == key.Name }) {
		return "", fmt.Errorf("keys file %s: a key named %q already exists", path, key.Name)
	}
	if len(keys) >= MaxKeys {
		return "", fmt.Errorf("keys file %s: has reached the limit of %d keys", path, MaxKeys)
	}
	text, err := NewKeyText(key.Role)
	if err != nil {
		return "", err
	}
	key.Created = key.Created.UTC().Truncate(time.Second)
	key.hash, _ = HashKeyText(text)
	if err := writeKeyFile(path, append(keys, key)); err != nil {
		return "", err
	}
	return text, nil
}

// ListKeys returns the keys of a keys file, in the order of the file.
func ListKeys(path string) ([]Key, error) {
	raw, err := textfile.Read(path, maxKeyFileBytes)
	if err != nil {
		return nil, fmt.Errorf("read keys file: %w", err)
	}
	keys, err := parseKeyFile(raw)
	if err != nil {
		return nil, fmt.Errorf("keys file %s: %w", path, err)
	}
	return keys, nil
}

// RevokeKey removes a key from a keys file. Servers apply the change when they reload the file (SIGHUP).
func RevokeKey(path, name string) error {
	keys, err := ListKeys(path)
	if err != nil {
		return err
	}
	kept := slices.DeleteFunc(slices.Clone(keys), func(k Key) bool { return k.Name == name })
	if len(kept) == len(keys) {
		err := fmt.Errorf("keys file %s: %q: %w", path, name, ErrNoSuchKey)
		for _, key := range keys {
			if spelling.Fold(key.Name) == spelling.Fold(name) {
				err = fmt.Errorf("%w: did you mean %q?", err, key.Name)
			}
		}
		return err
	}
	return writeKeyFile(path, kept)
}

func parseKeyFile(raw []byte) ([]Key, error) {
	// Check the version first, so that a file of a newer release is reported as such and not as a file with unknown
	// fields.
	var head struct {
		Version int `json:"version"`
	}
	if len(bytes.TrimSpace(raw)) == 0 {
		return nil, errors.New("the file is empty: delete it and run holdfast keys create")
	}
	if err := json.Unmarshal(raw, &head); err != nil {
		return nil, atLine(raw, err)
	}
	if head.Version < 1 || head.Version > keyFileVersion {
		return nil, fmt.Errorf("format version %d is not supported: this binary reads versions 1 to %d", head.Version, keyFileVersion)
	}
	decoder := json.NewDecoder(bytes.NewReader(raw))
	decoder.DisallowUnknownFields()
	var file keyFile
	if err := decoder.Decode(&file); err != nil {
		return nil, atLine(raw, err)
	}
	if len(file.Keys) > MaxKeys {
		return nil, fmt.Errorf("it has %d keys, but the limit is %d", len(file.Keys), MaxKeys)
	}
	keys := make([]Key, 0, len(file.Keys))
	names := make(map[string]bool, len(file.Keys))
	for i, entry := range file.Keys {
		key, err := entry.key()
		if err != nil {
			return nil, fmt.Errorf("key %d: %w", i+1, err)
		}
		if names[key.Name] {
			return nil, fmt.Errorf("key %d: the name %q occurs twice", i+1, key.Name)
		}
		names[key.Name] = true
		keys = append(keys, key)
	}
	return keys, nil
}

// atLine adds the line number to an error of encoding/json, if the error has a position.
func atLine(raw []byte, err error) error {
	var offset int64
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		offset = syntax.Offset
	} else if wrongType, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		offset = wrongType.Offset
	}
	if offset == 0 {
		return err
	}
	before := raw[:min(max(offset-1, 0), int64(len(raw)))] // the offset is one past the faulty byte
	return fmt.Errorf("line %d: %w", 1+bytes.Count(before, []byte("\n")), err)
}

func (e keyEntry) key() (Key, error) {
	key, err := Key{Name: e.Name, Role: e.Role, Created: e.Created.UTC(), Namespaces: e.Namespaces, NoFlush: e.NoFlush}.WithTenant(e.Tenant, e.NoTenant)
	if err = cmp.Or(err, e.Role.checkInFile()); err != nil {
		return Key{}, err
	}
	return key.WithHash(e.SHA256)
}

// checkInFile rejects a role that needs a feature level, because a file is read before the level is known.
func (r Role) checkInFile() error {
	if r == RoleBackup {
		return errors.New("a keys file can't have the role backup: create the key in the running cluster, without --keys-file")
	}
	return nil
}

func writeKeyFile(path string, keys []Key) error {
	file := keyFile{Version: keyFileVersion, Keys: make([]keyEntry, 0, len(keys))}
	for _, k := range keys {
		tenant, noTenant := k.TenantFields()
		file.Keys = append(file.Keys, keyEntry{
			Name: k.Name, Role: k.Role, Tenant: tenant, NoTenant: noTenant, Namespaces: k.Namespaces, NoFlush: k.NoFlush,
			SHA256: hex.EncodeToString(k.hash[:]), Created: k.Created,
		})
	}
	raw, err := json.MarshalIndent(file, "", "  ")
	if err != nil {
		return fmt.Errorf("encode keys file: %w", err)
	}
	if len(raw) >= maxKeyFileBytes {
		return fmt.Errorf("write keys file: it would have %d bytes, but the limit is %d", len(raw), maxKeyFileBytes)
	}
	if err := provided.ExplainReplace(path, durable.ReplaceKeepingOwner(path, append(raw, '\n'))); err != nil {
		return fmt.Errorf("write keys file: %w", err)
	}
	return nil
}
