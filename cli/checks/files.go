package checks

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/server/config"
	"github.com/holdfastdb/holdfast/server/health"
	"github.com/holdfastdb/holdfast/storage/textfile/pemfile"
	"github.com/holdfastdb/holdfast/storage/textfile/provided"
)

// closeCommand returns the command that closes a file if its mode gives other users one of the forbidden permissions. It returns ""
// if they cannot get to the file, or if the mode cannot be changed.
func closeCommand(path string, forbidden fs.FileMode) string {
	stat, err := os.Stat(path)
	if err != nil || stat.Mode().Perm()&forbidden == 0 {
		return ""
	}
	return provided.CloseCommand(path)
}

// keysFile checks the file of keys. It contains only hashes, but a user who can write to it can add a key.
func (c *localChecks) keysFile() []health.Finding {
	path := c.cfg.KeysFile
	if path == "" {
		return nil
	}
	keys, err := auth.ListKeys(path)
	if path == config.DefaultKeysFile && errors.Is(err, fs.ErrNotExist) {
		return nil // the cluster stores the keys
	}
	if err != nil {
		return c.unusable("keys-file", "copy the file from another node; only for a new cluster, run holdfast keys create --role service --name web --keys-file "+output.ShellQuote(path), err,
			setFile{"keys-file", path})
	}
	counts := make(map[auth.Role]int)
	for _, key := range keys {
		counts[key.Role]++
	}
	found := []health.Finding{health.Well("keys-file", "%s has %d service and %d operator keys", path, counts[auth.RoleService], counts[auth.RoleOperator])}
	if remedy := closeCommand(path, 0o022); remedy != "" {
		found = append(found, health.Failure("keys-file", remedy, "other users can add a key of their own to %s", path))
	}
	return found
}

// certificate checks the server's certificate for HTTPS.
func (c *localChecks) certificate() []health.Finding {
	if c.cfg.TLSCert == "" || c.cfg.TLSKey == "" {
		return nil
	}
	pair, err := pemfile.LoadKeyPair(c.cfg.TLSCert, c.cfg.TLSKey)
	if err != nil {
		return c.unusable("tls", "use a certificate in PEM format and the private key that belongs to it", fmt.Errorf("tls-cert and tls-key: %w", err),
			setFile{"tls-cert", c.cfg.TLSCert}, setFile{"tls-key", c.cfg.TLSKey})
	}
	found := []health.Finding{c.validity("tls", c.cfg.TLSCert, pair.Leaf)}
	if c.cfg.TLSOptional {
		found = append(found, health.TLSOptional())
	}
	if remedy := closeCommand(c.cfg.TLSKey, 0o077); remedy != "" {
		found = append(found, health.Warning("tls", remedy, "other users can read the private key %s", c.cfg.TLSKey))
	}
	for _, name := range c.cfg.Hosts {
		host := hostOf(name)
		if err := pair.Leaf.VerifyHostname(host); err != nil {
			found = append(found, health.Warning("tls", "use a certificate that includes this name", "%s is not valid for %s, a name in --hosts", c.cfg.TLSCert, host))
		}
	}
	if len(pair.Certificate) == 1 && !bytes.Equal(pair.Leaf.RawIssuer, pair.Leaf.RawSubject) {
		found = append(found, health.Warning("tls", "append the intermediate certificates, if there are any: without them some clients reject the certificate", "%s has no intermediate certificates", c.cfg.TLSCert))
	}
	return found
}

// validity reports from when and how long a certificate is valid.
func (c *localChecks) validity(subject, file string, cert *x509.Certificate) health.Finding {
	if c.now().Before(cert.NotBefore) {
		return health.Failure(subject, "check this machine's clock", "%s is not valid before %s", file, cert.NotBefore.UTC().Format(time.RFC3339))
	}
	return health.Expiry(subject, file, "renew the certificate; the server reads the new file by itself", cert.NotAfter, c.now())
}

// logins fetches the key sets of all login issuers. Users of an issuer whose keys are missing cannot log in.
func (c *localChecks) logins(ctx context.Context) []health.Finding {
	if len(c.cfg.JWTIssuer) == 0 && c.cfg.AuthOIDCIssuer == "" {
		return nil
	}
	cfg, err := c.cfg.Logins()
	if err != nil || cfg.Validate() != nil {
		return nil // c.configuration reports these faults
	}
	logins, err := auth.OpenLogins(cfg)
	if err != nil {
		return []health.Finding{health.Failure("logins", "correct the file or the flag", "%v", err)}
	}
	defer logins.Close()
	ctx, cancel := context.WithTimeout(ctx, doctorTimeout)
	defer cancel()
	var found []health.Finding
	for _, issuer := range cfg.Issuers {
		if issuer.OmitsAuthTime() && !issuer.LogoutOnly {
			found = append(found, health.Warning("logins", "add a claim with the time and name it in --jwt-auth-time-claim, as docs/logins.md describes",
				"access tokens of %s do not say when users authenticated: they fail checks for a recent login, "+
					"and a refreshed one undoes a log out everywhere", issuer.Issuer))
		}
	}
	for _, set := range logins.KeySets(ctx) {
		if set.Err != nil {
			remedy := "check what this address returns, or the file contains: it must be the provider's key set, with an RSA, EC, or Ed25519 key for signatures"
			if _, unreachable := errors.AsType[*url.Error](set.Err); unreachable {
				remedy = "allow this machine to connect to it, or set --provider-internal-url if it needs another address"
			}
			found = append(found, health.Failure("logins", remedy+": until then logins of this issuer get 503",
				"the keys of %s cannot be loaded from %s: %v", set.Issuer, set.From, set.Err))
			continue
		}
		if set.Ignored != nil {
			found = append(found, health.Warning("logins", "set --jwt-issuer to the issuer in the document and in its tokens, or set --jwt-jwks-url, which needs no document",
				"the discovery document of %s is ignored: %v", set.Issuer, set.Ignored))
		}
		found = append(found, health.Well("logins", "%s: %d %s from %s", set.Issuer, set.Keys, output.Plural(set.Keys, "key"), set.From))
	}
	return found
}
