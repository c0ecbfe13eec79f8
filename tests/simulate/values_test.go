package simulate

import (
	"context"
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
	"github.com/holdfastdb/holdfast/internal/testing/chaos/traffic"
	"github.com/holdfastdb/holdfast/session"
)

const valueNamespace = "simulated"

// respondToValueRequest executes a request to the Redis port like package api/redis, but it does not wait for a leader.
func (l *process) respondToValueRequest(ctx context.Context, r traffic.Request) traffic.Response {
	op := session.ValueOp{Key: r.Item, Expiry: session.ValueExpiry{Mode: session.ExpiresAfter, TTL: r.TTL}}
	switch r.Kind {
	case history.Get:
		v, err := l.readValue(ctx, r.Item)
		return shownValue(v, err)
	case history.Take, history.Release:
		return l.deleteValueIf(ctx, r)
	case history.Put, history.Add:
		op.Kind, op.Data = session.SetValue, strconv.AppendUint(nil, r.N, 10)
		if r.Kind == history.Add {
			op.If = session.IfNoValue
		}
	case history.Touch:
		op.Kind = session.ExpireValue
	case history.Delete:
		op.Kind = session.DeleteValue
	default:
		panic("no such kind of request: " + r.Kind.String())
	}
	results, err := l.features.Items.ChangeValues(ctx, session.ChangeValues{Namespace: valueNamespace, Ops: []session.ValueOp{op}})
	switch {
	case err != nil:
		return failed(err)
	case results[0].Fault != session.NoFault:
		panic("an operation on a string has failed")
	case results[0].Number == 1:
		return traffic.Response{Outcome: history.OK, Remaining: r.TTL}
	case r.Kind == history.Add:
		return traffic.Response{Outcome: history.Conflict}
	}
	return traffic.Response{Outcome: history.Dead}
}

func (l *process) readValue(ctx context.Context, key string) (session.Value, error) {
	read, err := l.features.Items.ReadValues(ctx, session.ReadValues{Namespace: valueNamespace, Keys: []string{key}, Strong: true})
	if err != nil {
		return session.Value{}, err
	}
	return read.Values[0], nil
}

func shownValue(v session.Value, err error) traffic.Response {
	switch {
	case err != nil:
		return failed(err)
	case v.Kind == session.NoValue:
		return traffic.Response{Outcome: history.Dead}
	}
	n, err := strconv.ParseUint(string(v.Data), 10, 64)
	if err != nil {
		panic("a value contains data that were never written: " + err.Error())
	}
	return traffic.Response{Outcome: history.OK, N: n}
}

// deleteValueIf deletes a value, for Release only if it holds the number in the request. It starts again if the value has
// changed after it was read.
func (l *process) deleteValueIf(ctx context.Context, r traffic.Request) traffic.Response {
	for {
		v, err := l.readValue(ctx, r.Item)
		a := shownValue(v, err)
		if r.Kind == history.Release && (a.Outcome == history.Dead || a.Outcome == history.OK && a.N != r.N) {
			return traffic.Response{Outcome: history.Conflict}
		}
		if a.Outcome != history.OK {
			return a
		}
		_, err = l.features.Items.ChangeValues(ctx, session.ChangeValues{
			Namespace: valueNamespace, Guards: []session.ValueGuard{{Key: r.Item, Revision: v.Revision}},
			Ops: []session.ValueOp{{Kind: session.DeleteValue, Key: r.Item}},
		})
		if err == nil {
			return a
		}
		if session.CodeOf(err) != session.CodeVersionConflict {
			return failed(err)
		}
		time.Sleep(time.Millisecond)
	}
}
