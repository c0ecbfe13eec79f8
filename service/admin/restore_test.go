package admin_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/service/admin"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/snapshot"
)

func TestRestore_RunningClusterChangesOnlyData(t *testing.T) {
	l := NewLog(t, 2)
	m := l.Members[0]
	alice, bob, carol := m.Login("alice", `{"n":1}`).Token, m.Login("bob", `{"n":1}`).Token, m.Login("carol", `{"n":1}`).Token
	label := "phone"
	must.Get(m.Patch(t.Context(), session.Patch{Actor: Holder(alice), Label: &label}))(t)
	archive := m.Saved()

	l.Advance(time.Minute)
	other := "stolen"
	must.Get(m.Patch(t.Context(), session.Patch{Actor: Holder(alice), Patch: []byte(`{"n":2,"x":true}`), Label: &other}))(t)
	rotated := must.Get(m.Refresh(t.Context(), session.Refresh{Actor: Holder(alice), Token: alice, Rotate: true}))(t)
	must.Get(m.Revoke(t.Context(), session.Revoke{Actor: Holder(bob)}))(t)
	dave := m.Login("dave", `{"n":9}`).Token
	before := m.Index()
	seen := len(m.AllEvents())

	done := m.MustRestore(archive, "")
	if done.Restored != 1 || done.Dead != 1 || done.Unchanged != 1 || done.Index.Cluster == Cluster || done.Index.Index <= before.Index {
		t.Errorf("%+v", done)
	}
	for _, on := range l.Members {
		v := on.MustLive(*rotated.Token)
		if s := v.Session; string(s.Data) != `{"n":1}` || s.Version != 3 || s.Device.Label != "phone" || s.ExpiresAt() != rotated.View.Session.ExpiresAt() {
			t.Errorf("alice: %s, version %d, %+v", s.Data, s.Version, s.Device)
		}
		on.MustDead(bob)
		if v := on.MustLive(carol); v.Session.Version != 1 {
			t.Errorf("carol has version %d", v.Session.Version)
		}
		if v := on.MustLive(dave); string(v.Session.Data) != `{"n":9}` {
			t.Errorf("dave has %s", v.Session.Data)
		}
		if on.Machine.Cluster() != Cluster || on.Index().Cluster != done.Index.Cluster {
			t.Errorf("the log is named %x, indexes %s", on.Machine.Cluster(), on.Index())
		}
	}
	news := m.AllEvents()[seen:]
	if len(news) != 1 || news[0].Type != session.EventUpdated || news[0].Reason != "restored" || news[0].SessionID != alice.ID || news[0].Version != 3 {
		t.Errorf("%+v", news)
	}

	// Log indexes from before the restore have another cluster id, so they are ignored.
	far := before
	far.Index += 1_000_000
	for _, at := range []session.Index{before, far} {
		if _, err := m.Stats(t.Context(), session.Consistency{AtLeast: at}); err != nil {
			t.Errorf("an index of before, %s: %v", at, err)
		}
	}
	if _, err := m.Stats(t.Context(), session.Consistency{AtLeast: done.Index}); err != nil {
		t.Error(err)
	}
	// If the same archive is restored again, nothing changes except the cluster id, which
	// is part of each index that clients get.
	if again := m.MustRestore(archive, ""); again.Restored != 0 || again.Unchanged != 2 || again.Index.Cluster == done.Index.Cluster {
		t.Errorf("again: %+v", again)
	}
}

