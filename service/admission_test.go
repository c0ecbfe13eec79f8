package service_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func TestAdmission_RejectsWritesThatWaitTooLongButNoLogout(t *testing.T) {
	InBubble(t, 1, func(t *testing.T, l *Log) {
		m := l.Members[0]
		leaver := m.Login("ada", "").Token
		m.ReopenOn(heldLog{m, func() { time.Sleep(3 * time.Second) }})
		var rejected atomic.Int64
		var logins sync.WaitGroup
		for range 2124 {
			logins.Go(func() {
				if _, err := m.Create(t.Context(), session.Create{Actor: Service()}); errors.Is(err, session.ErrOverloaded) {
					rejected.Add(1)
				}
			})
		}
		synctest.Wait()
		_, err := m.Revoke(t.Context(), session.Revoke{Actor: Holder(leaver)})
		logins.Wait()
		if created := m.Meta().Sessions; err != nil || created != 2048 || rejected.Load() != 76 {
			t.Errorf("%d logins succeeded, %d were rejected, and the logout returned %v", created, rejected.Load(), err)
		}
		m.Login("ada", "")
	})
}

// congest makes each commit take three seconds, and fills the queues for writes of the given sizes, or of all. The result waits for those writes.
func congest(t *testing.T, m *Member, sizes ...int) (wait func()) {
	if sizes == nil {
		sizes = []int{1, 64 << 10, 500_000}
	}
	m.ReopenOn(heldLog{m, func() { time.Sleep(3 * time.Second) }})
	var writes sync.WaitGroup
	for _, size := range sizes {
		value := strings.Repeat("x", size)
		for range 2<<20/max(size, 1<<10) + 1 {
			writes.Go(func() { _, _ = m.PutItem(t.Context(), PutOf("bulk", value, time.Hour)) })
		}
	}
	synctest.Wait()
	return writes.Wait
}

func TestAdmission_WritesWaitOnlyForTheirLike(t *testing.T) {
	put := func(size int) func(*testing.T, *Member) error {
		return func(t *testing.T, m *Member) error {
			_, err := m.PutItem(t.Context(), PutOf("k", strings.Repeat("x", size), time.Hour))
			return err
		}
	}
	change := func(kind session.ValueOpKind, keys ...string) func(*testing.T, *Member) error {
		return func(t *testing.T, m *Member) error {
			c := session.ChangeValues{Namespace: "app"}
			for _, key := range keys {
				c.Ops = append(c.Ops, session.ValueOp{Kind: kind, Key: key})
				if kind == session.SetFields {
					c.Ops[0].Fields = []session.ValueField{{Name: "seen"}}
				}
			}
			_, err := m.ChangeValues(t.Context(), c)
			return err
		}
	}
	var large session.Token
	patch := func(t *testing.T, m *Member) error {
		_, err := m.Patch(t.Context(), session.Patch{Actor: BackendOf(large), Patch: []byte(`{"a":1}`)})
		return err
	}
	for name, c := range map[string]struct {
		congested []int
		write     func(*testing.T, *Member) error
		want      error
	}{
		"small put among larger ones": {[]int{64 << 10, 500_000}, put(1000), nil},
		"medium put among large ones": {[]int{500_000}, put(100_000), nil},
		"large put among large ones":  {[]int{500_000}, put(200_000), session.ErrOverloaded},
		"SET among small puts":        {[]int{1}, change(session.SetValue, "k"), nil},
		"a field of a large hash":     {[]int{500_000}, change(session.SetFields, "0"), session.ErrOverloaded},
		"a field of a large session":  {[]int{20_000}, patch, session.ErrOverloaded},
		"DEL of one large value with a SET": {[]int{500_000}, func(t *testing.T, m *Member) error {
			ops := []session.ValueOp{{Kind: session.DeleteValue, Key: "0"}, SetOp("k", "v", time.Hour)}
			_, err := m.ChangeValues(t.Context(), session.ChangeValues{Namespace: "app", Ops: ops})
			return err
		}, nil},
		"DEL of one large value":       {nil, change(session.DeleteValue, "0"), nil},
		"DEL of megabytes among saves": {nil, change(session.DeleteValue, "0", "1", "2", "3", "4"), nil},
	} {
		t.Run(name, func(t *testing.T) {
			InBubble(t, 1, func(t *testing.T, l *Log) {
				m := l.Members[0]
				large = m.Login("ada", `{"cart":"`+strings.Repeat("x", 60_000)+`"}`).Token
				for i := range 5 {
					m.Change(session.ValueOp{Kind: session.SetFields, Key: fmt.Sprint(i), Fields: []session.ValueField{{Name: "cart", Data: make([]byte, 500_000)}}})
				}
				defer congest(t, m, c.congested...)()
				if err := c.write(t, m); !errors.Is(err, c.want) {
					t.Errorf("got %v, want %v", err, c.want)
				}
			})
		})
	}
}

