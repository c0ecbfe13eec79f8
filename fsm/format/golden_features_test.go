package format

import (
	"github.com/holdfastdb/holdfast/session"
)

func goldenAudit() session.AuditEntry {
	return session.AuditEntry{
		ID: 1_767_225_600_000_001, Time: midnight, Key: "ops", Role: "operator", TenantID: "acme", UserID: "alice", SessionID: fixed[session.ID](0x10),
		Action: "node.remove", Target: "n3", Details: []byte(`{"force":true}`), Failure: session.CodeQuorumAtRisk, IP: "192.0.2.1", Node: "n1",
		RequestID: "6f1d2c3b4a5968778695a4b3",
	}
}

// goldenAudits returns an entry of the audit trail as it is stored, the machine's own state with a
// count of entries, and the command that adds one.
func goldenAudits() []golden {
	a := goldenAudit()
	stored, command := AuditBodyOf(&a), AuditBodyOf(&a)
	command.Time = 0
	state := Meta{Cluster: 0xc1c2c3c4c5c6c7c8, Stamp: midnight, Raised: LevelDeferred, Audits: 1, LastAudit: uint64(a.ID)}
	e := Envelope{
		Type: CmdAudit, Request: &RequestID{Incarnation: 0x0102030405060708, Sequence: 9, Lowest: 7}, ProposedAt: midnight,
	}
	return []golden{
		{"audit entry", AuditKey(a.ID), a, stored.Append(nil), func(b []byte) (any, error) { return DecodeAudit(AuditKey(a.ID), b) }},
		{"meta of a cluster with an audit trail", MetaStateKey, state, EncodeMeta(&state), func(b []byte) (any, error) { return DecodeMeta(b) }},
		goldenCommand("audit", e, command),
	}
}

// goldenDocuments returns a document as it is stored, the machine's own state with a count of
// documents, and the command that changes documents.
func goldenDocuments() []golden {
	d := session.Document{Name: "webhooks/1", Value: []byte(`{"url":"https://example.com/"}`), Revision: 300}
	state := Meta{Cluster: 0xc1c2c3c4c5c6c7c8, Stamp: midnight, Raised: LevelDeferred, Documents: 1}
	e := Envelope{
		Type: CmdPutDocument, Request: &RequestID{Incarnation: 0x0102030405060708, Sequence: 9, Lowest: 7}, ProposedAt: midnight,
	}
	return []golden{
		{"document", DocumentKey(d.Name), d, EncodeDocument(&d), func(b []byte) (any, error) { return DecodeDocument(d.Name, b) }},
		{"meta of a cluster with documents", MetaStateKey, state, EncodeMeta(&state), func(b []byte) (any, error) { return DecodeMeta(b) }},
		goldenCommand("put of a document", e, &PutDocumentBody{Name: d.Name, Value: d.Value, IfRevision: 299}),
		goldenCommand("deletion of a document", e, &PutDocumentBody{Name: d.Name, IfRevision: 300, Delete: true}),
	}
}

// goldenHistory returns the stored values and the command of the histories of users.
func goldenHistory() []golden {
	at, before := session.EventID{Index: 300, Ordinal: 2}, session.EventID{Index: 7, Ordinal: 1}
	event := session.Event{
		ID: at, Time: midnight, Type: session.EventCreated, SessionID: goldenRecord().ID, UserID: "alice", Version: 1, Previous: before,
		Device: session.Device{IP: "192.0.2.1", UserAgent: "agent", FirstIP: "192.0.2.2", Label: "phone"},
	}
	a := Account{Live: 1, LastEvent: at}
	m := Meta{Cluster: 7, Stamp: midnight, Raised: LevelJournal, JournalLevelAt: 4, OldHistory: 5, HistorySince: midnight - 1}
	return []golden{
		{"event with a device", EventKey(at), event, EncodeEvent(&event), func(b []byte) (any, error) { return DecodeEvent(at, b) }},
		{"account with a history", AccountKey("alice"), a, EncodeAccount(a), func(b []byte) (any, error) { return DecodeAccount(b) }},
		{"meta of a cluster with histories", MetaStateKey, m, EncodeMeta(&m), func(b []byte) (any, error) { return DecodeMeta(b) }},
		goldenCommand("refused login", Envelope{Type: CmdRejection, Actor: &session.Actor{Client: session.Client{IP: "192.0.2.1", UserAgent: "agent"}}},
			&RejectionBody{UserID: "alice", TenantID: "acme", Reason: "the token has expired"}),
	}
}

