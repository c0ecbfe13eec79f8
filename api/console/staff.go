package console

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/session"
)

const (
	// idleLife is how long a login lasts without requests. An open page sends some all the time.
	idleLife = 15 * time.Minute
	// maxLife is how long a login lasts in any case.
	maxLife = 12 * time.Hour
	// renewAfter is the age at which a request replaces the cookie by a newer one.
	renewAfter = time.Minute
	// recheckInterval is how often long requests, such as event streams, check that their login is still valid.
	recheckInterval = 5 * time.Second
)

// login is a login of a member of the staff. The browser keeps it in an encrypted cookie.
type login struct {
	ID      string `json:"id"`
	Begun   int64  `json:"begun"`   // milliseconds since 1970
	Renewed int64  `json:"renewed"` // when this cookie was made

	// For a login with a key: its name, and a hash that changes with its text and its rights.
	Key    string `json:"key,omitempty"`
	KeySum string `json:"key_sum,omitempty"`

	// For a login at the company's provider: the person, and the entries of the lists of operators and support staff that
	// this person matches.
	Person  string   `json:"person,omitempty"`
	Matches []string `json:"matches,omitempty"`

	outdated bool // the cookie is encrypted with a key that the nodes will forget, or has a former name
}

func (l *login) expiresAt() time.Time {
	return earliest(time.UnixMilli(l.Renewed).Add(idleLife), l.endsAt())
}

func (l *login) endsAt() time.Time { return time.UnixMilli(l.Begun).Add(maxLife) }

