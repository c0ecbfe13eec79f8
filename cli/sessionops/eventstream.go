package sessionops

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/lifecycle"
	"github.com/holdfastdb/holdfast/internal/output"
)

const (
	// streamSilence is the longest time that a stream may send nothing. A node sends a comment every 15 seconds.
	streamSilence = 45 * time.Second
	// maxStreamLine limits the length of one line of a stream.
	maxStreamLine = 64 << 10
	// The first and the longest pause before the next node is asked. While no event arrives, each pause is about twice
	// as long as the one before.
	firstStreamPause = 100 * time.Millisecond
	lastStreamPause  = 5 * time.Second
)

// Follow prints the events of one node after the other until ctx ends. Each node continues after the last event that
// was printed. Follow returns an error if a node responds with a 4xx status other than 429.
func (e *Events) Follow(ctx context.Context, c output.Console) error {
	if user := CleanName(e.user); user != "" {
		if err := checkMeant(user, func(id string) ([]string, error) { return usersLike(ctx, &e.Remote, id, "") }); err != nil {
			fmt.Fprintf(c.Err, "holdfast: %v; waiting for events\n", err)
		}
	}
	last, wait := e.since, firstStreamPause
	for attempt := 0; ctx.Err() == nil; attempt++ {
		before := last
		err := e.followOne(ctx, c.Out, e.Addrs[attempt%len(e.Addrs)], &last)
		if rejected, ok := errors.AsType[*remote.Rejection](err); ok && rejected.Status < http.StatusInternalServerError && rejected.Status != http.StatusTooManyRequests {
			return err
		}
		if ctx.Err() != nil {
			break
		}
		if last != before {
			wait = firstStreamPause
		}
		if err != nil {
			fmt.Fprintf(c.Err, "holdfast: %v: trying the next node\n", err)
		}
		lifecycle.Pause(ctx, time.Duration(float64(wait)*(0.5+rand.Float64())))
		wait = min(2*wait, lastStreamPause)
	}
	return nil
}

// followOne prints the events of one node until the stream ends. After each complete event, it stores the event's id in
// *last.
func (e *Events) followOne(ctx context.Context, stdout io.Writer, addr string, last *string) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(streamSilence, func() { cancel(fmt.Errorf("%s has stopped sending", addr)) })
	defer silence.Stop()
	request, err := e.NewRequest(ctx, addr, http.MethodGet, e.path(nil), nil)
	if err != nil {
		return err
	}
	request.Header.Set("Accept", "text/event-stream")
	if *last != "" {
		request.Header.Set("Last-Event-ID", *last)
	}
	response, err := remote.Do(remote.AskClient, addr, request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	var id, data string // of the event that is being read
	lines := bufio.NewScanner(response.Body)
	lines.Buffer(nil, maxStreamLine)
	for lines.Scan() {
		silence.Reset(streamSilence)
		// An event is complete at the empty line after it. An event that was cut off is requested again from the next
		// node.
		switch field, value, _ := strings.Cut(lines.Text(), ": "); {
		case field == "id":
			id = value
		case field == "data":
			data = value
		case lines.Text() == "" && data != "":
			if _, err := printEvent(stdout, e.Output, []byte(data)); err != nil {
				return err
			}
			fallthrough
		case lines.Text() == "" && id != "":
			*last, id, data = id, "", ""
		}
	}
	if cause := context.Cause(ctx); cause != nil {
		return cause
	}
	return lines.Err()
}
