package gorillastore

import (
	"crypto/rand"
	"net/http"
	"slices"
	"strings"

	holdfast "github.com/holdfastdb/holdfast/client"
)

// maxCookies limits how many cookies of one name are looked up in the cluster, because each costs a read.
const maxCookies = 4

// newID returns a random id with 256 bits.
func newID() string { return rand.Text() + rand.Text() }

// isID reports whether a text has the format of an id. Cookies of other stores have another format, so they are not
// looked up.
func isID(text string) bool {
	return len(text) >= 52 && len(text) <= 128 && strings.Trim(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567") == ""
}

// withdrawCookie removes the cookie that an earlier Save has set for an id that has ended since. It could overwrite a login's cookie.
func withdrawCookie(w http.ResponseWriter, name, id string) {
	if cookies, ok := w.Header()["Set-Cookie"]; ok {
		w.Header()["Set-Cookie"] = slices.DeleteFunc(cookies, func(cookie string) bool { return strings.HasPrefix(cookie, name+"="+id+".") })
	}
}

// read returns the session ids in the request's cookies with this name, in the browser's order. Each cookie also
// contains the log index of the write that saved its session. A read with the returned options waits until
// the node has applied these writes, so it is up to date even if another process saved the session.
func read(r *http.Request, name string) (ids []string, indexes []holdfast.Option) {
	for _, cookie := range r.CookiesNamed(name) {
		id, at, _ := strings.Cut(cookie.Value, ".")
		if isID(id) && !slices.Contains(ids, id) && len(ids) < maxCookies {
			ids = append(ids, id)
		}
		indexes = append(indexes, holdfast.WithIndex(at))
	}
	return ids, indexes
}
