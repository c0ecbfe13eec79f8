package items

import (
	"cmp"
	"context"
	"errors"
	"strconv"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/service"
	"github.com/holdfastdb/holdfast/session"
)

// PutItem creates or replaces an item.
func (s *Items) PutItem(ctx context.Context, c session.PutItem) (session.ItemView, error) {
	if err := checkContent(c.Content); err != nil {
		return session.ItemView{}, err
	}
	body := putBody(&c)
	if c.Login != nil {
		if err := s.setLogin(ctx, &body, &c.Actor, c.Login); err != nil {
			return session.ItemView{}, err
		}
	}
	name, ended := c.Name, errLoginEnded
	if body.Replaces != "" {
		name.Key, ended = body.Replaces, errNoItem
	}
	if err := s.checkBrowser(ctx, name, c.Actor.Client, &c.Owner, ended); err != nil {
		return session.ItemView{}, err
	}
	p, err := s.changeItem(ctx, format.CmdPutItem, &c.WriteItem, body)
	return s.putView(ctx, &p, c.Name, err)
}

var errLoginEnded = session.ErrVersionConflict.With(
	"the item's login has ended, because it was used from another network or user agent")

// checkBrowser checks the browser of a write that continues a linked login, and returns "ended" if that ends the login.
// "owner" is the item's next owner, or nil if the owner stays.
func (s *Items) checkBrowser(
	ctx context.Context, name session.ItemName, client session.Client, owner *string, ended error,
) error {
	if client == (session.Client{}) {
		return nil
	}
	is, there := s.peekWithoutValue(name)
	if !there || is.Session.IsZero() || owner != nil && *owner != is.Owner {
		return nil
	}
	err := s.core.CheckLoginSave(ctx, is.Session, client)
	if errors.Is(err, session.ErrSessionInvalid) {
		return session.AsOf(ended, s.core.Background().Table().Index())
	}
	return err
}

func checkContent(c session.Content) error {
	_, err := session.NewItem(c, 0)
	return err
}

// setLogin adds a login to a command.
func (s *Items) setLogin(ctx context.Context, body *format.ItemBody, a *session.Actor, l *session.ItemLogin) (err error) {
	if body.Login, err = s.core.LinkedLogin(ctx, a, l); err != nil {
		return err
	}
	body.Replaces = l.Replaces
	body.Continues = l.Session
	if l.Profile != nil {
		body.HasProfile, body.Login.Profile = true, *l.Profile
	}
	return err
}

// LinkItem creates the session for a login that an item already contains. It skips items that are linked, have no user, are empty,
// or expire within session.ReplacedItemTTL.
func (s *Items) LinkItem(ctx context.Context, c session.WriteItem, l session.ItemLogin) (session.ItemView, error) {
	var body format.ItemBody
	if err := s.setLogin(ctx, &body, &c.Actor, &l); err != nil {
		return session.ItemView{}, err
	}
	p, err := s.changeItem(ctx, format.CmdLinkItem, &c, body)
	return s.putView(ctx, &p, c.Name, err)
}

// PutItems creates or replaces many items. Each item has a command and a result of its
// own, and the log packs the commands into few entries. If PutItems returns an error, it
// has written no item.
func (s *Items) PutItems(ctx context.Context, puts []session.PutItem) ([]session.PutResult, error) {
	if err := s.core.AwaitBulk(ctx); err != nil {
		return nil, err
	}
	commands := make([]service.Command, len(puts))
	for i := range puts {
		c := &puts[i]
		if err := cmp.Or(checkContent(c.Content), session.ValidItemName(c.Name)); err != nil {
			return nil, err
		}
		body := putBody(c)
		setItem(&body, &c.WriteItem)
		commands[i] = service.Command{Envelope: format.Envelope{Type: format.CmdPutItem, Actor: &c.Actor, Idem: c.Idempotency}, Body: &body}
	}
	if err := s.core.ProposeAll(ctx, commands); err != nil {
		return nil, err
	}
	results := make([]session.PutResult, len(puts))
	for i := range results {
		c := &commands[i]
		if c.Reply.Code == format.CodeEntryFull {
			c.Reply, c.Err = s.core.Propose(ctx, c.Envelope, c.Body)
		}
		results[i].View, results[i].Err = s.putView(ctx, &c.Reply, puts[i].Name, c.Err)
	}
	return results, nil
}

