package console

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"fmt"
	"io/fs"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// dist holds the built pages. `npm run build` in web/ writes it.
//
//go:embed all:dist
var dist embed.FS

// style is the style sheet of the login page. The other pages have their own.
//
//go:embed login/login.css
var style []byte

// linkScript keeps a double click from spending a link. The login page also works without it.
//
//go:embed login/link.js
var linkScript []byte

// pages are the paths of the console's pages. All of them are one HTML file, which shows the page of its path. Only
// development clusters show /start.
var pages = []string{"/", "/start", "/timeline", "/live", "/sessions", "/backups", "/audit", "/webhooks", "/keys"}

// lists are the pages whose entries have pages of their own, such as /sessions/{id}.
var lists = []string{"/sessions", "/webhooks"}

// contentTypes has the types of all files in dist. Those of package mime depend on the machine.
var contentTypes = map[string]string{
	".html": "text/html; charset=utf-8", ".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8",
	".json": "application/json", ".webmanifest": "application/manifest+json", ".txt": "text/plain; charset=utf-8",
	".svg": "image/svg+xml", ".png": "image/png", ".ico": "image/x-icon", ".woff2": "font/woff2",
}

// file is a file that browsers get.
type file struct {
	contentType, cacheControl, etag string
	plain, compressed               []byte // compressed is nil if gzip would save nothing
}

// builtFiles returns all files by their paths, without a leading slash. Compressing them is slow, so all servers of a
// process share the result, which nobody may change.
var builtFiles = sync.OnceValues(loadFiles)

func loadFiles() (map[string]*file, error) {
	files := make(map[string]*file)
	add := func(name string, content []byte) (err error) {
		files[name], err = newFile(name, content)
		return err
	}
	if err := add("login.css", style); err != nil {
		return nil, err
	}
	if err := add("link.js", linkScript); err != nil {
		return nil, err
	}
	err := fs.WalkDir(dist, "dist", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := dist.ReadFile(name)
		if err != nil {
			return err
		}
		return add(strings.TrimPrefix(name, "dist/"), content)
	})
	if err == nil && files["index.html"] == nil {
		err = fmt.Errorf("dist/index.html is missing: run npm run build in api/console/web")
	}
	return files, err
}

func newFile(name string, content []byte) (*file, error) {
	f := &file{contentType: contentTypes[path.Ext(name)], cacheControl: "no-cache", plain: content}
	if f.contentType == "" {
		return nil, fmt.Errorf("%s: add the type of such files to contentTypes", name)
	}
	if strings.HasPrefix(name, "assets/") {
		f.cacheControl = "public, max-age=31536000, immutable" // the name contains a hash of the content
	}
	sum := sha256.Sum256(content)
	f.etag = `"` + base64.RawURLEncoding.EncodeToString(sum[:12]) + `"`
	var compressed bytes.Buffer
	zip, err := gzip.NewWriterLevel(&compressed, gzip.BestCompression)
	if err != nil {
		return nil, err
	}
	if _, err := zip.Write(content); err != nil {
		return nil, err
	}
	if err := zip.Close(); err != nil {
		return nil, err
	}
	if compressed.Len() < len(content) {
		f.compressed = compressed.Bytes()
	}
	return f, nil
}

// pageFiles returns the paths of the files that the login page needs.
func pageFiles(files map[string]*file) (styles []string, icon string) {
	for name := range files {
		switch {
		case strings.HasPrefix(name, "assets/") && path.Ext(name) == ".css":
			styles = append(styles, "/"+name)
		case strings.HasPrefix(name, "assets/icon"):
			icon = "/" + name
		}
	}
	slices.Sort(styles)
	return append(styles, "/login.css"), icon
}

// serveFile returns a handler that responds with a file.
func (s *Server) serveFile(name string, status int) http.HandlerFunc {
	f := s.files[name]
	return func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Cache-Control", f.cacheControl)
		h.Set("Vary", "Accept-Encoding")
		content, etag := f.plain, f.etag
		if f.compressed != nil && acceptsGzip(r.Header) {
			content, etag = f.compressed, strings.TrimSuffix(f.etag, `"`)+`-gzip"`
			h.Set("Content-Encoding", "gzip")
		}
		h.Set("Etag", etag)
		if status == http.StatusOK && strings.Contains(r.Header.Get("If-None-Match"), etag) {
			h.Del("Content-Encoding")
			w.WriteHeader(http.StatusNotModified)
			return
		}
		h.Set("Content-Type", f.contentType)
		h.Set("Content-Length", strconv.Itoa(len(content)))
		w.WriteHeader(status)
		_, _ = w.Write(content) // an error means that the browser has disconnected
	}
}

// acceptsGzip reports whether the client accepts gzip. All browsers list it without a weight.
func acceptsGzip(h http.Header) bool {
	for coding := range strings.SplitSeq(strings.Join(h.Values("Accept-Encoding"), ","), ",") {
		if strings.EqualFold(strings.TrimSpace(coding), "gzip") {
			return true
		}
	}
	return false
}
