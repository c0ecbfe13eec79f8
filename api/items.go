package api

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/session"
)

// itemsRequest reads the parts that all calls about items share: the caller, the consistency and the namespace. The caller
// must have a service key.
func (c *call) itemsRequest() (who caller, at session.Consistency, namespace string, err error) {
	if who, at, err = c.identifyForAll("items belong to no session"); err == nil {
		namespace, err = c.param("namespace")
	}
	return who, at, namespace, err
}

// itemRequest is itemsRequest for a call about one item. It returns the item's name.
func (c *call) itemRequest() (who caller, at session.Consistency, name session.ItemName, err error) {
	if who, at, name.Namespace, err = c.itemsRequest(); err == nil {
		name.Key, err = c.param("key")
	}
	return who, at, name, err
}

// itemWrite holds the parameters that all writes to one item share.
type itemWrite struct {
	session.WriteItem
	versions []uint64 // the versions that If-Match accepts
}

// itemWrite returns the parameters of a write to one item, and the request's body. The caller passes the function that reads
// the body, such as itemBytes or noBody.
func (c *call) itemWrite(body func() ([]byte, error)) (write itemWrite, content []byte, err error) {
	who, _, name, err := c.itemRequest()
	if err != nil {
		return write, nil, err
	}
	write.WriteItem = session.WriteItem{Actor: c.actor(&who), Name: name}
	if write.If, write.versions, err = c.itemCondition(); err != nil {
		return write, nil, err
	}
	if content, err = body(); err != nil {
		return write, nil, err
	}
	write.Idempotency, err = c.idempotency(&who, content)
	return write, content, err
}

// tryItemVersions tries a write with each version in If-Match until one matches.
func tryItemVersions[T any](w itemWrite, write func(session.WriteItem) (T, error)) (T, error) {
	return tryVersions(w.versions, func(version uint64) (T, error) {
		w.If.Version = version
		return write(w.WriteItem)
	})
}

// itemCondition returns the condition in If-Match and If-None-Match of a write, and the versions that If-Match accepts.
// It leaves Condition.Version unset, because tryItemVersions tries these versions one after the other.
func (c *call) itemCondition() (cond session.Condition, versions []uint64, err error) {
	if versions, err = c.ifMatch(etagForms{bare: true}); err != nil {
		return cond, nil, err
	}
	cond.Present = c.r.Header[headerIfMatch] != nil
	text, there, err := c.header(headerIfNoneMatch)
	if err == nil && there {
		_, cond.Absent, _ = parseTags(text)
		if !cond.Absent {
			err = session.ErrInvalidRequest.With("the header If-None-Match of a write must be *")
		}
	}
	return cond, versions, err
}

// noBody is the argument of itemWrite for calls without a body. A body that is sent anyway is ignored.
func noBody() ([]byte, error) { return nil, nil }

// itemBytes reads the value of an item: any bytes, stored unchanged.
func (c *call) itemBytes() ([]byte, error) {
	if c.r.Header[headerContentCode] != nil {
		return nil, session.ErrUnsupportedMediaType.With("the value must not have a Content-Encoding")
	}
	return c.readAll()
}

// ttl reads Holdfast-TTL, which is required.
func (c *call) ttl() (time.Duration, error) {
	text, _, err := c.header(headerTTL)
	if err != nil {
		return 0, err
	}
	seconds, err := strconv.ParseUint(text, 10, 32)
	if err != nil {
		return 0, session.ErrInvalidRequest.With("the header Holdfast-TTL must give the item's time to live in seconds")
	}
	return time.Duration(seconds) * time.Second, nil
}

// itemHeaders sets the headers that describe an item.
func (c *call) itemHeaders(v *session.ItemView) {
	c.index = v.Index
	c.set(headerETag, `"`+strconv.FormatUint(v.Item.Version, 10)+`"`)
	c.set(headerTTL, strconv.FormatInt(wholeSeconds(v.Item.ExpiresAt.Sub(v.Now)), 10))
	if !v.Item.Session.IsZero() {
		c.set(headerSessionID, v.Item.Session.String())
	}
}

// answerValue sends an item's value with its stored Content-Type.
func (c *call) answerValue(v *session.ItemView) error {
	c.index = v.Index
	if v.Item.ContentType == "" {
		c.w.Header()[headerContentType] = octets
	} else {
		c.set(headerContentType, v.Item.ContentType)
	}
	return c.send(http.StatusOK, v.Item.Value)
}

