package sessionops

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/internal/output"
)

func TestProgress_ReportsOnlyLongSearches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		p, at := newProgress(&out), time.Now()
		for _, share := range []float64{.1, .2, .1, 0, .1} { // 0 means unknown
			time.Sleep(progressInterval / 2)
			p.add(&sessionPage{SearchedTo: at, SearchedShare: &share})
		}
		time.Sleep(progressInterval)
		p.add(&sessionPage{})                        // not a search
		p.add(&sessionPage{SearchedShare: new(0.0)}) // with a limited key
		back := "back to logins at " + at.Format(output.TimeFormat) + "\n"
		want := "holdfast: still searching: 30% done, " + back + "holdfast: still searching: " + back + "holdfast: still searching\n"
		if out.String() != want {
			t.Errorf("got %q, want %q", &out, want)
		}
	})
}
