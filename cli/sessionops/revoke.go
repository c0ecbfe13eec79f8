package sessionops

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/session"
)

var (
	// errNoNode means that no node has confirmed that it has ended a session.
	errNoNode = errors.New("no node has confirmed the end of the session")
	// errNotTried is the error for the rest of a list that has stopped.
	errNotTried = errors.New("not tried, because the command stopped early: it's safe to run it again")
)

// Revoke ends sessions and prints how many. It stops when no node can end sessions. Its error names the sessions that have
// not been ended.
func Revoke(ctx context.Context, r *remote.Remote, c output.Console, given *GivenIDs) error {
	ids := make([]string, len(given.IDs))
	for i, id := range given.IDs {
		ids[i] = id.String()
	}
	faults := slices.Repeat([]error{errNotTried}, len(ids))
	_, _ = forEach(ctx, r, c, "revoke", len(ids), func(ctx context.Context, r *remote.Remote, _ output.Console, i int) error {
		faults[i] = revokeOne(ctx, r, given.IDs[i])
		if errors.Is(faults[i], errNoNode) {
			return faults[i]
		}
		return nil
	})

	result := struct {
		Revoked []string          `json:"revoked"`
		Failed  map[string]string `json:"failed,omitempty"`
	}{Revoked: []string{}, Failed: map[string]string{}}
	for _, line := range given.Others {
		result.Failed[output.Printable(line)] = errNoID.Error()
	}
	for i, id := range ids {
		if faults[i] == nil {
			result.Revoked = append(result.Revoked, id)
		} else {
			result.Failed[id] = faults[i].Error()
		}
	}
	if r.Output == output.JSON {
		if err := output.WriteJSON(c.Out, result); err != nil {
			return err
		}
	} else {
		fmt.Fprintf(c.Out, "revoked %d session(s)\n", len(result.Revoked))
	}
	if len(result.Failed) == 0 {
		return nil
	}
	return output.OneLine(append(groupByFault(ids, faults), given.fault()))
}

// groupByFault returns one error for all ids that have the same fault. It names the first of them.
func groupByFault(ids []string, faults []error) (groups []error) {
	const named = workers // all that were in progress when a list stopped
	var texts []string
	having := make(map[string][]string) // ids by the text of their fault
	for i, err := range faults {
		if err == nil {
			continue
		}
		text := err.Error()
		if having[text] == nil {
			texts = append(texts, text)
		}
		having[text] = append(having[text], ids[i])
	}
	for _, text := range texts {
		names := having[text]
		if more := len(names) - named; more > 0 {
			names = append(names[:named], fmt.Sprintf("and %d more", more))
		}
		if len(names) > 1 || !strings.HasPrefix(text, names[0]+" ") {
			text = strings.Join(names, ", ") + ": " + text
		}
		groups = append(groups, errors.New(text))
	}
	return groups
}

// revokeOne ends one session. If the outcome on one node is unknown and the next node does not find the session, the first
// attempt has ended it.
func revokeOne(ctx context.Context, r *remote.Remote, id session.ID) error {
	resumed, err := r.Write(ctx, http.MethodDelete, pathOf(id), nil, nil)
	rejected, responded := errors.AsType[*remote.Rejection](err)
	switch {
	case err == nil, remote.IsNotFound(err) && resumed:
		return nil
	case responded && rejected.Status != http.StatusServiceUnavailable, ctx.Err() != nil:
		return err
	}
	return fmt.Errorf("%w: %w", errNoNode, err)
}
