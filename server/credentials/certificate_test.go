package credentials

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
)

func TestCertificate_RenewalWaitsForKey(t *testing.T) {
	certFile, keyFile := testkit.Certificate(t)
	newCert, newKey := testkit.Certificate(t)
	synctest.Test(t, func(t *testing.T) {
		c := must.Get(openCertificate(certFile, keyFile))(t)
		old := c.current.Load().Certificate[0]
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go c.follow(ctx, slog.New(slog.DiscardHandler))
		for _, step := range []struct {
			from, to string
			renewed  bool
		}{{newCert, certFile, false}, {newKey, keyFile, true}} {
			content := must.Get(os.ReadFile(step.from))(t)
			must.Do(t, os.WriteFile(step.to, content, 0o600))
			time.Sleep(certificateInterval + time.Second)
			synctest.Wait()
			if used := c.current.Load().Certificate[0]; bytes.Equal(used, old) == step.renewed {
				t.Errorf("after %s was replaced, renewed: %v", step.to, !step.renewed)
			}
		}
	})
}

func TestCertificate_HandshakeShowsRenewalAtOnce(t *testing.T) {
	certFile, keyFile := testkit.Certificate(t)
	newCert, newKey := testkit.Certificate(t)
	c := &Credentials{certificate: must.Get(openCertificate(certFile, keyFile))(t), log: slog.New(slog.DiscardHandler)}
	shown := func() []byte {
		return must.Get(c.TLS().GetCertificate(nil))(t).Certificate[0]
	}
	old := shown()
	for _, step := range []struct {
		from, to string
		renewed  bool
	}{{newCert, certFile, false}, {newKey, keyFile, true}} {
		must.Do(t, os.Rename(step.from, step.to))
		must.Do(t, os.Chtimes(step.to, time.Time{}, time.Unix(1, 0))) // file times are coarse
		if bytes.Equal(shown(), old) == step.renewed {
			t.Errorf("after %s was replaced, renewed: %v", step.to, !step.renewed)
		}
	}
}

func TestCertificate_HandshakeOutlastsHungFiles(t *testing.T) {
	c := &Credentials{certificate: must.Get(openCertificate(testkit.Certificate(t)))(t), log: slog.New(slog.DiscardHandler)}
	c.certificate.reading.Lock() // as a read that never returns does
	defer c.certificate.reading.Unlock()
	for range 2 {
		if must.Get(c.TLS().GetCertificate(nil))(t) == nil {
			t.Error("the handshake has no certificate")
		}
	}
}
