package console

import (
	"bytes"
	"compress/gzip"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestFiles_PagesShareOneCacheableIndex(t *testing.T) {
	c := newCluster(t)
	c.key(auth.RoleOperator, "ada")
	b := c.node(nil).browser()
	index := b.get("/")
	for _, path := range []string{"/timeline", "/timeline/", "/live", "/sessions", "/sessions/", "/sessions/hfs_1", "/webhooks/wh_1", "/backups", "/keys"} {
		if got := b.get(path); got.Code != http.StatusOK || !bytes.Equal(got.Body.Bytes(), index.Body.Bytes()) {
			t.Errorf("%s: %d", path, got.Code)
		}
	}
	if got := b.get("/elsewhere"); got.Code != http.StatusNotFound || got.Body.Len() != index.Body.Len() {
		t.Errorf("an unknown page: %d", got.Code)
	}
	if got := b.get("/assets/gone.js"); got.Code != http.StatusNotFound || got.Body.Len() == index.Body.Len() {
		t.Errorf("an unknown file: %d", got.Code)
	}
	h := index.Header()
	if h.Get("Cache-Control") != "no-cache" || !strings.Contains(h.Get("Content-Security-Policy"), "require-trusted-types-for 'script'") {
		t.Errorf("%v", h)
	}
	if got := b.ask("GET", "/", nil, "If-None-Match", h.Get("Etag")); got.Code != http.StatusNotModified || got.Body.Len() != 0 {
		t.Errorf("an unchanged file: %d", got.Code)
	}
	compressed := b.ask("GET", "/login.css", nil, "Accept-Encoding", "gzip, deflate, br")
	reader := must.Get(gzip.NewReader(compressed.Body))(t)
	if plain, err := io.ReadAll(reader); err != nil || !bytes.Equal(plain, style) || compressed.Header().Get("Content-Type") != "text/css; charset=utf-8" {
		t.Errorf("%v %v", err, compressed.Header())
	}
}

func TestFiles_StayWithinSizeBudget(t *testing.T) {
	files := must.Get(builtFiles())(t)
	sum := 0
	for name, f := range files {
		if f.compressed != nil {
			sum += len(f.compressed)
		} else {
			sum += len(f.plain)
		}
		if strings.HasPrefix(name, "assets/") && !strings.Contains(f.cacheControl, "immutable") {
			t.Errorf("%s: %s", name, f.cacheControl)
		}
	}
	if sum > 150<<10 {
		t.Errorf("browsers load %d bytes; at most 150 KiB are allowed", sum)
	}
}