// getItem answers GET and HEAD /api/items/:namespace/:key/.
func (s *Server) getItem(c *call) error {
	_, at, name, err := c.itemRequest()
	if err != nil {
		return err
	}
	view, err := s.services.Items.GetItem(c.ctx, name, at)
	if err != nil {
		return err
	}
	same, err := c.ifNoneMatch(etagForms{bare: true}, view.Item.Version)
	if err != nil {
		return err
	}
	c.itemHeaders(&view)
	if same {
		c.head(http.StatusNotModified)
		return nil
	}
	return c.answerValue(&view)
}

// putItem answers PUT /api/items/:namespace/:key/.
func (s *Server) putItem(c *call) error {
	write, value, err := c.itemWrite(c.itemBytes)
	if err != nil {
		return err
	}
	content := session.Content{Value: value}
	if content.TTL, err = c.ttl(); err != nil {
		return err
	}
	if content.ContentType, _, err = c.header(headerContentType); err != nil {
		return err
	}
	if content.Owner, err = c.owner(); err != nil {
		return err
	}
	login, err := c.itemLogin()
	if err != nil {
		return err
	}
	view, err := tryItemVersions(write, func(w session.WriteItem) (session.ItemView, error) {
		return s.services.Items.PutItem(c.ctx, session.PutItem{WriteItem: w, Content: content, Login: login})
	})
	if session.CodeOf(err) == session.CodeSessionLimit && login != nil { // so that noteRefusedLogin knows the user
		c.login = &auth.Login{UserID: login.UserID, TenantID: session.TenantOf(write.Actor.TenantID)}
	}
	if err != nil {
		return err
	}
	c.itemHeaders(&view)
	c.reportWrite(view.Index)
	if view.New {
		return c.send(http.StatusCreated, nil)
	}
	return c.send(http.StatusOK, nil)
}

// touchItem answers POST /api/items/:namespace/:key/touch/.
func (s *Server) touchItem(c *call) error {
	write, _, err := c.itemWrite(noBody)
	if err != nil {
		return err
	}
	ttl, err := c.ttl()
	if err != nil {
		return err
	}
	view, err := tryItemVersions(write, func(w session.WriteItem) (session.ItemView, error) {
		return s.services.Items.TouchItem(c.ctx, session.TouchItem{WriteItem: w, TTL: ttl})
	})
	if err != nil {
		return err
	}
	c.itemHeaders(&view)
	c.reportWrite(view.Index)
	return c.noContent()
}

// takeItem answers POST /api/items/:namespace/:key/take/.
func (s *Server) takeItem(c *call) error {
	write, _, err := c.itemWrite(noBody)
	if err != nil {
		return err
	}
	view, err := tryItemVersions(write, func(w session.WriteItem) (session.ItemView, error) { return s.services.Items.TakeItem(c.ctx, w) })
	if err != nil {
		return err
	}
	c.reportWrite(view.Index)
	return c.answerValue(&view)
}

// incrementItem answers POST /api/items/:namespace/:key/increment/.
func (s *Server) incrementItem(c *call) error {
	write, body, err := c.itemWrite(func() ([]byte, error) { return c.readBody(false) })
	if err != nil {
		return err
	}
	increment := session.IncrementItem{By: 1}
	if err := readObject(body, members{"by": &increment.By}); err != nil {
		return err
	}
	if increment.TTL, err = c.ttl(); err != nil {
		return err
	}
	if increment.Owner, err = c.owner(); err != nil {
		return err
	}
	view, err := tryItemVersions(write, func(w session.WriteItem) (session.ItemView, error) {
		increment.WriteItem = w
		return s.services.Items.IncrementItem(c.ctx, increment)
	})
	if err != nil {
		return err
	}
	c.itemHeaders(&view)
	c.reportWrite(view.Index)
	return c.answer(http.StatusOK, append(append([]byte(`{"value":`), view.Item.Value...), "}\n"...))
}

// deleteItem answers DELETE /api/items/:namespace/:key/. Deleting an item that does not exist is answered with 204 too.
func (s *Server) deleteItem(c *call) error {
	write, _, err := c.itemWrite(noBody)
	if err != nil {
		return err
	}
	outcome, err := tryItemVersions(write, func(w session.WriteItem) (session.Outcome, error) { return s.services.Items.DeleteItem(c.ctx, w) })
	if err != nil {
		return err
	}
	c.reportWrite(outcome.Index)
	return c.noContent()
}

