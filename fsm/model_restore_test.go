package fsm_test

import (
	"maps"
	"testing"
	"time"

	"pgregory.net/rapid"

	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

// kept is an archive together with the state of the model when it was saved.
type kept struct {
	archive   []byte
	n         map[session.ID]int // field "n" of each session's data; the map key is the id, because tokens may be rotated
	notBefore map[string]session.Time
	items     map[string]modelledItem
}

func (r *trial) keep(t *rapid.T) *kept {
	k := &kept{archive: r.any(t).Saved(), n: map[session.ID]int{}, notBefore: maps.Clone(r.notBefore), items: map[string]modelledItem{}}
	for token, s := range r.sessions {
		k.n[token.ID] = s.n
	}
	for key, i := range r.items {
		k.items[key] = *i
	}
	return k
}

// restored applies a restore of the archive to the model, and returns the expected result.
func (m *model) restored(k *kept, mode string) (want session.RestoreOutcome) {
	archived := len(k.n)
	for _, token := range m.live("*") {
		n, there := k.n[token.ID]
		if !there {
			continue
		}
		archived--
		s := m.sessions[token]
		if s.n == n {
			want.Unchanged++
			continue
		}
		s.n = n
		s.version++
		want.Restored++
	}
	for user, at := range k.notBefore {
		if at.Add(time.Hour) > m.now {
			m.notBefore[user] = max(m.notBefore[user], at)
		}
	}
	want.Dead = uint64(archived)
	for key, then := range k.items {
		switch now := m.item(key); {
		case now == nil, now.life != then.life, then.owner == "" && mode != "revert":
			want.Dead++
		case now.value == then.value:
			want.Unchanged++
		case now.owner != then.owner:
			want.Dead++
		default:
			now.value = then.value
			want.Restored++
		}
	}
	return want
}

// After a restore, live sessions have the archive's data. Ended sessions are still
// rejected, and so are login JWTs from before a "log out everywhere". All nodes agree,
// even after a restart.
func TestModel_RestoreMatches(t *testing.T) {
	restores := 0
	checkTrials(t, func(t *rapid.T, dir string) {
		r := &trial{
			model: newModel(),
			log:   OpenLog(t, dir, 2),
		}
		defer r.log.Close()
		var k *kept
		actions := r.actions()
		actions["save"] = func(t *rapid.T) { k = r.keep(t) }
		actions["restore"] = func(t *rapid.T) {
			if k == nil || len(r.sessions) == 0 {
				t.Skip("nothing to restore, or into")
			}
			r.log.ResponsesLost = 0
			restores++
			mode := rapid.SampledFrom([]string{"", "revert"}).Draw(t, "mode")
			want := r.restored(k, mode)
			got, err := r.any(t).RestoreFrom(k.archive, mode)
			expect(t, err, true, "")
			// The archive may also hold sessions that had expired but were still in the
			// table. The model does not count them.
			if got.Restored != want.Restored || got.Unchanged != want.Unchanged || got.Dead > want.Dead+uint64(len(r.dead)) {
				t.Fatalf("restored %+v, want %+v", got, want)
			}
		}
		t.Repeat(actions)
	})
	if restores == 0 && !testing.Short() { // -short makes few runs
		t.Error("nothing was ever restored: this test has shown nothing")
	}
}
