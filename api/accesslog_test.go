package api_test

import (
	"errors"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode"

	"github.com/holdfastdb/holdfast/api"
	. "github.com/holdfastdb/holdfast/api/internal/apitest"
	"github.com/holdfastdb/holdfast/service/figures"
	"github.com/holdfastdb/holdfast/session"
)

// TestAccessLog_EscapesInputAndOmitsSecrets sends heads that no HTTP library would send. At its end, the node of the test
// checks that each line of the log is a JSON object, and that no secret is in it.
func TestAccessLog_EscapesInputAndOmitsSecrets(t *testing.T) {
	n := NewNode(t, nil)
	tok, _ := n.Login(`{"user_id":"u1"}`)
	jwt := n.JWT("u1", nil)
	for _, secret := range []string{
		tok, n.Service, n.Operator, jwt, "x" + jwt[5:], "hfr_" + strings.Repeat("S", 43), "HFS_0191." + strings.Repeat("s", 43), strings.Repeat("t", 43),
	} {
		n.Secret(secret)
		for _, head := range []string{
			"GET /SECRET HTTP/1.1\r\nHost: x",
			"GET /SECRET/x HTTP/1.1\r\nHost: x",
			"GET " + strings.Repeat("/long", 101) + "/SECRET HTTP/1.1\r\nHost: x",
			"GET /api/%2568SECRET/x HTTP/1.1\r\nHost: x",
			"GET /api/x?token=SECRET HTTP/1.1\r\nHost: x",
			"GET http://SECRET/livez HTTP/1.1\r\nHost: x",
			"SECRET /livez HTTP/1.1\r\nHost: x",
			"SECRET",
			"GET /livez HTTP/1.1\r\nHost: x\r\nSECRET: x",
			"GET /livez HTTP/1.1\r\nHost: x\r\nReferer: http://x/SECRET\r\nOrigin: http://SECRET\r\nUser-Agent: SECRET",
			"GET /a%0d%0a%1b%5b31m%e2%80%a8%e2%80%ae%ff%22%7dSECRET HTTP/1.1\r\nHost: x",
			"GET /STRANGE HTTP/1.1\r\nHost: x",
			"GET /x\"\\u000a\\ HTTP/1.1\r\nHost: x",
			"STRANGE /livez HTTP/1.1\r\nHost: x",
			"GET http://a%0aSTRANGE/livez HTTP/1.1\r\nHost: x",
			"GET /livez HTTP/1.1\r\nHost: x\r\nUser-Agent: STRANGE\r\nX-Forwarded-For: STRANGE\r\nX-Request-Id: STRANGE\r\nTraceparent: STRANGE",
			"GET /" + strings.Repeat("p", 15_000) + " HTTP/1.1\r\nHost: x",
			strings.Repeat("M", 15_000) + " /livez HTTP/1.1\r\nHost: x",
		} {
			head = strings.NewReplacer("SECRET", secret, "STRANGE", "\x1b[31m\u2028\u202e\xff\xfe").Replace(head)
			if a := n.Raw(head + "\r\n" + Closing + "\r\n"); len(a) != 1 || a[0].Status >= 500 {
				t.Errorf("%.100q got %+v", head, a)
			}
		}
	}
	for line := range strings.Lines(n.Log.String()) {
		if strings.ContainsFunc(strings.TrimSuffix(line, "\n"), func(r rune) bool { return !unicode.IsPrint(r) }) || strings.Contains(line, `\u001b`) {
			t.Errorf("a line of the log contains characters that a terminal executes: %q", line)
		}
	}
}

func TestAccessLog_HidesKeyFromRender(t *testing.T) {
	n := NewNode(t, nil)
	rest := strings.Repeat("R", 39)
	n.Secret(rest)
	for _, start := range []string{"hfk_a+b/", "hfk_a%2Bb/", "hfk_a+b%2F"} {
		n.Do("GET", "/api/"+start+rest+"/x", "").Want(404)
	}
}

// wantLogged checks how often the node's log contains a text.
func wantLogged(t *testing.T, n *Node, text string, want int) {
	t.Helper()
	synctest.Wait() // a line is written after its response
	if got := strings.Count(n.Log.String(), text); got != want {
		t.Errorf("the log contains %s %d times, want %d", text, got, want)
	}
}

func TestAccessLog_CountsFailuresBeyondItsLimit(t *testing.T) {
	for mode, want := range map[string]struct{ lines, counts int }{api.AccessLogErrors: {102, 1}, api.AccessLogAll: {152, 0}} {
		synctest.Test(t, func(t *testing.T) {
			n := NewNodeInMemory(t, func(c *api.Config) { c.AccessLog = mode })
			n.Sessions.FailWith(session.ErrStaleNode)
			for i := range 152 {
				if i == 150 {
					time.Sleep(time.Second)
				}
				n.Do("GET", "/api/events/", "", "Authorization: Bearer "+n.Operator).Want(503)
			}
			wantLogged(t, n, `"msg":"request"`, want.lines)
			wantLogged(t, n, `"suppressed"`, want.counts)
			wantLogged(t, n, `"suppressed":50}`, want.counts)
			wantLogged(t, n, `"msg":"audit"`, 152)
		})
	}
}

func TestAccessLog_WarnsOnceAMinuteAtTheStreamLimit(t *testing.T) {
	full := errors.Join(session.ErrOverloaded, session.ErrStreamLimit)
	for name, test := range map[string]struct {
		mode            string
		err             error
		lines, warnings int
		counted         int
	}{
		"by default":       {api.AccessLogErrors, full, 0, 2, 4},
		"with all":         {api.AccessLogAll, full, 4, 2, 4},
		"another overload": {api.AccessLogErrors, session.ErrOverloaded, 4, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				charts := new(figures.Requests)
				n := NewNodeInMemory(t, func(c *api.Config) { c.AccessLog, c.Requests = test.mode, charts })
				n.Sessions.FailWith(test.err)
				for range 4 {
					n.Do("GET", "/api/events/", "", "Authorization: Bearer "+n.Service, "Accept: text/event-stream").Want(503).Has("overloaded")
					time.Sleep(25 * time.Second)
				}
				wantLogged(t, n, `"status":503`, test.lines)
				wantLogged(t, n, "has reached --max-streams", test.warnings)
				n.Do("GET", "/metrics", "").Has("holdfast_http_event_streams_rejected_total " + strconv.Itoa(test.counted) + "\n")
				if got := int(charts.Counters().Errors); got != 4-test.counted {
					t.Errorf("the console counts %d errors, want %d", got, 4-test.counted)
				}
			})
		})
	}
}
