package admin

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/service"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/snapshot"
)

const (
	// restoreChunkBytes is the approximate size of a chunk. It is similar to the size of a
	// full batch of other commands.
	restoreChunkBytes = 100 << 10
	// restoreChunkItems limits the number of keys and values in a chunk, because the
	// decoder rejects longer arrays.
	restoreChunkItems = format.MaxElements
	// restoreInFlight is how many chunks are proposed at a time. It is low, because other
	// requests wait in the same queue.
	restoreInFlight = 4
	// restoreRetryTimeout is how long a restore retries while the cluster has no leader.
	// Each attempt takes up to one request timeout, with a pause of restoreRetryInterval
	// after it.
	restoreRetryTimeout  = time.Minute
	restoreRetryInterval = time.Second
)

// restoreModes maps the request parameter "sessions" to the mode of the restore.
var restoreModes = map[string]format.RestoreMode{
	"": format.RestoreData, "revert": format.RestoreData, "all": format.RestoreAll, "none": format.RestoreNone,
}

// Restore applies a saved archive to the cluster. The archive is verified completely before any of it is applied. A
// damaged archive is reported as session.ErrInvalidRequest. If ctx ends early, another call with the same archive
// continues the restore.
func (s *Admin) Restore(ctx context.Context, archive io.ReadSeeker, want session.Restore) (session.RestoreOutcome, error) {
	mode, ok := restoreModes[want.Sessions]
	if !ok {
		return session.RestoreOutcome{}, session.ErrInvalidRequest.With("the parameter sessions must be all, none, or revert")
	}
	if want.Keys && !want.IsOfLostCluster() {
		return session.RestoreOutcome{}, errKeysNeedLostCluster
	}
	held, err := format.ReadArchive(ctx, archive, nil)
	if err != nil {
		return session.RestoreOutcome{}, archiveFault(err)
	}
	if err := held.CheckKeys(); want.Keys && err != nil {
		return session.RestoreOutcome{}, session.ErrInvalidRequest.With("nothing was changed: %v: "+
			"leave out keys=all, and create new keys", err)
	}
	// Wait until all members know the feature level of the archive. A member of an older
	// release would store its records differently.
	if err := s.core.Require(ctx, held.Level); err != nil {
		return session.RestoreOutcome{}, err
	}
	blinding, err := s.archiveBlinding(&held, mode)
	if err != nil {
		return session.RestoreOutcome{}, err
	}
	r := restorer{s: s, mode: mode, id: format.RestoreID(held.Checksum), withValues: blinding != nil, ownedOnly: want.Sessions == ""}
	at, err := r.begin(ctx, want.Keys)
	repeated := at.Done
	if err == nil && !at.Done {
		r.values, err = s.reblind(ctx, blinding)
	}
	if err == nil && !at.Done {
		if _, err = archive.Seek(0, io.SeekStart); err == nil {
			err = r.apply(ctx, archive, at.Size, at.Low)
		}
		if err == nil {
			at, err = r.end(ctx)
		}
	}
	var keys []session.RestoredKey
	if err == nil {
		keys, err = r.applyKeys(ctx, held.Keys, want)
	}
	if err != nil {
		return session.RestoreOutcome{}, err
	}
	at.Applied.Dead += r.omitted
	switch {
	case mode == format.RestoreNone:
		at.Applied.Dead = held.Sessions + held.Items
		r.sessions, r.apart = session.RestoreCounts{Dead: held.Sessions}, true
	case held.Items == 0:
		r.sessions, r.apart = at.Applied, true
	case held.Sessions == 0:
		r.apart = true
	}
	return session.RestoreOutcome{
		RestoreCounts: at.Applied, Sessions: r.sessions, Apart: r.apart, Unowned: r.unowned,
		Index: s.core.IndexAt(at.Index), Repeated: repeated, Events: held.Events, Keys: keys,
	}, nil
}

// archiveFault converts an error about the archive's content to
// session.ErrInvalidRequest. Other errors are returned unchanged.
func archiveFault(err error) error {
	if errors.Is(err, snapshot.ErrDamaged) {
		return session.ErrInvalidRequest.With("nothing was changed: %v: send an intact copy (with curl, use --data-binary)", err)
	}
	for _, fault := range []error{snapshot.ErrForeign, snapshot.ErrNewer, format.ErrArchiveKind} {
		if errors.Is(err, fault) {
			return session.ErrInvalidRequest.With("nothing was changed: %v", err)
		}
	}
	return err
}

// restorer proposes the commands of one restore.
type restorer struct {
	s    *Admin
	mode format.RestoreMode
	id   format.RestoreID
	// values changes archived values, so that they fit this cluster.
	values     *reblinder
	withValues bool // the keys of the archive's values can be decrypted
	// ownedOnly leaves out Redis values and items without an owner. One may be a framework's session whose user has
	// logged out since, and only the application could tell.
	ownedOnly bool

	chunks   uint64                // number of chunks so far, including those that an earlier attempt has applied
	sessions session.RestoreCounts // the shares of sessions in the counters of the restore
	apart    bool                  // whether "sessions" is known
	omitted  uint64                // items that this node has left out of the chunks
	unowned  uint64                // those of them that ownedOnly has kept from being restored
}

