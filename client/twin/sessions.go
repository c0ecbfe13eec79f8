package twin

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
)

// grace is how long the old token remains valid after a rotation. A token that is younger than this is not replaced.
const grace = 30 * time.Second

// session is a stored session.
type session struct {
	holdfast.Session
	data     map[string]any
	tokens   []token       // oldest first
	idle     time.Duration // the idle timeout
	provider providerTokens
}

type token struct {
	text  string
	since time.Time // when the token was created
	// former is the login that this token still shows after a step-up has replaced the token.
	former *holdfast.Auth
}

func (s *session) newest() token { return s.tokens[len(s.tokens)-1] }

func (s *session) expires() time.Time {
	idle := s.LastActiveAt.Add(s.idle)
	if idle.Before(s.AbsoluteExpiresAt) {
		return idle
	}
	return s.AbsoluteExpiresAt
}

// addToken gives the session a new token in the usual format.
func (s *session) addToken(now time.Time) {
	secret := base64.RawURLEncoding.EncodeToString(random(32))
	s.tokens = append(s.tokens, token{text: "hfs_" + s.ID + "." + secret, since: now})
}

// sessions holds all sessions of the in-memory cluster. They behave as docs/openapi.yaml describes.
type sessions struct {
	log       *eventLog
	all       []*session // newest first
	loggedOut map[string]time.Time
	counts    holdfast.Stats
}

// live removes the sessions that have expired, and returns the others.
func (s *sessions) live() []*session {
	now := s.log.now()
	for _, each := range slices.Clone(s.all) {
		if !now.Before(each.expires()) {
			s.log.write()
			s.end(each, holdfast.EventExpired, "")
		}
	}
	return s.all
}

func (s *sessions) find(fits func(*session) bool) *session {
	if i := slices.IndexFunc(s.live(), fits); i >= 0 {
		return s.all[i]
	}
	return nil
}

// byToken returns the session with this token, or nil. If the token was replaced more than 30 s ago, it counts as
// stolen, and the session ends.
func (s *sessions) byToken(text string) *session {
	found, usedUp := s.lookup(text)
	if !usedUp {
		return found
	}
	s.log.write()
	s.log.record(holdfast.EventSuspicious, found, "token_reused")
	s.end(found, holdfast.EventRevoked, "token_reused")
	return nil
}

// lookup returns the session with this token, or nil. It also reports whether the token was replaced more than 30 s ago.
func (s *sessions) lookup(text string) (found *session, usedUp bool) {
	place := -1
	found = s.find(func(each *session) bool {
		place = slices.IndexFunc(each.tokens, func(t token) bool { return t.text == text })
		return place >= 0
	})
	return found, found != nil && place < len(found.tokens)-1 && !s.log.now().Before(found.tokens[place+1].since.Add(grace))
}

// end ends a session, and the sessions in which its user acts for others. It does nothing if the session has ended.
func (s *sessions) end(gone *session, how holdfast.EventType, why string) {
	if !slices.Contains(s.all, gone) {
		return
	}
	s.all = slices.DeleteFunc(s.all, func(each *session) bool { return each == gone })
	if how == holdfast.EventExpired {
		s.counts.Expired++
	} else {
		s.counts.Revoked++
	}
	s.log.record(how, gone, why)
	for _, each := range slices.Clone(s.all) {
		if each.Impersonator != nil && each.Impersonator.SessionID == gone.ID {
			s.end(each, holdfast.EventRevoked, "impersonator")
		}
	}
}

// revoke ends several sessions in one write.
func (s *sessions) revoke(all []*session, why string) {
	s.log.write()
	for _, each := range slices.Clone(all) {
		s.end(each, holdfast.EventRevoked, why)
	}
}

// create creates a session and ends the one that it replaces. The caller passes nil if no session is replaced.
func (s *sessions) create(want *newSession, from client, replaced *session) *session {
	now := s.log.now()
	id := append(binary.BigEndian.AppendUint64(nil, uint64(now.UnixMilli())<<16)[:6], random(10)...) // a UUID of version 7
	id[6], id[8] = id[6]&0x0f|0x70, id[8]&0x3f|0x80
	slices.Sort(want.WritableKeys)
	created := &session{data: want.Data, idle: want.idle}
	created.Session = holdfast.Session{
		ID:     fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:]),
		UserID: want.UserID, TenantID: want.TenantID, Version: 1, Auth: want.Auth,
		CreatedAt: now, UpdatedAt: now, LastActiveAt: now, AbsoluteExpiresAt: now.Add(want.absolute),
		Device:       holdfast.Device{IP: from.ip, UserAgent: from.agent, Name: from.agent, FirstIP: from.ip},
		Impersonator: want.impersonator, WritableKeys: slices.Compact(want.WritableKeys), Remember: want.Remember, Store: want.store,
		App: want.App, Email: want.Email, Name: want.Name, Groups: slices.Compact(slices.Sorted(slices.Values(want.Groups))),
	}
	created.addToken(now)
	s.log.write()
	if replaced != nil {
		if replaced.UserID == "" {
			data := make(map[string]any)
			for _, key := range want.Carry {
				if value, ok := replaced.data[key]; ok {
					data[key] = value
				}
			}
			maps.Copy(data, created.data)
			created.data = data
		}
		s.end(replaced, holdfast.EventRevoked, "replaced")
	}
	s.all = slices.Insert(s.all, 0, created)
	s.counts.Created++
	s.log.record(holdfast.EventCreated, created, want.why)
	return created
}

// patch changes the data of several sessions in one write.
func (s *sessions) patch(all []*session, patch map[string]any) {
	s.log.write()
	for _, each := range all {
		data := mergePatch(each.data, patch)
		if reflect.DeepEqual(data, each.data) {
			continue
		}
		each.data = data
		each.Version++
		each.UpdatedAt = s.log.now()
		s.log.record(holdfast.EventUpdated, each, "")
	}
}

func (s *sessions) touch(active *session, from client) {
	active.LastActiveAt = s.log.now()
	if from.ip != "" {
		active.Device.IP = from.ip
	}
	if from.agent != "" {
		active.Device.UserAgent, active.Device.Name = from.agent, from.agent
	}
}

// refresh extends a session. With rotate = true, it also replaces a token that is at least 30 s old, and returns the
// newest token unless the client has just sent it. In all other cases it returns "". A token from before a step-up cannot
// be exchanged.
func (s *sessions) refresh(active *session, shown string, rotate bool, from client) string {
	s.log.write()
	now, newest := s.log.now(), active.newest()
	switch {
	case rotate && active.former(shown) != nil:
		return ""
	case rotate && shown != newest.text:
		return newest.text
	}
	s.touch(active, from)
	if !rotate || now.Before(newest.since.Add(grace)) {
		s.log.record(holdfast.EventRefreshed, active, "")
		return ""
	}
	active.addToken(now)
	s.log.record(holdfast.EventRotated, active, "")
	return active.newest().text
}

// show returns a session in the form of the API, with the login that the request's token shows.
func (s *sessions) show(one, current *session, token string) *holdfast.Session {
	shown := one.Session
	shown.Auth = *cmp.Or(one.former(token), &one.Auth)
	shown.Data, _ = json.Marshal(one.data) // cannot fail: the data was decoded from JSON
	shown.IdleExpiresAt, shown.ExpiresAt = one.expires(), one.expires()
	shown.ExpiresIn = int(shown.ExpiresAt.Sub(s.log.now()) / time.Second)
	shown.Auth.SID = ""
	shown.IsCurrent = one == current
	return &shown
}
