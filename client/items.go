package holdfast

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Items stores values under keys that the application chooses, for session stores of web frameworks and similar uses.
// Do not use a credential as a key: use its SHA-256 hash. All calls need a service key.
type Items struct {
	caller *caller
	path   string
}

// Items returns the items of a namespace. Its name consists of letters, digits, ".", "_" and "-". If the client has no
// service key, Items logs a warning. It returns no error, because programs may be built or tested without a key.
func (c *Client) Items(namespace string, options ...Option) *Items {
	if c.key == nil {
		c.keyless.Do(func() { slog.Warn("HOLDFAST_KEY is not set: without a service key, nobody can log in") })
	}
	return &Items{c.service(options), "/api/items/" + url.PathEscape(namespace) + "/"}
}

// Index returns the index of the client's latest write, to any item or session. It is "" before the first write.
func (i *Items) Index() string { return i.caller.client.Index() }

// Item is a stored value.
type Item struct {
	Value       []byte
	ContentType string
	ETag        string        // identifies this value, for IfMatch; empty after Take
	TTL         time.Duration // remaining lifetime in whole seconds; 0 after Take
	SessionID   string        // the ID of the linked session, or ""
}

// ItemPage is a page of keys in byte order. If there may be more keys, Next is the position to pass to After.
type ItemPage struct {
	Keys []string `json:"keys"`
	Next string   `json:"next"`
}

// at returns the path of an item. It refuses the keys "." and "..", because URL parsers interpret them even when they
// are escaped.
func (i *Items) at(key string) (string, error) {
	if key == "" || key == "." || key == ".." {
		return "", &Error{Code: CodeInvalidRequest, Detail: strconv.Quote(key) + " is not a valid key of an item"}
	}
	return i.path + url.PathEscape(key) + "/", checkKey(key)
}

// checkKey returns an error for a key that is not valid UTF-8. The client replaces invalid bytes in other texts, but
// not in keys, because two different keys could become equal.
func checkKey(key string) error {
	if utf8.ValidString(key) {
		return nil
	}
	detail := "the key " + strconv.Quote(key) + " is not valid UTF-8: write binary keys in hexadecimal digits"
	return &Error{Code: CodeInvalidRequest, Detail: detail}
}

// Get returns an item, or ErrNotFound. With the option Touch, the read counts as activity of a linked login.
func (i *Items) Get(ctx context.Context, key string, options ...Option) (*Item, error) {
	path, err := i.at(key)
	if err != nil {
		return nil, err
	}
	t := i.caller.terms.with(options)
	header := i.caller.consistencyHeader(path, t)
	if t.touch {
		header.Set("Holdfast-Touch", "yes")
	}
	return newItem(i.caller.call(ctx, &request{method: http.MethodGet, path: path, header: header, batchable: true}, t))
}

// Set creates or replaces an item and returns its ETag. The ttl is rounded up to whole seconds. The value may have
// 512 KiB.
func (i *Items) Set(ctx context.Context, key string, value []byte, ttl time.Duration, options ...Option) (etag string, err error) {
	a, err := i.put(ctx, key, value, ttl, "", i.caller.terms.with(options))
	if err != nil {
		return "", err
	}
	return a.etag(), nil
}

// Move continues the linked login under the key "from" under the new key "to", with a new value, and deletes the old key. It needs
// the option Owner. If the login has ended, Move stores nothing and returns ErrSessionInvalid.
//
// Pass the SessionID that you read from the old key. The move is then one step, and succeeds even if a concurrent request has
// moved the login first. Without it, only one of these requests succeeds.
func (i *Items) Move(ctx context.Context, from, sessionID, to string, value []byte, ttl time.Duration, options ...Option) error {
	t := i.caller.terms.with(options)
	if t.owner == "" || from == "" || from == to {
		return &Error{Code: CodeInvalidRequest, Detail: "Move needs the option Owner, and two different keys"}
	}
	t.linked = true
	a, err := i.put(ctx, to, value, ttl, "&replaces="+url.QueryEscape(from)+"&session="+url.QueryEscape(sessionID), t)
	if a != nil {
		old, _ := i.at(from)
		i.caller.client.written.note(old, a.index())
	}
	if errors.Is(err, ErrNotFound) {
		return ErrSessionInvalid
	}
	if err != nil || a.header.Moved == "true" {
		return err
	}
	err = i.Delete(ctx, from, IfMatch("*"))
	if errors.Is(err, ErrVersionConflict) { // another request has deleted the old key first
		return cmp.Or[error](i.Delete(ctx, to), ErrSessionInvalid)
	}
	return err
}

// put stores an item. The argument "move" has further fields for the header Holdfast-Login.
func (i *Items) put(ctx context.Context, key string, value []byte, ttl time.Duration, move string, t terms) (*answer, error) {
	if t.contentType == "" {
		t.contentType = "application/octet-stream"
	}
	header := lifetime(ttl)
	owned := setOwner(header, t.owner)
	if t.absent {
		header.Set("If-None-Match", "*")
	}
	if t.linked && t.owner != "" {
		header.Set("Holdfast-Login", "user="+url.QueryEscape(t.owner)+t.profile+move)
	}
	return i.write(ctx, http.MethodPut, key, owned, header, &content{t.contentType, value}, t)
}

// NewItem is an item for SetMany.
type NewItem struct {
	Key         string
	Value       []byte
	TTL         time.Duration // rounded up to whole seconds
	Owner       string
	ContentType string // default: application/octet-stream
}

