package format

import (
	"encoding/hex"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfastdb/holdfast/session"
)

// golden is one value with its encoding and the function that decodes it.
type golden struct {
	name  string
	key   []byte // key in the table; nil for a command or a reply
	value any
	raw   []byte
	read  func([]byte) (any, error)
}

// fixed returns an array of ascending bytes, the first of which has the given value.
func fixed[T ~[16]byte | ~[32]byte](first byte) (b T) {
	for i := range len(b) {
		b[i] = first + byte(i)
	}
	return b
}

func goldenRecord() SessionRecord {
	return SessionRecord{Session: session.Session{
		ID: fixed[session.ID](0x10), UserID: "auth0|alice", TenantID: "acme", Data: []byte(`{"cart":[1,2],"plan":"pro"}`), Version: 3,
		CreatedAt: midnight, UpdatedAt: midnight + 1, LastActiveAt: midnight + 2, IdleTimeout: 3_600_000_000_000,
		AbsoluteExpiresAt: midnight + 86_400_000,
		Auth:              session.Auth{Issuer: "https://issuer.example/", Subject: "alice", SID: "s1", Method: "pwd", Time: midnight - 1},
		Device:            session.Device{IP: "192.0.2.2", UserAgent: "new", FirstIP: "192.0.2.1", FirstUserAgent: "old", Label: "phone"},
		SecretHash:        fixed[session.SecretHash](0x20), SecretSetAt: midnight + 3,
	}, QueuedAt: midnight + 3_600_000}
}

func goldenOutcome() StoredReply {
	return StoredReply{Code: CodeOK, ID: fixed[session.ID](0x10), Version: 3, Index: 300, Count: 1}
}