func earliest(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

// staff returns what a login permits now. It returns false if the login has ended, or if its key or group has lost its
// rights.
func (s *Server) staff(l *login) (auth.Staff, bool) {
	if s.hasEnded(l) {
		return auth.Staff{}, false
	}
	if l.Key == "" {
		role, ok := s.company.role(l.Matches)
		return auth.Staff{Role: role, Person: l.Person}, ok
	}
	if s.cfg.Keys == nil {
		return auth.Staff{}, false
	}
	key, lastKnown, ok := s.cfg.Keys.WithState(l.Key, l.KeySum)
	return auth.Staff{Role: key.Role, Key: l.Key, LastKnown: lastKnown}, ok
}

// hasEnded reports whether a login has expired, or was logged out.
func (s *Server) hasEnded(l *login) bool {
	now := s.cfg.Now()
	// Only someone with a stolen cluster key can make a login begin in the future. Renewals would let it outlast a rotation.
	return !now.Before(l.expiresAt()) || l.Begun > now.Add(idleLife).UnixMilli() || s.ended.has(l)
}

// awaitsCluster reports whether a login that identify has rejected may be valid again once this node has contact with the others.
func (s *Server) awaitsCluster(l *login) bool {
	return l != nil && l.Key != "" && s.cfg.Keys != nil && s.cfg.Keys.Outdated() && !s.hasEnded(l)
}

// identify returns the login in the request's cookie and who it belongs to, or false if there is no valid one.
func (s *Server) identify(r *http.Request) (*login, auth.Staff, bool) {
	for i, name := range s.loginCookies() {
		cookie, err := r.Cookie(s.cookieName(name))
		if err != nil {
			continue
		}
		l := new(login)
		outdated, ok := s.seals.Open(forLogin, cookie.Value, l)
		if !ok {
			continue
		}
		l.outdated = outdated || i > 0
		staff, ok := s.staff(l)
		return l, staff, ok
	}
	return nil, auth.Staff{}, false
}

// renew replaces the cookie of a login that is used, so that it lasts as long as a page is open.
func (s *Server) renew(w http.ResponseWriter, l *login) {
	now := s.cfg.Now()
	if now.Sub(time.UnixMilli(l.Renewed)) < renewAfter && !l.outdated {
		return
	}
	l.Renewed = now.UnixMilli()
	if err := s.setLogin(w, l); err != nil {
		s.cfg.Logger.Error("renewing a console login failed", "error", err)
	}
}

// begin logs somebody in, records it, and sends the browser to a page. The caller has checked the person or the key. The
// argument "method" says how.
func (s *Server) begin(w http.ResponseWriter, r *http.Request, l *login, method, next string) error {
	now := s.cfg.Now().UnixMilli()
	l.ID, l.Begun, l.Renewed = rand.Text(), now, now
	staff, ok := s.staff(l)
	if !ok {
		return errNoRights
	}
	if err := s.setLogin(w, l); err != nil {
		return err
	}
	s.record(r, record{Action: "console.login", Method: method}, staff)
	http.Redirect(w, r, firstPage(staff, next), http.StatusSeeOther)
	return nil
}

// record adds the member of the staff and the client to a login, a failed login or a logout, and records it.
func (s *Server) record(r *http.Request, done record, staff auth.Staff) {
	done.Key, done.Role, done.Person = staff.Key, string(staff.Role), staff.Person
	done.IP, done.Request, done.At = s.cfg.ClientIP(r), rand.Text(), s.cfg.Now().UTC()
	s.cfg.Logger.Info("login or logout of the console", "action", done.Action, "key", done.Key, "person", done.Person, "role", done.Role,
		"method", done.Method, "ip", done.IP, "code", string(done.Failure))
	s.recorder.add(done)
}

// store writes a record to the cluster's state.
func (s *Server) store(ctx context.Context, r record) error {
	if r.Ended != nil {
		if err := s.ended.endEverywhere(ctx, *r.Ended, s.cfg.Now()); err != nil {
			return err
		}
	}
	// The entry gets the time at which the cluster stores it. Without a majority that may be much later.
	details := map[string]string{"at": r.At.Format(time.RFC3339)}
	if r.Method != "" {
		details["method"] = r.Method
	}
	text, err := json.Marshal(details)
	if err != nil {
		return err
	}
	return s.cfg.Audit.Audit(ctx, session.AuditEntry{
		Key: r.Key, Role: r.Role, UserID: r.Person, Action: r.Action, Failure: r.Failure, IP: r.IP,
		Node: s.cfg.NodeID, RequestID: r.Request, Details: text,
	})
}

var errLoggedOut = session.ErrSessionInvalid.With("Log in to the console again: your login has ended, or your key or group no longer has access.")

// serveAPI passes a request on to the API.
func (s *Server) serveAPI(w http.ResponseWriter, r *http.Request) {
	l, staff, ok := s.identify(r)
	if !ok && s.awaitsCluster(l) {
		problem(w, http.StatusServiceUnavailable, auth.ErrStaffOutdated)
		return
	}
	if !ok {
		problem(w, http.StatusUnauthorized, errLoggedOut)
		return
	}
	s.renew(w, l)
	credential := &session.Credential{Check: func() error { return s.recheck(*l, staff) }}
	ctx, cancel := context.WithCancel(session.WithCredential(r.Context(), credential))
	if l.Key != "" {
		key, _, _ := s.cfg.Keys.WithState(l.Key, l.KeySum)
		credential.Key = s.cfg.Keys.Credential(key).Key
		defer s.cfg.Keys.WhenEnded(key, cancel)()
	}
	var watching sync.WaitGroup
	watching.Go(func() { cancelWhenEnded(ctx, cancel, credential) })
	defer watching.Wait()
	defer cancel()
	s.cfg.API.ServeStaff(w, r.WithContext(ctx), staff)
}

// recheck returns an error if the login of a running request has ended. An idle page may follow a stream for longer than
// idleLife, so only the other reasons count.
func (s *Server) recheck(l login, began auth.Staff) error {
	l.Renewed = s.cfg.Now().UnixMilli()
	switch now, ok := s.staff(&l); {
	case !ok:
		return errLoggedOut
	case now.LastKnown && !began.LastKnown:
		return auth.ErrStaffOutdated
	}
	return nil
}

// cancelWhenEnded cancels a long request, such as an event stream, when its login ends.
func cancelWhenEnded(ctx context.Context, cancel context.CancelFunc, credential *session.Credential) {
	ticker := time.NewTicker(recheckInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			if credential.Recheck() != nil {
				cancel()
				return
			}
		}
	}
}

// showStaff serves GET /console/me/: who has logged in, and which node responds. Only staff learns the version.
func (s *Server) showStaff(w http.ResponseWriter, r *http.Request) {
	type person struct {
		Name      string    `json:"name"`
		Role      auth.Role `json:"role"`
		ExpiresAt time.Time `json:"expires_at"`
		EndsAt    time.Time `json:"ends_at"`
	}
	response := struct {
		Staff   *person `json:"staff"`
		Node    string  `json:"node"`
		Version string  `json:"version"`
		Cluster string  `json:"cluster"`
	}{Node: s.cfg.NodeID}
	l, staff, ok := s.identify(r)
	if !ok && s.awaitsCluster(l) {
		problem(w, http.StatusServiceUnavailable, auth.ErrStaffOutdated)
		return
	}
	if ok {
		s.renew(w, l)
		response.Version, response.Cluster = s.cfg.Version, fmt.Sprintf("%016x", s.cfg.Cluster())
		response.Staff = &person{nameOf(staff), staff.Role, l.expiresAt().UTC(), l.endsAt().UTC()}
	}
	writeJSON(w, http.StatusOK, response)
}

// nameOf returns the name under which a member of the staff appears in the pages and in the audit trail.
func nameOf(staff auth.Staff) string {
	if staff.Person != "" {
		return staff.Person
	}
	return staff.Key
}
