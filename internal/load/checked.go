package load

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
)

// Stale is the error code for a read that misses a write, although the write was acknowledged before the read was sent.
const Stale = "stale"

// checkedPatches is the number of patches between the create and the logout of a session with profile Checked.
const checkedPatches = 4

// checkedSession is the state of a client's current session with profile Checked.
type checkedSession struct {
	keys    string // prefix of all idempotency keys of the run
	last    kind   // the last write
	unread  bool   // set if the last write was acknowledged, but not read back yet
	patches int
	sent    uint64 // number of the last write, acknowledged or not
	step    uint64 // number of the last acknowledged patch; 0 before the first one
	index   []byte // value of the Holdfast-Index header of the last write
	logouts int    // number of logouts of this client in the whole run
}

// nextChecked returns the kind of the next request with profile Checked.
func (w *writer) nextChecked() kind {
	switch s := &w.checked; {
	case s.unread && s.last == logout:
		return readEnded
	case s.unread:
		return read
	case w.own == nil:
		return create
	case s.patches == checkedPatches:
		return logout
	}
	return patch
}

// forgetChecked makes the client continue with a new session.
func (w *writer) forgetChecked() {
	w.own = nil
	w.checked.unread, w.checked.patches, w.checked.step = false, 0, 0
}

// idempotencyKey adds an Idempotency-Key header if the profile is Checked. With this header, a load balancer may repeat the
// write.
func (w *writer) idempotencyKey(number uint64) {
	if w.options.Profile != Checked {
		return
	}
	w.checked.sent = number
	w.text("\r\nIdempotency-Key: ")
	w.text(w.checked.keys)
	w.out = strconv.AppendUint(w.out, number, 10)
}

// consistency adds the header that says how recent the data of a read must be. With profile Checked, each read must show
// the last write of the client, so the header contains the index of that write. After every second logout, the read asks
// for strong consistency instead, which must show the logout too.
func (w *writer) consistency(k kind) {
	switch {
	case w.options.Profile == Checked && (k == read || w.checked.logouts%2 == 0):
		w.text("\r\nHoldfast-Index: ")
		w.out = append(w.out, w.checked.index...)
	case w.options.Profile == Checked:
		w.text("\r\nHoldfast-Consistency: strong")
	case w.options.Consistency != "":
		w.text("\r\nHoldfast-Consistency: ")
		w.text(w.options.Consistency)
	}
}

// verify checks the response to a request with profile Checked, and records it in the client's session. If the response is
// wrong, verify returns an error code and a sentence that names the node.
func (w *writer) verify(k kind, response *response) (code, detail string) {
	node := "a server without a name" // such as a load balancer that reached no node
	if len(response.node) > 0 {
		node = "node " + string(response.node)
	}
	want := [...]int{read: 200, readEnded: 401, patch: 200, create: 201, logout: 204}[k]
	switch {
	case k == readEnded && response.status == 200:
		return Stale, fmt.Sprintf("%s serves a session that was logged out", node)
	case response.status != want:
		code, detail = string(response.member("code")), string(response.member("detail"))
		problem := strings.TrimSpace(code + " " + detail)
		return code, fmt.Sprintf("%s responds with %d instead of %d: %s", node, response.status, want, problem)
	case k == readEnded:
		w.forgetChecked()
		return "", ""
	case k == read:
		w.checked.unread = false
		return w.verifyRead(node, response.body)
	}
	return w.acknowledged(k, node, response)
}

// verifyRead checks that the session has the value of the last acknowledged patch.
func (w *writer) verifyRead(node string, body []byte) (code, detail string) {
	var shown struct {
		Session struct {
			Data struct {
				Step uint64
				Cart struct{ Step uint64 } // with Options.Logins
			}
		}
	}
	if err := json.Unmarshal(body, &shown); err != nil {
		return "malformed_response", fmt.Sprintf("%s: %v", node, err)
	}
	data := shown.Session.Data
	if got := max(data.Step, data.Cart.Step, firstStep) - firstStep; got != w.checked.step {
		return Stale, fmt.Sprintf("%s shows write %d after write %d was acknowledged", node, got, w.checked.step)
	}
	return "", ""
}

// acknowledged is called after each successful write. It stores what the next request needs to read the write back.
func (w *writer) acknowledged(k kind, node string, response *response) (code, detail string) {
	s := &w.checked
	s.index = append(s.index[:0], response.index...)
	if len(s.index) == 0 {
		return "malformed_response", fmt.Sprintf("%s responds without Holdfast-Index", node)
	}
	switch k {
	case create:
		token := response.member("token")
		if err := checkToken(token); err != nil {
			return "malformed_response", fmt.Sprintf("%s: %v", node, err)
		}
		w.own = append([]byte(nil), token...)
	case patch:
		s.step = s.sent
		s.patches++
	case logout:
		s.logouts++
	}
	s.last, s.unread = k, true
	return "", ""
}