// goldenValues returns a value of each kind that the table holds, and a reply.
func goldenValues() []golden {
	rec := goldenRecord()
	at := session.EventID{Index: 300, Ordinal: 2}
	event := session.Event{
		ID: at, Time: midnight, Type: session.EventRevoked, SessionID: rec.ID, UserID: "alice", TenantID: "acme", Version: 3, Reason: "everywhere",
	}
	rotated := rec
	rotated.Rotation = session.Rotation{
		Used:       []session.UsedSecret{{Hash: fixed[session.UsedHash](0x70), HeldSeconds: 3600}, {Hash: fixed[session.UsedHash](0x80), HeldSeconds: 30}},
		Previous:   fixed[session.SecretHash](0x80),
		GraceUntil: midnight + 30_000, Sealed: []byte("sealed"),
	}
	rotated.SuspiciousAt = midnight + 4
	a := Account{Live: 2, NotBefore: midnight, Until: midnight + 3_600_000}
	state := Meta{
		Cluster: 0xc1c2c3c4c5c6c7c8, Stamp: midnight, Sessions: 1, Users: 2, Created: 3, Revoked: 4, Expired: 5, Events: 6, Idempotencies: 7,
		EventFloor: session.EventID{Index: 8, Ordinal: 9},
	}
	risen := state
	risen.Raised = 2
	restored := state
	restored.Raised, restored.Renamed = 2, 0xd1d2d3d4d5d6d7d8
	shelved := state
	shelved.Items, shelved.ItemVersion, shelved.TakenBytes = 2, 1_767_225_600_000_001, 3
	kept := ItemRecord{Item: session.Item{
		Value: []byte("any bytes"), ContentType: "text/plain", Owner: "alice", Version: 1_767_225_600_000_001, ExpiresAt: midnight + 60_000,
	}, QueuedAt: midnight + 30_000, Born: 1_767_225_600_000_000}
	operated := rec
	operated.AppliedOperation = 7
	half := a
	half.Ended = 3
	operating := shelved
	operating.Operations, operating.Ended = 7, 3
	end := &Operation{Number: 6, Kind: OperationEnd, At: midnight, Scope: Scope{User: "alice"}, Reason: "everywhere"}
	logout := &Operation{
		Number: 7, Kind: OperationEnd, At: midnight, Reason: "provider", Scope: Scope{Issuer: "https://issuer.example/", SID: "s1", Subject: "alice"},
	}
	patch := &Operation{Number: 8, Kind: OperationPatch, At: midnight, Scope: Scope{User: "alice"}, Patch: []byte(`{"a":1}`)}
	emptied := &Operation{Number: 9, Kind: OperationDelete, At: midnight, Scope: Scope{Owner: "alice", Namespace: "sess"}, Version: 1_767_225_600_000_003}
	bare := &Operation{
		Number: 10, Kind: OperationEnd, At: midnight, Reason: "provider", Scope: Scope{Issuer: "https://issuer.example/", Subject: "alice", withoutSID: true},
	}
	halfway := RestoreState{
		ID: fixed[RestoreID](0xa0), Mode: RestoreAll, Size: 102_400, Low: 7, Mask: 5, Applied: session.RestoreCounts{Restored: 1, Dead: 2, Unchanged: 3},
	}
	ended := halfway
	ended.Low, ended.Mask, ended.Done, ended.Index = 10, 0, true, 300
	used := IdempotencyRecord{Body: fixed[[32]byte](0x40), Command: CmdCreate, At: midnight, StoredReply: goldenOutcome(), Hash: fixed[session.SecretHash](0x20)}
	inc := &Incarnation{Lowest: 7, LastSeen: midnight, Replies: []numberedReply{
		{7, goldenOutcome()}, {9, StoredReply{Code: CodeVersionConflict, Index: 301}}, {300, StoredReply{Index: 302, Count: 12}},
	}}
	inc.Stored = inc.Encode()
	done := Reply{StoredReply: goldenOutcome(), More: true, Now: midnight, Detail: "a sentence", Record: EncodeSession(&rec)}
	return []golden{
		{"record", SessionKey(rec.ID), rec, EncodeSession(&rec), func(b []byte) (any, error) { return DecodeSession(rec.ID, b) }},
		{"record within the grace of a rotation", SessionKey(rec.ID), rotated, EncodeSession(&rotated), func(b []byte) (any, error) { return DecodeSession(rec.ID, b) }},
		{"account", AccountKey("alice"), a, EncodeAccount(a), func(b []byte) (any, error) { return DecodeAccount(b) }},
		{"event", EventKey(at), event, EncodeEvent(&event), func(b []byte) (any, error) { return DecodeEvent(at, b) }},
		{"meta", MetaStateKey, state, EncodeMeta(&state), func(b []byte) (any, error) { return DecodeMeta(b) }},
		{"meta of a level that was raised", MetaStateKey, risen, EncodeMeta(&risen), func(b []byte) (any, error) { return DecodeMeta(b) }},
		{"meta of a cluster that was restored", MetaStateKey, restored, EncodeMeta(&restored), func(b []byte) (any, error) { return DecodeMeta(b) }},
		{"restore under way", MetaRestoreKey, halfway, EncodeRestore(&halfway), func(b []byte) (any, error) { return DecodeRestore(b) }},
		{"restore that is done", MetaRestoreKey, ended, EncodeRestore(&ended), func(b []byte) (any, error) { return DecodeRestore(b) }},
		{"incarnation", IncarnationKey(0x0102030405060708), inc, inc.Stored, func(b []byte) (any, error) { return DecodeIncarnation(b) }},
		{"remembered", IdempotencyKey(fixed[[32]byte](0x60)), used, EncodeIdempotency(&used), func(b []byte) (any, error) { return DecodeIdempotency(b) }},
		{"reply", nil, done, EncodeReply(&done), func(b []byte) (any, error) { return DecodeReply(b) }},
		{"meta of a cluster with items", MetaStateKey, shelved, EncodeMeta(&shelved), func(b []byte) (any, error) { return DecodeMeta(b) }},
		{"item", ItemKey(ItemName("sess", "key")), kept, EncodeItem(&kept), func(b []byte) (any, error) { return DecodeItem(b) }},
		{"record that has seen operations", SessionKey(rec.ID), operated, EncodeSession(&operated), func(b []byte) (any, error) { return DecodeSession(rec.ID, b) }},
		{"account of whom an operation has ended sessions", AccountKey("alice"), half, EncodeAccount(half), func(b []byte) (any, error) { return DecodeAccount(b) }},
		{"meta of a cluster with operations", MetaStateKey, operating, EncodeMeta(&operating), func(b []byte) (any, error) { return DecodeMeta(b) }},
		{"operation on a user", OperationKey(6), end, EncodeOperation(end), readOperation(6)},
		{"operation on a provider's session", OperationKey(7), logout, EncodeOperation(logout), readOperation(7)},
		{"operation with a patch", OperationKey(8), patch, EncodeOperation(patch), readOperation(8)},
		{"operation on items", OperationKey(9), emptied, EncodeOperation(emptied), readOperation(9)},
		{"operation on sessions without a provider's session", OperationKey(10), bare, EncodeOperation(bare), readOperation(10)},
		{"item that was taken", TakenKey(1_767_225_600_000_002), kept, EncodeItem(&kept), func(b []byte) (any, error) { return DecodeItem(b) }},
	}
}

