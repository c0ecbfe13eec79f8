package api

import (
	"net/http"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/session"
)

// ownEvents answers GET /api/sessions/events/: the events of the sessions that the caller's token reaches, oldest first. An
// anonymous session gets only its own events.
func (s *Server) ownEvents(c *call) error {
	who, err := c.identify()
	if err != nil {
		return err
	}
	access, view, err := s.sessionAccess(c, &who)
	if err != nil {
		return err
	}
	request := session.ListEvents{UserID: access.UserID, TenantID: access.TenantID, Consistency: session.Consistency{AtLeast: view.Index}}
	if request.UserID == "" {
		request.Session = view.Session.ID
	}
	if err := c.eventPage(&request); err != nil {
		return err
	}
	return s.answerEvents(c, request)
}

// allEvents answers GET /api/events/ for callers with a service key: a page of past events or, if the header Accept
// lists text/event-stream, a stream of new ones.
func (s *Server) allEvents(c *call) error {
	who, at, err := c.identifyForAll("this call returns the events of all users")
	if err != nil {
		return err
	}
	c.showsKeys = true
	request := session.ListEvents{TenantID: who.key.Tenant, Consistency: at}
	if err := c.eventFilter(&request); err != nil {
		return err
	}
	if wantsStream(c.r.Header) {
		after, err := c.streamStart(s.sessions.Index())
		if err != nil {
			return err
		}
		return s.stream(c, session.Follow{
			UserID: request.UserID, TenantID: request.TenantID, Session: request.Session, Type: request.Type, Key: request.Key, After: after,
		}, nameByType)
	}
	if err := c.eventPage(&request); err != nil {
		return err
	}
	return s.answerEvents(c, request)
}

// eventFilter reads ?user_id=, ?session_id=, ?key= and ?type=.
func (c *call) eventFilter(request *session.ListEvents) error {
	user, there, err := c.query("user_id")
	if err != nil {
		return err
	}
	if err := session.ValidUserID(user); err != nil {
		return err
	}
	if there && user == "" {
		return session.ErrInvalidRequest.With("the parameter user_id is empty: remove it to get the events of all users")
	}
	request.UserID = user
	if request.Session, err = parseQuery(c, "session_id", session.FindID); err != nil {
		return err
	}
	if request.Key, there, err = c.query("key"); err != nil {
		return err
	}
	if there && request.Key == "" {
		return session.ErrInvalidRequest.With("the parameter key is empty: remove it to get the events of all callers")
	}
	request.Type, err = parseQuery(c, "type", session.ParseEventType)
	return err
}

// eventPage reads ?after= and ?limit=.
func (c *call) eventPage(request *session.ListEvents) (err error) {
	if request.After, err = parseQuery(c, "after", session.ParseEventID); err != nil {
		return err
	}
	request.Limit, err = c.limit(session.DefaultEventLimit, session.MaxEventLimit)
	return err
}

// answerEvents sends a page of events. If there may be more events, the member "next" has the value of ?after= for the
// next page.
func (s *Server) answerEvents(c *call, request session.ListEvents) error {
	page, err := s.services.Events.ListEvents(c.ctx, request)
	if err != nil {
		return err
	}
	c.index = page.Index
	body := c.appendEvents(nil, page.Events)
	if page.More {
		body = appendString(append(body, `,"next":`...), page.Next.String())
	}
	return c.answer(http.StatusOK, append(body, "}\n"...))
}

// appendEvents appends the beginning of a JSON object with the member "events".
func (c *call) appendEvents(dst []byte, events []session.Event) []byte {
	dst = append(dst, `{"events":[`...)
	for i := range events {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = c.appendEvent(dst, &events[i])
	}
	return append(dst, ']')
}

// appendEvent appends an event as JSON.
func (c *call) appendEvent(dst []byte, e *session.Event) []byte {
	dst = appendString(append(dst, `{"id":`...), e.ID.String())
	dst = appendString(append(dst, `,"type":`...), e.Type.String())
	dst = appendTime(append(dst, `,"time":`...), e.Time)
	dst = append(dst, `,"session_id":"`...)
	if !e.SessionID.IsZero() { // a refused login has no session; former clients expect a string
		dst = appendID(dst, e.SessionID)
	}
	dst = append(dst, '"')
	dst = appendOptional(append(dst, `,"user_id":`...), e.UserID)
	dst = appendOptional(append(dst, `,"tenant_id":`...), e.TenantID)
	dst = strconv.AppendUint(append(dst, `,"version":`...), e.Version, 10)
	dst = appendOptional(append(dst, `,"reason":`...), e.Reason)
	if e.Store != "" {
		dst = appendString(append(dst, `,"store":`...), e.Store)
	}
	if e.Impersonator != "" {
		dst = append(appendString(append(dst, `,"act":{"sub":`...), e.Impersonator), '}')
	}
	if e.Key != "" && c.showsKeys {
		dst = appendString(append(dst, `,"key":`...), e.Key)
	}
	if e.Device != (session.Device{}) {
		dst = appendDevice(append(dst, `,"device":`...), &e.Device)
	}
	return append(dst, '}')
}

// wantsStream reports whether the Accept header lists text/event-stream.
func wantsStream(h http.Header) bool {
	for _, line := range h["Accept"] {
		for media := range strings.SplitSeq(line, ",") {
			media, _, _ = strings.Cut(media, ";")
			if strings.EqualFold(strings.Trim(media, " \t"), "text/event-stream") {
				return true
			}
		}
	}
	return false
}
