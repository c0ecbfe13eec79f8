package session

import (
	"slices"
	"strings"
)

// The methods in this file decide whether an erasure would have to guess. Their argument is the result of a dry run for
// everybody with the ID, which e.Among must have seen.

// Separate returns the tenants of the people whom a bare ID may mean, or nil if it means only one person.
func (e *EraseUser) Separate(found Erased) []string {
	if e.Person().IsOne() || !e.Among.MayBeSeveral() {
		return nil
	}
	people := SortedKeys(append(e.Among.Possible(e.wanted(found)), e.maybeKeyed(found)...))
	if len(people) < 2 {
		return nil
	}
	return slices.DeleteFunc(people, func(person string) bool { return person == "" })
}

// Check returns ErrChangeRefused if the erasure could delete what is somebody else's. A dry run may cover several people.
func (e *EraseUser) Check(found Erased) error {
	if !e.Among.MayBeSeveral() {
		return nil
	}
	if e.Key != nil {
		return e.checkForApp(found)
	}
	separate, maybeKeyed, silent := e.Separate(found), e.maybeKeyed(found), strings.Join(e.Among.Keys.Silent, ", ")
	doubtful, foreign := e.Person().Doubtful(e.wanted(found)), e.Person().Namespaces(Foreign, e.wanted(found))
	// An unknown tenant may be a typo. Its erasure deletes only the items in named namespaces. See also Misses.
	isUnknown := e.TenantID != "" && !e.Among.Keys.Has(e.TenantID) && !slices.Contains(found.Tenants, e.TenantID)
	switch {
	case len(separate) > 0 && e.DryRun:
		return nil
	case len(separate) > 0:
		return ErrChangeRefused.With("this ID may be several people, including one in the tenant %q: send tenant_id "+
			"(--tenant-id) or false as tenant_has_key (--no-tenant-key) to erase one of them, or all_tenants to erase all",
			separate[0])
	case e.Rest && len(maybeKeyed) > 0:
		return ErrChangeRefused.With("%s didn't respond, and its keys file may have a key for the tenant %q: try again "+
			"when it's back, or if that's the same person, first erase them with that tenant_id (--tenant-id)",
			silent, maybeKeyed[0])
	case len(e.Namespaces) > 0 && len(foreign) > 0 && isUnknown:
		return ErrChangeRefused.With("the tenant %q has no key, and no sessions or events of this ID, so the items in %s "+
			"are somebody else's: check the tenant's spelling", e.TenantID, foreign[0])
	case len(e.Namespaces) > 0 && len(foreign) > 0:
		return ErrChangeRefused.With("only other apps' keys have the namespace %s, so its items are somebody else's: "+
			"remove it from namespaces (--namespaces)", foreign[0])
	case len(e.Namespaces) > 0 || len(doubtful) == 0 || isUnknown:
		return nil
	}
	reason := "the keys don't tell"
	if silent != "" {
		reason = silent + " didn't respond, and without its keys file, " + reason
	}
	return ErrChangeRefused.With("%s whether the items in %s are this person's: name the person's namespaces in "+
		"namespaces (--namespaces), or none. Naming a namespace also deletes the items of anybody else with this ID there",
		reason, strings.Join(doubtful, ", "))
}

// Misses reports whether the ID has no sessions or events in the erasure's tenant, but has data that would stay.
func (e *EraseUser) Misses(found Erased) bool {
	if e.TenantID == "" || slices.Contains(found.Tenants, e.TenantID) {
		return false
	}
	isLeft := func(namespace string) bool { return !e.Covers(namespace) }
	return found.Sessions+found.Events > 0 || slices.ContainsFunc(found.Loose, isLeft)
}

// checkForApp is Check for a service key, which can't settle a doubt. Its errors name nothing, because the
// doubt is about another app.
func (e *EraseUser) checkForApp(found Erased) error {
	wanted := e.wanted(found)
	switch {
	case len(e.Person().Namespaces(InDoubt, wanted)) > 0:
		return ErrChangeRefused.With("nothing was erased, because the keys don't tell whether this ID's items " +
			"are your user's: delete the user's items by their owner, but only in namespaces that no other app uses, " +
			"and repeat the call. If it fails again, ask an operator to run `holdfast sessions erase-user`")
	case len(e.Person().Doubtful(wanted)) > 0, e.Rest && len(e.maybeKeyed(found)) > 0:
		return ErrChangeRefused.With("nothing was erased, because a node didn't respond: retry when it's back")
	}
	return nil
}

// reaches reports whether a namespace is one of the erasing key's. A plain key leaves out those of the
// tenants' valid keys.
func (e *EraseUser) reaches(namespace string) bool {
	switch keys := e.Among.Keys; {
	case e.Key == nil:
		return true
	case e.Key.Plain:
		return !slices.Contains(keys.OfTenants, namespace)
	}
	return slices.Contains(e.Key.Namespaces, namespace)
}

// wanted returns the namespaces with loose items that the request doesn't exclude.
func (e *EraseUser) wanted(found Erased) []string {
	return slices.DeleteFunc(slices.Clone(found.Loose), func(name string) bool {
		return !e.reaches(name) || len(e.Namespaces) > 0 && !slices.Contains(e.Namespaces, name)
	})
}

// maybeKeyed returns the ID's tenants whose keys may be in the file of a silent member.
func (e *EraseUser) maybeKeyed(found Erased) []string {
	if len(e.Among.Keys.Silent) == 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(found.Tenants), e.Among.isKeyed)
}
