package session

import (
	"encoding/json"
	"strconv"
	"strings"
	"time"
)

// AuditKept is how long entries of the audit trail are kept.
const AuditKept = 400 * 24 * time.Hour

// Limits of an entry of the audit trail. Longer text is cut, because no change is rejected for the
// length of its entry.
const (
	MaxAuditTextBytes    = 512
	MaxAuditDetailsBytes = 2 << 10
)

// AuditID identifies an entry of the audit trail, and orders all entries. It is the time of
// the entry in microseconds since 1970, made unique.
type AuditID uint64

// String returns the id in decimal.
func (id AuditID) String() string { return strconv.FormatUint(uint64(id), 10) }

// ParseAuditID parses the result of AuditID.String. It returns ErrInvalidRequest for any
// other text.
func ParseAuditID(s string) (AuditID, error) {
	n, ok := parseDecimal(s, 64)
	if !ok {
		return 0, ErrInvalidRequest.With("an audit entry's ID is a decimal number from an earlier response")
	}
	return AuditID(n), nil
}

// AuditAfter returns an id that is lower than those of all entries since the given time.
func AuditAfter(t time.Time) AuditID { return AuditID(max(t.UnixMicro(), 1) - 1) }

// AuditEntry records one administrative change: who has made or tried it, and from where.
type AuditEntry struct {
	ID   AuditID
	Time Time

	// Key, Role and TenantID describe the key of the request. They are empty if a node itself
	// has recorded the change.
	Key      string
	Role     string
	TenantID string
	// UserID and SessionID name the person whose session the request has sent with the key.
	// For a person who has logged in to the console without a key, UserID is the name from
	// the login, and Key is empty.
	UserID    string
	SessionID ID

	Action  string // such as "node.remove"
	Target  string // what the action has changed, for example the id of a node
	Details []byte // a JSON object with more about the change, or nil
	// Failure is empty in the entry that is written before the change. If the change is rejected
	// or fails, another entry with the same RequestID has the reason.
	Failure Code

	IP        string
	Node      string
	RequestID string
}

// Routine reports whether the entry is about sessions or console logins, or about a call that was
// denied to a key without operator rights. Backends and support staff can cause any number of these
// entries, so they must not push the others out of the audit trail.
func (a *AuditEntry) Routine() bool {
	subject, _, _ := strings.Cut(a.Action, ".")
	return subject == "session" || subject == "user" || subject == "console" || a.Role != "" && a.Role != RoleOperator
}

// Owner returns the user whose session the action has changed, or "" if the details name none.
func (a *AuditEntry) Owner() string {
	var details struct {
		UserID string `json:"user_id"`
	}
	_ = json.Unmarshal(a.Details, &details) // many entries have no details
	return details.UserID
}

// Trimmed returns the entry with all texts cut to their limits and without control characters.
// Details that are too long are left out.
func (a AuditEntry) Trimmed() AuditEntry {
	for _, text := range []*string{&a.Key, &a.Role, &a.TenantID, &a.UserID, &a.Action, &a.Target, &a.IP, &a.Node, &a.RequestID} {
		*text = trimmed(*text, MaxAuditTextBytes)
	}
	if len(a.Details) > MaxAuditDetailsBytes {
		a.Details = nil
	}
	return a
}

// ListAudit requests entries of the audit trail. An empty filter matches every entry. A Limit
// of 0 means DefaultEventLimit; the maximum is MaxEventLimit.
type ListAudit struct {
	Action      string // an action, or its beginning up to a dot: "node." matches "node.remove"
	Key         string
	UserID      string
	Target      string // a user also matches the changes to their sessions
	After       AuditID
	Limit       int
	Consistency Consistency
}

// Matches reports whether the filters match an entry.
func (l *ListAudit) Matches(a *AuditEntry) bool {
	action := l.Action == "" || l.Action == a.Action
	if n := len(l.Action); n > 0 && l.Action[n-1] == '.' {
		action = len(a.Action) > n && a.Action[:n] == l.Action
	}
	return action && (l.Key == "" || l.Key == a.Key) && (l.UserID == "" || l.UserID == a.UserID) &&
		(l.Target == "" || l.Target == a.Target || l.Target == a.Owner())
}

// AuditPage is the result of ListAudit, the oldest entry first. If More is set, there may be
// more entries: set ListAudit.After to the value of Next.
type AuditPage struct {
	Entries []AuditEntry
	Next    AuditID
	More    bool
	Index   Index
}
