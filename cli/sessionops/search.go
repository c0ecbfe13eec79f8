package sessionops

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/session"
)

// sessionPage is a page of a list or a search.
type sessionPage struct {
	Sessions      []json.RawMessage `json:"sessions"`
	Next          string            `json:"next"`
	Total         int               `json:"total"` // 0 for a tenant or a search
	SearchedTo    time.Time         `json:"searched_to"`
	SearchedShare *float64          `json:"searched_share"` // nil unless it is a search
	ownedItems
}

// searchAddresses returns the sessions that have one of the addresses, and the name unless it's empty.
func searchAddresses(ctx context.Context, r *remote.Remote, c output.Console, addresses []string, name string) ([]sessionView, error) {
	if len(addresses) > 1 {
		return searchTogether(ctx, r, addresses, name, newProgress(c.Err))
	}
	query := url.Values{}
	for parameter, value := range map[string]string{"email": addresses[0], "name": name} {
		if value != "" {
			query.Set(parameter, value)
		}
	}
	return readSessions(ctx, r, query, newProgress(c.Err))
}

// searchTogether searches for all addresses in one pass.
func searchTogether(ctx context.Context, r *remote.Remote, addresses []string, name string, progress *progress) (all []sessionView, err error) {
	if err := noCredential("--name", name); err != nil {
		return nil, err
	}
	query := url.Values{"consistency": {"strong"}, "limit": {strconv.Itoa(session.MaxListLimit)}}
	for {
		var page sessionPage
		if err := r.Send(ctx, http.MethodPost, "/api/sessions/search/?"+query.Encode(), map[string]any{"emails": addresses, "name": name}, &page); err != nil {
			return all, err
		}
		found, err := decodeSessions(page.Sessions)
		all = append(all, found...)
		if err != nil || page.Next == "" {
			return all, err
		}
		progress.add(&page)
		query.Set("cursor", page.Next)
	}
}

// readSessions returns all sessions that match a query, including those that were created a moment ago.
func readSessions(ctx context.Context, r *remote.Remote, query url.Values, progress *progress) (all []sessionView, err error) {
	query.Set("consistency", "strong")
	_, err = eachPage(ctx, r, output.Console{Err: io.Discard}, query, math.MaxInt, progress, func(page []json.RawMessage) error {
		sessions, err := decodeSessions(page)
		all = append(all, sessions...)
		return err
	})
	return all, err
}

// progressInterval is the least time before and between the lines about a search's progress.
const progressInterval = 2 * time.Second

// progress reports how far a long search has come. It prints lines, because a bar would overwrite the rows of a list.
type progress struct {
	w       io.Writer
	printed time.Time
	share   float64 // of all sessions
}

func newProgress(w io.Writer) *progress { return &progress{w: w, printed: time.Now()} }

// add counts a page that isn't the last. A nil progress prints nothing.
func (p *progress) add(page *sessionPage) {
	if p == nil || page.SearchedShare == nil {
		return
	}
	share := *page.SearchedShare
	p.share += share
	if time.Since(p.printed) < progressInterval {
		return
	}
	p.printed = time.Now()
	if page.SearchedTo.IsZero() { // hidden from some limited keys
		fmt.Fprintln(p.w, "holdfast: still searching")
		return
	}
	percent := ""
	if share > 0 { // limited keys have none
		percent = fmt.Sprintf("%.0f%% done, ", min(100*p.share, 99))
	}
	fmt.Fprintf(p.w, "holdfast: still searching: %sback to logins at %s\n", percent, page.SearchedTo.Format(output.TimeFormat))
}