func TestRestore_EmptyClusterNeedsChoice(t *testing.T) {
	source := NewLog(t, 1)
	m := source.Members[0]
	alice, old := m.Login("alice", `{"n":1}`).Token, m.Login("old", `{}`).Token
	m.Login("mallory", `{}`)
	must.Get(m.Create(t.Context(), session.Create{Actor: Service(), UserID: "pro", Auth: session.Auth{Issuer: "iss", Subject: "sub", SID: "sid"}, TenantID: "acme"}))(t)
	source.Advance(50 * time.Minute)
	rotated := must.Get(m.Refresh(t.Context(), session.Refresh{Actor: Holder(alice), Token: alice, Rotate: true}))(t)
	must.Get(m.RevokeUser(t.Context(), session.RevokeUser{Actor: Service(), UserID: "carol"}))(t)
	must.Get(m.RevokeLogin(t.Context(), session.RevokeLogin{Issuer: "iss", SID: "gone", TokenID: Fixed[[32]byte](1)}))(t)
	archive := m.Saved()

	empty := func() *Log {
		l := NewLog(t, 2)
		l.Advance(70 * time.Minute) // all archived sessions except that of alice have expired by then
		l.Tick()
		return l
	}
	t.Run("refused without a word", func(t *testing.T) {
		l := empty()
		_, err := l.Members[0].RestoreFrom(archive, "")
		if WantCode(t, err, session.CodeInvalidRequest); !strings.Contains(err.Error(), "sessions=all") {
			t.Error(err)
		}
		if s, _ := l.Members[0].Machine.Stats(); s.Created != 0 || l.Members[0].Index().Cluster != Cluster {
			t.Error("it has changed something")
		}
	})
	t.Run("none", func(t *testing.T) {
		m := empty().Members[0]
		done := m.MustRestore(archive, "none")
		if done.Restored != 0 || done.Dead != 4 {
			t.Errorf("%+v", done)
		}
		m.MustDead(*rotated.Token)
		WantCode(t, m.CheckLogin(t.Context(), session.Login{UserID: "carol", IssuedAt: Midnight}, session.Consistency{}), session.CodeLoginInvalid)
		_, err := m.RevokeLogin(t.Context(), session.RevokeLogin{Issuer: "iss", SID: "other", TokenID: Fixed[[32]byte](1)})
		WantCode(t, err, session.CodeIdempotencyConflict)
	})
	t.Run("all", func(t *testing.T) {
		l := empty()
		m := l.Members[1]
		must.Get(m.RevokeUser(t.Context(), session.RevokeUser{Actor: Service(), UserID: "nobody"}))(t)
		done := m.MustRestore(archive, "all")
		if done.Restored != 1 || done.Dead != 3 || done.Unchanged != 0 {
			t.Errorf("%+v", done)
		}
		if v := m.MustLive(*rotated.Token); string(v.Session.Data) != `{"n":1}` || v.Session.Version != 1 || v.Session.ExpiresAt() != rotated.View.Session.ExpiresAt() {
			t.Errorf("%+v", v.Session)
		}
		m.MustDead(old)
		m.MustDead(alice) // the token from before the rotation, which is no longer valid
		// If the response was lost, the client can repeat the call and gets the same
		// result. The same call with "none" instead of "all" is rejected, because the
		// cluster is no longer empty.
		done.Repeated = true
		if again := m.MustRestore(archive, "all"); !cmp.Equal(again, done) {
			t.Errorf("again: %+v, and it was %+v", again, done)
		}
		_, err := m.RestoreFrom(archive, "none")
		WantCode(t, err, session.CodeInvalidRequest)
	})
	t.Run("all, but for whom this cluster has logged out", func(t *testing.T) {
		m := empty().Members[0]
		must.Get(m.RevokeUser(t.Context(), session.RevokeUser{Actor: Service(), UserID: "alice"}))(t)
		if done := m.MustRestore(archive, "all"); done.Restored != 0 || done.Dead != 4 {
			t.Errorf("%+v", done)
		}
	})
	t.Run("all, but for what a provider has ended here", func(t *testing.T) {
		m := NewLog(t, 1).Members[0]
		must.Get(m.RevokeLogin(t.Context(), session.RevokeLogin{Issuer: "iss", SID: "sid", TokenID: Fixed[[32]byte](9)}))(t)
		if done := m.MustRestore(archive, "all"); done.Restored != 3 || done.Dead != 1 {
			t.Errorf("%+v", done)
		}
	})
	t.Run("all, of a clock that was ahead", func(t *testing.T) {
		l := NewLog(t, 1)
		m := l.Members[0]
		m.MustRestore(archive, "all")
		if v := m.MustLive(*rotated.Token); v.Session.LastActiveAt != Midnight || v.Session.ExpiresAt() != Midnight.Add(time.Hour) {
			t.Errorf("%+v", v.Session)
		}
		l.Advance(time.Hour)
		l.Tick()
		m.MustDead(*rotated.Token)
	})
	t.Run("all, of a clock that was ahead by weeks", func(t *testing.T) {
		ahead := NewLog(t, 1)
		ahead.Advance(30 * 24 * time.Hour)
		token := ahead.Members[0].Login("alice", `{}`).Token
		m := NewLog(t, 1).Members[0]
		m.MustRestore(ahead.Members[0].Saved(), "all")
		if s := m.MustLive(token).Session; s.AbsoluteExpiresAt.Sub(s.CreatedAt) != 24*time.Hour {
			t.Errorf("a session of a day lives from %s to %s", s.CreatedAt, s.AbsoluteExpiresAt)
		}
	})
}

