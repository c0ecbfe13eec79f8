package service_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

// stepCost is what one step of a session's life does to a replica's table. Bytes are those of keys and values.
type stepCost struct {
	rows    int // written or deleted
	written int // bytes
	stored  int // bytes that remain afterward, from all steps so far
}

// BenchmarkCost fails if a step in a session's life takes more or fewer rows or bytes than it did. The session has 500 bytes of data,
// and requests have an Idempotency-Key. `make test-bench` runs it.
func BenchmarkCost(b *testing.B) {
	login := lifeStep{"login", (*costedLife).login, stepCost{8, 1469, 1469}}
	activity := lifeStep{"activity", (*costedLife).touch, stepCost{1, 905, 1469}}
	update := lifeStep{"update", (*costedLife).update, stepCost{4, 1124, 1688}}
	for name, steps := range map[string][]lifeStep{
		"logout": {
			login, activity, update,
			{"logout", (*costedLife).logout, stepCost{8, 385, 1062}},
			{"a day later", sweepAfter(25 * time.Hour), stepCost{6, 0, 522}},
			{"30 days later", sweepAfter(30 * 24 * time.Hour), stepCost{4, 0, 0}},
		},
		"expiry": {
			login, activity, update,
			{"moving the expiry key", sweepAfter(59 * time.Minute), stepCost{3, 931, 1688}},
			{"expiry", sweepAfter(time.Hour), stepCost{6, 230, 907}},
		},
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				life := &costedLife{Member: NewLog(b, 1).Members[0], b: b}
				for _, step := range steps {
					if got := life.measure(step.take); got != step.want {
						b.Errorf("%s costs %+v, want %+v", step.name, got, step.want)
					}
				}
			}
		})
	}
}

type lifeStep struct {
	name string
	take func(*costedLife)
	want stepCost
}

// costedLife is one session in an otherwise empty table.
type costedLife struct {
	*Member
	b     *testing.B
	token session.Token
}

var costedBrowser = session.Client{
	IP: "203.0.113.7", UserAgent: "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36",
}

func (l *costedLife) actor() session.Actor {
	return From(BackendOf(l.token), costedBrowser.IP, costedBrowser.UserAgent)
}

func (l *costedLife) login() {
	l.token = l.Created(session.Create{
		Actor: From(Service(), costedBrowser.IP, costedBrowser.UserAgent), Idempotency: Idem(1, 1),
		UserID: "user-1234567", TenantID: "tenant-123", Data: Canonical(fmt.Sprintf(`{"note":"%0480d","step":1}`, 0)),
	}).Token
}

func (l *costedLife) touch() {
	l.Log.Advance(2 * time.Minute)
	touches := []format.Touch{{ID: l.token.ID, Active: l.Log.Clock()}}
	l.Log.Entry(format.EncodeCommand(format.Envelope{Type: format.CmdTouch}, &format.TouchBody{Touches: touches}))
}

func (l *costedLife) update() {
	must.Get(l.Patch(l.b.Context(), session.Patch{Actor: l.actor(), Idempotency: Idem(2, 2), Patch: []byte(`{"step":2}`)}))(l.b)
}

func (l *costedLife) logout() {
	must.Get(l.Revoke(l.b.Context(), session.Revoke{Actor: l.actor(), Idempotency: Idem(3, 3)}))(l.b)
}

func sweepAfter(d time.Duration) func(*costedLife) {
	return func(l *costedLife) {
		l.Log.Advance(d)
		must.Get(l.Sweep(l.b.Context()))(l.b)
	}
}

func (l *costedLife) measure(step func(*costedLife)) (cost stepCost) {
	before := l.rows()
	step(l)
	for key, value := range l.rows() {
		cost.stored += len(key) + len(value)
		if before[key] != value {
			cost.rows++
			cost.written += len(key) + len(value)
		}
		delete(before, key)
	}
	cost.rows += len(before)
	return cost
}

// rows returns the table without the three rows that every log entry rewrites.
func (l *costedLife) rows() map[string]string {
	rows := make(map[string]string)
	must.Do(l.b, l.Table.Scan([]byte{format.PrefixSession}, nil, func(key, value []byte) bool {
		rows[string(key)] = string(value)
		return true
	}))
	return rows
}
