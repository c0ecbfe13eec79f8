package web

import (
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/felixge/httpsnoop"
)

// serveUncached calls next, and tells caches that its response depends on the cookie. It adds the headers just before
// they are written, because next or its middleware may replace them.
func (s *Sessions) serveUncached(next http.Handler, w http.ResponseWriter, r *http.Request, v *requestState) {
	hasToken := v.token != ""
	begin := func() {
		if v.begun.Swap(true) {
			return
		}
		s.restartLateTime(r.Context(), v)
		header := w.Header()
		mergeHeader(header, "Vary", "Cookie")
		setsCookie := slices.ContainsFunc(header["Set-Cookie"], func(line string) bool {
			return strings.HasPrefix(line, s.cookies.Name)
		})
		if hasToken || setsCookie {
			keepPrivate(header)
		}
		if setsCookie {
			hideCookiesFromCaches(header)
		}
	}
	next.ServeHTTP(httpsnoop.Wrap(w, httpsnoop.Hooks{
		WriteHeader: func(writeHeader httpsnoop.WriteHeaderFunc) httpsnoop.WriteHeaderFunc {
			return func(status int) {
				if status >= http.StatusOK { // more headers follow an informational response
					begin()
				}
				writeHeader(status)
			}
		},
		Write: func(write httpsnoop.WriteFunc) httpsnoop.WriteFunc {
			return func(p []byte) (int, error) { begin(); return write(p) }
		},
		ReadFrom: func(readFrom httpsnoop.ReadFromFunc) httpsnoop.ReadFromFunc {
			return func(from io.Reader) (int64, error) { begin(); return readFrom(from) }
		},
		Flush: func(flush httpsnoop.FlushFunc) httpsnoop.FlushFunc {
			return func() { begin(); flush() }
		},
	}), r)
	begin()
}

// keepPrivate adds "private" to Cache-Control, unless the handler has decided whether shared caches may store its
// response. Many CDNs ignore Vary, and would give one user's response to everyone.
func keepPrivate(header http.Header) {
	for directive := range strings.SplitSeq(strings.Join(header["Cache-Control"], ","), ",") {
		name, _, _ := strings.Cut(directive, "=")
		switch strings.ToLower(strings.TrimSpace(name)) {
		case "public", "s-maxage", "no-store":
			return
		}
	}
	mergeHeader(header, "Cache-Control", "private")
}

// hideCookiesFromCaches keeps a cache from sending one browser's cookie to another.
func hideCookiesFromCaches(header http.Header) {
	mergeHeader(header, "Cache-Control", `no-cache="Set-Cookie"`)
}

// mergeHeader adds an element to a header that is a list. The result is one line, because some middleware and proxies
// read only one.
func mergeHeader(header http.Header, name, element string) {
	list := strings.Join(header[name], ", ")
	for each := range strings.SplitSeq(list, ",") {
		if each = strings.TrimSpace(each); each == "*" || strings.EqualFold(each, element) {
			header.Set(name, list)
			return
		}
	}
	header.Set(name, strings.TrimPrefix(list+", "+element, ", "))
}
