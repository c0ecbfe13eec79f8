package raftnet

import (
	"errors"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// distantFrom is the time of the fastest responses from which on a follower counts as
	// distant. Nodes of one region are about a millisecond apart, and seldom all responses take
	// so long because the machines are busy.
	distantFrom = 20 * time.Millisecond
	// maxStreamed is the maximum number of appends to a distant follower that have no response yet.
	maxStreamed = 256
	// streamIdle is the time without an append after which a stream is closed.
	streamIdle = 10 * time.Second
)

// streams reports whether there is a stream to a follower: a connection that takes all appends in
// their order, so that none waits for the response to an earlier one. If the follower is distant and
// has no stream, the method begins to open one. The caller holds a.mu.
//
// The Raft library can do the same (pipelining), but its sender blocks for ever if a follower
// rejects an append while two more are in flight. So only its connection is used here.
func (a *earlyAppender) streams(id raft.ServerID, p *progress) bool {
	if p.stream == nil && !p.opening && a.transport.distances.to(string(id)) >= distantFrom {
		address := p.address
		p.opening = a.transport.tasks.Go(func() { a.openStream(id, address, p) })
	}
	return p.stream != nil
}

// openStream connects to a follower, and sends appends until the stream ends.
func (a *earlyAppender) openStream(id raft.ServerID, address raft.ServerAddress, p *progress) {
	connection, err := a.transport.NetworkTransport.AppendEntriesPipeline(id, address+forEntries)
	calls := make(chan *earlyCall, maxStreamed)
	a.mu.Lock()
	p.opening = false
	if err == nil {
		p.stream = calls
	}
	a.mu.Unlock()
	if err == nil {
		a.runStream(connection, p, calls)
	}
}

// closeStream ends the stream. The caller holds the lock mu of the earlyAppender.
func (p *progress) closeStream() {
	if p.stream != nil {
		close(p.stream)
		p.stream = nil
	}
}

var errStreamClosed = errors.New("the stream to the follower was closed")

// runStream sends appends until the stream is closed or idle. After an error, every further append
// fails at once. The earlyAppender then closes the stream.
func (a *earlyAppender) runStream(connection raft.AppendPipeline, p *progress, calls <-chan *earlyCall) {
	defer connection.Close()
	responses := connection.Consumer()
	idle := time.NewTimer(streamIdle)
	defer idle.Stop()
	var sent []*earlyCall // without a response, in the order of their responses
	var err error
	for calls != nil {
		select {
		case call, open := <-calls:
			if !open {
				calls, err = nil, errStreamClosed
				break
			}
			idle.Reset(streamIdle)
			sent = append(sent, call)
			if err == nil {
				_, err = connection.AppendEntries(&call.args, &call.response)
			}
		case response := <-responses:
			err = response.Error()
			if err == nil {
				close(sent[0].done)
				sent = sent[1:]
			}
		case <-idle.C:
			a.mu.Lock()
			if p.stream != nil && len(calls) == 0 {
				p.closeStream()
			}
			a.mu.Unlock()
		case <-a.transport.stop:
			return
		}
		if err != nil {
			responses = nil
			for _, call := range sent {
				call.err = err
				close(call.done)
			}
			sent = nil
		}
	}
}
