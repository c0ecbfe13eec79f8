package differential

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// The names under which a case's two users appear in findings.
const (
	ada = "ada"
	bob = "bob"
)

var client = &http.Client{
	Timeout:       time.Minute,
	Transport:     &http.Transport{MaxIdleConnsPerHost: 4 * workers, IdleConnTimeout: time.Second}, // sooner than the apps close connections
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// browser has the cookies of one device.
type browser struct {
	app     string // the URL
	suffix  string // makes the names of the users unique
	cookies map[string]string
}

func newBrowser(app string) browser {
	return browser{app, "-" + strings.ToLower(rand.Text()[:12]), map[string]string{}}
}

// clone returns a browser with a copy of the current cookies.
func (b browser) clone() browser {
	b.cookies = maps.Clone(b.cookies)
	return b
}

// newDevice returns a browser of the same users, without cookies.
func (b browser) newDevice() browser {
	b.cookies = map[string]string{}
	return b
}

// send returns the status and the body of the response. If there is no response, the status describes the error.
func (b browser) send(method, path string) (status, body string) {
	request, err := http.NewRequestWithContext(context.Background(), method, b.app+path, nil)
	if err != nil {
		return err.Error(), ""
	}
	for name, value := range b.cookies {
		request.AddCookie(&http.Cookie{Name: name, Value: value})
	}
	response, err := client.Do(request)
	if err != nil {
		return err.Error(), ""
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return err.Error(), ""
	}
	for _, cookie := range response.Cookies() {
		b.cookies[cookie.Name] = cookie.Value
		if cookie.Value == "" || cookie.MaxAge < 0 || !cookie.Expires.IsZero() && cookie.Expires.Before(time.Now()) {
			delete(b.cookies, cookie.Name)
		}
	}
	return fmt.Sprint(response.StatusCode), string(text)
}

// run sends a program, and returns the status.
func (b browser) run(p program, note, barrier string) string {
	query := url.Values{"calls": {p.String()}, "user": {ada + b.suffix}, "other": {bob + b.suffix}, "note": {note}, "barrier": {barrier}}
	status, _ := b.send(http.MethodPost, "/run?"+query.Encode())
	if !p.hasVariant() {
		return status
	}
	settled, crash := b.newDevice().send(http.MethodGet, "/settled?user="+ada+b.suffix)
	if settled != "200" || crash != "" {
		return fmt.Sprintf("%s, then %s %s", status, settled, crash)
	}
	return status
}

// page returns what the next page shows, such as "user=ada note=new".
func (b browser) page() string {
	status, body := b.send(http.MethodGet, "/page")
	var shown struct{ User, Note string }
	if status != "200" || json.Unmarshal([]byte(body), &shown) != nil {
		return "status " + status
	}
	return fmt.Sprintf("user=%s note=%s", strings.TrimSuffix(shown.User, b.suffix), shown.Note)
}

// userOf returns the user on a page.
func userOf(page string) string {
	user, _, _ := strings.Cut(strings.TrimPrefix(page, "user="), " note=")
	return user
}
