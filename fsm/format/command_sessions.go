package format

import (
	"crypto/sha256"

	"github.com/holdfastdb/holdfast/session"
)

// CreateBody is the body of the command that creates a session.
type CreateBody struct {
	ID         session.ID
	Hash       session.SecretHash
	UserID     string
	TenantID   string
	Data       []byte
	IdleMillis int64
	AbsMillis  int64
	Issuer     string
	Subject    string
	SID        string
	Method     string
	AuthTime   session.Time
	Carry      []string
	Label      string
	MaxPerUser uint64 // 0: no limit
	Reject     bool   // at the limit, reject the login instead of evicting a session
	Evict      []byte // version 2: ids of the sessions to evict, in this order
	// These fields are used by version 2 of the command, too. If there is a reason, the
	// actor's user acts for UserID in the new session.
	Level   string
	Methods string
	Reason  string
	// WithinTenant is set if a key created the session that is limited to the tenant. It
	// limits the evictions to the user's sessions of that tenant. From LevelAccess on, it also
	// confines the session.
	WithinTenant bool
	// These fields are used by version 3. See session.Session.
	Writable []string
	Remember session.Remember
	Profile  session.Profile // with Name and Claims from version 4
	// Sealed is used by version 4, if the request has an Idempotency-Key. See IdempotencyRecord.
	Sealed []byte
}

// PatchBody is the body of the command that changes the data or the label of a session.
type PatchBody struct {
	Target    session.ID // zero: the actor's own session
	Patch     []byte
	IfVersion uint64
	Label     *string
}

// PatchUserBody is the body of the command that patches all sessions of a user.
type PatchUserBody struct {
	UserID   string
	Patch    []byte
	Reserved uint64 // version 2: identifies the reservation of room for this patch
	// Counted is used by version 2 of the command. It is how many live sessions the
	// proposing node has counted. The reply may contain this number.
	Counted *uint64
}

// ReserveBody reserves room for a patch in all sessions of a user, or releases the room
// that an earlier command has reserved.
type ReserveBody struct {
	UserID  string
	Patch   []byte
	Release uint64 // identifies the reservation to release
}

// RevokeBody is the body of the command that ends a session.
type RevokeBody struct {
	Target session.ID // zero: the actor's own session
}

// RevokeUserBody is the body of the command that ends all sessions of a user.
type RevokeUserBody struct {
	UserID      string // empty: the actor's own user
	KeepCurrent bool
	// KeepMillis is how long login JWTs from before this "log out everywhere" are
	// rejected. After that, all of them have expired.
	KeepMillis int64
	// Counted is used by version 2 of the command. It is how many live sessions the
	// command ends, as counted by the proposing node. The reply may contain this number.
	Counted *uint64
	Keep    session.ID // version 3: a session of the user that doesn't end, or zero
	// OnlyLogins is used by version 4. The command then only rejects the user's earlier login JWTs,
	// and the proposing node ends each session with a command of its own.
	OnlyLogins bool
}

// RotateBody is the body of the command that replaces the secret of a session. Sealed is the new
// secret, encrypted for holders of the old one.
type RotateBody struct {
	Hash   session.SecretHash
	Sealed []byte
}

// ReuseBody is the body of the command that ends a session because a client has presented a secret
// that is used up.
type ReuseBody struct {
	ID   session.ID
	Hash session.SecretHash
}

// LogoutBody is the body of the command that ends sessions because an identity provider has logged
// them out.
type LogoutBody struct {
	Issuer     string
	SID        string // empty: all sessions of the subject
	Subject    string
	UserID     string
	KeepMillis int64    // how long the logout is stored
	Token      [32]byte // hash that identifies the logout token
	// Counted is used by version 2 of the command. It is how many sessions the proposing
	// node has counted. If they are too many for one entry, the reply contains this
	// number.
	Counted uint64
	// WithoutSID is used by version 2 of the command. It is true if the logout also ends
	// those sessions of the subject that have no sid. SID and Subject are both set then.
	WithoutSID bool
	// IssuedAt is used by version 2 of the command. It is the time of the logout according
	// to the identity provider.
	IssuedAt session.Time
	// ReceivedAt is used by version 3 of the command, which ends only logins from before
	// the logout. It is when a node got the logout, by the log's clock.
	ReceivedAt session.Time
}

// RejectionBody is the body of the command that records a rejected login. The client is in the envelope.
type RejectionBody struct {
	UserID   string
	TenantID string
	Reason   string
}

