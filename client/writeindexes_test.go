package holdfast

import (
	"fmt"
	"strings"
	"testing"
)

func at(index int, cluster ...string) string {
	return fmt.Sprintf("%s.%d", strings.Repeat(append(cluster, "a")[0], 16), index)
}

func TestLater_PicksNewerValidIndex(t *testing.T) {
	for _, c := range []struct{ a, b, want string }{
		{at(10), at(9), at(10)},
		{at(9), at(10), at(10)},
		{at(10), at(1, "b"), at(1, "b")}, // indexes of two clusters: the second one is returned
		{at(10), "", at(10)},
		{"", at(10), at(10)},
		{"rubbish\r\n", at(1), at(1)},
		{"rubbish", "", ""},
		{at(1), strings.Repeat("A", 16) + ".2", at(1)},
		{at(1), at(1) + "x", at(1)},
		{at(1), strings.Repeat("a", 16) + ".+2", at(1)},
	} {
		if got := later(c.a, c.b); got != c.want {
			t.Errorf("later(%q, %q) = %q, want %q", c.a, c.b, got, c.want)
		}
	}
}

func TestWriteIndexes_TrackSubjectAndBulkWrites(t *testing.T) {
	var w writeIndexes
	w.note("ada", at(5))
	w.note("bob", at(6))
	for subject, want := range map[string]string{"ada": at(5), "bob": at(6), "eve": "", "": at(6)} {
		if got := w.about(subject); got != want {
			t.Errorf("about %q: %q, want %q", subject, got, want)
		}
	}
	w.note("", at(7))
	if w.about("ada") != at(7) || w.about("eve") != at(7) {
		t.Errorf("%q and %q", w.about("ada"), w.about("eve"))
	}
}

func TestWriteIndexes_CoverEvictedSubjects(t *testing.T) {
	var w writeIndexes
	for i := 1; i <= 5*maxSubjects; i++ {
		w.note(fmt.Sprint("user ", i), at(i))
	}
	if got := w.about(fmt.Sprint("user ", 5*maxSubjects-10)); got != at(5*maxSubjects-10) {
		t.Errorf("of a recent subject: %s", got)
	}
	if got := w.about("user 1"); got != at(3*maxSubjects) {
		t.Errorf("of one that is forgotten: %s", got)
	}
	if len(w.young)+len(w.old) > 2*maxSubjects {
		t.Errorf("%d are remembered", len(w.young)+len(w.old))
	}
}
