package frameworks

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/client/internal/must"
)

// handshake has the headers of a WebSocket's handshake, except for Connection. Chromium sends no Sec-Fetch headers with it.
var handshake = []string{"Upgrade: websocket", "Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ=="}

// upgrade opens a WebSocket, and returns the page in the message that talk returns. A rejected handshake has no user.
func upgrade(b *browser, path string, headers []string, talk func(io.ReadWriter) []byte) *response {
	request := b.request(http.MethodGet, path, nil, slices.Concat(handshake, headers, []string{"Connection: Upgrade"})...)
	got, err := transport.RoundTrip(request)
	if err != nil || got.StatusCode != http.StatusSwitchingProtocols {
		return b.receive(got, err)
	}
	defer got.Body.Close()
	ctx, cancel := context.WithTimeout(b.t.Context(), time.Minute)
	defer cancel()
	context.AfterFunc(ctx, func() { got.Body.Close() })
	return withMessage(&response{Response: got, browser: b}, talk(got.Body.(io.ReadWriter)))
}

func withMessage(r *response, message []byte) *response {
	r.text = string(message)
	if json.Unmarshal(regexp.MustCompile(`\{"(user|code)".*?\}|\{\}`).Find(message), &r.Page) != nil || r.Code != "" {
		r.failf("want a page from the socket's handler, in which nothing may throw")
	}
	return r
}

// readFrame reads a message of up to 125 bytes.
func readFrame(b *browser, socket io.Reader) []byte {
	head := make([]byte, 2)
	must.Get(io.ReadFull(socket, head))(b.t)
	message := make([]byte, head[1])
	must.Get(io.ReadFull(socket, message))(b.t)
	return message
}

func openWebSocket(b *browser, path string, headers []string) *response {
	return upgrade(b, path, headers, func(socket io.ReadWriter) []byte { return readFrame(b, socket) })
}

// connect is the packet with which a client of Socket.IO joins the default namespace.
const connect = "40"

func openSocketIO(b *browser, path string, headers []string) *response {
	return upgrade(b, path, headers, func(socket io.ReadWriter) []byte {
		readFrame(b, socket)
		must.Get(io.WriteString(socket, "\x81\x82\x00\x00\x00\x00"+connect))(b.t) // with a mask of zeros
		return append(readFrame(b, socket), readFrame(b, socket)...)
	})
}

func pollSocketIO(b *browser, path string, headers []string) *response {
	var opened struct{ SID string }
	must.Do(b.t, json.Unmarshal([]byte(b.get(path, headers...).want(200).text[1:]), &opened))
	path += "&sid=" + opened.SID
	b.receive(transport.RoundTrip(b.request(http.MethodPost, path, []byte(connect), headers...))).want(200)
	first := b.get(path, headers...).want(200)
	if !strings.Contains(first.text, "\x1e") { // the page and the confirmation may come apart
		first.text += b.get(path, headers...).text
	}
	return withMessage(first, []byte(first.text))
}
