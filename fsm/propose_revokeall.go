package fsm

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/fsm/machine"
	"github.com/holdfastdb/holdfast/session"
)

const (
	// massCountTimeout limits how long RevokeAll counts before it ends the sessions, and previewTimeout how long a dry run counts.
	massCountTimeout = 200 * time.Millisecond
	previewTimeout   = 3 * time.Second
)

// RevokeAll ends the selected sessions of all users with one command, however many there are. The caller must have checked that an
// operator asks for it.
func (s *Sessions) RevokeAll(ctx context.Context, c session.RevokeAll) (session.RevokedAll, error) {
	if err := c.Validate(); err != nil {
		return session.RevokedAll{}, err
	}
	if err := s.requireCommand(ctx, format.CmdRevokeAll); err != nil {
		return session.RevokedAll{}, err
	}
	now, err := s.waitReadable(ctx, session.Consistency{Strong: true})
	if err != nil {
		return session.RevokedAll{}, err
	}
	result, err := s.previewRevokeAll(ctx, &c, now)
	if err != nil || c.DryRun {
		return result, err
	}
	body, counts := format.RevokeAllBody{Selection: c.Selection, Empty: c.Empty}, s.version(format.CmdRevokeAll) > 1
	if counts {
		body.Final, body.Counted = s.cfg.FinalKey != nil, uint64(result.Count)
	}
	p, err := s.propose(ctx, format.Envelope{Type: format.CmdRevokeAll, Idem: c.Idempotency}, &body)
	if err != nil {
		return session.RevokedAll{}, err
	}
	if counts {
		result.Count = int(p.Count) // that of the first attempt, if this is a retry
	}
	s.written.flush(p.Index)
	result.Index = s.machine.IndexAt(p.Index)
	return result, nil
}

func (s *Sessions) previewRevokeAll(ctx context.Context, c *session.RevokeAll, now session.Time) (result session.RevokedAll, err error) {
	names, err := s.namespaces([]byte{format.PrefixItem}, 2*session.MaxNamespaces)
	if err != nil {
		return result, err
	}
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
	result.Index = s.machine.Index()
	result.Count, err = s.countSelected(ctx, c.Selection, now)
	if result.Exact = err == nil; ctx.Err() != nil {
		return result, nil // a logout must not fail for lack of a number
	}
	return result, err
}

// countSelected counts the live sessions in a selection. With an error, it returns how many it has counted so far.
func (s *Sessions) countSelected(ctx context.Context, of session.Selection, now session.Time) (n int, err error) {
	if of == (session.Selection{}) && s.machine.LastLogout() == 0 {
		stats, err := s.machine.Stats()
		if backlog, _ := s.machine.Backlog(now); backlog.Due == 0 || stats.Sessions > manySessions {
			return int(stats.Sessions), err
		}
	}
	prefix := (&format.Scope{Mass: true, Selection: of}).Index()
	_, err = s.walk(ctx, prefix, format.PrefixEnd(prefix), func(v *machine.View, key, value []byte) (_ bool, err error) {
		var rec format.SessionRecord
		var there bool
		if of.TenantID == "" {
			rec, there, err = v.Seen.Session(format.TailID(key), value)
		} else {
			rec, there, err = v.Session(format.TailComplement(key))
		}
		if there && rec.LiveAt(now) && of.Covers(&rec.Session) {
			n++
		}
		return err == nil, err
	})
	return n, err
}

// manySessions is the number of sessions above which a count may include those that have expired since the last sweep.
const manySessions = 10_000

// namespaces returns the namespaces in the names of items that follow the prefix in keys, at most "limit" of them.
func (s *Sessions) namespaces(prefix []byte, limit int) (names []string, err error) {
	for from, found := prefix, true; found && len(names) < limit && err == nil; {
		found = false
		err = s.machine.View(func(v *machine.View) error {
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
