package credentials

import (
	"context"
	"encoding/json"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/service/documents"
	"github.com/holdfastdb/holdfast/session"
)

const (
	// keysDocument is the document with the keys that the audit trail knows, an auditedKeys.
	keysDocument = "audit/keys"

	auditKeysTimeout = 30 * time.Second
	auditKeysRetry   = 2 * time.Second
)

// auditedKeys is the content of a keys file that is in the audit trail.
type auditedKeys struct {
	Modified time.Time       `json:"modified"` // when the file was changed
	Keys     []auth.KeyState `json:"keys"`
}

// changesSince returns what has changed in the keys file. It returns nothing if this node has loaded an older file than the
// one in the audit trail: the node will notice the changes when it reloads the file.
func (now auditedKeys) changesSince(before auditedKeys) []auth.KeyChange {
	if now.Modified.Before(before.Modified) {
		return nil
	}
	return auth.KeyChanges(before.Keys, now.Keys)
}

// AuditKeys adds an entry to the audit trail for each key that has come, gone or changed. It compares the keys that this node
// has read with those in keysDocument: at the start, as the file may have changed while the node was stopped, and after each
// reload. The node must be ready.
func (m *Member) AuditKeys(ctx context.Context) {
	if m.cfg.KeysFile == "" {
		return
	}
	var waiting []session.AuditEntry
	for reported := false; ; {
		err := m.auditChangedKeys(ctx, &waiting)
		var retry <-chan time.Time
		if err != nil {
			retry = time.After(auditKeysRetry)
		}
		switch code := session.CodeOf(err); {
		case err == nil:
			reported = false
		case code == session.CodeUpgradePending, reported, ctx.Err() != nil:
		default:
			m.log.Warn("changed keys are not in the audit trail yet: trying again", "error", err)
			reported = true
		}
		select {
		case <-retry:
		case <-m.reloaded:
		case <-ctx.Done():
			return
		}
	}
}

// auditChangedKeys makes one attempt. The document is written first, so that only one of the nodes that read the same file
// adds the entries. They stay in "waiting" until a majority has stored them.
func (m *Member) auditChangedKeys(ctx context.Context, waiting *[]session.AuditEntry) error {
	ctx, cancel := context.WithTimeout(ctx, auditKeysTimeout)
	defer cancel()
	now := auditedKeys{m.Keys.Modified().UTC(), m.Keys.States()}
	var changes []auth.KeyChange
	_, err := documents.Update(ctx, m.store, session.PutDocument{Name: keysDocument}, func(known *auditedKeys) error {
		if changes = now.changesSince(*known); len(changes) > 0 {
			*known = now
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, c := range changes {
		entry, err := keyEntry(&c)
		if err != nil {
			return err
		}
		entry.Node = m.cfg.NodeID
		*waiting = append(*waiting, entry)
	}
	for len(*waiting) > 0 {
		if err := m.store.Audit(ctx, (*waiting)[0]); err != nil {
			return err
		}
		*waiting = (*waiting)[1:]
	}
	return nil
}

// keyEntry returns the entry about a changed key. It says what the key may do now, so that one sees if a limit was lifted.
func keyEntry(c *auth.KeyChange) (session.AuditEntry, error) {
	tenant, noTenant := auth.Key{Tenant: c.Key.Tenant}.TenantFields()
	details, err := json.Marshal(struct {
		Role       auth.Role `json:"role"`
		Tenant     string    `json:"tenant,omitempty"`
		NoTenant   bool      `json:"no_tenant,omitempty"`
		Namespaces []string  `json:"namespaces,omitempty"`
		NoFlush    bool      `json:"no_flush,omitempty"`
	}{c.Key.Role, tenant, noTenant, c.Key.Namespaces, c.Key.NoFlush})
	return session.AuditEntry{Action: c.Action, Target: c.Key.Name, Details: details}, err
}
