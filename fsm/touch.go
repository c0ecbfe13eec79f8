package fsm

import (
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// touch applies version 1 of format.CmdTouch, which records when and by which clients sessions
// were used. A client is suspicious if it differs too much from the last client of the
// session.
func (e *entry) touch(env *format.Envelope) format.Reply {
	body := bodyOf[format.TouchBody](e, env)
	var p format.Reply
	for i := range body.Touches {
		t := &body.Touches[i]
		h, ok := e.live(t.ID)
		if !ok {
			continue
		}
		c := session.Client{IP: t.IP, UserAgent: t.UserAgent}
		reason := e.suspicion(&h, c, &body)
		if reason == "" && t.Active <= h.LastActiveAt {
			continue
		}
		p.Count++
		if reason != "" && session.ClientChange(body.Change) == session.ClientChangeRevoke {
			e.event(session.EventSuspicious, &h, reason)
			e.end(&h, session.EventRevoked, reasonClient)
			continue
		}
		next := h
		next.Session = h.Touched(min(max(t.Active, h.LastActiveAt), e.now), c)
		if reason != "" {
			next.SuspiciousAt = e.now
			e.event(session.EventSuspicious, &next, reason)
		}
		e.save(&next)
	}
	return p
}

// suspicion returns the reason for an event about a suspicious client, or an empty string
// if there is nothing to report.
func (e *entry) suspicion(h *format.SessionRecord, c session.Client, b *format.TouchBody) string {
	switch session.ClientChange(b.Change) {
	case session.ClientChangeRevoke:
		return h.Device.Suspicious(c)
	case session.ClientChangeLog:
		if e.mayReport(h, b) {
			return h.Device.Suspicious(c)
		}
	}
	return ""
}

// mayReport reports whether enough time has passed since the session's last event about
// a suspicious client.
func (e *entry) mayReport(h *format.SessionRecord, b *format.TouchBody) bool {
	return h.SuspiciousAt == 0 || e.now.Sub(h.SuspiciousAt) >= time.Duration(b.GapMillis)*time.Millisecond
}

// touchFrom applies version 2 of format.CmdTouch: each session stores the networks from which
// it was used, and a client from one of them is not suspicious. If the command ends a
// session because of a suspicious client, the reply has the id of that session.
func (e *entry) touchFrom(env *format.Envelope) format.Reply {
	body := bodyOf[format.TouchBody](e, env)
	var p format.Reply
	for i := range body.Touches {
		t := &body.Touches[i]
		h, ok := e.live(t.ID)
		if !ok {
			continue
		}
		c, reason := session.Client{IP: t.IP, UserAgent: t.UserAgent}, ""
		change := session.ClientChange(body.Change)
		if change == session.ClientChangeLog || change == session.ClientChangeRevoke {
			reason = h.Suspicious(c)
		}
		switch {
		case reason == "":
		case change == session.ClientChangeRevoke:
			used := h
			used.Session = h.Touched(e.now, c) // the event has the suspicious client, and the next one that of the user
			e.event(session.EventSuspicious, &used, reason)
			e.end(&h, session.EventRevoked, reasonClient)
			p.ID, p.Count = h.ID, p.Count+1
			continue
		case !e.mayReport(&h, &body):
			c, reason = session.Client{}, "" // too soon after the last event: do not store this client, so that a later touch can report it
		}
		next := h
		next.Session = h.TouchedFrom(min(max(t.Active, h.LastActiveAt), e.now), c)
		if reason == "" && next.LastActiveAt == h.LastActiveAt && next.Device == h.Device {
			continue
		}
		if reason != "" {
			next.SuspiciousAt = e.now
			e.event(session.EventSuspicious, &next, reason)
		}
		e.save(&next)
		p.Count++
	}
	return p
}
