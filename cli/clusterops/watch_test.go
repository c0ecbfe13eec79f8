package clusterops

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
)

func TestScreen_RedrawsInPlace(t *testing.T) {
	var out bytes.Buffer
	status := testkit.ClusterOf("n1", testkit.MemberIn("n1", "leader"))
	var s screen
	w := &statusPoller{from: "here", status: &status}
	must.Do(t, s.draw(&out, w, []string{"one"}, time.Now()))
	lines := strings.Count(out.String(), "\n")
	if s.lines != lines || !strings.Contains(out.String(), "  one\n") {
		t.Errorf("%d lines drawn, %d remembered:\n%s", lines, s.lines, &out)
	}
	out.Reset()
	for i := range 2 * screenHistory {
		out.Reset()
		must.Do(t, s.draw(&out, w, []string{fmt.Sprint("change ", i)}, time.Now()))
	}
	if got := strings.Count(out.String(), "change "); got != screenHistory {
		t.Errorf("%d changes on the screen", got)
	}
	if want := fmt.Sprintf("\x1b[%dA\r\x1b[J", s.lines); !strings.HasPrefix(out.String(), want) {
		t.Errorf("%q does not begin with %q", out.String(), want)
	}
}
