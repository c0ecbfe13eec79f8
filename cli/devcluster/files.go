package devcluster

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/server/datadir"
	"github.com/holdfastdb/holdfast/storage/textfile/pemfile"
)

// Files gives access to the key files of a development cluster. The files are created once, in a directory that only its
// owner may enter.
type Files struct {
	Dir string
}

func (d Files) ClusterKey() string        { return filepath.Join(d.Dir, "cluster.key") }
func (d Files) Keys() string              { return filepath.Join(d.Dir, "keys.json") }
func (d Files) key(role auth.Role) string { return filepath.Join(d.Dir, string(role)+".key") }
func (d Files) loginKey() string          { return filepath.Join(d.Dir, "login.key") }
func (d Files) Jwks() string              { return filepath.Join(d.Dir, "login.jwks.json") }

// nodes returns the number of servers that the directory belongs to. One that was healed has no data, but still its
// identity.
func (d Files) nodes() int {
	there, _ := filepath.Glob(filepath.Join(d.Dir, "n*", "identity.json")) // the only possible error is a malformed pattern
	return len(there)
}

// OpenFiles opens the directory dir and creates the keys that are missing there.
func OpenFiles(dir string) (Files, error) {
	d := Files{Dir: dir}
	if err := datadir.PrivateDir(dir); err != nil {
		return d, err
	}
	if err := d.hideFromGit(); err != nil {
		return d, err
	}
	if missing(d.ClusterKey()) {
		if err := datadir.CreateClusterKey(d.ClusterKey()); err != nil {
			return d, err
		}
	}
	for _, role := range []auth.Role{auth.RoleService, auth.RoleOperator} {
		if err := d.ensureKey(role); err != nil {
			return d, err
		}
	}
	return d, d.ensureLogin()
}

// hideFromGit keeps the keys out of the repository of an application in which the user runs `holdfast dev`. It leaves a
// --data-dir that isn't empty alone, because the files there may be the user's.
func (d Files) hideFromGit() error {
	ignore := filepath.Join(d.Dir, ".gitignore")
	if there, _ := os.ReadDir(d.Dir); !missing(ignore) || len(there) > 0 && filepath.Base(d.Dir) != DefaultDir {
		return nil
	}
	return os.WriteFile(ignore, []byte("*\n"), 0o600)
}

func missing(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}

// EnsureRedisKey creates the key for the Redis port if it does not exist. Only clusters with that port need it.
func (d Files) EnsureRedisKey() error { return d.ensureKey(auth.RoleRedis, redisNamespaces...) }

// redisNamespaces are the databases that the key for the Redis port opens.
var redisNamespaces = []string{"dev", "test"}

// ensureKey creates the key of a role if it does not exist. The keys file contains only the hash of the key, and a
// separate file the key itself. If the separate file is lost, ensureKey revokes the key and creates a new one.
func (d Files) ensureKey(role auth.Role, namespaces ...string) error {
	name := "dev-" + string(role)
	known, err := auth.ListKeys(d.Keys())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	listed := slices.ContainsFunc(known, func(k auth.Key) bool { return k.Name == name })
	if listed && !missing(d.key(role)) {
		return nil
	}
	if listed {
		if err := auth.RevokeKey(d.Keys(), name); err != nil {
			return err
		}
	}
	if err := os.Remove(d.key(role)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	text, err := auth.AddKey(d.Keys(), auth.Key{Name: name, Role: role, Created: time.Now(), Namespaces: namespaces})
	if err != nil {
		return err
	}
	return datadir.CreateSecretFile(d.key(role), text+"\n")
}

func (d Files) ReadKey(role auth.Role) (string, error) {
	raw, err := os.ReadFile(d.key(role))
	return strings.TrimSpace(string(raw)), err
}

// ensureLogin creates the private key for login JWTs unless there is one, and writes the public key set that the servers
// read.
func (d Files) ensureLogin() error {
	if missing(d.loginKey()) {
		_, private, err := ed25519.GenerateKey(rand.Reader)
		if err != nil {
			return err
		}
		raw, err := x509.MarshalPKCS8PrivateKey(private)
		if err != nil {
			return err
		}
		text := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: raw})
		if err := datadir.CreateSecretFile(d.loginKey(), string(text)); err != nil {
			return err
		}
	}
	private, err := d.readLogin()
	if err != nil {
		return err
	}
	public := private.Public().(ed25519.PublicKey)
	set, err := json.Marshal(map[string]any{"keys": []map[string]string{{
		"kty": "OKP", "crv": "Ed25519", "alg": "EdDSA", "use": "sig", "kid": devKid,
		"x": base64.RawURLEncoding.EncodeToString(public),
	}}})
	if err != nil {
		return err
	}
	// The key set depends only on the private key, so each call writes the same content.
	return os.WriteFile(d.Jwks(), append(set, '\n'), 0o600)
}

func (d Files) readLogin() (ed25519.PrivateKey, error) {
	block, err := pemfile.LoadKey(d.loginKey())
	if err != nil {
		return nil, err
	}
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", d.loginKey(), err)
	}
	private, ok := key.(ed25519.PrivateKey)
	if !ok {
		return nil, fmt.Errorf("%s holds no Ed25519 key", d.loginKey())
	}
	return private, nil
}