// SetMany creates or replaces up to 512 items, of at most 1 MiB in total, in one call. It is meant for imports. Each
// item is a separate write, but if one is invalid, none is written. It returns the ETags in the order of the items. An
// item that was not written because of IfAbsent or IfMatch("*") has the ETag "".
func (i *Items) SetMany(ctx context.Context, items []NewItem, options ...Option) (etags []string, err error) {
	type wire struct {
		Key         string `json:"key"`
		Value       []byte `json:"value"`
		TTL         int64  `json:"ttl"`
		Owner       string `json:"owner,omitempty"`
		ContentType string `json:"content_type"`
	}
	all := make([]wire, len(items))
	for n, item := range items {
		if err := checkKey(item.Key); err != nil {
			return nil, err
		}
		all[n] = wire{item.Key, item.Value, wholeSeconds(item.TTL), item.Owner, cmp.Or(item.ContentType, "application/octet-stream")}
	}
	body, err := jsonContent(map[string][]wire{"items": all})
	if err != nil {
		return nil, err
	}
	t, header := i.caller.terms.with(options), http.Header{}
	if t.absent {
		header.Set("If-None-Match", "*")
	}
	w := writeRequest{method: http.MethodPost, path: i.path, header: header}
	answer, err := decode[struct{ Results []struct{ ETag string } }](i.caller.write(ctx, w, body, t))
	if err != nil {
		return nil, err
	}
	for _, result := range answer.Results {
		etags = append(etags, result.ETag)
	}
	return etags, nil
}

// Delete deletes an item. It returns no error if the item does not exist.
func (i *Items) Delete(ctx context.Context, key string, options ...Option) error {
	_, err := i.write(ctx, http.MethodDelete, key, "", nil, nil, i.caller.terms.with(options))
	return err
}

// Touch gives an item a new time to live. It returns ErrNotFound if the item does not exist.
func (i *Items) Touch(ctx context.Context, key string, ttl time.Duration, options ...Option) error {
	_, err := i.write(ctx, http.MethodPost, key, "touch/", lifetime(ttl), nil, i.caller.terms.with(options))
	return err
}

// Take returns an item and deletes it. Of several concurrent callers one gets it, and the others get ErrNotFound.
func (i *Items) Take(ctx context.Context, key string, options ...Option) (*Item, error) {
	return newItem(i.write(ctx, http.MethodPost, key, "take/", nil, nil, i.caller.terms.with(options)))
}

// Increment adds a number to an item that holds an integer, and returns the sum. If the item does not exist, Increment
// first creates it with the value 0. The time to live and the option Owner apply only in this case.
func (i *Items) Increment(ctx context.Context, key string, by int64, ttl time.Duration, options ...Option) (int64, error) {
	t := i.caller.terms.with(options)
	header := lifetime(ttl)
	owned := setOwner(header, t.owner)
	body, err := jsonContent(map[string]int64{"by": by})
	if err != nil {
		return 0, err
	}
	sum, err := decode[struct{ Value int64 }](i.write(ctx, http.MethodPost, key, "increment/"+owned, header, body, t))
	if err != nil {
		return 0, err
	}
	return sum.Value, nil
}

// Keys returns a page of the keys of all items. With the option Owner, it returns only the keys of this owner's items.
func (i *Items) Keys(ctx context.Context, options ...Option) (*ItemPage, error) {
	t := i.caller.terms.with(options)
	if t.hasOwner && t.owner == "" {
		return nil, &Error{Code: CodeInvalidRequest, Detail: "the option Owner is empty: omit it to list all keys"}
	}
	return decode[ItemPage](i.caller.read(ctx, "", t.page(i.path, "cursor", "owner", t.owner), t))
}

// DeleteOwned deletes all items of an owner in one step and returns their number.
func (i *Items) DeleteOwned(ctx context.Context, owner string, options ...Option) (int, error) {
	i.caller.client.logouts.Note(ctx, owner)
	w := writeRequest{method: http.MethodDelete, path: i.path + "?owner=" + url.QueryEscape(validText(owner))}
	deleted, err := decode[struct {
		Deleted int
		Missing []string
	}](i.caller.write(ctx, w, nil, i.caller.terms.with(options)))
	if err != nil {
		return 0, err
	}
	warnUnconfirmed(ctx, deleted.Missing)
	return deleted.Deleted, nil
}

// write sends a write to an item. The argument "rest" is appended to the item's path: an action such as "touch/", a
// query, or "".
func (i *Items) write(ctx context.Context, method, key, rest string, header http.Header, body *content, t terms) (*answer, error) {
	path, err := i.at(key)
	if err != nil {
		return nil, err
	}
	return i.caller.write(ctx, writeRequest{method: method, path: path + rest, subject: path, header: header}, body, t)
}

// setOwner sets the owner in a header. If a header cannot carry the owner unchanged, for example because HTTP removes
// surrounding spaces, it also returns a query with the owner. Nodes prefer the query.
func setOwner(header http.Header, owner string) string {
	text := strings.TrimFunc(owner, func(r rune) bool { return r <= ' ' })
	if strings.ContainsFunc(text, unicode.IsControl) {
		text = ""
	}
	set(header, "Holdfast-Owner", text)
	if text == owner {
		return ""
	}
	return query("", "owner", owner)
}

func lifetime(ttl time.Duration) http.Header {
	return http.Header{"Holdfast-Ttl": {strconv.FormatInt(wholeSeconds(ttl), 10)}}
}

// wholeSeconds rounds up to whole seconds.
func wholeSeconds(d time.Duration) int64 { return int64((d + time.Second - 1) / time.Second) }

func newItem(a *answer, err error) (*Item, error) {
	if err != nil {
		return nil, err
	}
	seconds, _ := strconv.Atoi(a.header.TTL)
	return &Item{a.body, a.header.ContentType, a.etag(), time.Duration(seconds) * time.Second, a.header.SessionID}, nil
}
