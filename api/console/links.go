package console

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/service/documents"
	"github.com/holdfastdb/holdfast/session"
)

const (
	linksDocument = "console/links"
	linkLife      = 15 * time.Minute
	// maxLinks limits the links that nobody has opened yet. A further one replaces the oldest.
	maxLinks    = 64
	linkTimeout = 3 * time.Second // longer than an election
)

// Link is the address of the console for one login.
type Link struct {
	URL       string    `json:"url"`
	ExpiresAt time.Time `json:"expires_at"`
}

// linkList is the content of the document linksDocument: the open links by the SHA-256 of their codes.
type linkList struct {
	Links map[string]storedLink `json:"links"`
}

type storedLink struct {
	Key    string `json:"key"`
	KeySum string `json:"key_sum"`
	Until  int64  `json:"until"` // milliseconds since 1970
}

func (l *linkList) add(hash string, link storedLink, now time.Time) {
	if l.Links == nil {
		l.Links = make(map[string]storedLink)
	}
	oldest := ""
	for other, open := range l.Links {
		if now.UnixMilli() >= open.Until {
			delete(l.Links, other)
		} else if oldest == "" || open.Until < l.Links[oldest].Until {
			oldest = other
		}
	}
	if len(l.Links) >= maxLinks {
		delete(l.Links, oldest)
	}
	l.Links[hash] = link
}

func hashOfCode(code string) string {
	sum := sha256.Sum256([]byte(code))
	return hex.EncodeToString(sum[:])
}

// Link returns a link that logs one browser in with the rights of a key. The caller has checked the key. The link begins
// with the console's URL, or with the given address if none is configured.
func (s *Server) Link(ctx context.Context, key auth.Key, address string) (Link, error) {
	if !opensConsole(key) {
		return Link{}, session.ErrForbidden.With("The console is for operator keys and support keys.")
	}
	if s.cfg.URL != "" {
		address = s.cfg.URL
	}
	if key.Name == auth.ClusterKeyName {
		return Link{}, session.ErrForbidden.With("The console needs a key: create one with holdfast keys create --role operator.")
	}
	now := s.cfg.Now()
	code, l := rand.Text(), loginOf(key)
	link := storedLink{l.Key, l.KeySum, now.Add(linkLife).UnixMilli()}
	_, err := documents.Update(ctx, s.cfg.Documents, session.PutDocument{Name: linksDocument, WithLowDisk: true}, func(list *linkList) error {
		list.add(hashOfCode(code), link, now)
		return nil
	})
	if lacksMajority(err) {
		return Link{}, session.ErrNoLeader.With("One-time links need a majority of the nodes, which is unavailable. Log in at %s/login with your key. If that fails too, run holdfast doctor as root on a node.", address)
	}
	return Link{URL: address + "/login?code=" + code, ExpiresAt: time.UnixMilli(link.Until).UTC()}, err
}

// createLink serves POST /login/links/.
func (s *Server) createLink(w http.ResponseWriter, r *http.Request) {
	scheme, text, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	key, ok := auth.Key{}, false
	if s.cfg.Keys != nil && strings.EqualFold(scheme, "Bearer") {
		key, ok = s.cfg.Keys.Find(strings.TrimSpace(text))
	}
	if !ok && s.cfg.Keys != nil && s.cfg.Keys.Outdated() {
		problem(w, http.StatusServiceUnavailable, auth.ErrOutdated)
		return
	}
	if !ok {
		problem(w, http.StatusUnauthorized, session.ErrKeyInvalid.With("This call needs an operator key or a support key: `Authorization: Bearer hfo_…`."))
		return
	}
	address := "http://" + r.Host
	if r.TLS != nil {
		address = "https://" + r.Host
	}
	ctx, cancel := context.WithTimeout(session.WithCredential(r.Context(), s.cfg.Keys.Credential(key)), linkTimeout)
	defer cancel()
	link, err := s.Link(ctx, key, address)
	switch session.CodeOf(err) {
	case "":
		writeJSON(w, http.StatusCreated, link)
	case session.CodeKeyInvalid:
		problem(w, http.StatusUnauthorized, err)
	case session.CodeForbidden:
		problem(w, http.StatusForbidden, err)
	case session.CodeInternal:
		s.cfg.Logger.Error("creating a link to the console failed", "error", err)
		problem(w, http.StatusInternalServerError, err)
	default:
		problem(w, http.StatusServiceUnavailable, err)
	}
}

var errLinkUsed = &failedLogin{Status: http.StatusUnauthorized, Problem: "This link no longer works.", Remedy: "A link works once, within 15 minutes. Get a new one with holdfast console, or log in here."}

// followLink logs the browser in with the code of a link.
func (s *Server) followLink(w http.ResponseWriter, r *http.Request, code string) {
	ctx, cancel := context.WithTimeout(r.Context(), linkTimeout)
	defer cancel()
	l, err := s.useLink(ctx, code)
	if err == nil {
		err = s.begin(w, r, l, "link", nextPage(r.PostForm.Get("next")))
	}
	if err == nil {
		return
	}
	if _, staff, ok := s.identify(r); ok {
		http.Redirect(w, r, firstPage(staff, "/"), http.StatusSeeOther) // somebody has followed the same link twice
		return
	}
	if errors.Is(err, errLinkUsed) {
		err = s.countFailure(w, r, err, session.CodeLoginInvalid, "link")
	}
	s.showFailure(w, r, err)
}

// useLink removes a link, so that it cannot be used again, and returns its login.
func (s *Server) useLink(ctx context.Context, code string) (*login, error) {
	l := new(login)
	_, err := documents.Update(ctx, s.cfg.Documents, session.PutDocument{Name: linksDocument, WithLowDisk: true}, func(list *linkList) error {
		link, there := list.Links[hashOfCode(code)]
		if !there || s.cfg.Now().UnixMilli() >= link.Until {
			return errLinkUsed
		}
		delete(list.Links, hashOfCode(code))
		l.Key, l.KeySum = link.Key, link.KeySum
		return nil
	})
	switch {
	case errors.Is(err, errLinkUsed):
		return nil, errLinkUsed
	case lacksMajority(err):
		return nil, &failedLogin{
			Status: http.StatusServiceUnavailable, Problem: "One-time links need a majority of the nodes, which is unavailable.",
			Remedy: "Log in with your key. If that fails too, run holdfast doctor as root on a node.",
		}
	}
	return l, err
}

// lacksMajority reports whether a write has failed because a majority of the nodes is missing.
func lacksMajority(err error) bool {
	switch session.CodeOf(err) {
	case session.CodeNoLeader, session.CodeStaleNode, session.CodeOutcomeUnknown:
		return true
	}
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
}