func (b *CreateBody) fields(f *form) {
	f.fixed(1, b.ID[:])
	f.fixed(2, b.Hash[:])
	f.text(3, &b.UserID)
	f.text(4, &b.TenantID)
	f.bytes(5, &b.Data)
	f.always().int(6, &b.IdleMillis)
	f.always().int(7, &b.AbsMillis)
	f.text(8, &b.Issuer)
	f.text(9, &b.Subject)
	f.text(10, &b.SID)
	f.text(11, &b.Method)
	f.time(12, &b.AuthTime)
	if n, ok := f.array(13, len(b.Carry)); ok {
		if f.reads {
			b.Carry = make([]string, n)
		}
		for i := range b.Carry {
			f.textElement(&b.Carry[i])
		}
		f.closeArray()
	}
	f.text(14, &b.Label)
	f.uint(15, &b.MaxPerUser)
	f.bool(16, &b.Reject)
	f.bytes(17, &b.Evict)
	f.text(18, &b.Level)
	f.text(19, &b.Methods)
	f.text(20, &b.Reason)
	f.bool(21, &b.WithinTenant)
	// A map has at most 23 fields, so those of later versions have their own.
	if more, ok := f.open(22, b.Writable != nil || b.Remember != session.RememberUnset || !b.Profile.IsZero() || len(b.Sealed) > 0); ok {
		more.textsOrAbsent(1, &b.Writable)
		more.remember(2, &b.Remember)
		more.profile(3, &b.Profile)
		more.bytes(6, &b.Sealed)
		more.names(7, &b.Profile)
		f.close(&more)
	}
}

func (b *PatchBody) fields(f *form) {
	f.fixed(1, b.Target[:])
	f.bytes(2, &b.Patch)
	f.uint(3, &b.IfVersion)
	if f.has(4) {
		b.Label = new(string)
	}
	if b.Label != nil {
		f.always().text(4, b.Label)
	}
}

func (b *PatchUserBody) fields(f *form) {
	f.always().text(1, &b.UserID)
	f.bytesOrNull(2, &b.Patch)
	f.uint(3, &b.Reserved)
	f.uintOrAbsent(4, &b.Counted)
}

func (b *ReserveBody) fields(f *form) {
	f.always().text(1, &b.UserID)
	f.bytes(2, &b.Patch)
	f.uint(3, &b.Release)
}

func (b *RevokeBody) fields(f *form) { f.fixed(1, b.Target[:]) }

func (b *RevokeUserBody) fields(f *form) {
	f.text(1, &b.UserID)
	f.bool(2, &b.KeepCurrent)
	f.always().int(3, &b.KeepMillis)
	f.uintOrAbsent(4, &b.Counted)
	f.id(5, &b.Keep)
	f.bool(6, &b.OnlyLogins)
}

func (b *RotateBody) fields(f *form) {
	f.fixed(1, b.Hash[:])
	f.bytes(2, &b.Sealed)
}

func (b *ReuseBody) fields(f *form) {
	f.fixed(1, b.ID[:])
	f.fixed(2, b.Hash[:])
}

func (b *LogoutBody) fields(f *form) {
	f.always().text(1, &b.Issuer)
	f.text(2, &b.SID)
	f.text(3, &b.Subject)
	f.text(4, &b.UserID)
	f.always().int(5, &b.KeepMillis)
	f.fixed(6, b.Token[:])
	f.uint(7, &b.Counted)
	f.bool(8, &b.WithoutSID)
	f.time(9, &b.IssuedAt)
	f.time(10, &b.ReceivedAt)
}

func (b *RejectionBody) fields(f *form) {
	f.always().text(1, &b.UserID)
	f.text(2, &b.TenantID)
	f.always().text(3, &b.Reason)
}

// Digest returns a hash of the content of a logout token. If two tokens have the same id
// (jti) and the same digest, the second is a repetition of the first.
func (b *LogoutBody) Digest() [32]byte {
	return sha256.Sum256(appendText(appendText(appendText([]byte("holdfast logout"), b.Issuer), b.SID), b.Subject))
}

// Scopes returns the criteria by which the logout selects the sessions to end.
func (b *LogoutBody) Scopes() []Scope {
	all := Scope{Issuer: b.Issuer, SID: b.SID, Subject: b.Subject}
	if b.ReceivedAt != 0 {
		all.issuedAt, all.receivedAt = b.IssuedAt, b.ReceivedAt
	}
	if !b.WithoutSID {
		return []Scope{all}
	}
	others := all
	others.SID, others.withoutSID = "", true
	return []Scope{all, others}
}

// StepUpBody is the body of the command that gives a session a new login and a new secret.
type StepUpBody struct {
	Hash     session.SecretHash
	Sealed   []byte
	Issuer   string
	Subject  string
	SID      string
	Method   string
	AuthTime session.Time
	Level    string
	Methods  string
}

// Auth returns the new login.
func (b *StepUpBody) Auth() session.Auth {
	return session.Auth{
		Issuer: b.Issuer, Subject: b.Subject, SID: b.SID, Method: b.Method, Time: b.AuthTime, Level: b.Level, Methods: b.Methods,
	}
}

func (b *StepUpBody) fields(f *form) {
	f.fixed(1, b.Hash[:])
	f.bytes(2, &b.Sealed)
	f.text(3, &b.Issuer)
	f.text(4, &b.Subject)
	f.text(5, &b.SID)
	f.text(6, &b.Method)
	f.time(7, &b.AuthTime)
	f.text(8, &b.Level)
	f.text(9, &b.Methods)
}
