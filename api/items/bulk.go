package items

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"math"
	"net/http"
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/session"
)

// MaxBodyBytes and MaxItems limit the body and the number of items of a call that puts several items.
const (
	MaxBodyBytes = 1 << 20
	MaxItems     = 512
)

// PutMany serves POST /api/items/:namespace/: several items in one call, for imports. This avoids one HTTP request
// for each item. Each item is still a separate write, but the leader can append many writes to the log together.
func (s *Server) PutMany(c *request.Call) error {
	_, name, err := itemRequest(c)
	if err != nil {
		return err
	}
	shared := session.WriteItem{Actor: c.Actor(), Name: name}
	var versions []uint64
	if shared.If, versions, err = itemCondition(c); err != nil {
		return err
	}
	if versions[0] != 0 {
		return session.ErrInvalidRequest.With("the header If-Match must be * in a call for several items, because each has its own version")
	}
	body, err := c.ReadBody(false)
	if err != nil {
		return err
	}
	puts, err := parseItems(body, shared)
	if err != nil {
		return err
	}
	id, err := c.Idempotency(body)
	if err != nil {
		return err
	}
	for i := range puts {
		puts[i].Idempotency = itemIdempotency(id, i)
	}
	results, err := s.Store.PutItems(c.Ctx, puts)
	if err != nil {
		return err
	}
	return respondToPuts(c, results)
}

// itemIdempotency returns the hashes by which a repetition of the i-th item of a call is recognised. Each item needs
// its own hashes, because it is a separate write. The result is nil if the call has no Idempotency-Key.
func itemIdempotency(id *session.Idempotency, i int) *session.Idempotency {
	if id == nil {
		return nil
	}
	own := *id
	scope := sha256.New()
	request.HashParts(scope, string(id.Scope[:]), strconv.Itoa(i))
	scope.Sum(own.Scope[:0])
	return &own
}

// respondToPuts responds with a result for each item: it was written, or its condition did not hold. Any other error fails the
// whole call, which the client may repeat.
func respondToPuts(c *request.Call, results []session.PutResult) error {
	var failed error
	written := false
	body := []byte(`{"results":[`)
	for i, r := range results {
		status := http.StatusOK
		switch code := session.CodeOf(r.Err); {
		case r.Err == nil && r.View.New:
			status = http.StatusCreated
		case code == session.CodeVersionConflict:
			status = http.StatusPreconditionFailed
		case code == session.CodeInternal:
			return r.Err // fail logs it
		case code == session.CodeIdempotencyConflict:
			return session.ErrIdempotencyConflict.With("the Idempotency-Key was used for other items; some of these items may have been written")
		case r.Err != nil:
			failed = cmp.Or(failed, r.Err)
			written = written || code == session.CodeOutcomeUnknown
			continue
		}
		if i > 0 {
			body = append(body, ',')
		}
		body = request.AppendInt(append(body, `{"status":`...), int64(status))
		at := session.IndexOf(r.Err)
		if r.Err == nil {
			written, at = true, r.View.Index
			body = append(strconv.AppendUint(append(body, `,"etag":"\"`...), r.View.Item.Version, 10), `\""`...)
		}
		body = append(body, '}')
		if at.Index > c.Index.Index {
			c.Index = at
		}
	}
	if failed != nil && written {
		return session.ErrOutcomeUnknown.With("only some of the items were written: send all of them again")
	}
	if failed != nil {
		return failed
	}
	c.ReportWrite(c.Index)
	return c.Respond(http.StatusOK, append(body, "]}\n"...))
}

// parseItems parses {"items":[…]}. If one item is invalid, none is written.
func parseItems(body []byte, shared session.WriteItem) ([]session.PutItem, error) {
	var items []json.RawMessage
	err := request.ReadObject(body, request.Members{"items": &items})
	switch {
	case err != nil:
		return nil, err
	case len(items) == 0:
		return nil, session.ErrInvalidRequest.With("the field \"items\" must hold at least one item")
	case len(items) > MaxItems:
		return nil, session.ErrPayloadTooLarge.With("one call can put at most %d items", MaxItems)
	}
	keys := make(map[string]bool)
	puts := make([]session.PutItem, len(items))
	for i, item := range items {
		put := &puts[i]
		put.WriteItem = shared
		err := parseItem(item, put)
		if err == nil && keys[put.Name.Key] {
			err = session.ErrInvalidRequest.With("an earlier item has the same key")
		}
		if known, ok := errors.AsType[*session.Error](err); ok {
			err = known.With("item %d of the call: %s", i+1, known.Detail)
		}
		if err != nil {
			return nil, err
		}
		keys[put.Name.Key] = true
	}
	return puts, nil
}

// parseItem parses {"key":"…","value":"<base64>","ttl":60}, with the optional members owner and content_type.
func parseItem(raw json.RawMessage, put *session.PutItem) error {
	if raw[0] != '{' {
		return session.ErrInvalidRequest.With("it must be an object")
	}
	var seconds int64
	err := request.ReadObject(raw, request.Members{
		"key": &put.Name.Key, "value": &put.Value, "ttl": &seconds, "owner": &put.Owner, "content_type": &put.ContentType,
	})
	put.TTL = time.Duration(max(0, min(seconds, math.MaxInt32))) * time.Second
	put.Owner = StoredOwner(put.Owner)
	if err == nil {
		err = session.ValidItemName(put.Name)
	}
	if err == nil {
		_, err = session.NewItem(put.Content, 0)
	}
	return err
}
