package session

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

// TestPeopleModel in cmd/holdfast covers the rest of the rule. It has only one node, so no member is ever silent there.
func TestEraseUserCheck_SilentMember(t *testing.T) {
	var (
		inClub    = Erased{WithoutTenant: true, Tenants: []string{"club"}} // no known key has this tenant
		inAcme    = Erased{Tenants: []string{"acme"}}
		inBoth    = Erased{Tenants: []string{"acme", "club"}}
		withItems = Erased{Tenants: []string{"acme"}, Loose: []string{"shop"}}
		inDoubt   = Erased{Tenants: []string{"acme"}, Loose: []string{"old"}}
		acme      = EraseUser{TenantID: "acme"}
	)
	for name, c := range map[string]struct {
		erase           EraseUser
		found           Erased
		noKeys          bool
		silent, healthy string // how the refusal begins, if there is one
	}{
		"bare ID, tenant without a known key": {found: inClub, silent: "this ID may be several people"},
		"bare ID, no tenant keys at all":      {found: inClub, noKeys: true},
		"rest, tenant without a known key": {
			erase: EraseUser{Rest: true}, found: inClub, silent: `n2 didn't respond, and its keys file may have a key for`,
		},
		"rest, tenant with a key":          {erase: EraseUser{Rest: true}, found: inAcme},
		"tenant, beside one without a key": {erase: acme, found: inBoth},
		"own items":                        {erase: acme, found: withItems, silent: "n2 didn't respond, and without"},
		"own items, named":                 {erase: EraseUser{TenantID: "acme", Namespaces: []string{"shop"}}, found: withItems},
		"doubtful items": {
			erase: acme, found: inDoubt, silent: "n2 didn't respond, and without", healthy: "the keys don't tell",
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, silent := range [][]string{nil, {"n2"}} {
				e, want := c.erase, c.healthy
				if silent != nil {
					want = c.silent
				}
				e.Among.Keys = KeyLimits{Namespaces: map[string][]string{}, Silent: silent}
				if !c.noKeys {
					e.Among.Keys.Add("acme", []string{"shop"}, true)
				}
				e.Among.SeeErasure(c.found)

				var got string
				if refusal, ok := errors.AsType[*Error](e.Check(c.found)); ok {
					got = refusal.Detail
				}
				if !strings.HasPrefix(got, want) || want == "" && got != "" {
					t.Errorf("silent members %v: got the refusal %q, want %q", silent, got, want)
				}
				var separate []string
				if strings.Contains(want, "several people") {
					separate = []string{"club"}
				}
				if got := e.Separate(c.found); !slices.Equal(got, separate) {
					t.Errorf("silent members %v: got the separate tenants %v, want %v", silent, got, separate)
				}
			}
		})
	}
}
