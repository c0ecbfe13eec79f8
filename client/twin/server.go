package twin

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"

	holdfast "github.com/holdfastdb/holdfast/client"
)

// reply is the answer of a handler. The zero value is an empty object with status 200.
type reply struct {
	status int
	header map[string]string
	body   any                     // a []byte is sent unchanged, any other value as JSON
	stream func(eventSender) error // if set, writes an endless body; it runs without the lock of the Twin
}

// handler answers a call. The caller holds the lock of the Twin.
type handler func(*call) (reply, error)

// scope identifies a write with an Idempotency-Key. Only a request with the same scope counts as a repetition.
type scope struct {
	key, session, user, method, path string
	service                          bool
}

// written is a write with an Idempotency-Key and its answer.
type written struct {
	body   string
	answer reply
}

func (t *Twin) newRoutes() *http.ServeMux {
	mux := http.NewServeMux()
	for _, routes := range []map[string]handler{sessionRoutes, tokenRoutes, providerRoutes, eventRoutes, itemRoutes} {
		for pattern, handle := range routes {
			mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) { t.serve(w, r, handle) })
		}
	}
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) { t.serve(w, r, nil) }) // checkSupported rejects the call
	return mux
}

// ServeHTTP makes the in-memory cluster available to other clients, for example with httptest.NewServer.
func (t *Twin) ServeHTTP(w http.ResponseWriter, r *http.Request) { t.routes.ServeHTTP(w, r) }

func (t *Twin) serve(w http.ResponseWriter, r *http.Request, handle handler) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return // the client has disconnected
	}
	t.mu.Lock()
	answer, err := t.answer(r, body, handle)
	if refused := (*holdfast.Error)(nil); errors.As(err, &refused) {
		answer = problem(refused)
	}
	w.Header().Set("Holdfast-Index", t.log.text())
	w.Header().Set("Holdfast-Node", "twin")
	t.mu.Unlock()

	raw, isRaw := answer.body.([]byte)
	if !isRaw && answer.status != http.StatusNoContent {
		w.Header().Set("Content-Type", "application/json")
		raw, _ = json.Marshal(answer.body) // cannot fail: this package has created the answer
	}
	for name, value := range answer.header {
		w.Header().Set(name, value)
	}
	if answer.status == 0 {
		answer.status = http.StatusOK
	}
	w.WriteHeader(answer.status)
	if answer.stream == nil {
		w.Write(raw) // ignore the error: the client may have disconnected
		return
	}
	answer.stream(eventSender{w, http.NewResponseController(w)})
}

func (t *Twin) answer(r *http.Request, body []byte, handle handler) (reply, error) {
	if t.outage {
		return reply{}, refuse(http.StatusServiceUnavailable, holdfast.CodeNoLeader, "the twin simulates an outage")
	}
	if err := checkSupported(r, body); err != nil {
		return reply{}, err
	}
	c, err := t.newCall(r, body)
	if err != nil {
		return reply{}, err
	}
	return c.once(handle)
}

func problem(e *holdfast.Error) reply {
	return reply{
		status: e.Status, header: map[string]string{"Content-Type": "application/problem+json"},
		body: map[string]any{"type": "/errors/" + string(e.Code), "title": e.Code, "status": e.Status, "code": e.Code, "detail": e.Detail},
	}
}

// once answers a call. If a write with an Idempotency-Key is repeated, it returns the answer to the first attempt
// instead of executing the write again.
func (c *call) once(handle handler) (reply, error) {
	key := c.Header.Get("Idempotency-Key")
	if key == "" || c.URL.Path == "/api/backchannel-logout/" {
		return handle(c)
	}
	s := scope{key: key, service: c.service, session: c.token, method: c.Method, path: c.URL.RequestURI()}
	if strings.HasPrefix(c.URL.Path, "/api/sessions/create/") {
		s.session = "" // the first attempt has ended this session, so a repetition may come without its token
	}
	if c.login != nil {
		s.user = c.login.Subject
	}
	if before, ok := c.twin.writes[s]; ok {
		if before.body != string(c.body) {
			return reply{}, refuse(http.StatusConflict, holdfast.CodeIdempotencyConflict, "this Idempotency-Key was used for another request, or for a login that can't be repeated anymore: generate a new one")
		}
		return before.answer, nil
	}
	answer, err := handle(c)
	if err == nil {
		c.twin.writes[s] = written{string(c.body), answer}
	}
	return answer, err
}

// limit returns the size of a page.
func (c *call) limit(usual, most int) (int, error) {
	limit, err := strconv.Atoi(cmp.Or(c.FormValue("limit"), strconv.Itoa(usual)))
	if err != nil || limit < 1 || limit > most {
		return 0, invalid("the parameter limit must be 1 to %d", most)
	}
	return limit, nil
}

// page returns one page of a list. The second result is the cursor for the following page, or "" if there is none. The
// cursor is the name of the last entry on the page. The caller passes a function that returns the name of an entry.
func page[T any](c *call, all []T, limit int, name func(T) string) (part []T, next string) {
	if cursor := c.FormValue("cursor"); cursor != "" {
		all = all[1+slices.IndexFunc(all, func(entry T) bool { return name(entry) == cursor }):]
	}
	if len(all) <= limit {
		return all, ""
	}
	return all[:limit], name(all[limit-1])
}