// goldenStepUps returns the stored values and commands of step-ups and of sessions in which
// staff acts for a user.
func goldenStepUps() []golden {
	rec := goldenRecord()
	id := rec.ID
	rec.Auth.Level, rec.Auth.Methods = "aal2", "pwd otp"
	rec.Impersonations = []session.ID{fixed[session.ID](0x30), fixed[session.ID](0x40)}
	steppedUp := rec
	steppedUp.Rotation = session.Rotation{
		Used: []session.UsedSecret{{Hash: fixed[session.UsedHash](0x70), HeldSeconds: 3600}}, GraceUntil: midnight + 30_000, Sealed: []byte("sealed"),
		Former: []session.FormerSecret{
			{Hash: fixed[session.SecretHash](0x60), Until: midnight + 10_000, Auth: session.Auth{Method: "pwd", Level: "aal1", Methods: "pwd"}},
			{Hash: fixed[session.SecretHash](0x70), Until: midnight + 30_000, Auth: session.Auth{Issuer: "iss", Subject: "alice", SID: "s0", Time: midnight - 2}},
		},
	}
	acted := goldenRecord()
	acted.Impersonator = session.Impersonator{UserID: "staff", SessionID: fixed[session.ID](0x30), Reason: "ticket 1"}
	a := Account{Live: 3, Impersonated: 1}
	at := session.EventID{Index: 300, Ordinal: 2}
	event := session.Event{ID: at, Time: midnight, Type: session.EventCreated, SessionID: id, UserID: "alice", Version: 1, Impersonator: "staff"}
	read := func(b []byte) (any, error) { return DecodeSession(id, b) }
	all := []golden{
		{"record with a level, whose user acts for others", SessionKey(id), rec, EncodeSession(&rec), read},
		{"record within the grace of step-ups", SessionKey(id), steppedUp, EncodeSession(&steppedUp), read},
		{"record in which staff acts for the user", SessionKey(id), acted, EncodeSession(&acted), read},
		{"account of a user for whom staff acts", AccountKey("alice"), a, EncodeAccount(a), func(b []byte) (any, error) { return DecodeAccount(b) }},
		{"event of a session in which staff acts", EventKey(at), event, EncodeEvent(&event), func(b []byte) (any, error) { return DecodeEvent(at, b) }},
	}
	add := func(name string, what CommandType, version uint8, body CommandBody) {
		e := Envelope{
			Type: what, Version: version, Request: &RequestID{Incarnation: 0x0102030405060708, Sequence: 9, Lowest: 7}, ProposedAt: midnight,
			Actor: &session.Actor{Service: true, Session: &session.Proof{ID: id, Hash: fixed[session.SecretHash](0x20)}},
		}
		all = append(all, goldenCommand(name, e, body))
	}
	add("step-up", CmdStepUp, FirstVersion, &StepUpBody{
		Hash: fixed[session.SecretHash](0x90), Sealed: []byte("sealed"), Issuer: "https://issuer.example/", Subject: "alice", SID: "s1", Method: "pwd",
		AuthTime: midnight - 1, Level: "aal2", Methods: "pwd otp",
	})
	create := CreateBody{ID: fixed[session.ID](0x40), Hash: fixed[session.SecretHash](0x20), UserID: "alice", IdleMillis: 3_600_000, AbsMillis: 3_600_000}
	level, acting := create, create
	level.Level, level.Methods = "aal2", "pwd otp"
	acting.Reason = "ticket 1"
	add("create with a level", CmdCreate, 2, &level)
	add("create of a session in which staff acts", CmdCreate, 2, &acting)
	return all
}