func readOperation(number uint64) func([]byte) (any, error) {
	return func(b []byte) (any, error) { return DecodeOperation(number, b) }
}

// goldenCommand encodes a command.
func goldenCommand(name string, e Envelope, body CommandBody) golden {
	e.Version = max(e.Version, FirstVersion)
	return golden{name, nil, spoken{e, body}, EncodeCommand(e, body), func(raw []byte) (any, error) { return decodeCommand(raw, body) }}
}

// decodeCommand decodes a command whose body has the type of the second argument, which may be nil.
func decodeCommand(raw []byte, like CommandBody) (c spoken, err error) {
	if c.Envelope, err = DecodeEnvelope(raw); err != nil || like == nil {
		return c, err
	}
	c.Body = emptyLike(like)
	err = DecodeBody(&c.Envelope, c.Body)
	c.Envelope.Body = nil
	return c, err
}

func emptyLike(body CommandBody) CommandBody {
	return reflect.New(reflect.TypeOf(body).Elem()).Interface().(CommandBody)
}

// spoken is a decoded command.
type spoken struct {
	Envelope Envelope
	Body     CommandBody
}

// goldenCommands returns a command of each type, with all fields set.
func goldenCommands() []golden {
	label, id := "phone", fixed[session.ID](0x10)
	actor := &session.Actor{
		Service: true, Session: &session.Proof{ID: id, Hash: fixed[session.SecretHash](0x20)}, Client: session.Client{IP: "192.0.2.1", UserAgent: "agent"},
		Login: &session.Login{UserID: "alice", IssuedAt: midnight},
	}
	second := func(e Envelope) Envelope {
		e.Version = 2
		return e
	}
	full := func(what CommandType) Envelope {
		return Envelope{
			Type: what, Request: &RequestID{Incarnation: 0x0102030405060708, Sequence: 9, Lowest: 7}, ProposedAt: midnight,
			Actor: actor, Idem: &session.Idempotency{Scope: fixed[[32]byte](0x60), Body: fixed[[32]byte](0x40)},
		}
	}
	bare := func(what CommandType) Envelope { return Envelope{Type: what} }
	ignorable := bare(99)
	ignorable.Ignorable = true
	var all []golden
	add := func(name string, e Envelope, body CommandBody) { all = append(all, goldenCommand(name, e, body)) }
	add("tick", bare(CmdTick), nil)
	add("create", full(CmdCreate), &CreateBody{
		ID: id, Hash: fixed[session.SecretHash](0x20), UserID: "alice", TenantID: "acme", Data: []byte(`{"cart":[1]}`),
		IdleMillis: 3_600_000, AbsMillis: 86_400_000, Issuer: "https://issuer.example/", Subject: "alice", SID: "s1", Method: "pwd",
		AuthTime: midnight - 1, Carry: []string{"cart", "seen"}, Label: label, MaxPerUser: 5, Reject: true,
	})
	add("patch", full(CmdPatch), &PatchBody{Target: id, Patch: []byte(`{"a":null}`), IfVersion: 2, Label: &label})
	add("patch of a user", full(CmdPatchUser), &PatchUserBody{UserID: "alice", Patch: []byte(`{"a":1}`)})
	add("refresh", full(CmdRefresh), nil)
	add("touch", bare(CmdTouch), &TouchBody{Touches: []Touch{
		{ID: id, Active: midnight, IP: "192.0.2.2", UserAgent: "new"}, {ID: fixed[session.ID](0x30), Active: midnight + 1},
	}})
	add("touch that looks at clients", bare(CmdTouch), &TouchBody{
		Touches: []Touch{{ID: id, Active: midnight, IP: "192.0.2.2", UserAgent: "new"}}, Change: 2, GapMillis: 60_000,
	})
	add("revoke", full(CmdRevoke), &RevokeBody{Target: id})
	add("revoke of a user", full(CmdRevokeUser), &RevokeUserBody{UserID: "alice", KeepCurrent: true, KeepMillis: 86_400_000})
	add("sweep", bare(CmdSweep), &SweepBody{Limit: 512, EventMillis: 2_592_000_000, EventCount: 1_000_000, IdempotencyKeys: 100_000})
	add("rotate", full(CmdRotate), &RotateBody{Hash: fixed[session.SecretHash](0x90), Sealed: []byte("sealed")})
	add("reuse", bare(CmdReuse), &ReuseBody{ID: id, Hash: fixed[session.SecretHash](0x20)})
	add("logout", full(CmdLogout), &LogoutBody{
		Issuer: "https://issuer.example/", SID: "s1", Subject: "alice", UserID: "auth0|alice", KeepMillis: 86_400_000, Token: fixed[[32]byte](0x60),
	})
	add("level", bare(CmdLevel), &LevelBody{Level: 2})
	add("restore begins", full(CmdRestore), &RestoreBeginBody{ID: fixed[RestoreID](0xa0), Mode: 1, Size: 102_400})
	add("chunk of a restore", full(CmdRestoring), &RestoreChunkBody{ID: fixed[RestoreID](0xa0), Number: 7, Pairs: [][]byte{{0x10, 1}, {2, 3}}})
	add("restore ends", full(CmdRestored), &RestoreEndBody{ID: fixed[RestoreID](0xa0), Chunks: 10, Cluster: 0xd1d2d3d4d5d6d7d8})
	add("one that may be ignored", ignorable, nil)
	one := ItemBody{Namespace: "sess", Key: "key"}
	put, touch, increment := one, one, one
	put.Value, put.ContentType, put.Owner, put.TTLMillis, put.IfAbsent = []byte("any bytes"), "text/plain", "alice", 60_000, true
	touch.TTLMillis, touch.IfPresent, touch.IfVersion = 60_000, true, 1_767_225_600_000_001
	increment.By, increment.TTLMillis = -2, 60_000
	add("put of an item", full(CmdPutItem), &put)
	add("touch of an item", full(CmdTouchItem), &touch)
	add("take of an item", full(CmdTakeItem), &one)
	add("increment of an item", full(CmdIncrementItem), &increment)
	add("delete of an item", full(CmdDeleteItem), &one)
	add("delete of an owner's items", full(CmdDeleteItems), &ItemBody{Namespace: "sess", Owner: "alice"})
	add("create that evicts", second(full(CmdCreate)), &CreateBody{
		ID: id, Hash: fixed[session.SecretHash](0x20), UserID: "alice", IdleMillis: 3_600_000, AbsMillis: 86_400_000, MaxPerUser: 5, Evict: id[:],
	})
	add("patch of a user for which room is reserved", second(full(CmdPatchUser)),
		&PatchUserBody{UserID: "alice", Patch: []byte(`{"a":1}`), Reserved: 7})
	add("reservation of room", full(CmdReserve), &ReserveBody{UserID: "alice", Patch: []byte(`{"a":1}`)})
	add("release of room", full(CmdReserve), &ReserveBody{UserID: "alice", Release: 7})
	add("logout of many", second(full(CmdLogout)), &LogoutBody{
		Issuer: "https://issuer.example/", Subject: "alice", UserID: "auth0|alice", KeepMillis: 86_400_000, Token: fixed[[32]byte](0x60), Counted: 1000,
	})
	add("delete of many items", second(full(CmdDeleteItems)), &ItemBody{Namespace: "sess", Owner: "alice", Counted: 1000})
	add("logout that also ends sessions without a sid", second(full(CmdLogout)), &LogoutBody{
		Issuer: "https://issuer.example/", SID: "s1", Subject: "alice", KeepMillis: 86_400_000, Token: fixed[[32]byte](0x60), WithoutSID: true,
		IssuedAt: midnight,
	})
	return all
}

