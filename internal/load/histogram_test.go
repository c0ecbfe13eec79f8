package load

import (
	"encoding/json"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestHistogram_QuantilesWithinOnePercent(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		// Draw exponents, so that all magnitudes are equally likely.
		magnitude := rapid.Float64Range(0, 41)
		values := make([]uint64, rapid.IntRange(1, 300).Draw(t, "n"))
		parts := [2]histogram{}
		for i := range values {
			values[i] = uint64(math.Exp2(magnitude.Draw(t, "exponent")))
			parts[i%2].record(values[i])
		}
		var h histogram
		h.merge(&parts[0])
		h.merge(&parts[1])
		slices.Sort(values)
		q := rapid.Float64Range(0, 1).Draw(t, "q")
		want := values[min(max(int(math.Ceil(q*float64(len(values)))), 1), len(values))-1]
		got := h.quantile(q)
		if diff := math.Abs(float64(got) - float64(want)); diff > float64(want)/100 {
			t.Fatalf("quantile %v of %d values: %d instead of %d", q, len(values), got, want)
		}
		if h.quantile(1) != values[len(values)-1] && math.Abs(float64(h.quantile(1))/float64(values[len(values)-1])-1) > .01 {
			t.Fatalf("maximum %d instead of %d", h.quantile(1), values[len(values)-1])
		}
		if h.top != values[len(values)-1] || h.n != uint64(len(values)) {
			t.Fatalf("%d values up to %d", h.n, h.top)
		}
	})
}

func TestLongestGap_StartsAfterWarmUp(t *testing.T) {
	p := pulse{last: 100}
	for _, at := range []time.Duration{50, 130, 180, 170, 190} {
		p.mark(at)
	}
	if gap := p.longestGap(200); gap != 50 {
		t.Errorf("the longest gap is %d", gap)
	}
	if gap := p.longestGap(250); gap != 60 {
		t.Errorf("the longest gap is %d, although there was no success at the end", gap)
	}
}

func TestTokens_RejectsMalformedToken(t *testing.T) {
	var tokens Tokens
	for _, s := range []string{"", "hfs_", strings.Repeat("x", tokenBytes), testToken(1) + "x"} {
		if tokens.Add(s) == nil {
			t.Errorf("%q was taken", s)
		}
	}
}

func TestResult_FieldNamesIncludeUnits(t *testing.T) {
	raw := must.Get(json.Marshal(Result{Reads: &Class{}, Timeline: []Second{{}}}))(t)
	for _, name := range []string{`"p50_us"`, `"p999_us"`, `"max_us"`, `"longest_gap_ms"`, `"slowest_error_ms"`, `"seconds"`, `"operations_per_second"`} {
		if !strings.Contains(string(raw), name) {
			t.Errorf("%s is not in %s", name, raw)
		}
	}
}
