package credentials

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/internal/lifecycle"
	"github.com/holdfastdb/holdfast/storage/textfile/pemfile"
)

// certificateInterval is the time between two looks at the files of the certificate.
const certificateInterval = time.Minute

// fileCheckTimeout limits how long a handshake waits for the files, which may be on a hung mount.
const fileCheckTimeout = 500 * time.Millisecond

// certificate is a TLS certificate and its key, read from two files.
type certificate struct {
	certFile, keyFile string
	current           atomic.Pointer[tls.Certificate]
	reading           sync.Mutex  // keeps an older read from replacing a newer one
	failing           atomic.Bool // the files could not be used when they were read last

	mu   sync.Mutex
	look context.Context // of the running lookAtFiles, or nil
	seen string          // the files' stamps; only lookAtFiles uses it
}

func openCertificate(certFile, keyFile string) (*certificate, error) {
	c := &certificate{certFile: certFile, keyFile: keyFile}
	return c, c.reload()
}

func (c *certificate) reload() error {
	c.reading.Lock()
	defer c.reading.Unlock()
	pair, err := pemfile.LoadKeyPair(c.certFile, c.keyFile)
	c.failing.Store(err != nil)
	if err != nil {
		return fmt.Errorf("tls-cert and tls-key: %w", err)
	}
	c.current.Store(&pair)
	return nil
}

// renewIfChanged picks up a renewed certificate before a handshake, because the commands on this machine trust only the one in the
// file. Handshakes share one look at the files, and stop waiting for it after fileCheckTimeout.
func (c *certificate) renewIfChanged(log *slog.Logger) {
	c.mu.Lock()
	if c.look == nil {
		var done context.CancelFunc
		c.look, done = context.WithTimeout(context.Background(), fileCheckTimeout)
		go c.lookAtFiles(log, done)
	}
	look := c.look
	c.mu.Unlock()
	<-look.Done()
}

func (c *certificate) lookAtFiles(log *slog.Logger, done func()) {
	defer done()
	if now := stamp(c.certFile) + stamp(c.keyFile); now != c.seen {
		c.seen = now
		c.renew(log)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.look = nil
}

// stamp returns a text that changes when the file does.
func stamp(path string) string {
	info, err := os.Stat(path)
	if err != nil {
		return "missing;"
	}
	return fmt.Sprintf("%d %d;", info.ModTime().UnixNano(), info.Size())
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
