package sso

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/api/auth"
)

// maxShownGroups limits the groups, or the claims, that Explain names.
const maxShownGroups = 20

// Person returns the name by which people know a person.
func Person(who auth.Identity) string {
	switch {
	case who.EmailVerified:
		return who.Email
	case who.Username != "":
		return who.Username
	}
	return who.Subject
}

// Explain says why a person matches none of the listed groups and addresses, so that an operator can correct the list.
func (c *Client) Explain(who auth.Identity, listed []string) string {
	groups := "Your groups are: " + strings.Join(who.Groups[:min(len(who.Groups), maxShownGroups)], ", ")
	if more := len(who.Groups) - maxShownGroups; more > 0 {
		groups += fmt.Sprintf(", and %d more", more)
	}
	groups += "." + misspelled(who.Groups, listed)
	switch {
	case who.TooManyGroups:
		groups = fmt.Sprintf("You are in so many groups that the provider does not name them. An operator can use roles instead, and set --%s-groups-claim to roles.", c.cfg.Flags)
	case !who.HasGroups:
		groups = c.withoutGroups(who)
	case len(who.Groups) == 0:
		groups = "You are in no group."
	case len(who.Groups) == 1:
		names := strings.FieldsFunc(who.Groups[0], func(r rune) bool { return strings.ContainsRune(" ,;", r) })
		if slices.ContainsFunc(names, func(name string) bool { return slices.Contains(listed, name) }) {
			groups += " The provider has sent this as the name of one group. If these are several groups, change its settings so that it sends a list."
		}
	}
	if who.Email != "" && !who.EmailVerified {
		groups += fmt.Sprintf(" Your address %s does not count, because the provider does not vouch for it.", who.Email)
	}
	return groups
}

// misspelled names the first group that the list spells differently: in its case, or without the slash
// with which Keycloak's paths begin.
func misspelled(groups, listed []string) string {
	for _, entry := range listed {
		for _, group := range groups {
			if strings.EqualFold(strings.TrimPrefix(group, "/"), strings.TrimPrefix(entry, "/")) {
				return fmt.Sprintf(" The settings have “%s” instead of “%s”: an operator must spell the group exactly as the provider does.", entry, group)
			}
		}
	}
	return ""
}

// withoutGroups explains why a person has no groups, so that an operator can correct the provider or the claim's name.
func (c *Client) withoutGroups(who auth.Identity) string {
	text := fmt.Sprintf("The provider has sent no names of groups in the claim %s.", c.cfg.GroupsClaim)
	if len(who.Claims) > 0 {
		slices.Sort(who.Claims)
		names := slices.Compact(who.Claims)
		text += fmt.Sprintf(" It has sent: %s. If one of these claims has your groups, an operator can set --%s-groups-claim to its name.",
			strings.Join(names[:min(len(names), maxShownGroups)], ", "), c.cfg.Flags)
	}
	for claim, mapper := range map[string]string{"realm_access.": "realm roles", "resource_access.": "client roles"} {
		if strings.HasPrefix(c.cfg.GroupsClaim, claim) {
			text += fmt.Sprintf(" Keycloak sends this claim only with the setting “Add to ID token” of the mapper “%s”, in the client scope “roles”.", mapper)
		}
	}
	return text
}
