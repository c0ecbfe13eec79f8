package twin

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
)

type itemName struct{ namespace, key string }

type item struct {
	value   []byte
	media   string
	owner   string
	version uint64
	expires time.Time
	session *session // nil unless the item is linked
}

func etag(version uint64) string { return `"` + strconv.FormatUint(version, 10) + `"` }

// item returns the live item with this name, or nil.
func (t *Twin) item(name itemName) *item {
	found := t.items[name]
	if found != nil && t.log.now().Before(found.expires) && (found.session == nil || slices.Contains(t.sessions.all, found.session)) {
		return found
	}
	return nil
}

// itemRoutes has the handlers for the API calls about items. docs/openapi.yaml describes these calls.
var itemRoutes = map[string]handler{
	"GET /api/items/{namespace}/{$}":                  (*call).listItems,
	"POST /api/items/{namespace}/{$}":                 (*call).putItems,
	"DELETE /api/items/{namespace}/{$}":               (*call).deleteOwned,
	"GET /api/items/{namespace}/{key}/{$}":            withItem((*call).getItem),
	"PUT /api/items/{namespace}/{key}/{$}":            withItem((*call).putItem),
	"DELETE /api/items/{namespace}/{key}/{$}":         withItem((*call).deleteItem),
	"POST /api/items/{namespace}/{key}/touch/{$}":     withItem((*call).touchItem),
	"POST /api/items/{namespace}/{key}/take/{$}":      withItem((*call).takeItem),
	"POST /api/items/{namespace}/{key}/increment/{$}": withItem((*call).incrementItem),
}

// withItem returns a handler for calls about one item. It checks the service key, If-Match and If-None-Match. Then it
// calls the given function with the item, or with nil if there is none.
func withItem(handle func(*call, itemName, *item) (reply, error)) handler {
	return func(c *call) (reply, error) {
		if err := c.needService(); err != nil {
			return reply{}, err
		}
		if _, err := c.ttl(); err != nil && c.Header.Get("Holdfast-TTL") != "" {
			return reply{}, err
		}
		name := itemName{c.PathValue("namespace"), c.PathValue("key")}
		found := c.twin.item(name)
		if !c.allows(found) {
			return reply{}, conflict()
		}
		return handle(c, name, found)
	}
}

// allows reports whether If-Match and If-None-Match allow a call about an item. The caller passes nil if the item does
// not exist.
func (c *call) allows(found *item) bool {
	if found == nil {
		return c.Header.Get("If-Match") == ""
	}
	return c.Header.Get("If-None-Match") == "" && c.matches(etag(found.version))
}

// matches reports whether If-Match is missing, is "*" or lists one of these ETags.
func (c *call) matches(etags ...string) bool {
	match := c.Header.Get("If-Match")
	return match == "" || match == "*" || slices.ContainsFunc(strings.Split(match, ","), func(tag string) bool {
		return slices.Contains(etags, strings.TrimSpace(tag))
	})
}

func (c *call) ttl() (time.Duration, error) {
	seconds, err := strconv.Atoi(c.Header.Get("Holdfast-TTL"))
	if err != nil || seconds < 1 {
		return 0, invalid("the header Holdfast-TTL must give the item's time to live in seconds")
	}
	return time.Duration(seconds) * time.Second, nil
}

// owner returns the owner from the query, or else from the header. Spaces around a header's value are not part of the
// value.
func (c *call) owner() string {
	if query := c.URL.Query(); query.Has("owner") {
		return query.Get("owner")
	}
	return strings.Trim(c.Header.Get("Holdfast-Owner"), " \t")
}

func (c *call) secondsLeft(i *item) int { return int(i.expires.Sub(c.twin.log.now()) / time.Second) }

func (c *call) itemHeader(i *item) map[string]string {
	header := map[string]string{"ETag": etag(i.version), "Holdfast-TTL": strconv.Itoa(c.secondsLeft(i))}
	if i.session != nil {
		header["Holdfast-Session-Id"] = i.session.ID
	}
	return header
}

func (c *call) getItem(_ itemName, found *item) (reply, error) {
	if found == nil {
		return reply{}, notFound()
	}
	if found.session != nil && c.Header.Get("Holdfast-Touch") == "yes" {
		c.followItem(found)
	}
	header := c.itemHeader(found)
	header["Content-Type"] = found.media
	return reply{header: header, body: found.value}, nil
}

// maxItemBytes limits the value of an item.
const maxItemBytes = 512 << 10

func checkValue(value []byte) error {
	if len(value) <= maxItemBytes {
		return nil
	}
	return refuse(http.StatusRequestEntityTooLarge, holdfast.CodePayloadTooLarge, "the item has %d bytes, but the limit is %d", len(value), maxItemBytes)
}

func (c *call) putItem(name itemName, before *item) (reply, error) {
	ttl, err := c.ttl()
	if err != nil {
		return reply{}, err
	}
	if err := checkValue(c.body); err != nil {
		return reply{}, err
	}
	made := &item{value: c.body, media: c.Header.Get("Content-Type"), owner: c.owner()}
	if c.itemLogin().Get("replaces") != "" {
		return c.move(name, before, made, ttl)
	}
	return reply{status: c.keep(name, before, made, ttl), header: c.itemHeader(made), body: []byte{}}, nil
}

