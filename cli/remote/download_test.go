package remote

import (
	"bytes"
	"encoding/pem"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestTransferClient_ServerHangsUpDuringUpload(t *testing.T) {
	t.Cleanup(func() { trusted.Store(nil) })
	backup := make([]byte, 16<<20)
	for lastWords, want := range map[string]string{
		"HTTP/1.1 413 Too Large\r\nConnection: close\r\nContent-Length: 2\r\n\r\nno": UseNodeAddr,
		"": "does not respond", // a node has crashed
	} {
		hangUp := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			conn, _, _ := http.NewResponseController(w).Hijack()
			_, _ = io.WriteString(conn, lastWords)
			conn.Close()
		})
		plain, secure := httptest.NewServer(hangUp), httptest.NewTLSServer(hangUp)
		t.Cleanup(plain.Close)
		t.Cleanup(secure.Close)
		certFile := filepath.Join(t.TempDir(), "cert.pem")
		cert := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw})
		must.Do(t, os.WriteFile(certFile, cert, 0o600))
		must.Do(t, TrustOwnNode("", certFile))
		for _, addr := range []string{plain.URL, secure.URL} {
			for range 50 { // the failed write and the response arrive in either order
				request := must.Get(http.NewRequestWithContext(t.Context(), http.MethodPut, addr, bytes.NewReader(backup)))(t)
				if _, err := Do(TransferClient, addr, request); err == nil || !strings.Contains(err.Error(), want) {
					t.Fatalf("got %v, want %q", err, want)
				}
			}
		}
	}
}
