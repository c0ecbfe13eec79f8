package twin

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"

	holdfast "github.com/holdfastdb/holdfast/client"
)

// This file has the rules for who may write which top-level keys of a session's data. "own" is the caller's session, or nil.

func (c Config) protects(key string) bool {
	return slices.ContainsFunc(c.ProtectedKeys, func(entry string) bool {
		prefix, isPattern := strings.CutSuffix(entry, "*")
		return key == entry || isPattern && strings.HasPrefix(key, prefix)
	})
}

// writable returns the writable fields that the session was created with. It returns nil if there is no such list, or no session.
func (s *session) writable() []string {
	if s == nil {
		return nil
	}
	return s.WritableKeys
}

// checkPatch returns an error unless the caller may write a patch. Config.WritableKeys never binds a service.
func (c *call) checkPatch(own *session, patch map[string]any, list []string) error {
	if general := c.twin.config.WritableKeys; list == nil && c.forUser && !slices.Contains(general, "*") {
		list = append([]string{}, general...)
	}
	return c.checkKeys(own, slices.Collect(maps.Keys(patch)), list)
}

// checkStart returns an error unless the caller may write a new session's data and carried keys, both there and in its own
// session.
func (c *call) checkStart(own *session, want *newSession) error {
	if slices.ContainsFunc(want.Carry, c.twin.config.protects) {
		return refuse(http.StatusForbidden, holdfast.CodeProtectedKey, "a login can't carry a protected field")
	}
	return cmp.Or(
		c.checkKeys(own, want.Carry, want.WritableKeys),
		c.checkKeys(own, slices.AppendSeq(slices.Clone(want.Carry), maps.Keys(want.Data)), own.writable()),
		c.checkPatch(own, want.Data, want.WritableKeys),
	)
}

func (c *call) checkKeys(own *session, keys, list []string) error {
	for _, key := range keys {
		if (list == nil || slices.Contains(list, key)) && !c.twin.config.protects(key) {
			continue
		}
		if !c.forUser {
			return c.refuseImpersonator(own)
		}
		return refuse(http.StatusForbidden, holdfast.CodeProtectedKey, "only a service key may change the field %q: users may "+
			"change only unprotected fields in the session's WritableKeys or, if it has none, in twin.Config.WritableKeys", key)
	}
	return nil
}
