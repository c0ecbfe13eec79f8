package sessionops

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/session/duration"
)

// sessionView holds the fields of the API's session object that the table shows.
type sessionView struct {
	ID           string    `json:"id"`
	UserID       string    `json:"user_id"`
	TenantID     string    `json:"tenant_id"`
	TenantHasKey *bool     `json:"tenant_has_key"` // nil without tenant keys, and for a limited key
	App          string    `json:"app"`
	Email        string    `json:"email"`
	Name         string    `json:"name"`
	Version      uint64    `json:"version"`
	CreatedAt    time.Time `json:"created_at"`
	LastActiveAt time.Time `json:"last_active_at"`
	ExpiresIn    int64     `json:"expires_in"`
	Device       struct {
		IP      string `json:"ip"`
		FirstIP string `json:"first_ip"`
		Name    string `json:"name"`
		Label   string `json:"label"`
	} `json:"device"`
	Store string `json:"store"`
	Act   struct {
		Sub string `json:"sub"`
	} `json:"act"`
}

// user returns the session's user and, if there is one, the member of the staff who acts for the user.
func (s *sessionView) user() string {
	if s.Act.Sub == "" {
		return s.UserID
	}
	return s.UserID + " (used by " + s.Act.Sub + ")"
}

// List prints the sessions of a user, a tenant, both, or everybody, up to the given limit. The query selects some of them
// by their devices or profiles. List prints each page before it asks for the next one.
func List(ctx context.Context, r *remote.Remote, c output.Console, user string, scope Scope, query url.Values, limit int) error {
	who := scope.target(CleanName(user))
	user, tenant, query := who.User, who.Tenant, who.addTo(query)
	list, table := &output.ListWriter{W: c.Out}, newTable(c.Out, query.Get("email")+query.Get("name") != "")
	write := table.write
	if r.Output == output.JSON {
		write = list.Write
	}
	listed, err := eachPage(ctx, r, c, query, limit, newProgress(c.Err), write)
	if err != nil {
		return err
	}
	if r.Output == output.JSON {
		if err := list.End(); err != nil {
			return err
		}
	}
	switch {
	case listed > 0:
		return nil
	case user != "":
		return hintAtNearby(ctx, r, c, "sessions", who)
	case tenant != "":
		return hintAtTenant(ctx, r, c, "sessions", tenant)
	}
	sayNone(c, "sessions")
	return nil
}

// eachPage requests a list of sessions page by page and passes each page to a callback, until it has received the given
// number of sessions. It returns how many it has received, and says if there are more. A page may have fewer sessions than
// were requested, or none.
func eachPage(ctx context.Context, r *remote.Remote, c output.Console, query url.Values, limit int, progress *progress, use func([]json.RawMessage) error) (listed int, err error) {
	if err := cmp.Or(noCredential("--email", query.Get("email")), noCredential("--name", query.Get("name"))); err != nil {
		return 0, err
	}
	for {
		query.Set("limit", strconv.Itoa(min(limit-listed, session.MaxListLimit)))
		var page sessionPage
		if err := r.Ask(ctx, http.MethodGet, "/api/sessions/?"+query.Encode(), &page); err != nil {
			return listed, err
		}
		if err := use(page.Sessions); err != nil {
			return listed, err
		}
		listed += len(page.Sessions)
		if page.Next == "" || listed >= limit {
			page.say(c, target{User: query.Get("user_id"), Tenant: query.Get("tenant_id"), Keyless: query.Has("tenant_has_key")})
		}
		switch {
		case page.Next == "":
			return listed, nil
		case listed < limit:
			progress.add(&page)
			query.Set("cursor", page.Next)
			continue
		case page.Total > listed:
			fmt.Fprintf(c.Err, "holdfast: sessions left out: %d; add --all to list them\n", page.Total-listed)
		default:
			fmt.Fprintln(c.Err, "holdfast: older sessions may be left out; add --all to list them")
		}
		return listed, nil
	}
}

// Get prints one session. The arguments must contain exactly one id.
func Get(ctx context.Context, r *remote.Remote, stdout io.Writer, args []string) error {
	id, err := readID(args, os.Stdin)
	if err != nil {
		return err
	}
	var response struct {
		Session json.RawMessage `json:"session"`
	}
	if err := r.Ask(ctx, http.MethodGet, pathOf(id), &response); err != nil {
		return err
	}
	if r.Output == output.JSON {
		return output.WriteJSON(stdout, response.Session)
	}
	return newTable(stdout, false).write([]json.RawMessage{response.Session})
}

func pathOf(id session.ID) string { return "/api/sessions/by-id/" + id.String() + "/" }

// sessionTable prints sessions, optionally with their login names and email addresses.
type sessionTable struct {
	output.TableWriter
	withProfiles bool
}

func newTable(stdout io.Writer, withProfiles bool) *sessionTable {
	header := []any{"id", "user", "tenant", "device", "ip", "version", "created", "last active", "expires in"}
	if withProfiles {
		header = slices.Insert[[]any, any](header, 2, "name", "email", "app")
	}
	return &sessionTable{output.TableWriter{W: stdout, Header: header}, withProfiles}
}

func (t *sessionTable) write(page []json.RawMessage) error {
	sessions, err := decodeSessions(page)
	if err != nil {
		return err
	}
	rows := make([][]any, 0, len(sessions))
	for _, s := range sessions {
		row := []any{
			s.ID, s.user(), s.TenantID, cmp.Or(s.Device.Label, s.Device.Name, "Unknown device"), s.Device.IP, s.Version,
			s.loginTime(), s.lastUseTime(),
			duration.Format(time.Duration(s.ExpiresIn) * time.Second),
		}
		if t.withProfiles {
			row = slices.Insert[[]any, any](row, 2, s.Name, s.Email, s.App)
		}
		rows = append(rows, row)
	}
	return t.Write(rows)
}

func decodeSessions(page []json.RawMessage) ([]sessionView, error) {
	sessions := make([]sessionView, len(page))
	for i, raw := range page {
		if err := json.Unmarshal(raw, &sessions[i]); err != nil {
			return nil, fmt.Errorf("the response contains a session that cannot be decoded: %w", err)
		}
	}
	return sessions, nil
}

// statistics is the response of GET /api/stats/.
type statistics struct {
	Sessions      uint64 `json:"sessions"`
	Items         uint64 `json:"items"`
	Users         uint64 `json:"users"`
	Created       uint64 `json:"created"`
	Revoked       uint64 `json:"revoked"`
	Expired       uint64 `json:"expired"`
	Events        uint64 `json:"events"`
	DatabaseBytes int64  `json:"database_bytes"`
}

// PrintStatistics prints how many sessions, items and users the cluster has, and how many sessions have ended.
func PrintStatistics(ctx context.Context, r *remote.Remote, stdout io.Writer) error {
	var s statistics
	if err := r.Ask(ctx, http.MethodGet, "/api/stats/", &s); err != nil {
		return err
	}
	if r.Output == output.JSON {
		return output.WriteJSON(stdout, s)
	}
	output.WriteTable(stdout, []any{"sessions", "items", "users", "created", "revoked", "expired", "events", "database"}, [][]any{
		{s.Sessions, s.Items, s.Users, s.Created, s.Revoked, s.Expired, s.Events, fmt.Sprintf("%.1f MiB", float64(s.DatabaseBytes)/(1<<20))},
	})
	return nil
}