// keep stores an item and returns the status: 201 if there was none before, else 200.
func (c *call) keep(name itemName, before, made *item, ttl time.Duration) int {
	c.twin.log.write()
	made.version, made.expires = c.twin.log.index, c.twin.log.now().Add(ttl)
	made.media = cmp.Or(made.media, "application/octet-stream")
	c.twin.items[name] = made
	c.link(name, before, made)
	if before == nil {
		return http.StatusCreated
	}
	return http.StatusOK
}

func (c *call) putItems() (reply, error) {
	if err := c.needService(); err != nil {
		return reply{}, err
	}
	var wanted struct {
		Items []struct {
			Key, Owner  string
			Value       []byte
			TTL         int
			ContentType string `json:"content_type"`
		}
	}
	if err := c.read(&wanted); err != nil {
		return reply{}, err
	}
	used := map[string]bool{"": true}
	for i, one := range wanted.Items {
		if used[one.Key] || one.TTL < 1 {
			return reply{}, invalid("item %d of the call must have a key of its own and a ttl of at least one second", i+1)
		}
		used[one.Key] = true
		if err := checkValue(one.Value); err != nil {
			return reply{}, err
		}
	}
	results := []map[string]any{}
	for _, one := range wanted.Items {
		name := itemName{c.PathValue("namespace"), one.Key}
		found := c.twin.item(name)
		if !c.allows(found) {
			results = append(results, map[string]any{"status": http.StatusPreconditionFailed})
			continue
		}
		made := &item{value: one.Value, media: one.ContentType, owner: one.Owner}
		status := c.keep(name, found, made, time.Duration(one.TTL)*time.Second)
		results = append(results, map[string]any{"status": status, "etag": etag(made.version)})
	}
	return reply{body: map[string]any{"results": results}}, nil
}

func (c *call) deleteItem(name itemName, _ *item) (reply, error) {
	c.twin.log.write()
	c.removeItem(name, "logout")
	return reply{status: http.StatusNoContent}, nil
}

func (c *call) touchItem(_ itemName, found *item) (reply, error) {
	if found == nil {
		return reply{}, notFound()
	}
	ttl, err := c.ttl()
	if err != nil {
		return reply{}, err
	}
	c.twin.log.write()
	found.expires = c.twin.log.now().Add(ttl)
	c.followItem(found)
	return reply{status: http.StatusNoContent, header: c.itemHeader(found)}, nil
}

func (c *call) takeItem(name itemName, found *item) (reply, error) {
	if found == nil {
		return reply{}, notFound()
	}
	c.twin.log.write()
	c.removeItem(name, "logout")
	return reply{header: map[string]string{"Content-Type": found.media}, body: found.value}, nil
}

func (c *call) incrementItem(name itemName, found *item) (reply, error) {
	ttl, err := c.ttl()
	if err != nil {
		return reply{}, err
	}
	want := struct{ By int64 }{1}
	if err := c.read(&want); err != nil {
		return reply{}, err
	}
	sum := &item{media: "application/json", owner: c.owner(), expires: c.twin.log.now().Add(ttl)}
	if found != nil {
		*sum = *found
		count, err := strconv.ParseInt(string(found.value), 10, 64)
		if err != nil {
			return reply{}, invalid("the item's value is not an integer")
		}
		want.By += count
	}
	c.twin.log.write()
	sum.value, sum.version = strconv.AppendInt(nil, want.By, 10), c.twin.log.index
	c.twin.items[name] = sum
	return reply{header: c.itemHeader(sum), body: map[string]int64{"value": want.By}}, nil
}

// keys returns the sorted keys of the items in the call's namespace. If owner is not empty, it returns only the keys of
// this owner's items.
func (c *call) keys(owner string) []string {
	keys := []string{}
	for name := range c.twin.items {
		if found := c.twin.item(name); found != nil && name.namespace == c.PathValue("namespace") && (owner == "" || owner == found.owner) {
			keys = append(keys, name.key)
		}
	}
	slices.Sort(keys)
	return keys
}

func (c *call) listItems() (reply, error) {
	if err := c.needService(); err != nil {
		return reply{}, err
	}
	limit, err := c.limit(50, 200)
	if err != nil {
		return reply{}, err
	}
	part, next := page(c, c.keys(c.FormValue("owner")), limit, func(key string) string { return key })
	body := map[string]any{"keys": part}
	if c.FormValue("values") == "true" {
		values := make([]map[string]any, len(part))
		for i, key := range part {
			found := c.twin.item(itemName{c.PathValue("namespace"), key})
			values[i] = map[string]any{"value": found.value, "content_type": found.media, "etag": etag(found.version), "ttl": c.secondsLeft(found)}
			if found.session != nil {
				values[i]["session_id"] = found.session.ID
			}
		}
		body["values"] = values
	}
	if next != "" {
		body["next"] = next
	}
	return reply{body: body}, nil
}

func (c *call) deleteOwned() (reply, error) {
	if err := c.needService(); err != nil {
		return reply{}, err
	}
	owner, all := c.FormValue("owner"), c.FormValue("all") == "true"
	if all == (owner != "") {
		return reply{}, invalid("nothing was deleted: send either the parameter owner or all=true")
	}
	c.twin.log.write()
	keys, reason := c.keys(owner), "everywhere"
	if all {
		reason = "revoke_all"
	}
	for _, key := range keys {
		c.removeItem(itemName{c.PathValue("namespace"), key}, reason)
	}
	if all {
		return reply{body: map[string]any{"index": c.twin.log.index}}, nil
	}
	return reply{body: map[string]any{"deleted": len(keys), "index": c.twin.log.index}}, nil
}
