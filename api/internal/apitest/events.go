package apitest

import (
	"bufio"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/session"
)

// Event returns an event of the session with this id.
func (n *Node) Event(index uint64, what session.EventType, id, user string) session.Event {
	return session.Event{
		ID: session.EventID{Index: index, Ordinal: 1}, Time: n.Sessions.Clock, Type: what, SessionID: Must(session.ParseID(id)), UserID: user,
		Version: 1, Reason: map[bool]string{true: "logout"}[what == session.EventRevoked],
	}
}

// EventReader reads a stream of Server-Sent Events. It does not check the response against docs/openapi.yaml, because
// that check waits for the end of the stream.
type EventReader struct {
	t        *testing.T
	Response *http.Response
	lines    *bufio.Reader
	Begins   string // the event id at the beginning of the stream, for Last-Event-ID
}

func (n *Node) Listen(path string, headers ...string) *EventReader {
	n.T.Helper()
	request := Must(http.NewRequestWithContext(n.T.Context(), "GET", n.URL+path, nil))
	for _, line := range headers {
		name, value, _ := strings.Cut(line, ": ")
		request.Header.Add(name, value)
	}
	response := Must(n.Client.Transport.(*Contract).Next.RoundTrip(request))
	n.T.Cleanup(func() { response.Body.Close() })
	if got := response.Header.Get("Content-Type"); response.StatusCode != 200 || got != "text/event-stream" {
		n.T.Fatalf("%d %s", response.StatusCode, got)
	}
	l := &EventReader{t: n.T, Response: response, lines: bufio.NewReader(response.Body)}
	var ok bool
	if l.Begins, ok = strings.CutSuffix(strings.TrimPrefix(l.Frame(), "id: "), "|retry: 1000"); !ok {
		n.T.Fatalf("the stream begins with %q", l.Begins)
	}
	return l
}

// Frame reads the lines up to the next empty line and joins them with "|". At the end of the stream it returns "", and
// if the stream breaks, the error.
func (l *EventReader) Frame() string {
	var all []string
	for {
		line, err := l.lines.ReadString('\n')
		if err != nil && err != io.EOF {
			return err.Error()
		}
		if err != nil || line == "\n" {
			return strings.Join(all, "|")
		}
		all = append(all, strings.TrimSuffix(line, "\n"))
	}
}

// Wants reads one event and checks its id and name. The data must be a JSON object with the same id.
func (l *EventReader) Wants(id, name string) {
	l.t.Helper()
	frame := l.Frame()
	data, ok := strings.CutPrefix(frame, "id: "+id+"|event: "+name+"|data: ")
	var object map[string]any
	if !ok || json.Unmarshal([]byte(data), &object) != nil || object["id"] != id {
		l.t.Fatalf("got %q, want %s %s", frame, id, name)
	}
}
