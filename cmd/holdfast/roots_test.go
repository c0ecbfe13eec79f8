package main

import (
	"encoding/pem"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/storage/textfile/textfiletest"
)

func TestPrivateCA_IsReadAsEditorsSaveIt(t *testing.T) {
	node := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) }))
	node.Config.ErrorLog = log.New(io.Discard, "", 0)
	node.StartTLS()
	defer node.Close()
	dir := t.TempDir()
	file := filepath.Join(dir, "ca.pem")
	ask := func(variable string, content []byte) string {
		must.Do(t, os.WriteFile(file, content, 0o600))
		command := exec.CommandContext(t.Context(), "holdfast", "webhooks", "list", "--addr", node.URL, "--key", "hfo_k") // see TestMain
		command.Env = []string{variable}
		said, _ := command.CombinedOutput() // it always fails
		return string(said)
	}
	authority := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: node.Certificate().Raw}))
	for form, content := range textfiletest.SavedForms(authority) {
		for _, variable := range []string{"SSL_CERT_FILE=" + file, "SSL_CERT_DIR=" + dir} {
			if said := ask(variable, content); !strings.Contains(said, "(418") || strings.Contains(said, "warning") {
				t.Errorf("%s, %s: %s", variable, form, said)
			}
		}
	}
	said := ask("SSL_CERT_FILE="+file, []byte(authority[:200]))
	if !strings.Contains(said, "cut off") || !strings.Contains(said, "unknown authority") {
		t.Errorf("half a certificate: %s", said)
	}
}
