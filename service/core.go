package service

import (
	"cmp"
	"context"
	"io"
	"log/slog"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// Core is the handle with which a feature proposes commands and reads the table. Its methods check the credential in their context,
// and a command's actor. So a feature can't forget a check: it gets a Table only from a method that has made one, or from Background.
type Core struct {
	// These fields are those of Config, and none is nil.
	Rand     io.Reader
	Logger   *slog.Logger
	DiskLow  func() bool
	SealKeys func() [][]byte

	s *Sessions
}

// Core returns the handle for features.
func (s *Sessions) Core() Core {
	return Core{Rand: s.cfg.Rand, Logger: s.cfg.Logger, DiskLow: s.cfg.DiskLow, SealKeys: s.sealKeys, s: s}
}

// Propose commits a command that takes effect only once, in the newest version that the cluster knows. It returns a
// rejection as an error.
func (c Core) Propose(ctx context.Context, e format.Envelope, body format.CommandBody) (format.Reply, error) {
	if e.Actor != nil {
		return c.s.proposeAs(ctx, e.Type, *e.Actor, e.Idem, body)
	}
	return c.s.propose(ctx, e, body)
}

// LinkedLogin describes the session for an item's login.
func (c Core) LinkedLogin(ctx context.Context, a *session.Actor, l *session.ItemLogin) (*format.CreateBody, error) {
	login := &format.CreateBody{
		UserID: l.UserID, TenantID: session.TenantOf(a.TenantID), WithinTenant: a.TenantID != "", Issuer: l.Issuer, Subject: l.Subject, SID: l.SID,
		MaxPerUser: uint64(c.s.cfg.Policy.MaxPerUser), Reject: c.s.cfg.Policy.RejectOverLimit,
	}
	if err := cmp.Or(l.Valid(), noCredentials(login)); err != nil {
		return nil, err
	}
	now, err := c.s.clock(ctx)
	if err != nil {
		return nil, err
	}
	token, err := session.Mint(c.Rand, now)
	login.ID = c.s.ids.Order(token.ID)
	return login, err
}

// ProposeLogin is Propose for an actor's command whose body contains the result of LinkedLogin, which may be nil.
func (c Core) ProposeLogin(ctx context.Context, e format.Envelope, body format.CommandBody, login *format.CreateBody) (format.Reply, error) {
	if _, err := c.s.checkActor(ctx, e.Actor, e.Idem); err != nil {
		return format.Reply{}, err
	}
	return c.s.proposeEvicting(ctx, e, body, login)
}

// EndedBySavedLogout reports whether a back-channel logout that waits for a majority ends a session.
func (c Core) EndedBySavedLogout(id session.ID) bool {
	return len(c.s.saved.list()) > 0 && c.s.endedBySaved(id)
}

// Command is one command for ProposeAll. The caller sets Envelope and Body, and ProposeAll fills in Reply and Err.
type Command struct {
	Envelope format.Envelope
	Body     format.CommandBody
	Reply    format.Reply
	Err      error
}

// ProposeAll is Propose for many puts, which are admitted together, and which the log packs into few entries. If it returns an error, it has proposed none.
func (c Core) ProposeAll(ctx context.Context, commands []Command) error {
	encoded, size := make([][]byte, len(commands)), 0
	for i := range commands {
		e := commands[i].Envelope
		if e.Actor != nil {
			if _, err := c.s.checkActor(ctx, e.Actor, e.Idem); err != nil {
				return err
			}
		}
		command, request, err := c.s.numberCommand(ctx, e, commands[i].Body)
		if err != nil {
			return err
		}
		defer c.s.numbers.end(request)
		encoded[i], size = command, size+max(len(command), minWeight)
	}
	permit, err := c.s.admit(ctx, &format.Envelope{Type: format.CmdPutItem}, nil, size)
	if err != nil {
		return err
	}
	defer permit.release()
	replies, indexes, errs := c.s.log.ProposeAll(ctx, encoded)
	for i := range commands {
		commands[i].Reply, commands[i].Err = c.s.decodeReply(replies[i], indexes[i], errs[i])
	}
	return nil
}

// Outcome converts the result of Propose, for a command that replies with a count.
func (c Core) Outcome(p format.Reply, err error) (session.Outcome, error) { return c.s.outcome(p, err) }

// IndexAt returns a log index in the form that clients get.
func (c Core) IndexAt(index uint64) session.Index { return c.s.machine.IndexAt(index) }

// Require waits briefly for a feature level, and then returns session.ErrUpgradePending.
func (c Core) Require(ctx context.Context, level uint16) error { return c.s.requireLevel(ctx, level) }

// RequireCommand is Require for the level that introduced a command.
func (c Core) RequireCommand(ctx context.Context, what format.CommandType) error {
	return c.s.requireCommand(ctx, what)
}

// Version returns the version in which Propose would send a command.
func (c Core) Version(what format.CommandType) uint8 { return c.s.version(what) }

// AwaitBulk waits until bulk work may send its next command.
func (c Core) AwaitBulk(ctx context.Context) error { return c.s.awaitBulk(ctx) }

// Continue has a sweep rewrite up to "limit" more sessions or items for a pending bulk change.
func (c Core) Continue(ctx context.Context, operation, limit uint64) error {
	body := c.s.sweepBody()
	body.Limit, body.Hold, body.Operation = limit, true, operation
	_, err := c.s.proposeSweep(ctx, body)
	return err
}

// Read waits until this node may serve a read with the given consistency.
func (c Core) Read(ctx context.Context, at session.Consistency) (Table, error) {
	now, err := c.s.waitReadable(ctx, at)
	if err != nil {
		return Table{}, err
	}
	return Table{c.s.machine, now}, nil
}

// Lookup reports whether something is live. The function "look" searches the table, and returns the expiry of what it has found if
// that has passed. Before Lookup returns false, it makes sure that no other node still reports true; see lookupConfirmed.
// If "look" returns session.ErrMustWait, Lookup waits for memory, and calls it again.
func (c Core) Lookup(ctx context.Context, at session.Consistency, look func(Table) (live bool, expired session.Time, err error)) (bool, error) {
	return c.s.lookupMetered(ctx, at, func(now session.Time) (seen lookupResult, err error) {
		seen.live, seen.expired, err = look(Table{c.s.machine, now})
		return seen, err
	})
}

// Access checks an actor, and returns what it may touch.
func (c Core) Access(ctx context.Context, a *session.Actor) (session.Access, error) {
	return c.s.checkActor(ctx, a, nil)
}

// Session checks an actor's token and client, and returns its session. That doesn't count as a use of the session.
func (c Core) Session(ctx context.Context, a *session.Actor, at session.Consistency) (session.View, Table, error) {
	if a.Session == nil {
		return session.View{}, Table{}, session.ErrSessionInvalid
	}
	v, found, err := c.s.find(ctx, a.Session.ID, &a.Session.Hash, a.Client, at)
	switch {
	case err != nil:
		return v, Table{}, err
	case !found:
		return v, Table{}, session.AsOf(session.ErrSessionInvalid, v.Index)
	}
	if err := a.Check(&v.Session); err != nil {
		return v, Table{}, err
	}
	err = c.s.recordUse(ctx, &v, a.Client, false)
	return v, Table{c.s.machine, v.Now}, err
}

// EachSession waits until this node is up to date, and calls fn for each live session of a user.
func (c Core) EachSession(ctx context.Context, user string, fn func(*format.SessionRecord) error) error {
	// eachOf holds the table's read lock. Collect the IDs first, so that fn can read the table without a deadlock.
	var ids []session.ID
	err := c.s.eachOf(ctx, format.UserPrefix(user), 0, func(rec *format.SessionRecord, live bool) error {
		if live {
			ids = append(ids, rec.ID)
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, id := range ids {
		rec, there, err := c.s.machine.Session(id)
		if err == nil && there {
			err = fn(&rec)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// RecordLoginRead records that a browser has read the item of a linked session. It waits only if that ends the session,
// and then returns session.ErrSessionInvalid.
func (c Core) RecordLoginRead(ctx context.Context, id session.ID, client session.Client) error {
	return c.s.recordLoginRead(ctx, id, client)
}

// CheckLoginSave checks the browser that is about to save the item of a linked session. It returns
// session.ErrSessionInvalid if that ends the session.
func (c Core) CheckLoginSave(ctx context.Context, id session.ID, client session.Client) error {
	return c.s.checkLoginSave(ctx, id, client)
}

// Background returns the handle for work that no caller's credential covers, such as storing a refreshed token.
func (c Core) Background() Background { return Background{c.s} }

// Background proposes and reads without any check.
type Background struct{ s *Sessions }

// Propose commits a command that does no harm if it takes effect twice.
func (b Background) Propose(ctx context.Context, what format.CommandType, body format.CommandBody) (format.Reply, error) {
	return b.s.proposeRepeatable(ctx, format.Envelope{Type: what}, body)
}

// Table returns this node's table immediately, so it may be outdated.
func (b Background) Table() Reader { return b.s.machine }

// Now returns what Table.Now would be. It's 0 until the node has heard from a leader.
func (b Background) Now() session.Time { return session.Time(b.s.log.Now()) }

// OnUpkeep adds a chore that each node runs once in every Config.UpkeepInterval.
func (b Background) OnUpkeep(chore func(ctx context.Context, leading bool)) {
	b.s.done.Go(func() { every(b.s.running, b.s.cfg.UpkeepInterval, func() { chore(b.s.running, b.s.log.Leading()) }) })
}

// OnLogoutSaved sets the function that is called when this node starts to reject sessions although the log has no entry about their
// end yet; see savedLogouts. Its argument reports whether a session is one of them. Call it before the first request.
func (b Background) OnLogoutSaved(tell func(ended func(session.ID) bool)) { b.s.onLogoutSaved = tell }

// Table reads this node's copy of the state.
type Table struct {
	Reader
	Now session.Time // an estimate of the log's time, which is never too low
}

// Reader has the methods of fsm.Machine that only read, and ViewQueued for lists.
type Reader interface {
	Get(key []byte) (value []byte, there bool, seen fsm.Seen, err error)
	PeekAll(keys [][]byte, fn func(i int, s *fsm.Seen, value []byte, borrowed bool) error) error
	View(func(*fsm.View) error) error
	ViewQueued(context.Context, func(*fsm.View) error) error
	Save(context.Context, io.Writer) (session.Index, error)
	Index() session.Index
	Level() (reached, known uint16)
	Session(session.ID) (rec format.SessionRecord, there bool, err error)
	Account(user string) (format.Account, session.Index, error)
	HistorySince() (session.Time, error)
	LastLogout() uint64
	EventsAdded() <-chan struct{}
	Stats() (session.Stats, error)
	Backlog(now session.Time) (fsm.Backlog, error)
	StoredKeys() *session.StoredKeys
	Blinding() (sealed []byte, err error)
}

// Walk calls a function for the pairs with from ≤ key < to, until it returns false. Writes can happen while it runs. The
// result is the index at which it began.
func (t Table) Walk(ctx context.Context, from, to []byte, each func(v *fsm.View, key, value []byte) (more bool, err error)) (session.Index, error) {
	return walk(ctx, t, from, to, each)
}

// Search is like Walk, but ends early once it has used up the work or time for one page of a list. It reports whether it has.
func (t Table) Search(ctx context.Context, from, to []byte, each func(v *fsm.View, key, value []byte) (more bool, err error)) (at session.Index, cut bool, err error) {
	effort := beginSearch(ctx)
	at, err = t.Walk(ctx, from, to, func(v *fsm.View, key, value []byte) (bool, error) {
		if cut = effort.exhausted(); cut {
			return false, nil
		}
		effort.read++
		return each(v, key, value)
	})
	return at, cut, err
}
