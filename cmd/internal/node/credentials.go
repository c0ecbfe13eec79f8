package node

import (
	"crypto/tls"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/cmd/internal/config"
	"github.com/holdfastdb/holdfast/cmd/internal/output"
	"github.com/holdfastdb/holdfast/storage/textfile/provided"
)

// credentials holds what is read from files that an operator may change while the server runs: service and operator keys,
// the key sets of login issuers, and the TLS certificate.
type credentials struct {
	keys        *auth.Keys
	logins      *auth.Logins                         // nil without --jwt-issuer
	certificate *certificate                         // nil without --tls-cert
	files       []string                             // as Config.ProvidedFiles returns them
	onSignal    []string                             // those that are read again only after SIGHUP
	loaded      atomic.Pointer[map[string]time.Time] // when the files in onSignal were changed whose content is in use
	log         *slog.Logger
}

func isEmpty(path string) bool { return path == "" }

func openCredentials(cfg config.Config, log *slog.Logger) (*credentials, error) {
	c := &credentials{files: cfg.ProvidedFiles(), onSignal: slices.DeleteFunc(append([]string{cfg.KeysFile}, cfg.JWTJWKSFile...), isEmpty), log: log}
	times := c.changeTimes()
	c.loaded.Store(&times)
	open := auth.OpenKeys
	if cfg.KeysFile == "" || cfg.KeysFile == config.DefaultKeysFile {
		open = auth.OpenOptionalKeys
	}
	var err error
	if c.keys, err = open(cfg.KeysFile); err != nil {
		return nil, err
	}
	if cfg.KeysFile != "" && !c.keys.HasFile() {
		log.Info("there is no keys file, so this node accepts only the keys that the cluster stores", "path", cfg.KeysFile)
	}
	if cfg.TLSCert != "" {
		if c.certificate, err = openCertificate(cfg.TLSCert, cfg.TLSKey); err != nil {
			return nil, err
		}
	}
	if len(cfg.JWTIssuer) > 0 {
		logins, err := cfg.Logins()
		if err != nil {
			return nil, err
		}
		logins.Logger = log.With("component", "logins")
		if c.logins, err = auth.OpenLogins(logins); err != nil {
			return nil, err
		}
	}
	return c, nil
}

func (c *credentials) close() error {
	if c.logins == nil {
		return nil
	}
	return c.logins.Close()
}

func (c *credentials) tls() *tls.Config {
	if c.certificate == nil {
		return nil
	}
	return &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: c.certificate.Get}
}

// reload reads every file again. If a file is invalid, its previous content stays in use, and the other files are still
// read.
func (c *credentials) reload() {
	times := c.changeTimes()
	var faults []error
	for _, path := range c.files {
		faults = append(faults, provided.CheckCurrent(path))
	}
	faults = append(faults, c.keys.Reload())
	if c.logins != nil {
		faults = append(faults, c.logins.Reload())
	}
	if c.certificate != nil {
		faults = append(faults, c.certificate.reload())
	}
	if err := errors.Join(faults...); err != nil {
		c.log.Error("reload failed: keeping the previous keys and certificate", "error", output.OneLine(faults).Error())
		return
	}
	c.loaded.Store(&times)
	c.log.Info("reloaded keys, login key sets and certificate", "keys_digest", c.keys.Digest())
}