// goldenLogouts returns version 3 of the command for logouts, which ends only earlier logins, and
// a bulk change that it begins.
func goldenLogouts() []golden {
	end := Operation{Number: 11, Kind: OperationEnd, At: midnight, Reason: "provider", Scope: Scope{
		Issuer: "https://issuer.example/", Subject: "alice", issuedAt: midnight - 2000, receivedAt: midnight - 1000,
	}}
	return []golden{
		goldenCommand("logout that is applied late", Envelope{Type: CmdLogout, Version: 3}, &LogoutBody{
			Issuer: "https://issuer.example/", SID: "s1", Subject: "alice", KeepMillis: 86_400_000, Token: fixed[[32]byte](0x60), WithoutSID: true,
			IssuedAt: midnight - 2000, ReceivedAt: midnight - 1000,
		}),
		{"end of earlier logins", OperationKey(end.Number), &end, EncodeOperation(&end), func(b []byte) (any, error) { return DecodeOperation(end.Number, b) }},
	}
}

// goldenAccess returns values with the fields of LevelAccess.
func goldenAccess() []golden {
	rec := goldenRecord()
	rec.Writable, rec.Confined, rec.KeptLogin = []string{"cart", "theme"}, true, true
	closed := goldenRecord()
	closed.Writable, closed.Remember = []string{}, session.RememberNo
	event := session.Event{ID: session.EventID{Index: 300}, Time: midnight, Type: session.EventRevoked, SessionID: rec.ID, Key: "web"}
	end := &Operation{Number: 12, Kind: OperationEnd, At: midnight, Scope: Scope{User: "alice"}, Reason: "everywhere", Key: "web"}
	meta := Meta{Cluster: 1, Stamp: midnight, HistorySince: midnight, Audits: 3, OldAudits: 2, AuditFloor: 1_767_225_600_000_001, MassEvents: 5, OldMassEvents: 4}
	selection := session.Selection{TenantID: "acme", CreatedAfter: midnight, CreatedBefore: midnight + 1}
	mass := &Operation{Number: 13, Kind: OperationEnd, At: midnight, Scope: Scope{Mass: true, Selection: selection}, Reason: "revoke_all"}
	key := session.KeyRef{Hash: fixed[session.KeyHash](0x30), Name: "web"}
	login := &session.Login{UserID: "alice", IssuedAt: midnight, Issuer: "https://issuer.example/", Subject: "alice", SID: "s1", TenantID: "acme"}
	readRecord := func(b []byte) (any, error) { return DecodeSession(rec.ID, b) }
	profile := session.Profile{App: "wiki", Email: "alice@example.com", Groups: []string{"admins", "staff"}}
	ofApp, tokens := closed, TokensRecord{Sealed: []byte("sealed"), Claim: 7, Until: midnight, Doubtful: true}
	ofApp.Profile, ofApp.HasTokens = profile, true
	return []golden{
		{"record with a profile and tokens", SessionKey(rec.ID), ofApp, EncodeSession(&ofApp), readRecord},
		{"provider tokens", TokensKey(rec.ID), tokens, EncodeTokens(&tokens), func(b []byte) (any, error) { return DecodeTokens(b) }},
		goldenCommand("set tokens", Envelope{Type: CmdSetTokens, Version: 1}, &SetTokensBody{Sealed: tokens.Sealed}),
		goldenCommand("refresh tokens", Envelope{Type: CmdRefreshTokens, Version: 1},
			&RefreshTokensBody{ID: rec.ID, Step: RefreshDone, Claim: 7, Seen: 8, WaitMillis: 2000, Sealed: tokens.Sealed}),
		{"record with limits", SessionKey(rec.ID), rec, EncodeSession(&rec), readRecord},
		{"record without writable keys", SessionKey(rec.ID), closed, EncodeSession(&closed), readRecord},
		{"event with a key", EventKey(event.ID), event, EncodeEvent(&event), func(b []byte) (any, error) { return DecodeEvent(event.ID, b) }},
		{"operation with a key", OperationKey(end.Number), end, EncodeOperation(end), readOperation(end.Number)},
		{"meta with old audit entries", MetaStateKey, meta, EncodeMeta(&meta), func(b []byte) (any, error) { return DecodeMeta(b) }},
		goldenCommand("create", Envelope{Type: CmdCreate, Version: 3, Key: key, Actor: &session.Actor{Service: true, TenantID: "acme", ForUser: true}},
			&CreateBody{ID: rec.ID, Hash: rec.SecretHash, TenantID: "acme", IdleMillis: 1000, AbsMillis: 1000, WithinTenant: true, Writable: []string{"cart"}, Remember: session.RememberYes, Profile: profile}),
		goldenCommand("log out everywhere", Envelope{Type: CmdRevokeUser, Version: 3, Actor: &session.Actor{Login: login}},
			&RevokeUserBody{UserID: "alice", KeepMillis: 1000, Keep: rec.ID}),
		{"operation for all users", OperationKey(mass.Number), mass, EncodeOperation(mass), readOperation(mass.Number)},
		{"cutoff", CutoffKey("acme"), midnight, EncodeCutoff(midnight), func(b []byte) (any, error) { return DecodeCutoff(b) }},
		goldenCommand("revoke all", Envelope{Type: CmdRevokeAll, Version: 1, Key: key},
			&RevokeAllBody{Selection: selection, Empty: session.Namespaces{Items: []string{"django"}, Redis: []string{"shop"}}}),
		goldenCommand("erase events", Envelope{Type: CmdEraseEvents, Version: 1}, &EraseEventsBody{UserID: "alice", Keys: [][]byte{EventKey(event.ID)}}),
		goldenCommand("sweep that holds", Envelope{Type: CmdSweep, Version: 2}, &SweepBody{Limit: 50, Hold: true}),
	}
}