// omit reports whether the restore leaves out an archived item, and counts those that it does.
func (r *restorer) omit(item *format.ItemRecord) bool {
	unowned := r.ownedOnly && item.Owner == ""
	unreadable := item.Kind != session.NoValue && !r.withValues
	if !unowned && !unreadable {
		return false
	}
	r.omitted++
	if unowned && item.Kind != session.FinallyDeleted {
		r.unowned++
	}
	return true
}

// errNotEmpty replaces the machine's reply, whose text can't change, and whose advice doesn't bring back a lost cluster.
var errNotEmpty = session.ErrInvalidRequest.With("nothing was changed: this cluster has had sessions or items, and even one login counts. " +
	"To restore a lost cluster, stop all traffic, including monitors that log in, and start again with empty nodes: " +
	"see docs/backups.md#restore-a-lost-cluster. Without the parameter sessions, a restore only reverts sessions that still exist here, and brings none back")

// begin begins the restore or continues it, and returns its state.
func (r *restorer) begin(ctx context.Context, withKeys bool) (format.RestoreState, error) {
	if withKeys { // after the mode "none", the machine would reject a repetition once anybody has logged in
		if at, err := r.progress(ctx); err == nil && at.HasRefilled(r.id) && at.Mode == r.mode {
			return at, nil
		}
	}
	_, err := r.propose(ctx, format.CmdRestore, &format.RestoreBeginBody{ID: r.id, Mode: uint8(r.mode), Size: restoreChunkBytes})
	if r.mode != format.RestoreData && errors.Is(err, session.ErrInvalidRequest) { // the machine rejects these modes for no other reason
		err = errNotEmpty
	}
	if err != nil {
		return format.RestoreState{}, err
	}
	return r.progress(ctx)
}

// read returns the table after all commands that have already returned.
func (r *restorer) read(ctx context.Context) (table service.Table, err error) {
	err = retryUnavailable(ctx, func() (err error) {
		table, err = r.s.core.Read(session.WithCredential(ctx, nil), session.Consistency{Strong: true}) // as in revokeKeys
		return err
	})
	return table, err
}

// progress returns the state of the restore after all commands that have already returned.
func (r *restorer) progress(ctx context.Context) (at format.RestoreState, err error) {
	table, err := r.read(ctx)
	if err != nil {
		return at, err
	}
	raw, ok, _, err := table.Get(format.MetaRestoreKey)
	if err != nil {
		return at, err
	}
	if ok {
		at, err = format.DecodeRestore(raw)
	}
	if err == nil && at.ID != r.id {
		err = fsm.ErrOtherRestore
	}
	return at, err
}

// apply proposes all chunks that were not applied before. It sends the time of each
// user's last "log out everywhere" only after the sessions are applied. Otherwise the
// machine would reject every session that is older than this time, even the one that the
// user kept when logging out everywhere.
func (r *restorer) apply(ctx context.Context, archive io.Reader, size, from uint64) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var flying sync.WaitGroup
	seats := make(chan struct{}, restoreInFlight)
	send := func(pairs [][]byte) error {
		number := r.chunks
		r.chunks++
		if number < from {
			return nil
		}
		select {
		case seats <- struct{}{}:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		if err := r.s.core.AwaitBulk(ctx); err != nil {
			return err
		}
		flying.Go(func() {
			defer func() { <-seats }()
			body := format.RestoreChunkBody{ID: r.id, Number: number, Pairs: pairs}
			if _, err := r.propose(ctx, format.CmdRestoring, &body); err != nil {
				cancel(err)
			}
		})
		return nil
	}
	cut := chunker{
		size: size, sessions: r.mode != format.RestoreNone, values: r.values, omit: r.omit,
		document: r.s.cfg.RestoreDocument, send: send,
	}
	cut.afterSessions = func() error {
		if flying.Wait(); ctx.Err() != nil {
			return context.Cause(ctx)
		}
		at, err := r.progress(ctx)
		if at.Low == r.chunks && at.Mask == 0 { // an earlier attempt has restored no items
			r.sessions, r.apart = at.Applied, true
		}
		return err
	}
	_, err := format.ReadArchive(ctx, archive, cut.add)
	if err == nil {
		err = cut.flush()
	}
	if err != nil {
		cancel(err) // has no effect if a chunk has failed before, because the first error counts
	}
	flying.Wait()
	return context.Cause(ctx)
}