// listItems answers GET /api/items/:namespace/.
func (s *Server) listItems(c *call) error {
	_, at, namespace, err := c.itemsRequest()
	if err != nil {
		return err
	}
	owner, _, err := c.query("owner")
	if err != nil {
		return err
	}
	request := session.ListItems{Consistency: at, Namespace: namespace, Owner: StoredOwner(owner)}
	if request.Limit, request.Cursor, err = c.page(); err != nil {
		return err
	}
	page, err := s.services.Items.ListItems(c.ctx, request)
	if err != nil {
		return err
	}
	c.index = page.Index
	body := appendTexts([]byte(`{"keys":`), page.Keys)
	if page.Next != "" {
		body = appendString(append(body, `,"next":`...), page.Next)
	}
	return c.answer(http.StatusOK, append(body, "}\n"...))
}

// deleteItems answers DELETE /api/items/:namespace/?owner=. It waits for all nodes, because session stores log users out with it.
func (s *Server) deleteItems(c *call) error {
	who, _, namespace, err := c.itemsRequest()
	if err != nil {
		return err
	}
	owner, _, err := c.query("owner")
	if err != nil {
		return err
	}
	request := session.DeleteItems{Actor: c.actor(&who), Namespace: namespace, Owner: StoredOwner(owner)}
	if err := c.noIfMatch(); err != nil {
		return err
	}
	if request.Idempotency, err = c.idempotency(&who, nil); err != nil {
		return err
	}
	outcome, err := s.services.Items.DeleteItems(c.ctx, request)
	if err != nil {
		return err
	}
	return c.answerCount("deleted", outcome, s.awaitNodes(c, outcome.Index, false))
}

// Items is the part of Sessions that stores items: values with a time to live, which the session stores of web
// frameworks use. The methods return session.ErrNotFound for a missing item, and session.ErrVersionConflict for a
// condition that does not hold. Every write takes effect at most once, even if this node has to send it to the leader
// again.
type Items interface {
	GetItem(ctx context.Context, name session.ItemName, at session.Consistency) (session.ItemView, error)
	// ListItems returns keys in byte order.
	ListItems(ctx context.Context, l session.ListItems) (session.ItemPage, error)
	PutItem(ctx context.Context, c session.PutItem) (session.ItemView, error)
	// PutItems writes all items concurrently, each as PutItem does. If it returns an error instead of results, no item
	// was written.
	PutItems(ctx context.Context, puts []session.PutItem) ([]session.PutResult, error)
	// LinkItem creates the session for a login that an item already contains.
	LinkItem(ctx context.Context, c session.WriteItem, l session.ItemLogin) (session.ItemView, error)
	// TouchItem sets a new time to live.
	TouchItem(ctx context.Context, c session.TouchItem) (session.ItemView, error)
	// TakeItem returns an item and deletes it. Of several concurrent callers only one gets it.
	TakeItem(ctx context.Context, c session.WriteItem) (session.ItemView, error)
	// IncrementItem adds a number to an item that contains an integer. It returns the item with the sum as its value.
	IncrementItem(ctx context.Context, c session.IncrementItem) (session.ItemView, error)
	// DeleteItem deletes an item. It is no error if the item does not exist.
	DeleteItem(ctx context.Context, c session.WriteItem) (session.Outcome, error)
	// DeleteItems deletes all items of an owner in one command.
	DeleteItems(ctx context.Context, c session.DeleteItems) (session.Outcome, error)
}

// owner reads the owner of an item. The query parameter takes precedence over the header, because HTTP removes spaces
// around a header's value and does not allow every character in it.
func (c *call) owner() (string, error) {
	owner, there, err := c.query("owner")
	if err == nil && !there {
		owner, _, err = c.header(headerOwner)
	}
	return StoredOwner(owner), err
}

// hashedOwner is the prefix of owners that are stored as a hash. It is a Unicode noncharacter, which ordinary owners do
// not contain.
const hashedOwner = "\ufdd0"

// StoredOwner returns the text under which an owner's items are stored. An owner with control characters is stored as a
// hash, because commands cannot contain such characters. An owner that begins with hashedOwner is hashed too, so that it
// cannot equal the hash of another owner. Any other owner is returned unchanged, even if it is too long or not valid UTF-8:
// validation refuses it later.
func StoredOwner(owner string) string {
	if len(owner) > session.MaxOwnerBytes || !utf8.ValidString(owner) {
		return owner
	}
	if !strings.ContainsFunc(owner, unicode.IsControl) && !strings.HasPrefix(owner, hashedOwner) {
		return owner
	}
	hash := sha256.Sum256([]byte(owner))
	return hashedOwner + base64.RawURLEncoding.EncodeToString(hash[:])
}