func TestRestore_BadArchiveChangesNothing(t *testing.T) {
	l := NewLog(t, 1)
	m := l.Members[0]
	m.Login("alice", `{"n":1}`)
	whole := m.Saved()
	flipped, newer := bytes.Clone(whole), bytes.Clone(whole)
	flipped[len(flipped)/2] ^= 1
	newer[9]++
	_, hash := m.Machine.Hash()
	for name, archive := range map[string][]byte{
		"nothing": nil, "cut": whole[:len(whole)-1], "flipped": flipped, "newer": newer, "foreign": []byte("something else, and long enough to be one"),
		"a member's": m.Exported(), "twice": append(bytes.Clone(whole), whole...),
		"of a later level": Forge(t, snapshot.Header{Kind: snapshot.Saved, Index: 9, Stamp: int64(Midnight), Cluster: 2},
			Pair{format.MetaStateKey, format.EncodeMeta(&format.Meta{Cluster: 2, Stamp: Midnight, Raised: LevelUnknown})}),
	} {
		_, err := m.RestoreFrom(archive, "")
		if WantCode(t, err, session.CodeInvalidRequest); !strings.Contains(fmt.Sprint(err), "nothing was changed") {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, now := m.Machine.Hash(); now != hash {
		t.Error("the state has changed")
	}
	_, err := m.RestoreFrom(whole, "some")
	WantCode(t, err, session.CodeInvalidRequest)
}

func TestRestore_ArchiveSentAsTextIsDamaged(t *testing.T) {
	m := NewLog(t, 1).Members[0]
	whole := Forge(t, snapshot.Header{Kind: snapshot.Saved, Cluster: 0xfeed, Index: '\n', Hash: 99})
	for name, archive := range map[string][]byte{
		"without zeros": bytes.ReplaceAll(whole, []byte{0}, nil),
		"with CRLF":     bytes.ReplaceAll(whole, []byte("\n"), []byte("\r\n")),
		"as UTF-8":      bytes.ToValidUTF8(whole, []byte("\uFFFD")),
	} {
		_, err := m.RestoreFrom(archive, "all")
		if said := fmt.Sprint(err); !strings.Contains(said, "damaged") || !strings.Contains(said, "--data-binary") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A member of an older release would store the archive's records differently, and the
// states of the members would diverge. So a cluster rejects a restore until it has
// reached the feature level of the archive.
func TestRestore_RequiresArchivesLevel(t *testing.T) {
	newer := NewLog(t, 1).Members[0]
	newer.Login("alice", `{}`)
	archive := newer.Saved()
	InBubble(t, 1, func(t *testing.T, l *Log) {
		m := l.Members[0]
		before := l.Counted()
		_, err := m.RestoreFrom(archive, "all")
		want := fmt.Sprintf("level %d, but this request needs %d", format.BaseLevel, format.KnownLevel)
		if WantCode(t, err, session.CodeUpgradePending); !strings.Contains(err.Error(), want) || l.Counted() != before {
			t.Error(err)
		}
		l.RaisedTo(format.KnownLevel)
		if done := m.MustRestore(archive, "all"); done.Restored != 1 {
			t.Errorf("%+v", done)
		}
	}, AtLevel(format.BaseLevel))
}

// crowd creates n sessions with so much data that an archive of them has several chunks.
func crowd(t Tester, l *Log, n int) (tokens []session.Token) {
	t.Helper()
	big := strings.Repeat("x", 4<<10)
	for i := range n {
		tokens = append(tokens, l.Members[0].Login(fmt.Sprintf("user %d", i%7), fmt.Sprintf(`{"n":%d,"x":%q}`, i, big)).Token)
	}
	return tokens
}

// interrupted is a log that accepts a limited number of commands. At the next one, it
// cancels the context of the restore.
type interrupted struct {
	*Member
	mu     sync.Mutex
	left   int
	cancel context.CancelFunc
}

func (i *interrupted) Propose(ctx context.Context, command []byte) ([]byte, uint64, error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.left == 0 {
		i.cancel()
		return nil, 0, ctx.Err()
	}
	i.left--
	return i.Member.Propose(ctx, command)
}

// If a restore is interrupted, the same call continues it, even on another node or
// after a restart.
func TestRestore_Resumes(t *testing.T) {
	source := NewLog(t, 1)
	crowd(t, source, 120)
	must.Get(source.Members[0].RevokeUser(t.Context(), session.RevokeUser{Actor: Service(), UserID: "gone"}))(t)
	archive := source.Members[0].Saved()
	whole := NewLog(t, 1).Members[0].MustRestore(archive, "all")
	if whole.Restored != 120 {
		t.Fatalf("%+v", whole)
	}
	for after := range 9 { // a restore takes 8 commands: begin, six chunks, end
		l := NewLog(t, 2)
		m := l.Members[0]
		ctx, cancel := context.WithCancel(t.Context())
		m.ReopenOn(&interrupted{Member: m, left: after, cancel: cancel})
		done, err := m.Restore(ctx, bytes.NewReader(archive), session.Restore{Sessions: "all"})
		if cancel(); err == nil != (after == 8) {
			t.Fatalf("broken off after %d commands: %+v, %v", after, done, err)
		}
		m.Restart()
		_, err = l.Members[1].RestoreFrom(archive, "none")
		// A restore that has begun with "all" can continue with "none" only before the
		// first chunk is applied.
		WantCode(t, err, map[bool]session.Code{false: session.CodeInvalidRequest}[after < 2])
		if after < 2 {
			continue
		}
		last := l.Members[1].MustRestore(archive, "all")
		whole.Repeated = after == 8
		if last.Index, whole.Index = done.Index, done.Index; !cmp.Equal(last, whole) {
			t.Errorf("broken off after %d commands, and taken up: %+v", after, last)
		}
		if s, _ := m.Machine.Stats(); s.Sessions != 120 || s.Created != 120 {
			t.Errorf("%+v", s)
		}
	}
}

func TestRestore_CountsSessionsAndItems(t *testing.T) {
	m := NewLog(t, 1).Members[0]
	m.Login("alice", `{}`)
	m.Put("a", "1")
	m.Put("b", "2")
	archive := m.Saved()
	for after := range 4 { // a restore takes 4 commands: begin, the session, the items, end
		l := NewLog(t, 2)
		m := l.Members[0]
		ctx, cancel := context.WithCancel(t.Context())
		m.ReopenOn(&interrupted{Member: m, left: after, cancel: cancel})
		if _, err := m.Restore(ctx, bytes.NewReader(archive), session.Restore{Sessions: "all"}); err == nil {
			t.Fatal("the restore was not interrupted")
		}
		cancel()
		done := l.Members[1].MustRestore(archive, "all")
		if done.Restored != 3 || done.Apart != (after < 3) || done.Apart && done.Sessions != (session.RestoreCounts{Restored: 1}) {
			t.Errorf("interrupted after %d commands: %+v", after, done)
		}
	}
}

// A restore retries by itself if a response is lost.
func TestRestore_SurvivesElections(t *testing.T) {
	source := NewLog(t, 1)
	crowd(t, source, 60)
	archive := source.Members[0].Saved()
	l := NewLog(t, 2)
	l.ResponsesLost = 100
	if done := l.Members[0].MustRestore(archive, "all"); done.Restored != 60 || done.Unchanged != 0 {
		t.Errorf("%+v", done)
	}
}

// Without a leader, a restore must fail before fsm.restoreGivenUp is over, because after that
// another restore may replace it.
func TestRestore_GivesUpWithoutLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		err := admin.RetryUnavailable(t.Context(), func() error {
			time.Sleep(5 * time.Second) // fake time: each attempt waits this long for a leader
			return session.ErrNoLeader
		})
		WantCode(t, err, session.CodeNoLeader)
		if took := time.Since(began); took < admin.RestoreRetryTimeout || took > RestoreGivenUp {
			t.Errorf("it ended after %s", took)
		}
	})
}

// chunksOf splits an archive into the chunks that a restore proposes.
func chunksOf(t Tester, archive []byte, size uint64) [][][]byte {
	t.Helper()
	return must.Get(admin.Chunks(archive, size))(t)
}

// Chunks may arrive in any order and more than once, in one entry or in several. Each of
// them must be applied once.
func TestRestore_ChunksApplyOnceInAnyOrder(t *testing.T) {
	source := NewLog(t, 1)
	tokens := crowd(t, source, 40)
	archive := source.Members[0].Saved()
	chunks := chunksOf(t, archive, 8<<10)
	if len(chunks) < 20 {
		t.Fatalf("%d chunks", len(chunks))
	}
	id := format.RestoreID(ContentsOf(t, archive).Checksum)
	for seed := range uint64(20) {
		chance := rand.New(rand.NewPCG(seed, 7))
		l := NewLog(t, 2)
		begin := format.EncodeCommand(format.Envelope{Type: format.CmdRestore}, &format.RestoreBeginBody{ID: id, Mode: 1, Size: 8 << 10})
		end := format.EncodeCommand(format.Envelope{Type: format.CmdRestored}, &format.RestoreEndBody{ID: id, Chunks: uint64(len(chunks)), Cluster: 5})
		if p := l.Entry(begin, end, format.EncodeCommand(format.Envelope{Type: format.CmdRestoring}, &format.RestoreChunkBody{ID: format.RestoreID{1}})); p[0].Code != format.CodeOK || p[1].Code != format.CodeInvalidRequest || p[2].Code != format.CodeInvalidRequest {
			t.Fatalf("%+v", p)
		}
		var order []int
		for i := range chunks {
			order = append(order, i)
			if chance.IntN(3) == 0 {
				order = append(order, i)
			}
		}
		chance.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
		for len(order) > 0 {
			n := min(len(order), 1+chance.IntN(4))
			var commands [][]byte
			for _, i := range order[:n] {
				commands = append(commands, format.EncodeCommand(format.Envelope{Type: format.CmdRestoring}, &format.RestoreChunkBody{ID: id, Number: uint64(i), Pairs: chunks[i]}))
			}
			for _, p := range l.Entry(commands...) {
				if p.Code != format.CodeOK {
					t.Fatalf("%+v", p)
				}
			}
			order = order[n:]
		}
		if p := l.Entry(end, end, begin, commandOfChunk(t, id, chunks[0])); p[0].Code != format.CodeOK || p[1].Code != format.CodeOK || p[1].Index != p[0].Index || p[3].Code != format.CodeOK {
			t.Errorf("%+v", p)
		}
		if s, _ := l.Members[1].Machine.Stats(); s.Sessions != 40 || s.Created != 40 || s.Users != 7 || s.Index.Cluster != 5 {
			t.Errorf("%+v", s)
		}
		for _, token := range tokens {
			l.Members[1].MustLive(token)
		}
	}
}

func commandOfChunk(t Tester, id format.RestoreID, pairs [][]byte) []byte {
	t.Helper()
	return format.EncodeCommand(format.Envelope{Type: format.CmdRestoring}, &format.RestoreChunkBody{ID: id, Pairs: pairs})
}

// If a pair of a chunk is malformed, every node rejects the whole chunk.
func TestRestore_BadChunkChangesNothing(t *testing.T) {
	source := NewLog(t, 1)
	crowd(t, source, 2)
	archive := source.Members[0].Saved()
	good := chunksOf(t, archive, 1<<20)[0]
	l := NewLog(t, 2)
	id := format.RestoreID{1}
	l.Entry(format.EncodeCommand(format.Envelope{Type: format.CmdRestore}, &format.RestoreBeginBody{ID: id, Mode: 1, Size: 1}))
	_, hash := l.Members[1].Machine.Hash()
	for name, pairs := range map[string][][]byte{
		"a key alone":     append(good[:len(good):len(good)], []byte{format.PrefixSession}),
		"a bad record":    append(good[:len(good):len(good)], format.SessionKey(Fixed[session.ID](1)), []byte{0xff}),
		"a short key":     append(good[:len(good):len(good)], []byte{format.PrefixSession, 1}, good[1]),
		"an index":        append(good[:len(good):len(good)], format.UserKey("x", Fixed[session.ID](1)), format.IndexValue),
		"a bad account":   append(good[:len(good):len(good)], format.AccountKey("x"), []byte{1}),
		"a create's key":  append(good[:len(good):len(good)], format.IdempotencyKey(Fixed[[32]byte](1)), format.EncodeIdempotency(&format.IdempotencyRecord{Command: format.CmdCreate})),
		"an empty key":    append(good[:len(good):len(good)], nil, nil),
		"a bad remembrer": append(good[:len(good):len(good)], format.IdempotencyKey(Fixed[[32]byte](1)), []byte{1}),
	} {
		if p := l.Entry(commandOfChunk(t, id, pairs))[0]; p.Code != format.CodeInvalidRequest {
			t.Errorf("%s: %+v", name, p)
		}
	}
	far := format.EncodeCommand(format.Envelope{Type: format.CmdRestoring}, &format.RestoreChunkBody{ID: id, Number: 64, Pairs: good})
	if p := l.Entry(far)[0]; p.Code != format.CodeOverloaded {
		t.Errorf("too far ahead: %+v", p)
	}
	if _, now := l.Members[1].Machine.Hash(); now != hash {
		t.Error("the state has changed")
	}
}

// An unfinished restore can be replaced by a restore of another archive, but only after
// it has made no progress for fsm.restoreGivenUp. Its remaining chunks are then rejected.
// After an unfinished restore with sessions=all has inserted sessions, the same archive
// can be restored only with sessions=all, so that the missing sessions are inserted too.
func TestRestore_LatestWins(t *testing.T) {
	source := NewLog(t, 1)
	crowd(t, source, 60)
	archive := source.Members[0].Saved()
	l := NewLog(t, 1)
	m := l.Members[0]
	ctx, cancel := context.WithCancel(t.Context())
	m.ReopenOn(&interrupted{Member: m, left: 2, cancel: cancel})
	_, err := m.Restore(ctx, bytes.NewReader(archive), session.Restore{Sessions: "all"})
	if !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	m.ReopenOn(m)
	own := m.Saved() // an archive of the sessions that were restored so far
	for _, c := range []struct {
		archive []byte
		says    string
	}{{own, "another restore is in progress"}, {archive, "add sessions=all to continue it"}} {
		if _, err := m.RestoreFrom(c.archive, ""); session.CodeOf(err) != session.CodeInvalidRequest || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%v, want %q", err, c.says)
		}
	}
	l.Advance(RestoreGivenUp)
	if _, err := m.RestoreFrom(archive, ""); session.CodeOf(err) != session.CodeInvalidRequest {
		t.Errorf("the word was forgotten later: %v", err)
	}
	if done := m.MustRestore(own, ""); done.Restored != 0 || done.Unchanged == 0 {
		t.Errorf("%+v", done)
	}
	chunk := commandOfChunk(t, format.RestoreID(ContentsOf(t, archive).Checksum), chunksOf(t, archive, admin.RestoreChunkBytes)[0])
	if p := l.Entry(chunk)[0]; p.Code != format.CodeInvalidRequest {
		t.Errorf("%+v", p)
	}
}
