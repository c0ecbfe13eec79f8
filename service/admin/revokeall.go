package admin

import (
	"context"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/service"
	"github.com/holdfastdb/holdfast/session"
)

const (
	// massCountTimeout limits how long RevokeAll counts before it ends the sessions, and previewTimeout how long a dry run counts.
	massCountTimeout = 200 * time.Millisecond
	previewTimeout   = 3 * time.Second
	// loginCheckTimeout limits how long RevokeAll looks for unlinked logins.
	loginCheckTimeout = 3 * time.Second
)

// RevokeAll ends the selected sessions of all users with one command, however many there are. The caller must have checked that an
// operator asks for it.
func (s *Admin) RevokeAll(ctx context.Context, c session.RevokeAll) (session.RevokedAll, error) {
	if err := c.Validate(); err != nil {
		return session.RevokedAll{}, err
	}
	table, err := s.core.Read(ctx, session.Consistency{Strong: true})
	if err != nil {
		return session.RevokedAll{}, err
	}
	names, err := namespaces(table, []byte{format.PrefixItem}, 2*session.MaxNamespaces)
	if err != nil {
		return session.RevokedAll{}, err
	}
	result, err := previewRevokeAll(ctx, table, &c, names)
	if err != nil {
		return result, err
	}
	if c.DryRun {
		return withoutLinkedLogins(ctx, table, result, names), nil
	}
	body := format.RevokeAllBody{Selection: c.Selection, Empty: c.Empty, Final: s.cfg.Items.DeletesFinally(), Counted: uint64(result.Count)}
	p, err := s.core.Propose(ctx, format.Envelope{Type: format.CmdRevokeAll, Idem: c.Idempotency}, &body)
	if err != nil {
		return session.RevokedAll{}, err
	}
	result.Count = int(p.Count) // that of the first attempt, if this is a retry
	s.cfg.Items.NoteEmptied(p.Index)
	result.Index = s.core.IndexAt(p.Index)
	return withoutLinkedLogins(ctx, table, result, names), nil // only now, so that it can't delay the logout
}

func previewRevokeAll(ctx context.Context, table service.Table, c *session.RevokeAll, names []string) (result session.RevokedAll, err error) {
	for _, name := range names {
		asked, emptied, untouched := c.Empty.Items, &result.Emptied.Items, &result.Untouched.Items
		name, isValue := strings.CutPrefix(name, format.ValueNamespacePrefix)
		if isValue {
			asked, emptied, untouched = c.Empty.Redis, &result.Emptied.Redis, &result.Untouched.Redis
		}
		if slices.Contains(asked, name) {
			*emptied = append(*emptied, name)
		} else {
			*untouched = append(*untouched, name)
		}
	}
	limit := massCountTimeout
	if c.DryRun {
		limit = previewTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	result.Index = table.Index()
	result.Count, err = countSelected(ctx, table, c.Selection)
	if result.Exact = err == nil; ctx.Err() != nil {
		return result, nil // a logout must not fail for lack of a number
	}
	return result, err
}

// withoutLinkedLogins removes from result.Untouched the namespaces whose logins all end with a session. One that it can't read
// to the end stays, and is also Unchecked. "all" has every namespace of the cluster.
func withoutLinkedLogins(ctx context.Context, table service.Table, result session.RevokedAll, all []string) session.RevokedAll {
	limit := loginCheckTimeout
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline)*3/4) // leaves time for the response
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	result.Untouched.Items = slices.DeleteFunc(result.Untouched.Items, func(namespace string) bool {
		if isBookkeeping(namespace, all) {
			return true
		}
		unlinked, err := hasUnlinkedItem(ctx, table, namespace)
		if err != nil && ctx.Err() != nil {
			result.Unchecked = append(result.Unchecked, namespace)
		}
		return err == nil && !unlinked
	})
	return result
}

// isBookkeeping reports whether Holdfast's clients use a namespace for notes about logins that are stored elsewhere.
func isBookkeeping(namespace string, all []string) bool {
	suffix := path.Ext(namespace)
	besideStore := slices.Contains(all, strings.TrimSuffix(namespace, suffix))
	return suffix == ".sign-ins" || besideStore && (suffix == ".sid" || suffix == ".auth" || suffix == ".events")
}

// hasUnlinkedItem reports whether a namespace has a live item that isn't linked. An item without an owner may be a guest's, but
// also a login from before the store named its users. Even after ctx has ended, it reads enough for a small namespace.
func hasUnlinkedItem(ctx context.Context, table service.Table, namespace string) (unlinked bool, err error) {
	prefix := format.ItemKey(format.ItemName(namespace, ""))
	_, err = table.Walk(ctx, prefix, format.PrefixEnd(prefix), func(v *fsm.View, _, value []byte) (bool, error) {
		item, there, err := v.Seen.Item(namespace, value) // unlike DecodeItem, this doesn't look up each linked session
		unlinked = there && item.LiveAt(table.Now) && item.Session.IsZero()
		return !unlinked, err
	})
	return unlinked, err
}

// countSelected counts the live sessions in a selection. With an error, it returns how many it has counted so far.
func countSelected(ctx context.Context, table service.Table, of session.Selection) (n int, err error) {
	if of == (session.Selection{}) && table.LastLogout() == 0 {
		stats, err := table.Stats()
		if backlog, _ := table.Backlog(table.Now); backlog.Due == 0 || stats.Sessions > manySessions {
			return int(stats.Sessions), err
		}
	}
	prefix := (&format.Scope{Mass: true, Selection: of}).Index()
	_, err = table.Walk(ctx, prefix, format.PrefixEnd(prefix), func(v *fsm.View, key, value []byte) (_ bool, err error) {
		var rec format.SessionRecord
		var there bool
		if of.TenantID == "" {
			rec, there, err = v.Seen.Session(format.TailID(key), value)
		} else {
			rec, there, err = v.Session(format.TailComplement(key))
		}
		if there && rec.LiveAt(table.Now) && of.Covers(&rec.Session) {
			n++
		}
		return err == nil, err
	})
	return n, err
}

// manySessions is the number of sessions above which a count may include those that have expired since the last sweep.
const manySessions = 10_000

// namespaces returns the namespaces in the names of items that follow the prefix in keys, at most "limit" of them.
func namespaces(table service.Table, prefix []byte, limit int) (names []string, err error) {
	for from, found := prefix, true; found && len(names) < limit && err == nil; {
		found = false
		err = table.View(func(v *fsm.View) error {
			return v.Scan(from, format.PrefixEnd(prefix), func(key, _ []byte) bool {
				var name session.ItemName
				if name, found = format.ParseItemName(key[len(prefix)-1:]); found {
					names = append(names, name.Namespace)
					from = format.PrefixEnd(slices.Concat(prefix, []byte(format.ItemName(name.Namespace, ""))))
				}
				return false
			})
		})
	}
	slices.Sort(names)
	return names, err
}