func putBody(c *session.PutItem) format.ItemBody {
	return format.ItemBody{Value: c.Value, ContentType: c.ContentType, Owner: c.Owner, TTLMillis: c.TTL.Milliseconds()}
}

// putView returns the item for the response to a put.
func (s *Items) putView(ctx context.Context, p *format.Reply, name session.ItemName, err error) (session.ItemView, error) {
	if err != nil {
		return session.ItemView{}, err
	}
	v, err := s.itemView(ctx, p, name)
	v.New, v.Moved = p.Count == 1, !p.ID.IsZero()
	return v, err
}

// TouchItem restarts an item's time to live.
func (s *Items) TouchItem(ctx context.Context, c session.TouchItem) (session.ItemView, error) {
	if err := session.ValidTTL(c.TTL); err != nil {
		return session.ItemView{}, err
	}
	if err := s.checkBrowser(ctx, c.Name, c.Actor.Client, nil, errNoItem); err != nil {
		return session.ItemView{}, err
	}
	p, err := s.changeItem(ctx, format.CmdTouchItem, &c.WriteItem, format.ItemBody{TTLMillis: c.TTL.Milliseconds()})
	if err != nil {
		return session.ItemView{}, err
	}
	return s.itemView(ctx, &p, c.Name)
}

// IncrementItem adds c.By to an item that holds an integer, or creates the item. The
// returned item has the sum as its value.
func (s *Items) IncrementItem(ctx context.Context, c session.IncrementItem) (session.ItemView, error) {
	first, err := session.NewCounter(c.Owner, c.TTL, 0)
	if err == nil {
		_, _, err = first.Incremented(c.By)
	}
	if err != nil {
		return session.ItemView{}, err
	}
	p, err := s.changeItem(ctx, format.CmdIncrementItem, &c.WriteItem, format.ItemBody{By: c.By, Owner: c.Owner, TTLMillis: c.TTL.Milliseconds()})
	if err != nil {
		return session.ItemView{}, err
	}
	v, err := s.itemView(ctx, &p, c.Name)
	v.Item.Value = strconv.AppendInt(nil, int64(p.Count), 10)
	return v, err
}

// DeleteItem deletes an item. The outcome has the count 0 if the item did not exist.
func (s *Items) DeleteItem(ctx context.Context, c session.WriteItem) (session.Outcome, error) {
	return s.core.Outcome(s.changeItem(ctx, format.CmdDeleteItem, &c, format.ItemBody{}))
}

// DeleteItems deletes all items of an owner in one namespace with one command.
func (s *Items) DeleteItems(ctx context.Context, c session.DeleteItems) (session.Outcome, error) {
	err := cmp.Or(session.ValidNamespace(c.Namespace), session.ValidOwner(c.Owner))
	if err == nil && c.Owner == "" {
		err = session.ErrInvalidRequest.With("the parameter owner is missing")
	}
	if err != nil {
		return session.Outcome{}, err
	}
	body := format.ItemBody{Namespace: c.Namespace, Owner: c.Owner}
	if body.Counted, err = s.CountItems(ctx, c.Namespace, c.Owner); err != nil {
		return session.Outcome{}, err
	}
	return s.core.Outcome(s.core.Propose(ctx, format.Envelope{Type: format.CmdDeleteItems, Actor: &c.Actor, Idem: c.Idempotency}, &body))
}

// DeleteAllItems deletes all items of a namespace with one command. Sweeps then end their linked sessions.
func (s *Items) DeleteAllItems(ctx context.Context, namespace string, id *session.Idempotency) (session.Outcome, error) {
	if err := session.ValidNamespace(namespace); err != nil {
		return session.Outcome{}, err
	}
	envelope := format.Envelope{Type: format.CmdFlushValues, Idem: id}
	return s.core.Outcome(s.core.Propose(ctx, envelope, &format.FlushValuesBody{Namespace: namespace}))
}

// CountItems counts the live items of an owner in one namespace. It first waits until
// this node is up to date, so that the count includes every acknowledged write.
func (s *Items) CountItems(ctx context.Context, namespace, owner string) (n uint64, err error) {
	table, err := s.core.Read(ctx, session.Consistency{Strong: true})
	if err != nil {
		return 0, err
	}
	prefix := format.OwnerKey(owner, format.ItemName(namespace, ""))
	_, err = table.Walk(ctx, prefix, format.PrefixEnd(prefix), func(v *fsm.View, key, _ []byte) (bool, error) {
		is, there, err := v.Item(namespace, string(key[len(prefix):]))
		if there && is.LiveAt(table.Now) {
			n++
		}
		return err == nil, err
	})
	return n, err
}

