// Package credentials keeps a node's API keys, login key sets, and TLS certificate up to date: it reloads their files, follows the
// keys that the cluster stores, and records changes in the audit trail.
//
// If a file becomes invalid, its previous content stays in use. Package api/auth checks requests against these credentials.
package credentials

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/server/config"
	"github.com/holdfastdb/holdfast/storage/textfile/provided"
)

// Credentials holds what is read from files that an operator may change while the server runs: service and operator keys,
// the key sets of login issuers, and the TLS certificate.
type Credentials struct {
	Keys   *auth.Keys
	Logins *auth.Logins // nil without --jwt-issuer and --auth-oidc-issuer

	cfg         config.Config
	certificate *certificate                         // nil without --tls-cert
	onSignal    []string                             // files that are read again only after SIGHUP
	loaded      atomic.Pointer[map[string]time.Time] // when the files in onSignal were changed whose content is in use
	atStart     map[string][sha256.Size]byte         // of the files that are read only at the start
	reloaded    chan struct{}                        // receives a value after each reload
	log         *slog.Logger
}

// Open reads the files that the configuration names.
func Open(cfg config.Config, log *slog.Logger) (*Credentials, error) {
	c := &Credentials{cfg: cfg, atStart: digestsOf(append([]string{cfg.Config, cfg.ConsoleOIDCSecretFile, cfg.AuthOIDCSecretFile}, cfg.SnapshotEncryptTo...)...), reloaded: make(chan struct{}, 1), log: log}
	c.onSignal = slices.DeleteFunc(append([]string{cfg.KeysFile}, cfg.JWTJWKSFile...), func(path string) bool { return path == "" })
	times := c.changeTimes()
	c.loaded.Store(&times)
	open := auth.OpenKeys
	if cfg.KeysFile == "" || cfg.KeysFile == config.DefaultKeysFile {
		open = auth.OpenOptionalKeys
	}
	var err error
	if c.Keys, err = open(cfg.KeysFile); err != nil {
		return nil, err
	}
	if cfg.KeysFile != "" && !c.Keys.HasFile() {
		log.Info("there is no keys file, so this node accepts only the keys that the cluster stores", "path", cfg.KeysFile)
	}
	if cfg.TLSCert != "" {
		if c.certificate, err = openCertificate(cfg.TLSCert, cfg.TLSKey); err != nil {
			return nil, err
		}
	}
	if len(cfg.JWTIssuer) > 0 || cfg.AuthOIDCIssuer != "" {
		logins, err := cfg.Logins()
		if err != nil {
			return nil, err
		}
		logins.Logger = log.With("component", "logins")
		if c.Logins, err = auth.OpenLogins(logins); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// Close stops fetching the key sets of login issuers.
func (c *Credentials) Close() error {
	if c.Logins == nil {
		return nil
	}
	return c.Logins.Close()
}

// TLS returns the configuration for the ports of clients, or nil without --tls-cert.
func (c *Credentials) TLS() *tls.Config {
	if c.certificate == nil {
		return nil
	}
	return &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		c.certificate.renewIfChanged(c.log)
		return c.certificate.current.Load(), nil
	}}
}

// CertificateExpiry returns when the certificate expires. It is zero without --tls-cert.
func (c *Credentials) CertificateExpiry() time.Time {
	if c.certificate == nil {
		return time.Time{}
	}
	return c.certificate.current.Load().Leaf.NotAfter
}

// Covers reports whether the certificate is valid for a host. Without --tls-cert, it's true.
func (c *Credentials) Covers(host string) bool {
	return c.certificate == nil || c.certificate.current.Load().Leaf.VerifyHostname(host) == nil
}

// FollowCertificate picks up renewed certificates until ctx ends.
func (c *Credentials) FollowCertificate(ctx context.Context) {
	if c.certificate != nil {
		c.certificate.follow(ctx, c.log)
	}
}

// RenewCertificate picks up a renewed certificate now.
func (c *Credentials) RenewCertificate() {
	if c.certificate != nil {
		c.certificate.renew(c.log)
	}
}

// Reload reads every file again. If a file is invalid, its previous content stays in use, and the other files are still
// read.
func (c *Credentials) Reload() {
	times := c.changeTimes()
	var faults []error
	for _, path := range c.cfg.ProvidedFiles() {
		faults = append(faults, provided.CheckCurrent(path))
	}
	faults = append(faults, c.Keys.Reload())
	if c.Logins != nil {
		faults = append(faults, c.Logins.Reload())
	}
	if c.certificate != nil {
		faults = append(faults, c.certificate.reload())
	}
	select {
	case c.reloaded <- struct{}{}:
	default:
	}
	if err := errors.Join(faults...); err != nil {
		c.log.Error("reload failed: keeping the previous keys and certificate", "error", output.OneLine(faults).Error())
		return
	}
	c.loaded.Store(&times)
	c.log.Info("reloaded keys, login key sets and certificate", "keys_digest", c.Keys.Digest())
}