func TestAdmission_LargeDeletesRunOneAtATime(t *testing.T) {
	InBubble(t, 1, func(t *testing.T, l *Log) {
		m, all := l.Members[0], session.ChangeValues{Namespace: "app"}
		for i := range 5 {
			m.Change(SetOp(fmt.Sprint(i), strings.Repeat("x", 500_000), time.Hour))
			all.Ops = append(all.Ops, session.ValueOp{Kind: session.DeleteValue, Key: fmt.Sprint(i)})
		}
		var running atomic.Int64
		m.ReopenOn(heldLog{m, func() { running.Add(1); time.Sleep(time.Second) }})
		var deletes sync.WaitGroup
		defer deletes.Wait()
		for range 5 {
			deletes.Go(func() { _, _ = m.ChangeValues(t.Context(), all) })
		}
		if synctest.Wait(); running.Load() != 1 {
			t.Errorf("%d deletes run at once", running.Load())
		}
	})
}

func TestAdmission_LimitsWaitingBytes(t *testing.T) {
	InBubble(t, 1, func(t *testing.T, l *Log) {
		m := l.Members[0]
		defer congest(t, m)()
		var rejected atomic.Int64
		var saves sync.WaitGroup
		for range 600 {
			saves.Go(func() {
				if _, err := m.PutItem(t.Context(), PutOf("k", strings.Repeat("x", 64<<10), time.Hour)); errors.Is(err, session.ErrOverloaded) {
					rejected.Add(1)
				}
			})
		}
		synctest.Wait()
		if waiting := 600 - rejected.Load(); waiting < 500 || waiting > 512 {
			t.Errorf("%d saves of 64 KiB are waiting, want 32 MiB", waiting)
		}
		saves.Wait()
	})
}

func TestAdmission_TimesOutAllButDeletes(t *testing.T) {
	change := func(kind session.ValueOpKind) func(context.Context, *Member) error {
		return func(ctx context.Context, m *Member) error {
			_, err := m.ChangeValues(ctx, session.ChangeValues{Namespace: "ns", Ops: []session.ValueOp{{Kind: kind, Key: "k"}}})
			return err
		}
	}
	for name, c := range map[string]struct {
		write func(context.Context, *Member) error
		took  time.Duration
		want  error
	}{
		"SET": {func(ctx context.Context, m *Member) error {
			_, err := m.ChangeValues(ctx, session.ChangeValues{Namespace: "ns", Ops: []session.ValueOp{SetOp("k", strings.Repeat("x", 64<<10), time.Hour)}})
			return err
		}, 2 * time.Second, session.ErrOverloaded},
		"DEL": {change(session.DeleteValue), 3 * time.Second, nil},
		"several items": {func(ctx context.Context, m *Member) error {
			_, err := m.PutItems(ctx, []session.PutItem{PutOf("k", "v", time.Hour)})
			return err
		}, 2 * time.Second, session.ErrOverloaded},
		"a request that has waited before": {func(ctx context.Context, m *Member) error {
			_, err := m.PutItem(session.WithQueueTime(ctx, 1500*time.Millisecond), PutOf("k", "v", time.Hour))
			return err
		}, 500 * time.Millisecond, session.ErrOverloaded},
	} {
		t.Run(name, func(t *testing.T) {
			InBubble(t, 1, func(t *testing.T, l *Log) {
				m := l.Members[0]
				must.Do(t, change(session.SetValue)(t.Context(), m))
				defer congest(t, m)()
				began := time.Now()
				if err := c.write(t.Context(), m); !errors.Is(err, c.want) || time.Since(began) != c.took {
					t.Errorf("got %v after %v", err, time.Since(began))
				}
			})
		})
	}
}

