package results

import "testing"

func TestMedian_AveragesTheMiddlePair(t *testing.T) {
	for want, values := range map[float64][]float64{7: {7}, 2: {9, 1, 2}, 2.5: {9, 3, 1, 2}} {
		if got := Median(values); got != want {
			t.Errorf("%v: got %v, want %v", values, got, want)
		}
	}
}

func TestLoad_IsHeldOnlyWithinEveryLimit(t *testing.T) {
	if limit := (Load{Users: 5000, Streams: 4500, P99: 50_000, OldestDue: 9.9, HeapGrowth: 1.25}); !limit.Held() {
		t.Errorf("%+v is not held", limit)
	}
	for _, beyond := range []Load{
		{Failed: 1},
		{P99: 50_001},
		{OldestDue: 10},
		{HeapGrowth: 1.26},
		{StreamsBroken: 1},
		{StreamsRejected: 1},
		{Users: 5000, Streams: 4499},
	} {
		if beyond.Held() {
			t.Errorf("%+v is held", beyond)
		}
	}
}
