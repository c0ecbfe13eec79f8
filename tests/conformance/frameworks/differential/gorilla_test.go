package differential

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"log"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/gorilla/sessions"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/gorillastore"
	"github.com/holdfastdb/holdfast/client/internal/must"
)

func TestDifferential_Gorilla(t *testing.T) {
	framework{
		start: startGorilla,
		calls: []call{write, save, reload, rekey, remove, login, loginOther, logout, endOthers, endAll},
		doubleClicks: slices.Concat(
			doubleClick(noCookie, login), doubleClick(guest, login), doubleClick(loggedIn, login),
			doubleClick(loggedIn, rekey), doubleClick(loggedIn, endOthers),
		),
		differences: []difference{savesAfterEndAll, {
			"a deleted key that a browser has stays deleted, so a save after delete or reload uses a new key",
			func(f finding) bool {
				return f.aspect == oldCookie && f.got == "user= note=" && f.program.has(remove, reload)
			},
		}},
	}.test(t)
}

// savesAfterEndAll is a difference of both Go stores.
var savesAfterEndAll = difference{
	"a deleted key that a browser has stays deleted, so a save after end-all doesn't log the user in again",
	func(f finding) bool {
		keepsKey := !f.program.does(changesKey) && !f.program.has(remove, logout, endOthers)
		first := slices.IndexFunc(f.program, func(c call) bool { return c.effects != 0 })
		loggedOut := !strings.Contains(f.got, ada) && strings.Contains(f.want, ada)
		onOldKey := f.aspect == oldCookie || f.aspect == oldWrite
		return f.start == loggedIn && first >= 0 && f.program[first].name == endAll.name && loggedOut && (keepsKey || onOldKey || f.program.has(reload))
	},
}

// gorillaStore is a store, with the calls that gorilla/sessions leaves to each store.
type gorillaStore interface {
	sessions.Store
	Renew(*http.Request, *sessions.Session) error
	RevokeOthers(r *http.Request, session *sessions.Session, user string) error
	endAll(r *http.Request, user string) error
}

// gorillaFiles is the usual store, with the index by user that an app needs to end a user's sessions.
type gorillaFiles struct {
	*sessions.FilesystemStore
	mu     sync.Mutex
	owners map[string]string // by ID
}

func (g *gorillaFiles) Save(r *http.Request, w http.ResponseWriter, session *sessions.Session) error {
	err := g.FilesystemStore.Save(r, w, session)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.owners[session.ID] = gorillaUser(session)
	return err
}

func (g *gorillaFiles) Renew(r *http.Request, session *sessions.Session) error {
	err := g.erase(r, session.ID)
	session.ID = ""
	return err
}

func (g *gorillaFiles) RevokeOthers(r *http.Request, session *sessions.Session, user string) error {
	return errors.Join(g.Renew(r, session), g.endAll(r, user))
}

func (g *gorillaFiles) erase(r *http.Request, id string) error {
	return g.FilesystemStore.Save(r, httptest.NewRecorder(), &sessions.Session{ID: id, Options: &sessions.Options{MaxAge: -1}})
}

func (g *gorillaFiles) endAll(r *http.Request, user string) (err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for id, owner := range g.owners {
		if owner == user {
			err = errors.Join(err, g.erase(r, id))
		}
	}
	return err
}

type gorillaHoldfast struct {
	*gorillastore.Store
	items *holdfast.Items
}

func (g gorillaHoldfast) endAll(r *http.Request, user string) error {
	_, err := g.items.DeleteOwned(r.Context(), user)
	return err
}

func gorillaUser(session *sessions.Session) string {
	user, _ := session.Values["user"].(string)
	return user
}

func startGorilla(t *testing.T, s settings) string {
	var store gorillaStore = &gorillaFiles{FilesystemStore: sessions.NewFilesystemStore(s.dir, []byte("secret")), owners: map[string]string{}}
	if s.store != usual {
		items := s.items(t)
		ours := gorillastore.New(items)
		ours.Owner, ours.LinkSessions = gorillaUser, s.store == linked
		store = gorillaHoldfast{ours, items}
	}
	read := func(r *http.Request) (*sessions.Session, error) {
		session, err := store.New(r, "session")
		if errors.Is(err, fs.ErrNotExist) { // the usual store reports an ended session as an error
			return session, nil
		}
		return session, err
	}
	mux := http.NewServeMux()
	mux.HandleFunc("/page", func(w http.ResponseWriter, r *http.Request) {
		session, err := read(r)
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		note, _ := session.Values["note"].(string)
		writePage(w, gorillaUser(session), note)
	})
	mux.HandleFunc("/run", func(w http.ResponseWriter, r *http.Request) {
		session, err := read(r)
		changed := false // whether the handler must still save the session
		renew := func() error {
			changed = true
			return store.Renew(r, session)
		}
		logIn := func(user string) error {
			err := renew()
			session.Values["user"] = user
			return err
		}
		saveNow := func() error {
			changed = false
			return store.Save(r, w, session)
		}
		if err == nil {
			err = interpret(r, map[string]func() error{
				"write": func() error {
					session.Values["note"], changed = r.FormValue("note"), true
					return nil
				},
				"save": saveNow,
				"reload": func() (err error) {
					session, err = read(r)
					changed = false
					return err
				},
				"rekey": renew,
				"delete": func() error {
					maxAge := session.Options.MaxAge
					session.Options.MaxAge = -1
					err := saveNow()
					session.Options.MaxAge = maxAge
					clear(session.Values)
					return err
				},
				"login":       func() error { return logIn(r.FormValue("user")) },
				"login-other": func() error { return logIn(r.FormValue("other")) },
				"logout": func() error {
					delete(session.Values, "user")
					return renew()
				},
				"end-others": func() error {
					changed = true
					return store.RevokeOthers(r, session, r.FormValue("user"))
				},
				"end-all": func() error { return store.endAll(r, r.FormValue("user")) },
			})
		}
		if err == nil && changed {
			err = saveNow()
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})
	return serve(t, mux)
}

// items returns the namespace for a Go app.
func (s settings) items(t *testing.T) *holdfast.Items {
	hf := must.Get(holdfast.New(holdfast.Config{Addresses: []string{s.node}, Key: s.key}))(t)
	t.Cleanup(func() { hf.Close() })
	return hf.Items(s.namespace)
}

// serve runs a Go app in this process, and returns its URL.
func serve(t *testing.T, app http.Handler) string {
	output := log.Writer()
	log.SetOutput(io.Discard) // the stores warn about each save that they drop
	t.Cleanup(func() { log.SetOutput(output) })
	server := httptest.NewServer(app)
	t.Cleanup(server.Close)
	return server.URL
}

// interpret makes the calls of a request, until one fails.
func interpret(r *http.Request, calls map[string]func() error) error {
	calls["pause"] = func() error {
		response, err := client.Get(r.FormValue("barrier"))
		if err != nil {
			return err
		}
		return response.Body.Close()
	}
	for name := range strings.FieldsSeq(r.FormValue("calls")) {
		if err := calls[name](); err != nil {
			return err
		}
	}
	return nil
}

func writePage(w http.ResponseWriter, user, note string) {
	_ = json.NewEncoder(w).Encode(map[string]string{"user": user, "note": note}) // the driver reports an incomplete page
}