func goldenErasure() []golden {
	event, taken := session.EventID{Index: 300, Ordinal: 2}, ItemRecord{Item: session.Item{Version: 7, Owner: "alice"}, TakenFrom: "carts"}
	return []golden{
		{"copy of a taken item", TakenKey(8), taken, EncodeItem(&taken), func(b []byte) (any, error) { return DecodeItem(b) }},
		goldenCommand("erase", Envelope{Type: CmdErase, Version: 1}, &EraseBody{
			Sessions: [][]byte{SessionKey(fixed[session.ID](0x10))}, Taken: [][]byte{TakenKey(8)},
			Events: [][]byte{EventLink(event, session.EventID{Index: 301})}, Devices: [][]byte{EventKey(event)},
		}),
	}
}

// goldenTouch returns version 2 of the command that records the use of sessions, and a
// session that stores networks.
func goldenTouch() []golden {
	rec := goldenRecord()
	rec.Networks = []session.Network{{4, 203, 0, 113}, {6, 0x20, 0x01, 0x0d, 0xb8, 0, 1}}
	return []golden{
		{"record that remembers networks", SessionKey(rec.ID), rec, EncodeSession(&rec), func(b []byte) (any, error) { return DecodeSession(rec.ID, b) }},
		goldenCommand("touch", Envelope{Type: CmdTouch, Version: 2}, &TouchBody{
			Touches: []Touch{{ID: rec.ID, Active: midnight, IP: "192.0.2.2", UserAgent: "new"}}, Change: 1, GapMillis: 60_000,
		}),
	}
}