// touches store a value of some size, and return a function that sets its time to live.
var touches = map[string]func(t *testing.T, m *Member, size int) func(time.Duration) error{
	"item": func(t *testing.T, m *Member, size int) func(time.Duration) error {
		put := PutOf("k", strings.Repeat("x", size), time.Hour)
		m.MustPut(put)
		return func(ttl time.Duration) error {
			_, err := m.TouchItem(t.Context(), session.TouchItem{WriteItem: put.WriteItem, TTL: ttl})
			return err
		}
	},
	"Redis value": func(t *testing.T, m *Member, size int) func(time.Duration) error {
		change := func(op session.ValueOp) error {
			_, err := m.ChangeValues(t.Context(), session.ChangeValues{Namespace: "ns", Ops: []session.ValueOp{op}})
			return err
		}
		must.Do(t, change(session.ValueOp{Kind: session.SetValue, Key: "k", Data: make([]byte, size)}))
		return func(ttl time.Duration) error {
			return change(session.ValueOp{Kind: session.ExpireValue, Key: "k", Expiry: session.ValueExpiry{Mode: session.ExpiresAfter, TTL: ttl}})
		}
	},
}

func TestAdmission_TouchWeighsAsMuchAsALargeItem(t *testing.T) {
	for name, store := range touches {
		for size, want := range map[int]int64{30_000: 100, 500_000: 4} {
			t.Run(fmt.Sprint(name, "/", size), func(t *testing.T) {
				InBubble(t, 1, func(t *testing.T, l *Log) {
					m := l.Members[0]
					touch := store(t, m, size)
					m.ReopenOn(heldLog{m, func() { time.Sleep(3 * time.Second) }})
					var admitted atomic.Int64
					var all sync.WaitGroup
					for range 100 {
						all.Go(func() {
							if touch(time.Hour) == nil {
								admitted.Add(1)
							}
						})
					}
					if all.Wait(); admitted.Load() != want {
						t.Errorf("%d touches were admitted, want %d", admitted.Load(), want)
					}
				})
			})
		}
	}
}

func TestAdmission_ExpiryThatDeletesNeverWaits(t *testing.T) {
	InBubble(t, 1, func(t *testing.T, l *Log) {
		m := l.Members[0]
		expire := touches["Redis value"](t, m, 500_000)
		defer congest(t, m)()
		must.Do(t, expire(0))
	})
}

func TestAdmission_SaveThatLogsOut(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*session.PutItem)
		owner  string
		logout bool
	}{
		"logout":        {func(*session.PutItem) {}, "ada", true},
		"any version":   {func(p *session.PutItem) { p.If.Version = 0 }, "ada", true},
		"unconditional": {func(p *session.PutItem) { p.If = session.Condition{} }, "ada", false},
		"larger value":  {func(p *session.PutItem) { p.Value = []byte("longer") }, "ada", false},
		"larger type":   {func(p *session.PutItem) { p.ContentType = "text/plain" }, "ada", false},
		"same owner":    {func(p *session.PutItem) { p.Owner = "ada" }, "ada", false},
		"another owner": {func(p *session.PutItem) { p.Owner = "bob" }, "ada", false},
		"login":         {func(p *session.PutItem) { p.Login = &session.ItemLogin{UserID: "bob"} }, "ada", false},
		"guest":         {func(*session.PutItem) {}, "", false},
		"missing item":  {func(p *session.PutItem) { p.Name.Key = "other" }, "ada", false},
	} {
		for _, trouble := range []error{session.ErrDiskLow, session.ErrOverloaded} {
			t.Run(name+"/"+string(session.CodeOf(trouble)), func(t *testing.T) {
				var low atomic.Bool
				InBubble(t, 2, func(t *testing.T, l *Log) {
					m := l.Members[1]
					if trouble == session.ErrOverloaded {
						defer congest(t, m)()
					}
					l.Set(func() { m.Behind = true })
					put := PutOf("k", "value", time.Hour)
					put.Owner = c.owner
					put.If = session.Condition{Present: true, Version: l.Members[0].MustPut(put).Item.Version}
					put.Owner, put.Idempotency = "", Idem(1, 1)
					c.change(&put)
					low.Store(trouble == session.ErrDiskLow)
					want := trouble
					if c.logout {
						want = nil
					}
					if _, err := m.PutItem(t.Context(), put); !errors.Is(err, want) {
						t.Errorf("got %v, want %v", err, want)
					}
					l.Set(func() { m.CatchUp() })
					if _, err := m.PutItem(t.Context(), put); low.Load() && !errors.Is(err, want) {
						t.Errorf("the retry got %v, want %v", err, want)
					}
				}, func(c *Config) { c.DiskLow = low.Load })
			})
		}
	}
}
