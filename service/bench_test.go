package service_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/service"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

const (
	benchSessions = 100_000
	benchPiece    = 512 // commands of one entry
	benchData     = `{"cart":[{"sku":"A-1009","n":2},{"sku":"B-77","n":1}],"locale":"de-AT","plan":"professional","seen":1767225600}`
)

// benchID returns the id of the i-th session of a benchmark.
func benchID(i int) session.ID {
	id := session.ID{6: 0x70, 8: 0x80}
	binary.BigEndian.PutUint64(id[8:], 0x80<<56|uint64(i))
	binary.BigEndian.PutUint32(id[0:], uint32(i>>8))
	return id
}

func benchRequest(number uint64) *format.RequestID {
	return &format.RequestID{Incarnation: 1, Sequence: number, Lowest: max(1, number-min(number, 256))}
}

func benchCreate(t Tester, request uint64, i int, idle time.Duration) []byte {
	return format.EncodeCommand(format.Envelope{
		Type: format.CmdCreate, Actor: &session.Actor{Service: true, Client: session.Client{IP: "192.0.2.1", UserAgent: "Mozilla/5.0 (X11; Linux x86_64) Firefox/140.0"}},
		Request: benchRequest(request), ProposedAt: Midnight,
	}, &format.CreateBody{
		ID: benchID(i), Hash: session.SecretHash{byte(i)}, UserID: fmt.Sprintf("user-%d", i%50_000), TenantID: "acme",
		Data: []byte(benchData), IdleMillis: idle.Milliseconds(), AbsMillis: (24 * time.Hour).Milliseconds(),
	})
}

// newBenchMember returns a member with benchSessions sessions on disk, and the number
// of request ids that were used to create them.
func newBenchMember(b *testing.B, idle time.Duration) (m *Member, requests uint64) {
	b.Helper()
	l := OpenLog(b, b.TempDir(), 1).Deferring(DirectSessions)
	m = l.Members[0]
	b.Cleanup(func() {
		_ = m.Close()
		_ = m.Table.Close()
	})
	for i := 0; i < benchSessions; {
		var commands [][]byte
		for range benchPiece {
			requests++
			commands = append(commands, benchCreate(b, requests, i, idle))
			i++
		}
		apply(b, m, commands)
	}
	m.Flush()
	return m, requests
}

// apply applies the commands as one log entry and returns their replies.
func apply(t Tester, m *Member, commands [][]byte) [][]byte {
	at, _, _ := m.Machine.Applied()
	return m.Machine.Apply(at+1, 1, int64(m.Log.Now), commands, true)
}

// perCommand reports the average time of one command.
func perCommand(b *testing.B) {
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/benchPiece, "ns/command")
}

// benchmarkApply measures log entries with benchPiece commands each. The given function returns the n-th command, with this
// request number. The argument "requests" is how many numbers were used before.
func benchmarkApply(b *testing.B, m *Member, requests uint64, next func(request uint64, n int) []byte) {
	b.Helper()
	n := 0
	b.ReportAllocs()
	b.ResetTimer()
	for range b.N {
		b.StopTimer()
		var commands [][]byte
		for range benchPiece {
			requests++
			n++
			commands = append(commands, next(requests, n))
		}
		b.StartTimer()
		replies := apply(b, m, commands)
		b.StopTimer()
		for _, raw := range replies {
			if p, _ := format.DecodeReply(raw); p.Code != format.CodeOK {
				b.Fatal(p.Err())
			}
		}
		b.StartTimer()
	}
	perCommand(b)
}

func BenchmarkApplyCreates(b *testing.B) {
	m, requests := newBenchMember(b, time.Hour)
	benchmarkApply(b, m, requests, func(request uint64, n int) []byte {
		return benchCreate(b, request, benchSessions+benchPiece+n, time.Hour)
	})
}

func BenchmarkApplyPatches(b *testing.B) {
	m, requests := newBenchMember(b, time.Hour)
	benchmarkApply(b, m, requests, func(request uint64, n int) []byte {
		i := n * 7919 % benchSessions
		return format.EncodeCommand(format.Envelope{
			Type: format.CmdPatch, Actor: &session.Actor{Session: &session.Proof{ID: benchID(i), Hash: session.SecretHash{byte(i)}}, Client: session.Client{IP: "192.0.2.1"}},
			Request: benchRequest(request), ProposedAt: Midnight,
		}, &format.PatchBody{Patch: fmt.Appendf(nil, `{"needs_onboarding":false,"seen":%d}`, n)})
	})
}

// BenchmarkGet reads on a node that is up to date and so responds from its own table.
// freshLog takes no lock, because the real log takes none either.
func BenchmarkGet(b *testing.B) {
	m, _ := newBenchMember(b, time.Hour)
	var secret session.Secret
	hash := session.Token{Secret: secret}.Hash()
	var commands [][]byte
	for i := range benchPiece { // create sessions whose tokens the benchmark knows
		commands = append(commands, format.EncodeCommand(format.Envelope{Type: format.CmdCreate, Actor: &session.Actor{Service: true}}, &format.CreateBody{
			ID: session.ID{0xff, byte(i >> 8), byte(i)}, Hash: hash, UserID: "alice", Data: []byte(benchData), IdleMillis: 3_600_000, AbsMillis: 7_200_000,
		}))
	}
	apply(b, m, commands)
	for _, where := range []string{"in memory", "on disk"} {
		b.Run(where, func(b *testing.B) {
			if where == "on disk" {
				m.Flush()
			}
			s := must.Get(service.Open(m.Config.Config, freshLog{m}, m.Machine))(b)
			defer s.Close()
			b.ReportAllocs()
			b.RunParallel(func(pb *testing.PB) {
				for i := 0; pb.Next(); i++ {
					token := session.Token{ID: session.ID{0xff, byte(i >> 8 & 1), byte(i)}, Secret: secret}
					if _, err := s.Get(b.Context(), token, session.Client{}, true, session.Consistency{}); err != nil {
						b.Fatal(err)
					}
				}
			})
		})
	}
}

// freshLog is the log of a node that is always up to date.
type freshLog struct{ *Member }

func (l freshLog) Read(context.Context, uint64, bool) (int64, error) { return int64(Midnight), nil }
