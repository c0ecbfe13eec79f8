package request

import (
	"bytes"
	"encoding/json"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/session"
)

// namedTenant says what a route under /api/ does with a tenant in its query, or in the body of a DELETE.
type namedTenant uint8

const (
	// NamedRejected is the zero value, so that a new route can't ignore a tenant.
	NamedRejected namedTenant = iota
	// NamedInBody also rejects it, but the handler reads tenant_id from the JSON body.
	NamedInBody
	// NamedTenant means that the handler reads ?tenant_id=.
	NamedTenant
	// NamedPerson means that the handler reads ?tenant_id= and ?tenant_has_key=.
	NamedPerson
	// NamedIgnored is for calls in which no key selects anything, such as those about a token's own session.
	NamedIgnored
)

// honors reports whether the handler reads a parameter.
func (n namedTenant) honors(name string) bool {
	return (n == NamedTenant || n == NamedPerson) && sameLetters(name, "tenant_id") ||
		n == NamedPerson && sameLetters(name, "tenant_has_key")
}

// rejectIgnoredTenant rejects a request that names a tenant where the handler wouldn't read it. Otherwise, a key could read,
// change, or log out another tenant's user with the same ID. A user's own request passes: it can't hit anybody else, and
// a rejected logout would leave the user logged in.
func (c *Call) rejectIgnoredTenant() error {
	hasBody := c.Request.Method == http.MethodDelete && c.Request.ContentLength != 0
	if c.Request.URL.RawQuery == "" && !hasBody || c.Route.Named == NamedIgnored {
		return nil
	}
	if keySelects := c.Caller.KeyAlone() || c.Route.Needs == NeedsKey; !keySelects || !strings.HasPrefix(c.Route.Path, "/api/") {
		return nil
	}
	sent, err := c.parameters()
	if err != nil {
		return err
	}
	for _, p := range sent {
		if namesTenant(p.name) && !c.Route.Named.honors(p.name) {
			return c.errIgnoredTenant("the parameter " + Truncate(p.name))
		}
	}
	if hasBody {
		if body, _ := c.ReadAll(); bodyNamesTenant(body) { // an unreadable body must not prevent a logout
			return c.errIgnoredTenant("its body")
		}
	}
	return nil
}

func (c *Call) errIgnoredTenant(where string) error {
	remedy := "leave it out, and the call covers every tenant that the key reaches"
	switch {
	case c.Route.Named == NamedInBody:
		remedy = "send tenant_id in the JSON body"
	case c.Route.Named != NamedRejected:
		remedy = "send ?tenant_id="
	case c.Route.Tenant == TenantItems:
		remedy = "items have none, so leave it out, and name a namespace that only this tenant uses"
	}
	return session.ErrInvalidRequest.With("nothing was done, because this call takes no tenant in %s: %s", where, remedy)
}

func namesTenant(name string) bool { return strings.Contains(strings.ToLower(name), "tenant") }

// tenantField finds a tenant as a field's name in a body that isn't valid JSON, such as a form.
var tenantField = regexp.MustCompile(`(?i)tenant[\w%\]-]*["']?\s*[:=]`)

// bodyNamesTenant reports whether the name of a member, at any depth, names a tenant. Values don't count.
func bodyNamesTenant(body []byte) bool {
	var value any
	if json.Unmarshal(bytes.TrimPrefix(body, ByteOrderMark), &value) != nil {
		return tenantField.Match(body)
	}
	return hasTenantMember(value)
}

func hasTenantMember(value any) bool {
	switch value := value.(type) {
	case []any:
		return slices.ContainsFunc(value, hasTenantMember)
	case map[string]any:
		for name, member := range value {
			if namesTenant(name) || hasTenantMember(member) {
				return true
			}
		}
	}
	return false
}