// goldenCounts returns commands of version 2, in which the proposing node sends how many
// sessions it has counted.
func goldenCounts() (all []golden) {
	for _, n := range []uint64{0, 1000} {
		all = append(all,
			goldenCommand(fmt.Sprintf("revoke of a user with %d live sessions", n), Envelope{Type: CmdRevokeUser, Version: 2},
				&RevokeUserBody{UserID: "alice", KeepMillis: 86_400_000, Counted: &n}),
			goldenCommand(fmt.Sprintf("patch of a user with %d live sessions", n), Envelope{Type: CmdPatchUser, Version: 2},
				&PatchUserBody{UserID: "alice", Patch: []byte(`{"a":1}`), Reserved: 7, Counted: &n}))
	}
	return all
}

// goldenTenants returns what level 7 adds for pools, retries, and final deletes.
func goldenTenants() []golden {
	rec, sealed := goldenRecord(), []byte("sealed")
	rec.Confined, rec.Apart, rec.FormerIssuer = true, true, "https://first.example/"
	account, tally := Account{Live: 3, Apart: 2}, Tally{Live: 2, Impersonated: 1}
	outcome := IdempotencyRecord{Command: CmdRemember, At: midnight, StoredReply: StoredReply{Index: 300}, Sealed: sealed}
	mark := ItemRecord{Item: session.Item{Version: 5, ExpiresAt: midnight}, QueuedAt: midnight, Born: 4, Kind: session.FinallyDeleted, Emptied: true}
	emptying := &Operation{Number: 3, Kind: OperationDelete, At: midnight, Scope: Scope{Namespace: ":shop"}, Version: 6, KeepsFinal: true, MakesFinal: true}
	return []golden{
		{"record in a tenant's pool", SessionKey(rec.ID), rec, EncodeSession(&rec), func(b []byte) (any, error) { return DecodeSession(rec.ID, b) }},
		{"account with pools", AccountKey(rec.UserID), account, EncodeAccount(account), func(b []byte) (any, error) { return DecodeAccount(b) }},
		{"tally", TallyKey(rec.Pool()), tally, EncodeTally(tally), func(b []byte) (any, error) { return DecodeTally(b) }},
		{"remembered response", IdempotencyKey([32]byte{1}), outcome, EncodeIdempotency(&outcome), func(b []byte) (any, error) { return DecodeIdempotency(b) }},
		{"emptied value", ValueKey(":shop", session.BlindedKey{1}), mark, EncodeItem(&mark), func(b []byte) (any, error) { return DecodeItem(b) }},
		{"operation that deletes finally", OperationKey(3), emptying, EncodeOperation(emptying), readOperation(3)},
		goldenCommand("create", Envelope{Type: CmdCreate, Version: 4}, &CreateBody{ID: rec.ID, IdleMillis: 1000, AbsMillis: 1000, Sealed: sealed}),
		goldenCommand("remember", Envelope{Type: CmdRemember, Version: 1}, &RememberBody{Count: 2, Sealed: sealed}),
		goldenCommand("revoke all", Envelope{Type: CmdRevokeAll, Version: 2}, &RevokeAllBody{Final: true, Counted: 2}),
		goldenCommand("guarded write", Envelope{Type: CmdChangeValues, Version: 3}, &ChangeValuesBody{Namespace: ":shop", Ops: []ValueOp{{Kind: 1, Guarded: true}}}),
	}
}

