package world

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

// streamSilence is how long an event stream may be silent before Follow switches to another node. Clients write all the
// time, so a longer silence means that the node is isolated or hangs.
const streamSilence = 3 * time.Second

// Follow records the cluster's events until ctx ends. It reads the event stream of one node at a time. When a stream ends or
// falls silent, Follow switches to the next node and asks for the events since the last one that it received.
//
// Several calls of Follow may run at the same time. Each has its own value of follower, which is recorded with its events.
// The function number converts a session's public id to the number that the history uses for the session.
func (w *World) Follow(ctx context.Context, follower uint8, number func(id string) uint32) {
	last := ""
	for turn := int(follower); harness.Pause(ctx, 50*time.Millisecond) == nil; turn++ {
		_ = w.follow(ctx, w.Nodes[turn%len(w.Nodes)], &last, func(e history.Event, id string) { // on an error, try the next node
			e.Follower, e.Session = follower, number(id)
			w.to.Event(e)
		})
	}
}

// follow reads the event stream of one node.
func (w *World) follow(ctx context.Context, n *harness.Node, last *string, tell func(history.Event, string)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := time.AfterFunc(streamSilence, cancel)
	defer silence.Stop()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.HTTPAddr+"/api/events/", nil)
	if err != nil {
		return err
	}
	request.Close = true
	request.Header.Set("Authorization", "Bearer "+w.Service)
	request.Header.Set("Accept", "text/event-stream")
	if *last != "" {
		request.Header.Set("Last-Event-ID", *last)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s streams no events: status %d", n.ID, response.StatusCode)
	}
	lines := bufio.NewScanner(response.Body)
	var e history.Event
	var id, session string
	for lines.Scan() {
		field, value, _ := bytes.Cut(lines.Bytes(), []byte(": "))
		switch string(field) {
		case "id":
			id = string(value)
			if _, err := fmt.Sscanf(id, "%d-%d", &e.Index, &e.Ordinal); err != nil {
				return fmt.Errorf("%s sends an event with the id %q: %w", n.ID, value, err)
			}
		case "event":
			e.Type = string(value)
		case "data":
			var data struct {
				SessionID string `json:"session_id"`
			}
			if err := json.Unmarshal(value, &data); err != nil {
				return fmt.Errorf("%s sends an event with the data %.200s: %w", n.ID, value, err)
			}
			session = data.SessionID
		case "": // an empty line ends the event
			if session != "" {
				tell(e, session)
				silence.Reset(streamSilence)
			}
			*last, session = id, ""
		}
	}
	return lines.Err()
}
