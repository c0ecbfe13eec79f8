package format

import (
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/session"
)

// Code is the result of a command, in replies and in the table. Codes are append-only.
type Code uint8

const (
	CodeOK Code = iota
	CodeInvalidRequest
	CodeSessionInvalid
	CodeLoginInvalid
	CodeForbidden
	codeProtectedKey
	CodeNotFound
	CodeSessionLimit
	CodeIdempotencyConflict
	CodeVersionConflict
	CodePayloadTooLarge
	CodeOutcomeUnknown
	CodeOverloaded
	CodeIgnored         // the machine does not know the command and has skipped it
	CodeReserve         // the proposing node must first reserve room for this patch in all sessions of the user
	CodeChooseEvictions // the proposing node must choose sessions to evict; the field "count" says how many
	CodeEntryFull       // the entry had no time left for this command, which has changed nothing: propose it again
	CodeImpersonated
	CodeChangeRefused
	CodeKeyRevoked
)

var sentinels = [...]*session.Error{
	CodeInvalidRequest:      session.ErrInvalidRequest,
	CodeSessionInvalid:      session.ErrSessionInvalid,
	CodeLoginInvalid:        session.ErrLoginInvalid,
	CodeForbidden:           session.ErrForbidden,
	codeProtectedKey:        session.ErrProtectedKey,
	CodeNotFound:            session.ErrNotFound,
	CodeSessionLimit:        session.ErrSessionLimit,
	CodeIdempotencyConflict: session.ErrIdempotencyConflict,
	CodeVersionConflict:     session.ErrVersionConflict,
	CodePayloadTooLarge:     session.ErrPayloadTooLarge,
	CodeOutcomeUnknown:      session.ErrOutcomeUnknown,
	CodeOverloaded:          session.ErrOverloaded,
	CodeIgnored:             session.ErrInternal,
	CodeReserve:             session.ErrOverloaded,
	CodeChooseEvictions:     session.ErrOverloaded,
	CodeEntryFull:           session.ErrOverloaded,
	CodeImpersonated:        session.ErrImpersonated,
	CodeChangeRefused:       session.ErrChangeRefused,
	CodeKeyRevoked:          session.ErrKeyRevoked,
}

// StoredReply is the part of a reply that is stored for repeated commands.
type StoredReply struct {
	Code    Code
	ID      session.ID // the session that the command was for; zero if it was for none
	Version uint64     // version of the session's data, or of the item, after the command
	Index   uint64     // log index of the entry in which the command took effect
	Count   uint64     // number of sessions or items that were changed
}

// Reply is the machine's response to the node that has proposed a command.
type Reply struct {
	StoredReply
	More   bool         // after a sweep: whether there is more to remove
	Now    session.Time // the time of the entry
	Detail string       // message of a rejection, if it differs from the default
	Record []byte       // the session or item after the command; nil for a repeated command
}

func (p *Reply) fields(f *form) {
	small(f, 1, &p.Code)
	f.id(2, &p.ID)
	f.uint(3, &p.Version)
	f.uint(4, &p.Index)
	f.uint(5, &p.Count)
	f.bool(6, &p.More)
	f.time(7, &p.Now)
	f.text(8, &p.Detail)
	f.bytes(9, &p.Record)
}

// EncodeReply encodes a reply.
func EncodeReply(p *Reply) []byte {
	f := writeForm(make([]byte, 0, 64+len(p.Detail)+len(p.Record)))
	p.fields(&f)
	return f.encoded()
}

// DecodeReply decodes a reply. Its record points into the argument "raw".
func DecodeReply(raw []byte) (p Reply, err error) {
	f := readForm(raw)
	if p.fields(&f); f.end() != nil {
		return Reply{}, fmt.Errorf("reply: %w", errMalformed)
	}
	return p, nil
}

// Err returns the error of a rejected command, or nil if the command succeeded.
func (p *Reply) Err() error {
	switch {
	case p.Code == CodeOK:
		return nil
	case int(p.Code) >= len(sentinels):
		return session.ErrInternal.With("a newer node rejected the command with code %d", p.Code)
	case p.Detail != "":
		return sentinels[p.Code].With("%s", p.Detail)
	}
	return sentinels[p.Code]
}

// ReplyOf returns the reply that rejects a command with an error of package session. ok is
// false for any other error.
func ReplyOf(err error) (p Reply, ok bool) {
	e, ok := errors.AsType[*session.Error](err)
	if !ok {
		return p, false
	}
	for c, sentinel := range sentinels {
		if sentinel == nil || sentinel.Code != e.Code || Code(c) == CodeIgnored {
			continue
		}
		p.Code = Code(c)
		if e.Detail != sentinel.Detail {
			p.Detail = e.Detail
		}
		return p, true
	}
	return p, false
}
