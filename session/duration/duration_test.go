package duration

import (
	"testing"
	"time"
)

func TestFormat_RoundTrips(t *testing.T) {
	for want, d := range map[string]time.Duration{
		"0s": 0, "90ms": 90 * time.Millisecond, "59s": 59 * time.Second, "1m": time.Minute, "1m30.5s": 90500 * time.Millisecond,
		"1m5ms": time.Minute + 5*time.Millisecond, "1h30m": 90 * time.Minute, "1h5s": time.Hour + 5*time.Second, "24h": day, "47h": 47 * time.Hour,
		"2d": 2 * day, "2d12h": 60 * time.Hour, "29d23h59m58s": 30*day - 2*time.Second, "400d": 400 * day, "-10m": -10 * time.Minute, "-3d1h": -73 * time.Hour,
	} {
		if got := Format(d); got != want {
			t.Errorf("%v: got %s, want %s", d, got, want)
		}
		if parsed, err := Parse(want); err != nil || parsed != d {
			t.Errorf("%s parses as %v, %v; want %v", want, parsed, err, d)
		}
	}
}
