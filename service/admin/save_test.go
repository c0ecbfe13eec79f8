package admin_test

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/snapshot"
	"github.com/holdfastdb/holdfast/storage"
)

func TestSave_HasEveryWriteAndNoSecret(t *testing.T) {
	l := NewLog(t, 1)
	m := l.Members[0]
	alice := m.Login("alice", `{"n":1}`).Token
	m.Login("bob", `{}`)
	must.Get(m.Create(t.Context(), session.Create{Actor: Service()}))(t)
	l.Now += session.Time(time.Minute.Milliseconds())
	rotated := must.Get(m.Refresh(t.Context(), session.Refresh{Actor: Holder(alice), Token: alice, Rotate: true}))(t)
	must.Get(m.RevokeUser(t.Context(), session.RevokeUser{Actor: Service(), UserID: "carol"}))(t)
	must.Get(m.RevokeLogin(t.Context(), session.RevokeLogin{Issuer: "https://i/", SID: "s", TokenID: Fixed[[32]byte](1)}))(t)
	raw, _, _, err := m.Machine.Get(format.SessionKey(alice.ID))
	WantCode(t, err, "")
	stored := must.Get(format.DecodeSession(alice.ID, raw))(t)
	sealed := stored.Rotation.Sealed
	if len(sealed) == 0 {
		t.Fatal("the rotation has sealed nothing: this test would show nothing")
	}

	archive := m.Saved()
	got := ContentsOf(t, archive)
	index, _, stamp := m.Machine.Applied()
	want := format.Contents{
		Header:   snapshot.Header{Cluster: Cluster, Index: index, Term: 1, Stamp: stamp, Kind: snapshot.Saved, Hash: got.Header.Hash},
		Sessions: 3, Users: 2, Anonymous: 1, NotBefores: 1, EndedLogins: 2, Events: 4, Pairs: 1 + 3 + 4 + 2 + 3,
		RawBytes: got.RawBytes, Checksum: got.Checksum, Level: format.KnownLevel,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	plain := 0
	_, err = format.ReadArchive(t.Context(), bytes.NewReader(archive), func(key, value []byte) error {
		plain += len(value)
		if bytes.Contains(value, sealed) || bytes.Contains(value, rotated.Token.Secret[:]) || bytes.Contains(value, alice.Secret[:]) {
			t.Errorf("the pair %x holds a secret", key)
		}
		if key[0] == format.PrefixSession {
			rec, err := format.DecodeSession(format.TailID(key), value)
			if err != nil || rec.Rotation.GraceUntil != 0 || rec.ID == alice.ID && (len(rec.Rotation.Used) != 1 || !rec.SecretHash.Matches(rotated.Token.Secret)) {
				t.Errorf("%+v, %v", rec.Rotation, err)
			}
		}
		return nil
	})
	if err != nil || plain == 0 {
		t.Error(plain, err)
	}
}

func TestSave_BackupIsNotSnapshot(t *testing.T) {
	m := NewMember(t)
	m.Login("alice", `{}`)
	if err := NewTestMachine(t).Import(bytes.NewReader(m.Saved())); err == nil {
		t.Error("a member took it")
	}
	if _, err := format.ReadArchive(t.Context(), bytes.NewReader(m.Exported()), nil); !errors.Is(err, format.ErrArchiveKind) {
		t.Errorf("what members exchange: %v", err)
	}
}

func TestSave_EmptyNode(t *testing.T) {
	var archive bytes.Buffer
	must.Get(NewTestMachine(t).Save(t.Context(), &archive))(t)
	if c := ContentsOf(t, archive.Bytes()); c.Pairs != 0 || c.Header.Index != 0 {
		t.Errorf("%+v", c)
	}
}

func TestSave_EndsWithContext(t *testing.T) {
	m := NewMember(t)
	m.Login("", `{}`)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := m.Machine.Save(ctx, new(bytes.Buffer)); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

// If the pairs in the table do not match its state hash, the table is damaged and must
// not be saved.
func TestSave_RejectsDamagedTable(t *testing.T) {
	table := must.Get(storage.Open(t.TempDir()+"/t.db", storage.Options{InitialMmapSize: 1 << 20}))(t)
	defer table.Close()
	m := must.Get(fsm.Open(table))(t)
	m.Begin(1, 1, int64(Midnight), Cluster)
	var stray storage.Batch
	stray.Put(format.UserKey("alice", Fixed[session.ID](1)), format.IndexValue)
	table.Write(&stray)
	table.Advance(2, 1)
	if _, err := m.Save(t.Context(), new(bytes.Buffer)); !errors.Is(err, fsm.ErrStateHash) {
		t.Errorf("saved with %v", err)
	}
}

// These archives have a correct checksum and state hash, but no node writes such content.
func TestReadArchive_RejectsForgery(t *testing.T) {
	m := NewMember(t, AtLevel(format.LevelSharedIDs))
	m.Login("alice", `{"n":1}`)
	archive := m.Saved()
	var pairs []Pair
	must.Get(format.ReadArchive(t.Context(), bytes.NewReader(archive), func(key, value []byte) error {
		pairs = append(pairs, Pair{bytes.Clone(key), bytes.Clone(value)})
		return nil
	}))(t)
	header := ContentsOf(t, archive).Header
	at := func(prefix byte) int {
		for i := range pairs {
			if pairs[i].Key[0] == prefix {
				return i
			}
		}
		t.Fatalf("no pair of kind %x", prefix)
		return -1
	}
	altered := func(change func(*format.SessionRecord)) func([]Pair, *snapshot.Header) []Pair {
		return func(p []Pair, _ *snapshot.Header) []Pair {
			i := at(format.PrefixSession)
			rec := must.Get(format.DecodeSession(format.TailID(p[i].Key), p[i].Value))(t)
			change(&rec)
			p[i].Value = format.EncodeSession(&rec)
			return p
		}
	}
	for name, change := range map[string]func([]Pair, *snapshot.Header) []Pair{
		"as it was": func(p []Pair, _ *snapshot.Header) []Pair { return p },
		"a session less": func(p []Pair, _ *snapshot.Header) []Pair {
			i := at(format.PrefixSession)
			return append(p[:i:i], p[i+1:]...)
		},
		"no meta": func(p []Pair, _ *snapshot.Header) []Pair { return p[1:] },
		"an index": func(p []Pair, _ *snapshot.Header) []Pair {
			i := at(format.PrefixAccount)
			return append(p[:i:i], append([]Pair{{format.UserKey("x", Fixed[session.ID](1)), format.IndexValue}}, p[i:]...)...)
		},
		"a pair twice":       func(p []Pair, _ *snapshot.Header) []Pair { return append(p, p[len(p)-1]) },
		"pairs out of order": func(p []Pair, _ *snapshot.Header) []Pair { p[0], p[1] = p[1], p[0]; return p },
		"another time":       func(p []Pair, h *snapshot.Header) []Pair { h.Stamp++; return p },
		"another cluster":    func(p []Pair, h *snapshot.Header) []Pair { h.Cluster++; return p },
		"a later kind":       func(p []Pair, h *snapshot.Header) []Pair { h.Kind = 3; return p },
		"a record cut short": func(p []Pair, _ *snapshot.Header) []Pair {
			i := at(format.PrefixSession)
			p[i].Value = p[i].Value[:9]
			return p
		},
		"data that is no object":   altered(func(r *format.SessionRecord) { r.Data = []byte(`[]`) }),
		"data in another spelling": altered(func(r *format.SessionRecord) { r.Data = []byte(`{ "n":1}`) }),
		"no version":               altered(func(r *format.SessionRecord) { r.Version = 0 }),
		"no end":                   altered(func(r *format.SessionRecord) { r.AbsoluteExpiresAt = r.CreatedAt + 1<<50 }),
		"queued behind its end":    altered(func(r *format.SessionRecord) { r.QueuedAt = r.ExpiresAt() + 1 }),
		"a field of a later level": altered(func(r *format.SessionRecord) { r.LoginIssuedAt = Midnight }),
		"a zero in a name":         altered(func(r *format.SessionRecord) { r.UserID = "a\x00b" }),
		"a user without a session": func(p []Pair, _ *snapshot.Header) []Pair {
			p[at(format.PrefixAccount)].Key = format.AccountKey("alice2")
			p[at(format.PrefixAccount)].Value = format.EncodeAccount(format.Account{Live: 2})
			return p
		},
		"an Idempotency-Key's doing": func(p []Pair, _ *snapshot.Header) []Pair {
			return append(p, Pair{format.IdempotencyKey(Fixed[[32]byte](1)), format.EncodeIdempotency(&format.IdempotencyRecord{Command: format.CmdCreate, At: 1})})
		},
	} {
		h := header
		h.Hash = 0
		changed := make([]Pair, len(pairs))
		for i, p := range pairs {
			changed[i] = Pair{bytes.Clone(p.Key), bytes.Clone(p.Value)}
		}
		changed = change(changed, &h)
		_, err := format.ReadArchive(t.Context(), bytes.NewReader(Forge(t, h, changed...)), nil)
		switch {
		case name == "as it was":
			if err != nil {
				t.Fatal(err)
			}
		case !errors.Is(err, snapshot.ErrDamaged) && !errors.Is(err, snapshot.ErrNewer):
			t.Errorf("%s: %v", name, err)
		}
	}
	header.Hash = 1
	if _, err := format.ReadArchive(t.Context(), bytes.NewReader(Forge(t, header, pairs...)), nil); !errors.Is(err, snapshot.ErrDamaged) {
		t.Errorf("another hash: %v", err)
	}
}
