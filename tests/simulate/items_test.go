package simulate

import (
	"context"
	"crypto/sha256"
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
	"github.com/holdfastdb/holdfast/internal/testing/chaos/traffic"
	"github.com/holdfastdb/holdfast/session"
)

// respondToItemRequest executes a request about an item, which is a value that a service stores under a key.
func (l *process) respondToItemRequest(ctx context.Context, r traffic.Request, service session.Actor, at session.Consistency) traffic.Response {
	write := session.WriteItem{Actor: service, Name: session.ItemName{Namespace: "simulated", Key: r.Item}}
	if r.Once != "" {
		write.Idempotency = &session.Idempotency{Scope: sha256.Sum256([]byte(r.Once))}
	}
	var view session.ItemView
	var err error
	switch r.Kind {
	case history.Get:
		view, err = l.features.Items.GetItem(ctx, write.Name, at)
	case history.Put, history.Add, history.Replace:
		write.If = session.Condition{Absent: r.Kind == history.Add, Present: r.Kind == history.Replace, Version: r.IfVersion}
		content := session.Content{Value: strconv.AppendUint(nil, r.N, 10), TTL: r.TTL}
		view, err = l.features.Items.PutItem(ctx, session.PutItem{WriteItem: write, Content: content})
	case history.Increment:
		view, err = l.features.Items.IncrementItem(ctx, session.IncrementItem{WriteItem: write, By: 1, TTL: r.TTL})
	case history.Touch:
		view, err = l.features.Items.TouchItem(ctx, session.TouchItem{WriteItem: write, TTL: r.TTL})
	case history.Take:
		view, err = l.features.Items.TakeItem(ctx, write)
	case history.Delete:
		return counted(l.features.Items.DeleteItem(ctx, write))
	default:
		panic("no such kind of request: " + r.Kind.String())
	}
	if err != nil {
		return failed(err)
	}
	return viewedItem(r.Kind, &view)
}

// viewedItem converts an item to the client's response. Like package api, it leaves out the value that the client has just
// written, and the expiry of a deleted item.
func viewedItem(kind history.Kind, v *session.ItemView) traffic.Response {
	a := traffic.Response{Outcome: history.OK, Index: v.Index.String()}
	if kind == history.Get || kind == history.Take || kind == history.Increment {
		n, err := strconv.ParseUint(string(v.Item.Value), 10, 64)
		if err != nil {
			panic("an item contains a value that was never written: " + err.Error())
		}
		a.N = n
	}
	if kind != history.Take {
		a.Version, a.Remaining = v.Item.Version, v.Item.ExpiresAt.Sub(v.Now)
		if kind.Writes() { // the item may have expired right after the write, which is no violation
			a.Remaining = max(a.Remaining, time.Millisecond)
		}
	}
	return a
}