// goldenKeys returns what the cluster stores about keys, and the commands that change it.
func goldenKeys() []golden {
	hash, other := fixed[session.KeyHash](0x20), fixed[session.KeyHash](0x50)
	k := session.StoredKey{Name: "shop", Role: "redis", Namespaces: []string{"carts", "sess"}, NoFlush: true}
	limited := session.StoredKey{Name: "acme", Role: "service", TenantID: "acme"}
	stored := k
	stored.Created, stored.Revoked, stored.LastUsed = midnight, midnight+2, midnight+1
	used := session.StoredKey{LastUsed: midnight}
	record := func(name string, k session.StoredKey) golden {
		return golden{name, StoredKeyKey(hash), k, EncodeStoredKey(&k), func(b []byte) (any, error) {
			_, k, err := ParseStoredKey(StoredKeyKey(hash), b)
			return k, err
		}}
	}
	nodes := []string{"n1", "n2"}
	e := func(what CommandType) Envelope {
		return Envelope{Type: what, Request: &RequestID{Incarnation: 0x0102030405060708, Sequence: 9, Lowest: 7}, ProposedAt: midnight}
	}
	return []golden{
		record("key", stored), record("use of a key in a file", used),
		{"informed nodes", InformedKey, nodes, EncodeInformed(nodes), func(b []byte) (any, error) { return DecodeInformed(b) }},
		goldenCommand("creation of a key", e(CmdCreateKey), &CreateKeyBody{Hash: hash, Key: k}),
		goldenCommand("creation of a key for a tenant", e(CmdCreateKey), &CreateKeyBody{Hash: hash, Key: limited}),
		goldenCommand("revocation of a key", e(CmdRevokeKey), &RevokeKeyBody{Hash: hash, Name: "ops", Role: "operator", Force: true, Operators: [][]byte{other[:]}}),
		goldenCommand("use of keys", e(CmdNoteKeys), &NoteKeysBody{Used: [][]byte{hash[:], other[:]}, At: midnight}),
		goldenCommand("informed nodes", e(CmdNoteKeys), &NoteKeysBody{Inform: true, Informed: nodes}),
	}
}

// goldenRedis returns the commands and stored values of the Redis port.
func goldenRedis() []golden {
	key := session.BlindedKey(fixed[session.ID](0x50))
	name := ItemName(ValueNamespace("app"), string(key[:]))
	stored := func(v session.Value) ItemRecord {
		i := ItemRecord{QueuedAt: midnight + 30_000, Born: 1_767_225_600_000_000, Sealed: []byte("encrypted")}
		i.SetValue(&v)
		i.Version = 1_767_225_600_000_001
		return i
	}
	text := stored(session.Value{Kind: session.StringValue, Data: []byte("any bytes"), ExpiresAt: midnight + 60_000})
	table := stored(session.Value{Kind: session.HashValue, Fields: []session.ValueField{{Name: "a", Data: []byte("1")}, {Name: "lock", Data: []byte{}}}})
	deleted := stored(session.Value{Kind: session.FinallyDeleted, ExpiresAt: midnight + 60_000})
	flush := &Operation{Number: 11, Kind: OperationDelete, At: midnight, Scope: Scope{Namespace: ValueNamespace("app")}, Version: 1_767_225_600_000_003}
	read := func(b []byte) (any, error) { return DecodeItem(b) }
	all := []golden{
		{"string", ItemKey(name), text, EncodeItem(&text), read},
		{"hash that never expires", ItemKey(name), table, EncodeItem(&table), read},
		{"final deletion", ItemKey(name), deleted, EncodeItem(&deleted), read},
		{"number of values", ValueCountKey(ValueNamespace("app")), uint64(7), EncodeValueCount(7), func(b []byte) (any, error) { return DecodeValueCount(b) }},
		{"blinding key", MetaBlindingKey, []byte("sealed"), EncodeBlinding([]byte("sealed")), func(b []byte) (any, error) { return DecodeBlinding(b) }},
		{"operation on the values of a namespace", OperationKey(11), flush, EncodeOperation(flush), readOperation(11)},
	}
	add := func(name string, what CommandType, body CommandBody) {
		e := Envelope{
			Type: what, Request: &RequestID{Incarnation: 0x0102030405060708, Sequence: 9, Lowest: 7}, ProposedAt: midnight,
		}
		all = append(all, goldenCommand(name, e, body))
	}
	fields := EncodeValueFields([]session.ValueField{{Name: "a", Data: []byte("1")}, {Name: "lock"}})
	add("change of values", CmdChangeValues, &ChangeValuesBody{
		Namespace: ValueNamespace("app"),
		Guards:    []ValueGuard{{Key: key, Revision: 1_767_225_600_000_001}, {Key: key}},
		Ops: []ValueOp{
			{
				Kind: uint8(session.SetValue), Key: key, Sealed: []byte("encrypted"), Data: []byte("any bytes"),
				ExpiryMode: uint8(session.ExpiresAfter), Expiry: 60_000, If: uint8(session.IfNoValue),
			},
			{Kind: uint8(session.SetFields), Key: key, Sealed: []byte("encrypted"), Fields: fields},
			{Kind: uint8(session.AddToValue), Key: key, Sealed: []byte("encrypted"), By: -2},
			{Kind: uint8(session.DeleteValue), Key: key, Final: true},
		},
	})
	add("flush of values", CmdFlushValues, &FlushValuesBody{Namespace: ValueNamespace("app")})
	add("new blinding key", CmdBlinding, &BlindingBody{Sealed: []byte("sealed"), Old: []byte("old")})
	return all
}

