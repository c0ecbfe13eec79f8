package differential

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/alexedwards/scs/v2"
	"github.com/alexedwards/scs/v2/memstore"

	"github.com/holdfastdb/holdfast/client/scsstore"
)

// renewToken is scs's own key change, which most programs use.
var renewToken = call{name: "renew-token", effects: changesKey}

// scs has no call that reloads a session.
func TestDifferential_SCS(t *testing.T) {
	framework{
		start: startSCS,
		calls: []call{write, save, rekey, renewToken, remove, login, loginOther, logout, endOthers, endAll},
		doubleClicks: slices.Concat(
			doubleClick(noCookie, login), doubleClick(guest, login), doubleClick(loggedIn, login),
			doubleClick(loggedIn, rekey), doubleClick(loggedIn, endOthers),
		),
		differences: []difference{savesAfterEndAll, {
			"a replaced key stays deleted, and scs sets its cookie after a late commit even though the store has dropped that",
			func(f finding) bool {
				before := f.program.beforePause()
				keepsToken := !before.does(changesKey|revokes) && !f.program.has(rekey, login, loginOther, endOthers) // a late RenewToken fails
				return f.aspect == nextUser && f.got == "" && f.actor == sameBrowser && f.during.does(changesKey) && f.program.has(write) && keepsToken
			},
		}, {
			"another request's RenewToken ends the login, so Renew fails, and scs still sets the cookie for the token that Renew has made",
			func(f finding) bool {
				late := f.program[len(f.program.beforePause()):]
				return f.store == linked && f.aspect == nextUser && f.actor == sameBrowser && f.during.has(renewToken) && late.has(rekey, login)
			},
		}, {
			"RenewToken ends the login and the commit creates another, so a revocation between the two finds nothing",
			func(f finding) bool { return f.aspect == revocation && f.program.beforePause().has(renewToken) },
		}},
	}.test(t)
}

// jsonCodec is several times faster than scs's default.
type jsonCodec struct{}

type jsonSession struct {
	Deadline time.Time
	Values   map[string]any
}

func (jsonCodec) Encode(deadline time.Time, values map[string]any) ([]byte, error) {
	return json.Marshal(jsonSession{deadline, values})
}

func (jsonCodec) Decode(data []byte) (time.Time, map[string]any, error) {
	var session jsonSession
	err := json.Unmarshal(data, &session)
	return session.Deadline, session.Values, err
}

func scsUser(data []byte) string {
	_, values, _ := jsonCodec{}.Decode(data)
	user, _ := values["user"].(string)
	return user
}

// scsMemory is the usual store, with an index by user. Iterate would read the sessions of all cases.
type scsMemory struct {
	scs.Store
	mu     sync.Mutex
	tokens map[string][]string // that a user has ever had
}

func (m *scsMemory) Commit(token string, data []byte, expiry time.Time) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	user := scsUser(data)
	m.tokens[user] = append(m.tokens[user], token)
	return m.Store.Commit(token, data, expiry)
}

func (m *scsMemory) endAll(_ context.Context, user string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, token := range m.tokens[user] {
		if data, _, _ := m.Find(token); scsUser(data) == user {
			_ = m.Delete(token) // never fails
		}
	}
	return nil
}

func startSCS(t *testing.T, s settings) string {
	manager, memory := scs.New(), &scsMemory{Store: memstore.NewWithCleanupInterval(0), tokens: map[string][]string{}}
	manager.Codec, manager.Store = jsonCodec{}, memory
	renew, revokeAll := manager.RenewToken, memory.endAll
	revokeOthers := func(ctx context.Context, user string) error {
		if err := renew(ctx); err != nil {
			return err
		}
		return revokeAll(ctx, user)
	}
	if s.store != usual {
		items := s.items(t)
		ours := scsstore.New(items)
		manager.Store, ours.Owner, ours.LinkSessions = ours, scsUser, s.store == linked
		renew = func(ctx context.Context) error { return ours.Renew(ctx, manager) }
		revokeOthers = func(ctx context.Context, user string) error { return ours.RevokeOthers(ctx, manager, user) }
		revokeAll = func(ctx context.Context, user string) error {
			_, err := items.DeleteOwned(ctx, user)
			return err
		}
	}
	mux := http.NewServeMux()
	mux.HandleFunc("/page", func(w http.ResponseWriter, r *http.Request) {
		writePage(w, manager.GetString(r.Context(), "user"), manager.GetString(r.Context(), "note"))
	})
	mux.HandleFunc("/run", func(w http.ResponseWriter, r *http.Request) {
		ctx := r.Context()
		logIn := func(user string) error {
			err := renew(ctx)
			if err == nil {
				manager.Put(ctx, "user", user)
			}
			return err
		}
		err := interpret(r, map[string]func() error{
			"write": func() error {
				manager.Put(ctx, "note", r.FormValue("note"))
				return nil
			},
			"save": func() error {
				_, _, err := manager.Commit(ctx)
				return err
			},
			"rekey":       func() error { return renew(ctx) },
			"renew-token": func() error { return manager.RenewToken(ctx) },
			"delete":      func() error { return manager.Destroy(ctx) },
			"login":       func() error { return logIn(r.FormValue("user")) },
			"login-other": func() error { return logIn(r.FormValue("other")) },
			"logout": func() error {
				manager.Remove(ctx, "user")
				return renew(ctx)
			},
			"end-others": func() error { return revokeOthers(ctx, r.FormValue("user")) },
			"end-all":    func() error { return revokeAll(ctx, r.FormValue("user")) },
		})
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})
	return serve(t, manager.LoadAndSave(mux))
}
