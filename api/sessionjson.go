package api

import (
	"strconv"
	"strings"
	"sync"

	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/internal/device"
	"github.com/holdfastdb/holdfast/session"
)

// appendSession appends a session as JSON. A node serves tens of thousands of reads a second, and encoding/json would take
// longer than everything else that a read does. The session's data are stored as canonical JSON, so they are copied as they
// are. Support staff get an empty object instead.
func appendSession(c *request.Call, dst []byte, x *session.Session, now session.Time, current bool) []byte {
	x, now = c.InTrueTime(x, now)
	expires := x.ExpiresAt()
	dst = append(dst, `{"id":"`...)
	dst = appendID(dst, x.ID)
	dst = append(dst, `","user_id":`...)
	dst = appendOptional(dst, x.UserID)
	dst = append(dst, `,"tenant_id":`...)
	dst = appendOptional(dst, x.TenantID)
	dst = appendTenantHasKey(c, dst, x)
	if c.IsSupport() {
		dst = append(dst, `,"data":{},"data_hidden":true`...)
	} else {
		dst = append(dst, `,"data":`...)
		dst = append(dst, x.Data...)
	}
	dst = append(dst, `,"version":`...)
	dst = strconv.AppendUint(dst, x.Version, 10)
	dst = append(dst, `,"created_at":`...)
	dst = appendTime(dst, x.CreatedAt)
	dst = append(dst, `,"updated_at":`...)
	dst = appendTime(dst, x.UpdatedAt)
	dst = append(dst, `,"last_active_at":`...)
	dst = appendTime(dst, x.LastActiveAt)
	dst = append(dst, `,"idle_expires_at":`...)
	dst = appendTime(dst, expires)
	dst = append(dst, `,"absolute_expires_at":`...)
	dst = appendTime(dst, x.AbsoluteExpiresAt)
	dst = append(dst, `,"expires_at":`...)
	dst = appendTime(dst, expires)
	dst = append(dst, `,"expires_in":`...)
	dst = request.AppendInt(dst, request.WholeSeconds(expires.Sub(now)))
	dst = appendAuth(append(dst, `,"auth":`...), &x.Auth)
	dst = appendDevice(append(dst, `,"device":`...), &x.Device)
	if x.Impersonated() {
		dst = append(dst, `,"act":{"sub":`...)
		dst = request.AppendString(dst, x.Impersonator.UserID)
		dst = append(dst, `,"sid":"`...)
		dst = appendID(dst, x.Impersonator.SessionID)
		dst = append(dst, `","reason":`...)
		dst = request.AppendString(dst, x.Impersonator.Reason)
		dst = append(dst, '}')
	}
	if x.Writable != nil {
		dst = request.AppendTexts(append(dst, `,"writable_keys":`...), x.Writable)
	}
	if x.Remember != session.RememberUnset {
		dst = strconv.AppendBool(append(dst, `,"remember":`...), x.Remember == session.RememberYes)
	}
	if p := &x.Profile; !p.IsZero() {
		dst = appendOptional(append(dst, `,"app":`...), p.App)
		dst = appendOptional(append(dst, `,"email":`...), p.Email)
		if p.Name != "" {
			dst = request.AppendString(append(dst, `,"name":`...), p.Name)
		}
		dst = request.AppendTexts(append(dst, `,"groups":`...), p.Groups)
		dst = appendClaims(dst, p.Claims)
	}
	if x.Linked() {
		dst = request.AppendString(append(dst, `,"store":`...), x.Item.Namespace)
	}
	if x.Confined {
		dst = append(dst, `,"confined":true`...)
	}
	dst = append(dst, `,"is_current":`...)
	if current {
		return append(dst, "true}"...)
	}
	return append(dst, "false}"...)
}

// appendClaims appends the member "claims", if there are any.
func appendClaims(dst []byte, claims []session.Claim) []byte {
	if len(claims) == 0 {
		return dst
	}
	dst = append(dst, `,"claims":{`...)
	for _, claim := range claims {
		dst = append(request.AppendString(dst, claim.Name), ':')
		dst = append(request.AppendString(dst, claim.Value), ',')
	}
	dst[len(dst)-1] = '}'
	return dst
}

// appendDevice appends the device of a session or an event as JSON.
func appendDevice(dst []byte, d *session.Device) []byte {
	dst = append(dst, `{"ip":`...)
	dst = appendOptional(dst, d.IP)
	dst = append(dst, `,"user_agent":`...)
	dst = appendOptional(dst, d.UserAgent)
	dst = append(dst, `,"name":`...)
	dst = appendOptional(dst, device.Name(d.UserAgent))
	dst = append(dst, `,"first_ip":`...)
	dst = appendOptional(dst, d.FirstIP)
	dst = append(dst, `,"label":`...)
	return append(appendOptional(dst, d.Label), '}')
}

// appendAuth appends a login as JSON.
func appendAuth(dst []byte, a *session.Auth) []byte {
	dst = append(dst, `{"issuer":`...)
	dst = appendOptional(dst, a.Issuer)
	dst = append(dst, `,"subject":`...)
	dst = appendOptional(dst, a.Subject)
	dst = append(dst, `,"method":`...)
	dst = appendOptional(dst, a.Method)
	dst = append(dst, `,"time":`...)
	dst = appendTime(dst, a.Time)
	if a.Level != "" {
		dst = append(dst, `,"acr":`...)
		dst = request.AppendString(dst, a.Level)
	}
	if a.Methods != "" {
		dst = append(dst, `,"amr":`...)
		dst = request.AppendTexts(dst, strings.Split(a.Methods, " "))
	}
	return append(dst, '}')
}

// appendOptional appends a string, or null for the empty string.
func appendOptional(dst []byte, text string) []byte {
	if text == "" {
		return append(dst, "null"...)
	}
	return request.AppendString(dst, text)
}

// appendID appends the text form of a session id.
func appendID(dst []byte, id session.ID) []byte {
	dst, _ = id.AppendText(dst) // the error is always nil
	return dst
}

// bodies are buffers for respondWithSession, which a node calls tens of thousands of times a second.
var bodies = sync.Pool{New: func() any { return new([]byte) }}

// respondWithSession sends {"session":…} and the session's headers. The token is included too, unless it is empty.
func (s *Server) respondWithSession(c *request.Call, status int, view *session.View, token string, current bool) error {
	c.Index = view.Index
	setSessionHeaders(c, view)
	pooled := bodies.Get().(*[]byte)
	body := (*pooled)[:0]
	if token != "" {
		body = append(body, `{"token":`...)
		body = request.AppendString(body, token)
		body = append(body, `,"session":`...)
	} else {
		body = append(body, `{"session":`...)
	}
	body = appendSession(c, body, &view.Session, view.Now, current)
	body = append(body, "}\n"...)
	err := c.Respond(status, body)
	*pooled = body
	bodies.Put(pooled)
	return err
}

// setSessionHeaders sets the headers that describe a session.
func setSessionHeaders(c *request.Call, view *session.View) {
	c.SetHeader(request.HeaderETag, `"`+strconv.FormatUint(view.Session.Version, 10)+`"`)
	c.SetHeader(request.HeaderExpiresIn, strconv.FormatInt(request.WholeSeconds(view.Session.ExpiresAt().Sub(view.Now)), 10))
}

// appendTime appends a time in RFC 3339 format, in UTC with milliseconds. The zero time, which means "never", becomes
// null.
func appendTime(dst []byte, at session.Time) []byte {
	if at == 0 {
		return append(dst, "null"...)
	}
	return append(at.AppendRFC3339(append(dst, '"')), '"')
}
