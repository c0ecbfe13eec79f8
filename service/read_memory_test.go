package service_test

import (
	"context"
	"fmt"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

// tightMeter allows 10 KB, and twice the rejected size after each wait.
type tightMeter struct {
	allowed, wanted, most int
	fault                 error // of each wait
}

func (m *tightMeter) Hold(bytes int) error {
	if bytes > max(m.allowed, 10_000) {
		m.wanted = bytes
		return session.ErrMustWait
	}
	m.most = max(m.most, bytes)
	return nil
}

func (m *tightMeter) Await(context.Context) error {
	m.allowed = 2 * m.wanted
	return m.fault
}

func (m *tightMeter) in(ctx context.Context) context.Context {
	return context.WithValue(ctx, session.MeterKey{}, m)
}

func TestMetered_ReadsCountTheirBytes(t *testing.T) {
	const n, size = 50, 20_000
	m, large := NewValueLog(t).Members[0], strings.Repeat("x", size)
	var tokens []*session.Token
	var keys []string
	for i := range n {
		tokens, keys = append(tokens, new(m.Login("ada", `{"cart":"`+large+`"}`).Token)), append(keys, fmt.Sprint(i))
		m.Put(keys[i], large)
		m.Change(SetOp(keys[i], large, time.Hour))
		m.MustAudit(session.AuditEntry{Action: "user.logout", Node: "n1", Target: large[:200]})
	}
	m.Flush()
	for name, c := range map[string]struct {
		read    func(context.Context) (any, error)
		atLeast int
	}{
		"session": {func(ctx context.Context) (any, error) {
			return m.Get(ctx, *tokens[0], session.Client{}, false, session.Consistency{})
		}, size},
		"sessions":      {func(ctx context.Context) (any, error) { return m.List(ctx, session.List{UserID: "ada"}) }, n * size},
		"introspection": {func(ctx context.Context) (any, error) { return m.Introspect(ctx, session.Introspect{Tokens: tokens}) }, n * size},
		"item":          {func(ctx context.Context) (any, error) { return m.GetItem(ctx, Named("0"), session.Consistency{}) }, size},
		"items": {func(ctx context.Context) (any, error) {
			return m.ListItems(ctx, session.ListItems{Namespace: "sess", Values: true})
		}, n * size},
		"Redis values": {func(ctx context.Context) (any, error) {
			return m.ReadValues(ctx, session.ReadValues{Namespace: "app", Keys: keys})
		}, n * size},
		"events":      {func(ctx context.Context) (any, error) { return m.ListEvents(ctx, session.ListEvents{}) }, n * 300},
		"history":     {func(ctx context.Context) (any, error) { return m.History(ctx, session.ListHistory{UserID: "ada"}) }, n * 300},
		"audit trail": {func(ctx context.Context) (any, error) { return m.ListAudit(ctx, session.ListAudit{}) }, n * 300},
	} {
		t.Run(name, func(t *testing.T) {
			var meter tightMeter
			want, got := must.Get(c.read(t.Context()))(t), must.Get(c.read(meter.in(t.Context())))(t)
			if !reflect.DeepEqual(got, want) || meter.most < c.atLeast || meter.most > 3*c.atLeast {
				t.Errorf("the read has counted %d bytes instead of %d, or its wait has changed the result", meter.most, c.atLeast)
			}
			full := tightMeter{fault: session.ErrNoMemory}
			if _, err := c.read(full.in(t.Context())); err != session.ErrNoMemory {
				t.Errorf("without memory, the read got %v", err)
			}
		})
	}
}

func TestLists_QueueExceptForLogouts(t *testing.T) {
	InBubble(t, 1, func(t *testing.T, l *Log) {
		m, resume := l.Members[0], make(chan struct{})
		m.Login("ada", "")
		for range runtime.GOMAXPROCS(0) {
			go func() {
				_ = m.Core().Background().Table().ViewQueued(t.Context(), func(*fsm.View) error { <-resume; return nil })
			}()
		}
		defer close(resume)
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		must.Get(m.List(new(tightMeter).in(ctx), session.List{UserID: "ada"}))(t)
		_, err := m.List(context.WithValue(ctx, session.QueueListsKey{}, true), session.List{UserID: "ada"})
		WantCode(t, err, session.CodeOverloaded)
		_, err = m.ListEvents(ctx, session.ListEvents{})
		WantCode(t, err, session.CodeOverloaded)
	})
}

func TestMetered_RejectedReadTouchesNothing(t *testing.T) {
	InBubble(t, 1, func(t *testing.T, l *Log) {
		m := l.Members[0]
		small, large := m.Login("ada", ""), m.Login("ada", `{"cart":"`+strings.Repeat("x", 20_000)+`"}`)
		Pass(5 * time.Minute)
		ctx := (&tightMeter{fault: session.ErrNoMemory}).in(t.Context())
		_, err := m.Introspect(ctx, session.Introspect{Tokens: []*session.Token{&small.Token, &large.Token}, Touch: true})
		WantCode(t, err, session.CodeOverloaded)
		Pass(time.Minute)
		if v := m.MustLive(small.Token); v.Session.LastActiveAt != v.Session.CreatedAt {
			t.Error("the session was touched")
		}
	})
}
