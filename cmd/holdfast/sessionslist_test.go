package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/server/node/nodetest"
)

// sessionsNode is a fake node that returns its sessions in pages of pageSize. At each request it records how many
// sessions `holdfast sessions list` has printed so far.
type sessionsNode struct {
	sessions, pageSize int
	rejects            string // a request with this cursor fails
	total              int    // in each page

	out     nodetest.Buffer
	mu      sync.Mutex
	printed []int
}

func (n *sessionsNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	n.mu.Lock()
	n.printed = append(n.printed, strings.Count(n.out.String(), "0195"))
	n.mu.Unlock()
	query := r.URL.Query()
	if query.Has("cursor") && query.Get("cursor") == n.rejects {
		w.WriteHeader(http.StatusForbidden)
		return
	}
	from, _ := strconv.Atoi(query.Get("cursor"))
	limit, _ := strconv.Atoi(query.Get("limit"))
	to := min(from+min(limit, n.pageSize), n.sessions)
	var page []string
	for i := from; i < to; i++ {
		page = append(page, numberedSession(i))
	}
	next := ""
	if to < n.sessions {
		next = fmt.Sprintf(`,"next":"%d"`, to)
	}
	fmt.Fprintf(w, `{"sessions":[%s]%s,"total":%d}`, strings.Join(page, ","), next, n.total)
}

// numberedSession returns the session with this number. The higher the number, the longer is the name of its user.
func numberedSession(i int) string {
	user := strings.Repeat("u", i) + strconv.Itoa(i)
	return strings.NewReplacer(sessionA, fmt.Sprintf("01950000-0000-7000-8000-%012d", i), "alice", user).Replace(aSession)
}

// list runs `sessions list` against the node.
func (n *sessionsNode) list(t *testing.T, flags ...string) (code int, errs string) {
	t.Helper()
	server := httptest.NewServer(n)
	defer server.Close()
	var stderr bytes.Buffer
	p := &program{environ: []string{"HOLDFAST_KEY=hfk_secret", "HOLDFAST_ADDR=" + server.URL}, stdout: &n.out, stderr: &stderr}
	code = p.main(t.Context(), append([]string{"sessions", "list", "--tenant-id", "acme"}, flags...))
	return code, stderr.String()
}

func TestSessionsList_PrintsPageByPage(t *testing.T) {
	for _, output := range []string{"table", "json"} {
		n := &sessionsNode{sessions: 7, pageSize: 3}
		if code, errs := n.list(t, "--all", "-o", output); code != exitDone {
			t.Errorf("%s: %d %s", output, code, errs)
		}
		if !slices.Equal(n.printed, []int{0, 3, 6}) || strings.Count(n.out.String(), "0195") != 7 {
			t.Errorf("%s: %v sessions were printed when the next page was asked for; in the end:\n%s", output, n.printed, &n.out)
		}
	}
}

func TestSessionsList_JoinsPagesIntoOneArray(t *testing.T) {
	parts, whole := &sessionsNode{sessions: 7, pageSize: 3}, &sessionsNode{sessions: 7, pageSize: 7}
	parts.list(t, "--all", "-o", "json")
	whole.list(t, "--all", "-o", "json")
	var sessions []json.RawMessage
	if err := json.Unmarshal([]byte(whole.out.String()), &sessions); err != nil || len(sessions) != 7 {
		t.Fatalf("%d sessions, %v", len(sessions), err)
	}
	var want bytes.Buffer
	must.Do(t, output.WriteJSON(&want, sessions))
	if parts.out.String() != want.String() || whole.out.String() != want.String() {
		t.Errorf("got %s\nand %s\nwant %s", &parts.out, &whole.out, &want)
	}
	none := &sessionsNode{}
	if code, _ := none.list(t, "-o", "json"); code != exitDone || none.out.String() != "[]\n" {
		t.Errorf("no session is %q", none.out.String())
	}
}

