package load

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"
)

// firstStep is added to the number of a patch, so that all patches have the same length.
const firstStep = 1_000_000_000

// PatchedKeys are the fields that a patch writes, with only the session's token.
const PatchedKeys = "needs_onboarding,step,subscription_plan"

var listOfPatchedKeys = `,"writable_keys":["` + strings.ReplaceAll(PatchedKeys, ",", `","`) + `"]`

// writer builds the requests of one client. It reuses its buffers.
type writer struct {
	options *Options
	login   string // the Authorization header for creates
	tokens  [][tokenBytes]byte
	rng     *rand.Rand
	samples *Samples
	out     []byte
	body    []byte

	own     []byte // with profile Checked: the token of the client's current session, or nil
	checked checkedSession
}

// kind is the kind of a request, such as read or create.
type kind uint8

const (
	read      kind = iota
	readEnded      // the read after a logout, with profile Checked
	patch
	create
	logout
)

func (k kind) String() string {
	return [...]string{"read", "read after logout", "patch", "create", "logout"}[k]
}

func (k kind) writes() bool { return k >= patch }

// choose returns the kind of the next request.
func (w *writer) choose() kind {
	switch w.options.Profile {
	case Create:
		return create
	case Patch:
		return patch
	case Mixed:
		if w.rng.IntN(100) < mixedPatchPercent {
			return patch
		}
	case Write:
		if w.rng.IntN(2) == 0 {
			return create
		}
		return patch
	case Checked:
		return w.nextChecked()
	}
	return read
}

// request builds a request for the node at the given host. The number of a write must be unique in the run. The lifetime is
// only for creates, and is the time until Options.ExpireAt.
func (w *writer) request(k kind, host string, number uint64, lifetime time.Duration) []byte {
	w.out = w.out[:0]
	switch k {
	case create:
		w.createBody(number, lifetime)
		w.head("POST /api/sessions/create/ HTTP/1.1\r\nHost: ", host)
		w.text("\r\nAuthorization: ")
		w.text(w.login)
		w.idempotencyKey(number)
		w.finish()
	case patch:
		w.patchBody(number)
		w.head("PATCH /api/sessions/current/ HTTP/1.1\r\nHost: ", host)
		w.session()
		w.idempotencyKey(number)
		w.finish()
	case logout:
		w.head("DELETE /api/sessions/current/ HTTP/1.1\r\nHost: ", host)
		w.session()
		w.idempotencyKey(number)
		w.text("\r\n\r\n")
	default:
		w.head("GET /api/sessions/current/ HTTP/1.1\r\nHost: ", host)
		w.session()
		w.consistency(k)
		w.text("\r\n\r\n")
	}
	return w.out
}

func (w *writer) text(s string) { w.out = append(w.out, s...) }

func (w *writer) head(start, host string) {
	w.text(start)
	w.text(host)
}

// session adds the Authorization header with the token of the client's current session. If the client has none, it uses a
// random token of Options.Tokens.
func (w *writer) session() {
	w.text("\r\nAuthorization: Session ")
	if w.own != nil {
		w.out = append(w.out, w.own...)
		return
	}
	w.out = append(w.out, w.tokens[w.rng.IntN(len(w.tokens))][:]...)
}

// finish adds the headers that describe the body, and the body.
func (w *writer) finish() {
	w.text("\r\nContent-Type: application/json\r\nContent-Length: ")
	w.out = strconv.AppendInt(w.out, int64(len(w.body)), 10)
	w.text("\r\n\r\n")
	w.out = append(w.out, w.body...)
}

// createBody builds the body of a create.
func (w *writer) createBody(number uint64, lifetime time.Duration) {
	o, sample := w.options, w.samples.At(number)
	w.body = append(w.body[:0], '{')
	if len(o.Logins) > 0 { // the login JWT names the user and the tenant
		w.body = fmt.Appendf(w.body, `"data":{"cart":%s}`, sample.Data)
	} else {
		w.body = append(sample.AppendOwner(w.body), `,"data":`...)
		w.body = append(w.body, sample.Data...)
		if !o.Unlisted {
			w.body = append(w.body, listOfPatchedKeys...)
		}
	}
	if o.IdleTimeout > 0 {
		w.duration(`,"idle_timeout":"`, o.IdleTimeout)
	}
	switch {
	case !o.ExpireAt.IsZero():
		w.duration(`,"absolute_timeout":"`, lifetime)
	case o.AbsoluteTimeout > 0:
		w.duration(`,"absolute_timeout":"`, o.AbsoluteTimeout)
	}
	w.body = append(w.body, '}')
}

func (w *writer) duration(member string, d time.Duration) {
	w.body = append(w.body, member...)
	w.body = strconv.AppendInt(w.body, d.Milliseconds(), 10)
	w.body = append(w.body, `ms"`...)
}

// patchBody builds a merge patch with a value that depends on the write's number, so that every patch changes the session.
// After the first patch of a session, the size of its data stays the same.
func (w *writer) patchBody(number uint64) {
	w.body = append(w.body[:0], `{"needs_onboarding":false,"step":`...)
	w.body = strconv.AppendUint(w.body, firstStep+number, 10)
	w.body = append(w.body, `,"subscription_plan":"professional"}`...)
	if len(w.options.Logins) > 0 {
		w.body = fmt.Appendf(nil, `{"cart":%s}`, w.body)
	}
}