// goldenDatedLogin returns what level 11 adds for login JWTs without a time of authentication.
func goldenDatedLogin() []golden {
	rec := goldenRecord()
	rec.Auth.Time, rec.LoginIssuedAt = 0, midnight
	actor := session.Actor{Login: &session.Login{UserID: rec.UserID, IssuedAt: midnight}}
	read := func(b []byte) (any, error) { return DecodeSession(rec.ID, b) }
	return []golden{
		{"record with the time of its JWT", SessionKey(rec.ID), rec, EncodeSession(&rec), read},
		goldenCommand("create", Envelope{Type: CmdCreate, Version: 5, Actor: &actor}, &CreateBody{ID: rec.ID, IdleMillis: 1000, AbsMillis: 1000}),
	}
}

// goldenFiles returns what each file in testdata holds.
func goldenFiles() map[string][]golden {
	return map[string][]golden{
		"values.v1.hex": goldenValues(), "commands.v1.hex": goldenCommands(), "touch.v2.hex": goldenTouch(),
		"counts.v2.hex": goldenCounts(), "redis.v1.hex": goldenRedis(), "documents.v1.hex": goldenDocuments(), "audit.v1.hex": goldenAudits(),
		"stepup.v1.hex": goldenStepUps(), "history.v1.hex": goldenHistory(), "storedkeys.v1.hex": goldenKeys(),
		"logout.v3.hex": goldenLogouts(), "access.v1.hex": goldenAccess(),
		"sweep.v3.hex":   {goldenCommand("sweep of one bulk change", Envelope{Type: CmdSweep, Version: 3}, &SweepBody{Limit: 256, Operation: 7})},
		"tenants.v1.hex": goldenTenants(),
		"erase.v1.hex":   goldenErasure(),
		"links.v1.hex":   goldenLinks(),
		"links.v2.hex":   goldenMoves(),
		"confirm.v1.hex": goldenConfirmations(),
		"create.v5.hex":  goldenDatedLogin(),
		"restorekey.v1.hex": {
			goldenCommand("restore of a key", Envelope{Type: CmdRestoreKey, Version: 1}, &RestoreKeyBody{RestoreID{1, 2}, ArchivedKey{
				fixed[session.KeyHash](0x20), session.StoredKey{Name: "shop", Role: "service", TenantID: "acme", Created: midnight},
			}}),
		},
		"revokeuser.v4.hex": {
			goldenCommand("reject logins", Envelope{Type: CmdRevokeUser, Version: 4}, &RevokeUserBody{UserID: "alice", KeepMillis: 1000, OnlyLogins: true}),
		},
	}
}

