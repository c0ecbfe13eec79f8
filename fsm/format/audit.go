package format

import (
	"encoding/binary"
	"fmt"

	"github.com/holdfastdb/holdfast/session"
)

// AuditBody is the body of the command that adds an entry to the audit trail, and also the
// stored entry. The machine sets the time.
type AuditBody struct {
	Time      session.Time
	Key       string
	Role      string
	TenantID  string
	UserID    string
	SessionID []byte // 16 bytes, or none
	Action    string
	Target    string
	Details   []byte
	Failure   string
	IP        string
	Node      string
	RequestID string
}

// AuditBodyOf returns the stored form of an entry of the audit trail.
func AuditBodyOf(a *session.AuditEntry) *AuditBody {
	b := &AuditBody{
		Time: a.Time, Key: a.Key, Role: a.Role, TenantID: a.TenantID, UserID: a.UserID, Action: a.Action, Target: a.Target, Details: a.Details,
		Failure: string(a.Failure), IP: a.IP, Node: a.Node, RequestID: a.RequestID,
	}
	if !a.SessionID.IsZero() {
		b.SessionID = a.SessionID[:]
	}
	return b
}

func (b *AuditBody) entry(id session.AuditID) session.AuditEntry {
	a := session.AuditEntry{
		ID: id, Time: b.Time, Key: b.Key, Role: b.Role, TenantID: b.TenantID, UserID: b.UserID, Action: b.Action, Target: b.Target, Details: b.Details,
		Failure: session.Code(b.Failure), IP: b.IP, Node: b.Node, RequestID: b.RequestID,
	}
	copy(a.SessionID[:], b.SessionID)
	return a
}

func (b *AuditBody) fields(f *form) {
	f.time(1, &b.Time)
	f.text(2, &b.Key)
	f.text(3, &b.Role)
	f.text(4, &b.TenantID)
	f.text(5, &b.UserID)
	f.bytes(6, &b.SessionID)
	f.reject(b.SessionID != nil && len(b.SessionID) != idLen)
	f.text(7, &b.Action)
	f.text(8, &b.Target)
	f.bytes(9, &b.Details)
	f.text(10, &b.Failure)
	f.text(11, &b.IP)
	f.text(12, &b.Node)
	f.text(13, &b.RequestID)
}

// Append appends the encoded entry to dst.
func (b *AuditBody) Append(dst []byte) []byte {
	f := writeForm(dst)
	b.fields(&f)
	return f.encoded()
}

// DecodeAudit decodes a stored entry. Its details point into the argument "raw".
func DecodeAudit(key, raw []byte) (session.AuditEntry, error) {
	if len(key) != len(AuditKey(0)) {
		return session.AuditEntry{}, errMalformed
	}
	var b AuditBody
	f := readForm(raw)
	f.utf8 = true // a restore rejects other text
	if b.fields(&f); f.end() != nil {
		return session.AuditEntry{}, fmt.Errorf("audit entry: %w", errMalformed)
	}
	return b.entry(session.AuditID(binary.BigEndian.Uint64(key[1:]))), nil
}

// AuditKey returns the key of an entry of the audit trail.
func AuditKey(id session.AuditID) []byte {
	return binary.BigEndian.AppendUint64([]byte{PrefixAudit}, uint64(id))
}
