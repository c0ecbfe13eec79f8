package fsm

import (
	"fmt"

	"github.com/holdfastdb/holdfast/fsm/format"
)

// apply executes one command and returns its reply. It panics if it cannot decode the
// command. If it skipped the command instead, and a node with another release executed
// it, the states of the two nodes would diverge.
func (e *entry) apply(command []byte) format.Reply {
	var err error
	if e.envelope, err = format.DecodeEnvelope(command); err != nil {
		panic(fmt.Sprintf("fsm: entry %d: %v", e.index, err))
	}
	env := &e.envelope
	run := handlerOf(env)
	if run == nil {
		if env.Ignorable {
			return reject(format.CodeIgnored)
		}
		panic(fmt.Sprintf("fsm: entry %d holds command %d of version %d, which this release does not know: upgrade this node",
			e.index, env.Type, env.Version))
	}
	e.actingKey = env.Key.Name
	before := len(e.pending)
	p := e.runOnce(env, run)
	e.endImpersonations()
	if env.Type != format.CmdSweep {
		e.written += max(1, recordsIn(e.pending[before:]))
	}
	return p
}

// runHandler calls a command's handler. In tests, it also checks that a rejection has changed nothing.
func (e *entry) runHandler(env *format.Envelope, run func(*entry, *format.Envelope) format.Reply) format.Reply {
	if e.m.OnWritingRejection == nil {
		return run(e, env)
	}
	hash, meta := e.hash, *e.meta
	e.hasCaughtUp = false
	p := run(e, env)
	if p.Code != format.CodeOK && !e.hasCaughtUp && (e.hash != hash || *e.meta != meta) {
		e.m.OnWritingRejection(env.Type, p.Code)
	}
	return p
}

// noteCatchUp records that a read has changed the state, for example by applying a pending bulk change, so that
// runHandler doesn't blame the handler. hash is the state's hash from before the read.
func (e *entry) noteCatchUp(hash uint64) { e.hasCaughtUp = e.hasCaughtUp || e.hash != hash }

// handlers holds the functions that execute each command. A rejection rolls nothing back, so each
// must finish its checks before it writes. A command has one function for
// each of its versions, beginning with version 1. A version that only adds fields has the function of
// the previous one.
var handlers = [...][]func(*entry, *format.Envelope) format.Reply{
	format.CmdTick:          {func(*entry, *format.Envelope) format.Reply { return format.Reply{} }},
	format.CmdCreate:        {(*entry).create, (*entry).create, (*entry).create, (*entry).create, (*entry).create},
	format.CmdPatch:         {(*entry).patch},
	format.CmdPatchUser:     {(*entry).patchUser, (*entry).patchUserV2},
	format.CmdRefresh:       {(*entry).refresh},
	format.CmdTouch:         {(*entry).touch, (*entry).touchFrom},
	format.CmdRevoke:        {(*entry).revoke},
	format.CmdRevokeUser:    {(*entry).revokeUser, (*entry).revokeUserV2, (*entry).revokeUserV2, (*entry).revokeUserV2},
	format.CmdSweep:         {(*entry).sweep, (*entry).sweep, (*entry).sweepV3},
	format.CmdRotate:        {(*entry).rotate},
	format.CmdReuse:         {(*entry).reuse},
	format.CmdLogout:        {(*entry).logout, (*entry).logoutV2, (*entry).logoutV2},
	format.CmdLevel:         {(*entry).raise},
	format.CmdRestore:       {(*entry).restoreBegin},
	format.CmdRestoring:     {(*entry).restoreChunk},
	format.CmdRestored:      {(*entry).restoreEnd},
	format.CmdPutItem:       {(*entry).putItem, (*entry).putItem, (*entry).putItem},
	format.CmdTouchItem:     {(*entry).touchItem},
	format.CmdTakeItem:      {(*entry).takeItem, (*entry).takeItem},
	format.CmdIncrementItem: {(*entry).incrementItem},
	format.CmdDeleteItem:    {(*entry).deleteItem},
	format.CmdDeleteItems:   {(*entry).deleteItems, (*entry).deleteItemsV2},
	format.CmdReserve:       {(*entry).reserve},
	format.CmdChangeValues:  {(*entry).changeValues, (*entry).changeValues, (*entry).changeValues},
	format.CmdFlushValues:   {(*entry).flushValues},
	format.CmdBlinding:      {(*entry).setBlinding},
	format.CmdStepUp:        {(*entry).stepUp},
	format.CmdPutDocument:   {(*entry).putDocument},
	format.CmdAudit:         {(*entry).audit},
	format.CmdRejection:     {(*entry).recordRejectedLogin},
	format.CmdCreateKey:     {(*entry).createKey},
	format.CmdRevokeKey:     {(*entry).revokeKey},
	format.CmdNoteKeys:      {(*entry).noteKeys},
	format.CmdRevokeAll:     {(*entry).revokeAll, (*entry).revokeAll},
	format.CmdEraseEvents:   {(*entry).eraseEvents},
	format.CmdSetTokens:     {(*entry).setTokens},
	format.CmdRefreshTokens: {(*entry).refreshTokens},
	format.CmdRemember:      {(*entry).remember},
	format.CmdErase:         {(*entry).erase},
	format.CmdConfirm:       {(*entry).confirm},
	format.CmdLinkItem:      {(*entry).linkItem, (*entry).linkItem},
	format.CmdRestoreKey:    {(*entry).restoreKey},
}

// handlerOf returns the handler of a command, or nil if this release does not know the
// command.
func handlerOf(env *format.Envelope) func(*entry, *format.Envelope) format.Reply {
	if env.Version < format.FirstVersion || env.Version > env.Type.Versions() {
		return nil
	}
	return handlers[env.Type][env.Version-1]
}

// bodyOf decodes the body of a command. It panics if the body is malformed.
func bodyOf[T any, B interface {
	*T
	format.CommandBody
}](e *entry, env *format.Envelope) (body T) {
	e.decodeBody(env, B(&body))
	return body
}

func (e *entry) decodeBody(env *format.Envelope, into format.CommandBody) {
	if err := format.DecodeBody(env, into); err != nil {
		panic(fmt.Sprintf("fsm: entry %d: %v", e.index, err))
	}
}

func reject(c format.Code) format.Reply {
	return format.Reply{StoredReply: format.StoredReply{Code: c}}
}

// countReply returns the reply of a command that has changed n sessions or items.
func countReply(n uint64) format.Reply {
	return format.Reply{StoredReply: format.StoredReply{Count: n}}
}

// sessionReply returns the reply of a command for one session. It contains the session as it was last saved.
func sessionReply(rec *format.SessionRecord) format.Reply {
	return format.Reply{StoredReply: format.StoredReply{ID: rec.ID, Version: rec.Version, Count: 1}, Record: rec.Stored}
}

// rejectError returns the reply that rejects a command with an error of package session. It panics
// for any other error, because commands must not return one.
func rejectError(err error) format.Reply {
	if err == errEntryFull {
		return reject(format.CodeEntryFull)
	}
	p, ok := format.ReplyOf(err)
	if !ok {
		panic(fmt.Sprintf("fsm: a command failed with %v", err))
	}
	return p
}
