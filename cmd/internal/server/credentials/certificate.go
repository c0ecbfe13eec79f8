package credentials

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/cmd/internal/lifecycle"
	"github.com/holdfastdb/holdfast/storage/textfile/pemfile"
)

// certificateInterval is the time between two looks at the files of the certificate.
const certificateInterval = time.Minute

// certificate is a TLS certificate and its key, read from two files.
type certificate struct {
	certFile, keyFile string
	current           atomic.Pointer[tls.Certificate]
	failing           atomic.Bool // the files could not be used when they were read last
}

func openCertificate(certFile, keyFile string) (*certificate, error) {
	c := &certificate{certFile: certFile, keyFile: keyFile}
	return c, c.reload()
}

func (c *certificate) reload() error {
	pair, err := pemfile.LoadKeyPair(c.certFile, c.keyFile)
	c.failing.Store(err != nil)
	if err != nil {
		return fmt.Errorf("tls-cert and tls-key: %w", err)
	}
	c.current.Store(&pair)
	return nil
}

func (c *certificate) Get(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	return c.current.Load(), nil
}

// follow reads the files again every minute, because certbot and cert-manager replace them without telling the node.
func (c *certificate) follow(ctx context.Context, log *slog.Logger) {
	for lifecycle.Pause(ctx, certificateInterval) {
		c.renew(log)
	}
}

func (c *certificate) renew(log *slog.Logger) {
	before, failing := c.current.Load(), c.failing.Load()
	if err := c.reload(); err != nil && !failing {
		log.Warn("the renewed certificate cannot be used: keeping the previous one", "error", err)
	}
	if now := c.current.Load(); !bytes.Equal(now.Certificate[0], before.Certificate[0]) {
		log.Info("using the renewed certificate", "cert", c.certFile, "not_after", now.Leaf.NotAfter)
	}
}