func TestSessionsList_ColumnsWidenAcrossPages(t *testing.T) {
	n := &sessionsNode{sessions: 60, pageSize: 30}
	n.list(t, "--all")
	lines := strings.Split(strings.TrimSuffix(n.out.String(), "\n"), "\n")
	if len(lines) != 61 || !strings.HasPrefix(lines[0], " ID ") {
		t.Fatalf("got %d lines, the first is %q", len(lines), lines[0])
	}
	device := func(i int) int { return strings.Index(lines[i], "Firefox") }
	if device(1) != device(30) || device(31) != device(60) || device(31) != device(30)+30 {
		t.Errorf("the devices begin at columns %d, %d, %d and %d", device(1), device(30), device(31), device(60))
	}
}

func TestSessionsList_ReportsOmittedSessions(t *testing.T) {
	for _, c := range []struct {
		flags string
		want  int
	}{{"", 50}, {"-o json", 50}, {"--limit 0", 70}, {"--limit 50 --all", 70}, {"--limit 200", 70}, {"--limit 70", 70}, {"--limit 64", 64}, {"--limit 65 -o json", 65}, {"--limit 1", 1}} {
		n := &sessionsNode{sessions: 70, pageSize: 32, total: 70}
		code, errs := n.list(t, strings.Fields(c.flags)...)
		if got := strings.Count(n.out.String(), "0195"); code != exitDone || got != c.want {
			t.Errorf("%q prints %d sessions, want %d: %s", c.flags, got, c.want, errs)
		}
		if said := strings.Contains(errs, fmt.Sprintf("sessions left out: %d;", 70-c.want)); said != (c.want < 70) {
			t.Errorf("%q: %q", c.flags, errs)
		}
	}
}

func TestSessionsList_RequestsOnlyWhatItPrints(t *testing.T) {
	n := &sessionsNode{sessions: 1000, pageSize: 200}
	code, errs := n.list(t)
	if code != exitDone || len(n.printed) != 1 || !strings.Contains(errs, "add --all") {
		t.Errorf("exit code %d after %d requests: %s", code, len(n.printed), errs)
	}
}

func TestSessionsList_FailureLeavesInvalidJSON(t *testing.T) {
	n := &sessionsNode{sessions: 7, pageSize: 3, rejects: "3"}
	code, errs := n.list(t, "--all", "-o", "json")
	if code != exitFailed || !strings.Contains(errs, "403") || json.Valid([]byte(n.out.String())) {
		t.Errorf("%d %s\n%s", code, errs, &n.out)
	}
}

func TestSessionsVerbs_RememberUnavailableNode(t *testing.T) {
	var asked atomic.Int32
	away := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		asked.Add(1)
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer away.Close()
	well := httptest.NewServer(&sessionsNode{sessions: 7, pageSize: 3})
	defer well.Close()
	environ := []string{"HOLDFAST_KEY=hfk_secret", "HOLDFAST_ADDR=" + away.URL + "," + well.URL}
	if code, _, errs := holdfast(t, environ, "sessions", "list", "--tenant-id", "acme", "--all"); code != exitDone || asked.Load() != 1 {
		t.Errorf("%d, the node that is away was asked %d times: %s", code, asked.Load(), errs)
	}
	asked.Store(0)
	revoke := []string{"sessions", "revoke"}
	for i := range 500 {
		revoke = append(revoke, fmt.Sprintf("01950000-0000-7000-8000-%012d", i))
	}
	if code, _, errs := holdfast(t, environ, revoke...); code != exitDone || asked.Load() > 100 {
		t.Errorf("%d, the node that is away was asked %d times to end a session: %s", code, asked.Load(), errs)
	}
}

func TestSessionsList_LimitsResponseSize(t *testing.T) {
	page := func(size int) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			large := strings.Replace(aSession, `"version"`, `"data":{"a":"`+strings.Repeat("x", size)+`"},"version"`, 1)
			_, _ = io.WriteString(w, `{"sessions":[`+strings.Repeat(large+",", 199)+large+`]}`)
		}
	}
	code, out, errs := verbAgainst(t, page(64<<10), "sessions", "list", "--user-id", "alice", "--limit", "200")
	if code != exitDone || strings.Count(out, sessionA) != 200 {
		t.Errorf("%d, %d sessions: %s", code, strings.Count(out, sessionA), errs)
	}
	code, _, errs = verbAgainst(t, page(200<<10), "sessions", "list", "--user-id", "alice", "--limit", "200")
	if code != exitFailed || !strings.Contains(errs, "responds with more than 32 MiB") {
		t.Errorf("%d %s", code, errs)
	}
}
