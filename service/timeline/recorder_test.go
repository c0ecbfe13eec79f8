package timeline

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/service/documents/documentstest"
	"github.com/holdfastdb/holdfast/session"
)

// store has the timeline in memory, and an empty audit trail.
type store struct {
	documentstest.Store
	lost bool // the next PutDocument succeeds, and its response is lost
}

func (s *store) ListAudit(context.Context, session.ListAudit) (session.AuditPage, error) {
	return session.AuditPage{}, nil
}

func (s *store) PutDocument(ctx context.Context, put session.PutDocument) (uint64, error) {
	revision, err := s.Store.PutDocument(ctx, put)
	if s.lost {
		s.lost = false
		return 0, session.ErrOutcomeUnknown
	}
	return revision, err
}

// failOnce lets the next write fail.
func (s *store) failOnce(err error) {
	s.Fail = func(put *session.PutDocument) error {
		if put == nil {
			return nil
		}
		s.Fail = nil
		return err
	}
}

func newRecorder(d *store) *Recorder {
	return New(d, func(context.Context) *Outage { return nil }, slog.New(slog.DiscardHandler))
}

// watch lets recorders observe a scene for a time.
func (s *scene) watch(d time.Duration, recorders ...*Recorder) {
	for end := s.now.Add(d); s.now.Before(end); {
		s.now = s.now.Add(2 * time.Second)
		for _, r := range recorders {
			r.Observe(s.t.Context(), Observation{At: s.now, Status: s.status, Election: s.last})
		}
	}
}

func texts(t *testing.T, r *Recorder) (all []string) {
	t.Helper()
	page := must.Get(r.List(t.Context(), time.Time{}, 100))(t)
	for _, v := range page.Events {
		all = append(all, v.Text)
	}
	slices.Reverse(all)
	return all
}

func TestRecorder_WritesOnlyOnChange(t *testing.T) {
	s, d := newScene(t), new(store)
	r := newRecorder(d)
	s.watch(10*time.Minute, r)
	if writes, _ := d.Written(); writes != 1 {
		t.Errorf("%d writes", writes)
	}
	s.member("n1").DiskLow = true
	s.watch(10*time.Minute, r)
	if writes, _ := d.Written(); writes != 2 {
		t.Errorf("%d writes after one event", writes)
	}
}

func TestRecorder_LimitsWriteRate(t *testing.T) {
	s, d := newScene(t), new(store)
	r := newRecorder(d)
	for i := range 300 {
		s.status.Members[2].ID = strings.Repeat("x", 50) + session.AuditID(i).String()
		s.watch(2*time.Second, r)
	}
	if writes, bytes := d.Written(); bytes > 600*savedBytesPerSecond {
		t.Errorf("%d writes with %d bytes in 10 minutes", writes, bytes)
	}
	if len(texts(t, r)) < 100 {
		t.Error("the events are missing")
	}
}

func TestRecorder_EventSurvivesFailedWrite(t *testing.T) {
	for name, fail := range map[string]func(*store){
		"no leader":       func(d *store) { d.failOnce(session.ErrNoLeader) },
		"outcome unknown": func(d *store) { d.failOnce(session.ErrOutcomeUnknown) },
		"lost answer":     func(d *store) { d.lost = true },
		"another leader":  func(d *store) { d.failOnce(session.ErrVersionConflict) },
	} {
		s, d := newScene(t), new(store)
		r := newRecorder(d)
		s.watch(10*time.Second, r)
		fail(d)
		s.member("n1").DiskLow = true
		s.watch(10*time.Second, r)
		if got := texts(t, r); len(got) != 2 || !strings.HasPrefix(got[1], "The disk of n1 is nearly full") {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestRecorder_NextLeaderContinues(t *testing.T) {
	s, d := newScene(t), new(store)
	first, second := newRecorder(d), newRecorder(d)
	s.watch(10*time.Second, first)
	s.member("n3").DiskLow = true // nobody observes this
	s.stop("n1")
	s.elect("n2", Election{Former: "n1", Pause: time.Second})
	s.watch(10*time.Second, second)
	s.start("n1")
	s.elect("n1", Election{Former: "n2", HandedOver: true, Pause: 10 * time.Millisecond})
	s.watch(10*time.Second, first)
	got := strings.Join(texts(t, first), "\n")
	want := `The cluster was formed, with n1 as its first leader.
n1 stopped unexpectedly, and was back after 13 s.
n2 took over from n1, which stopped responding. Writes paused for 1.0 s.
The disk of n3 is nearly full. The node rejects writes that need disk space.
n2 transferred leadership to n1. Writes paused for 10 ms.`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestRecorder_ReportsMissingLeader(t *testing.T) {
	s, d := newScene(t), new(store)
	r := newRecorder(d)
	s.watch(10*time.Second, r)
	since := s.now
	r.leaderless = func(context.Context) *Outage { return &Outage{Since: since, Down: []string{"n2", "n3"}} }
	page, err := r.List(t.Context(), time.Time{}, 1)
	if err != nil || len(page.Events) != 1 || page.Events[0].Level != LevelFail || page.Events[0].At != session.FromStd(since) {
		t.Fatalf("%+v, %v", page, err)
	}
	if text := page.Events[0].Text; !strings.Contains(text, "no response from n2, n3.") {
		t.Errorf("the silent nodes are missing: %s", text)
	}
}
