package fsm

import (
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// reasonAll is the reason in the events about sessions that revokeAll has ended.
const reasonAll = "revoke_all"

// revokeAll ends the selected sessions of all users, invalidates the existing login JWTs, and empties namespaces. The stored numbers
// of sessions fall only as sweeps remove them.
func (e *entry) revokeAll(env *format.Envelope) format.Reply {
	body := bodyOf[format.RevokeAllBody](e, env)
	e.raiseCutoff(body.TenantID, e.now)
	for _, namespace := range body.Empty.Items {
		e.emptyNamespace(namespace, false)
	}
	for _, namespace := range body.Empty.Redis {
		e.emptyNamespace(format.ValueNamespace(namespace), body.Final)
	}
	e.beginOperation(format.Operation{Kind: format.OperationEnd, Scope: format.Scope{Mass: true, Selection: body.Selection}, Reason: reasonAll})
	if limit := e.mostDirect(); limit > 0 && e.direct(limit) {
		all := e.m.ops.All()
		e.rewriteFor(all[len(all)-1], int(limit))
	}
	return countReply(body.Counted)
}

// raiseCutoff invalidates a tenant's login JWTs up to the given time, or those of all tenants if the tenant is empty.
func (e *entry) raiseCutoff(tenant string, at session.Time) {
	if at > e.cutoff(tenant) {
		e.put(format.CutoffKey(tenant), format.EncodeCutoff(at))
	}
}

// cutoff returns the time up to which an operator has invalidated a tenant's logins, or 0.
func (e *entry) cutoff(tenant string) session.Time {
	at, err := readCutoff(tenant, func(key []byte) ([]byte, bool, error) {
		raw, ok := e.get(key)
		return raw, ok, nil
	})
	if err != nil {
		panic("fsm: " + err.Error())
	}
	return at
}

// readCutoff returns the later one of the cutoffs of the cluster and of the tenant, which may be empty.
func readCutoff(tenant string, get func(key []byte) ([]byte, bool, error)) (at session.Time, err error) {
	raw, ok, err := get(format.CutoffKey(tenant))
	if err == nil && ok {
		at, err = format.DecodeCutoff(raw)
	}
	if err != nil || tenant == "" {
		return at, err
	}
	all, err := readCutoff("", get)
	return max(at, all), err
}

// mass returns 1 for an event that revokeAll has caused, and 0 for any other.
func mass(ev *session.Event) uint64 {
	if ev.Type == session.EventRevoked && ev.Reason == reasonAll {
		return 1
	}
	return 0
}
