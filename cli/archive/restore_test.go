package archive

import "testing"

func TestCounted_SeparatesSessionsAndItems(t *testing.T) {
	for _, c := range []struct {
		all, sessions uint64
		apart         bool
		want          string
	}{
		{4, 1, true, "1 session(s) and 3 item(s)"},
		{2, 0, false, "2, sessions and items together"},
		{0, 0, true, "none"},
	} {
		if got := counted(c.all, c.sessions, c.apart); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
