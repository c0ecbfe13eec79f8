package console

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/storage/durable"
	"github.com/holdfastdb/holdfast/storage/textfile"
)

const (
	maxRecords    = 256
	recordTimeout = 5 * time.Second
	recordPause   = time.Second
	// maxPendingBytes limits the file that a recorder reads. It writes at most 2 KiB for each record.
	maxPendingBytes = 1 << 20
)

// recorder writes to the cluster's state in the background and repeats what fails. So logins and logouts work at once
// without a majority of the nodes, and are recorded when there is one again. Until then they are also in a file, so that a
// node that restarts forgets no logout.
type recorder struct {
	log     *slog.Logger
	path    string // of the file
	store   func(context.Context, record) error
	ctx     context.Context
	stop    context.CancelFunc
	running sync.WaitGroup
	wake    chan struct{} // has a value after a record was added

	mu    sync.Mutex
	queue []record // the oldest first
}

// record describes a login, a failed login or a logout that the cluster has not stored yet. The file contains these records as
// JSON, and later releases read it, so never rename a field.
type record struct {
	Action  string       `json:"action"`
	Key     string       `json:"key,omitempty"`
	Role    string       `json:"role,omitempty"`
	Person  string       `json:"person,omitempty"`
	Failure session.Code `json:"failure,omitempty"`
	IP      string       `json:"ip,omitempty"`
	Request string       `json:"request"`
	At      time.Time    `json:"at"`
	Method  string       `json:"method,omitempty"`
	Ended   *endedLogin  `json:"ended,omitempty"` // the login that a logout has ended
}

// newRecorder returns a recorder that continues with the records in the file.
func newRecorder(path string, store func(context.Context, record) error, log *slog.Logger) *recorder {
	r := &recorder{log: log, path: path, store: store, wake: make(chan struct{}, 1)}
	if err := r.load(); err != nil {
		log.Error("logins and logouts of the console from before the start are not recorded", "file", path, "error", err, "until", "restart")
	}
	r.ctx, r.stop = context.WithCancel(context.Background())
	r.running.Go(r.run)
	return r
}

func (r *recorder) load() error {
	text, err := textfile.Read(r.path, maxPendingBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, &r.queue); err != nil {
		r.queue = nil
		return err
	}
	return nil
}

// pending returns the records that the cluster does not have yet.
func (r *recorder) pending() []record {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.queue)
}

// add queues a record, and returns when it is in the file. If the queue is full, the record is lost, and the log says so.
func (r *recorder) add(next record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.queue) >= maxRecords {
		r.lost(next, errors.New("too many wait for a majority"))
		return
	}
	r.queue = append(r.queue, next)
	r.save()
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

func (r *recorder) run() {
	for {
		r.mu.Lock()
		queue := r.queue
		r.mu.Unlock()
		if len(queue) > 0 {
			if !r.write(queue[0]) {
				return
			}
			r.written()
			continue
		}
		select {
		case <-r.wake:
		case <-r.ctx.Done():
			return
		}
	}
}

// write repeats one write until it succeeds or can never succeed. It returns false if the recorder is closed before.
func (r *recorder) write(next record) bool {
	for logged := false; ; logged = true {
		ctx, cancel := context.WithTimeout(r.ctx, recordTimeout)
		err := r.store(ctx, next)
		cancel()
		if err == nil {
			return true
		}
		if !isTemporary(err) {
			r.lost(next, err)
			return true
		}
		if !logged && r.ctx.Err() == nil {
			r.log.Warn("a login or logout of the console is recorded later", "action", next.Action, "error", err)
		}
		select {
		case <-time.After(recordPause):
		case <-r.ctx.Done():
			return false
		}
	}
}

// isTemporary reports whether the same write may succeed later.
func isTemporary(err error) bool {
	switch session.CodeOf(err) {
	case session.CodeOverloaded, session.CodeDraining, session.CodeDiskLow, session.CodeUpgradePending:
		return true
	}
	return lacksMajority(err)
}

// written removes the oldest record.
func (r *recorder) written() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.queue = slices.Clone(r.queue[1:])
	r.save()
}

// save writes the queue to the file, or removes the file if the queue is empty. The caller holds mu.
func (r *recorder) save() {
	if err := r.replaceFile(); err != nil {
		r.log.Error("logins and logouts of the console are lost if this node stops now", "file", r.path, "error", err)
	}
}

func (r *recorder) replaceFile() error {
	if len(r.queue) == 0 {
		if err := os.Remove(r.path); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	text, err := json.Marshal(r.queue)
	if err != nil {
		return fmt.Errorf("encode: %w", err)
	}
	return durable.Replace(r.path, text)
}

// close ends all attempts. The file has what is not recorded.
func (r *recorder) close() {
	r.stop()
	r.running.Wait()
}

func (r *recorder) lost(next record, err error) {
	r.log.Error("the cluster does not record a login or logout of the console", "action", next.Action, "error", err)
}
