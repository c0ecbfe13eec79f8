package scsstore_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/scsstore"
	"github.com/holdfastdb/holdfast/client/twin"
)

// workerContext is a context that never ends. It counts the functions that are registered with AfterFunc.
type workerContext struct {
	context.Context
	waiting int
}

func (c *workerContext) AfterFunc(func()) func() bool {
	c.waiting++
	return func() bool { c.waiting--; return true }
}

// Value returns nil, so that package context calls the method AfterFunc of workerContext and not that of the embedded
// Context.
func (c *workerContext) Value(any) any { return nil }

func TestDelete_RemembersAtMost1000PerContext(t *testing.T) {
	hf := twin.New(twin.Config{}).Client()
	defer hf.Close()
	store := scsstore.New(hf.Items("shop"))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	worker := &workerContext{Context: ctx}
	for i := range 1200 {
		must.Do(t, store.DeleteCtx(worker, fmt.Sprint(i%1100)))
	}
	if worker.waiting < 1 || worker.waiting > 1000 {
		t.Errorf("%d deletions are remembered, want 1 to 1000", worker.waiting)
	}
}

// valuesContext is a context that cannot be compared: the operator == panics, because the second field contains a map.
type valuesContext struct {
	context.Context
	values any
}

func TestDelete_AcceptsUncomparableContext(t *testing.T) {
	hf := twin.New(twin.Config{}).Client()
	defer hf.Close()
	store := scsstore.New(hf.Items("shop"))
	ctx := valuesContext{t.Context(), map[string]string{}}
	commit := func() {
		t.Helper()
		must.Do(t, store.CommitCtx(ctx, "token", []byte("data"), time.Now().Add(time.Hour)))
	}
	commit()
	must.Do(t, store.DeleteCtx(ctx, "token"))
	commit()
	if _, found, err := store.FindCtx(ctx, "token"); found || err != nil {
		t.Errorf("a session came back that had ended: %v, %v", found, err)
	}
}