// end completes the restore. It gives the cluster a new random id for clients.
func (r *restorer) end(ctx context.Context) (format.RestoreState, error) {
	var raw [8]byte
	for binary.BigEndian.Uint64(raw[:]) == 0 {
		if _, err := io.ReadFull(r.s.core.Rand, raw[:]); err != nil {
			return format.RestoreState{}, fmt.Errorf("draw a cluster ID: %w", err)
		}
	}
	if _, err := r.propose(ctx, format.CmdRestored, &format.RestoreEndBody{ID: r.id, Chunks: r.chunks, Cluster: binary.BigEndian.Uint64(raw[:])}); err != nil {
		return format.RestoreState{}, err
	}
	return r.progress(ctx)
}

// propose commits a command and retries it during elections. That is safe, because a
// repeated command of a restore changes nothing.
func (r *restorer) propose(ctx context.Context, what format.CommandType, body format.CommandBody) (p format.Reply, err error) {
	err = retryUnavailable(ctx, func() error {
		p, err = r.s.core.Propose(ctx, format.Envelope{Type: what}, body)
		return err
	})
	return p, err
}

// retryUnavailable calls the given function until it succeeds, fails for a reason that a
// retry cannot solve, or restoreRetryTimeout is over.
func retryUnavailable(ctx context.Context, try func() error) error {
	over := time.After(restoreRetryTimeout)
	for {
		err := try()
		switch session.CodeOf(err) {
		case session.CodeNoLeader, session.CodeOverloaded, session.CodeOutcomeUnknown, session.CodeStaleNode:
		default:
			return err
		}
		select {
		case <-over:
			return err
		case <-time.After(restoreRetryInterval):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// chunker splits the pairs of an archive into chunks. The same archive and size always
// give the same chunks.
type chunker struct {
	size     uint64
	sessions bool // include sessions and items
	values   *reblinder
	omit     func(*format.ItemRecord) bool
	document func(name string, value []byte) ([]byte, error) // may be nil
	send     func(pairs [][]byte) error
	// afterSessions is called between the chunk with the last session and the next one. It
	// waits until all sent chunks are applied.
	afterSessions func() error

	pairs [][]byte
	// count and bytes measure the chunk. They include omitted items, so that every release makes the same chunks.
	count int
	bytes uint64
	kind  byte // first byte of the last pair's key
}

func (c *chunker) add(key, value []byte) error {
	switch key[0] {
	case format.PrefixSession, format.PrefixItem:
		if !c.sessions {
			return nil
		}
		if key[0] == format.PrefixItem {
			var err error
			if key, value, err = c.values.item(key, value); err != nil {
				return err
			}
		}
	case format.PrefixAccount:
		if a, err := format.DecodeAccount(value); err != nil || a.Until == 0 {
			return err
		}
	case format.PrefixIdempotency, format.PrefixCutoff, format.PrefixDocument, format.PrefixAudit:
	default:
		return nil
	}
	if c.kind == format.PrefixSession && key[0] != format.PrefixSession {
		if err := c.flush(); err != nil {
			return err
		}
		if err := c.afterSessions(); err != nil {
			return err
		}
	}
	c.kind = key[0]
	more := uint64(len(key) + len(value))
	if c.count > 0 && (c.bytes+more > c.size || c.count == restoreChunkItems) {
		if err := c.flush(); err != nil {
			return err
		}
	}
	c.count, c.bytes = c.count+2, c.bytes+more
	if key[0] == format.PrefixItem {
		item, err := format.DecodeItem(value)
		if err != nil || c.omit(&item) {
			return err
		}
	}
	if key[0] == format.PrefixDocument && c.document != nil { // after counting its size, so that every release makes the same chunks
		d, err := format.DecodeArchivedDocument(key, value)
		if err == nil {
			d.Value, err = c.document(d.Name, d.Value)
		}
		if err != nil {
			return err
		}
		value = format.EncodeDocument(&d)
	}
	c.pairs = append(c.pairs, bytes.Clone(key), bytes.Clone(value))
	return nil
}

// flush sends the pairs that were collected.
func (c *chunker) flush() error {
	if c.count == 0 {
		return nil
	}
	pairs := c.pairs
	c.pairs, c.count, c.bytes = nil, 0, 0
	return c.send(pairs)
}

// Save writes the state to w as an archive for the operator. The archive holds every
// write that was acknowledged before the call. Save returns the index of the archived
// state. A large state takes long to save, so ctx should not have a request's deadline.
// Errors of w are returned unchanged.
func (s *Admin) Save(ctx context.Context, w io.Writer) (session.Index, error) {
	now, cancel := context.WithTimeout(ctx, saveBarrier)
	table, err := s.core.Read(now, session.Consistency{Strong: true})
	cancel()
	if err != nil {
		return session.Index{}, err
	}
	return table.Save(ctx, w)
}

// saveBarrier limits how long a save waits until this node is up to date.
const saveBarrier = 5 * time.Second