// TakeItem reads and deletes an item in one command. If several clients take the same
// item, only one gets it. A repeated request gets the same item again.
func (s *Items) TakeItem(ctx context.Context, c session.WriteItem) (session.ItemView, error) {
	// Once the item is deleted, it's too late to wait for the memory that it needs.
	_, err := service.Metered(ctx, func() (bool, error) {
		_, there, _, err := peekItem(s.core.Background().Table(), c.Name, func(value []byte, _ bool) ([]byte, error) {
			return nil, session.Hold(ctx, len(value))
		})
		return there, err
	})
	if err != nil {
		return session.ItemView{}, err
	}
	p, err := s.changeItem(ctx, format.CmdTakeItem, &c, format.ItemBody{})
	if err != nil {
		return session.ItemView{}, err
	}
	raw := p.Record
	if raw == nil {
		if raw, _, err = s.getAt(ctx, format.TakenKey(p.Version), p.Index); err != nil {
			return session.ItemView{}, err
		}
	}
	if raw == nil {
		if c.Idempotency != nil {
			return session.ItemView{}, session.ErrIdempotencyConflict.With("the first request has taken the item, and its result is no longer stored")
		}
		return session.ItemView{}, session.ErrOutcomeUnknown
	}
	taken, err := format.DecodeItem(raw)
	return session.ItemView{Item: taken.Item, Now: p.Now, Index: s.core.IndexAt(p.Index)}, err
}

// changeItem commits a command for one item.
func (s *Items) changeItem(ctx context.Context, what format.CommandType, c *session.WriteItem, body format.ItemBody) (format.Reply, error) {
	if err := session.ValidItemName(c.Name); err != nil {
		return format.Reply{}, err
	}
	setItem(&body, c)
	p, err := s.core.ProposeLogin(ctx, format.Envelope{Type: what, Actor: &c.Actor, Idem: c.Idempotency}, &body, body.Login)
	if session.CodeOf(err) == session.CodeNotFound {
		err = session.AsOf(errNoItem, session.IndexOf(err))
	}
	return p, err
}

// setItem sets the item's name and the condition in the body of a command.
func setItem(b *format.ItemBody, c *session.WriteItem) {
	b.Namespace, b.Key = c.Name.Namespace, c.Name.Key
	b.IfAbsent, b.IfPresent, b.IfVersion = c.If.Absent, c.If.Present, c.If.Version
}

// itemView returns the item for the response to a write, without its value. The reply to a
// repeated command does not contain the expiry, so itemView reads the current one. The
// expiry is zero if the item no longer exists.
func (s *Items) itemView(ctx context.Context, p *format.Reply, name session.ItemName) (v session.ItemView, err error) {
	raw, seen := p.Record, fsm.Seen{}
	if raw == nil {
		if raw, seen, err = s.getAt(ctx, format.ItemKey(format.ItemName(name.Namespace, name.Key)), p.Index); err != nil {
			return session.ItemView{}, err
		}
	}
	v = session.ItemView{Now: p.Now, Index: s.core.IndexAt(p.Index)}
	if raw != nil {
		is, there, err := seen.Item(name.Namespace, raw)
		if err != nil {
			return session.ItemView{}, err
		}
		if there {
			v.Item.ExpiresAt, v.Item.Session = is.ExpiresAt, is.Session
		}
	}
	v.Item.Version = p.Version
	return v, nil
}

// getAt waits until this node has applied the log entry with the given index, and then
// reads a value. It returns nil if the key does not exist. The caller's command has already
// taken effect, so getAt never returns an error that would tell the client the opposite.
func (s *Items) getAt(ctx context.Context, key []byte, index uint64) ([]byte, fsm.Seen, error) {
	table, err := s.core.Read(ctx, session.Consistency{AtLeast: s.core.IndexAt(index)})
	if err != nil {
		return nil, fsm.Seen{}, session.ErrOutcomeUnknown
	}
	raw, _, seen, err := table.Get(key)
	return raw, seen, err
}