// goldenConfirmations returns what level 7 adds for forward authentication.
func goldenConfirmations() []golden {
	rec := goldenRecord()
	rec.Profile = session.Profile{App: "wiki", Name: "alice", Groups: []string{"staff"}, Claims: []session.Claim{{Name: "dept", Value: "R&D"}}}
	rec.Confirmation = session.Confirmation{At: midnight, FailedAt: midnight + 1}
	confirm := Envelope{Type: CmdConfirm, Version: 1}
	return []golden{
		{"confirmed record", SessionKey(rec.ID), rec, EncodeSession(&rec), func(b []byte) (any, error) { return DecodeSession(rec.ID, b) }},
		goldenCommand("create", Envelope{Type: CmdCreate, Version: 4}, &CreateBody{ID: rec.ID, IdleMillis: 1000, AbsMillis: 1000, Profile: rec.Profile}),
		goldenCommand("failure", confirm, &ConfirmBody{ID: rec.ID, At: midnight, Failed: true}),
		goldenCommand("confirm", confirm, &ConfirmBody{
			ID: rec.ID, At: midnight, Profile: rec.Profile, Lender: fixed[session.ID](0x20), Seen: 9, Sealed: []byte("taken"), LenderSealed: []byte("left"),
		}),
	}
}

// goldenLinks returns what level 8 adds for linked sessions.
func goldenMoves() []golden {
	login := &CreateBody{ID: fixed[session.ID](0x10), UserID: "alice", Profile: session.Profile{Email: "alice@example.com", Name: "Alice"}}
	return []golden{
		goldenCommand("put", Envelope{Type: CmdPutItem, Version: 3},
			&ItemBody{Namespace: "shop", Key: "k", Login: login, Replaces: "old", Continues: fixed[session.ID](0x20), HasProfile: true}),
		goldenCommand("link", Envelope{Type: CmdLinkItem, Version: 2}, &ItemBody{Namespace: "shop", Key: "k", Login: login, HasProfile: true}),
	}
}

func goldenLinks() []golden {
	rec := goldenRecord()
	rec.Item = session.ItemName{Namespace: "shop", Key: "k"}
	item := ItemRecord{Item: session.Item{Version: 1, ExpiresAt: midnight, Session: rec.ID}}
	login := &CreateBody{ID: rec.ID, UserID: "alice", MaxPerUser: 2}
	return []golden{
		{"linked session", SessionKey(rec.ID), rec, EncodeSession(&rec), func(b []byte) (any, error) { return DecodeSession(rec.ID, b) }},
		{"linked item", ItemKey(ItemName("shop", "k")), item, EncodeItem(&item), func(b []byte) (any, error) { return DecodeItem(b) }},
		goldenCommand("put", Envelope{Type: CmdPutItem, Version: 2}, &ItemBody{Namespace: "shop", Key: "k", Login: login, Replaces: "old"}),
		goldenCommand("link", Envelope{Type: CmdLinkItem, Version: 1}, &ItemBody{Namespace: "shop", Key: "k", Login: login}),
	}
}
