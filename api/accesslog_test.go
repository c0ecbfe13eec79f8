package api_test

import (
	"strings"
	"testing"
	"unicode"

	. "github.com/holdfastdb/holdfast/api/internal/apitest"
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
