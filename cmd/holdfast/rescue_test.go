package main

import (
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/server/datadir"
)

func TestRescue_ExplainsInvalidFlags(t *testing.T) {
	for _, c := range []struct {
		args []string
		want string
	}{
		{nil, "add --addr"},
		{[]string{"--addr", "h:1"}, "key is required with --addr"},
		{[]string{"--data-dir", "x", "--survivor", "n1:2"}, `survivor "n1:2": must be NODE:TERM:INDEX`},
		{[]string{"--data-dir", "x", "--survivor", "n1:a:2"}, `survivor "n1:a:2"`},
	} {
		if code, _, errs := holdfast(t, nil, append([]string{"rescue"}, c.args...)...); code != exitUsage || !strings.Contains(errs, c.want) {
			t.Errorf("%q: %d %s", c.args, code, errs)
		}
	}
}

// `holdfast recover` must reject a data directory that is marked as damaged. It must not advise the operator to run
// `holdfast heal`, which would delete what may be the last copy of the data.
func TestRecover_RejectsDamagedDataDir(t *testing.T) {
	dir := t.TempDir()
	must.Do(t, datadir.WriteMarker(dir, datadir.Marker{Reason: "a state of its own"}))
	if code, _, errs := holdfast(t, nil, "recover", "--data-dir", dir); code != exitFailed || !strings.Contains(errs, "a state of its own: use another survivor") {
		t.Errorf("%d %s", code, errs)
	}
}