// Later releases must be able to read the bytes in testdata, and must encode the same
// values to the same bytes. If this test fails, the change needs a new version of the
// format. Use the flag -update only to add new values.
func TestEncoding_MatchesGoldenFiles(t *testing.T) {
	for file, all := range goldenFiles() {
		var b strings.Builder
		for _, g := range all {
			fmt.Fprintf(&b, "%s\n", g.name)
			if g.key != nil {
				fmt.Fprintf(&b, "  key   %x\n", g.key)
			}
			fmt.Fprintf(&b, "  value %x\n", g.raw)
		}
		kept := keptFile(t, file, b.String())
		if kept != b.String() {
			t.Errorf("%s:\n%s", file, cmp.Diff(kept, b.String()))
		}
		at := 0
		for line := range strings.Lines(kept) {
			text, ok := strings.CutPrefix(strings.TrimSpace(line), "value ")
			if !ok {
				continue
			}
			raw, err := hex.DecodeString(text)
			if err != nil {
				t.Fatal(err)
			}
			g := all[at]
			at++
			got, err := g.read(raw)
			if err != nil {
				t.Fatalf("%s does not read: %v", g.name, err)
			}
			if diff := cmp.Diff(g.value, got, cmp.AllowUnexported(Scope{})); diff != "" {
				t.Errorf("%s reads as another: %s", g.name, diff)
			}
			if g.key != nil || g.name == "reply" {
				wellSpelt(t, raw)
			}
		}
	}
}
