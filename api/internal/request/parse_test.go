package request

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

// The tests of the Go, JavaScript and Django clients use the same table of cases.
func TestClientIP_LastUntrustedAddress(t *testing.T) {
	var table struct {
		Proxies   proxies
		Addresses []struct {
			Name, Connection, Client string
			Forwarded                []string
		}
	}
	text, err := os.ReadFile("../../../client/testdata/addresses.json")
	if err == nil {
		err = json.Unmarshal(text, &table)
	}
	if err != nil || len(table.Addresses) == 0 {
		t.Fatalf("%d cases, %v", len(table.Addresses), err)
	}
	for _, c := range table.Addresses {
		if c.Connection == "" {
			continue // this case has a Unix socket, but nodes listen on TCP only
		}
		r := &http.Request{RemoteAddr: net.JoinHostPort(c.Connection, "5"), Header: http.Header{}}
		if len(c.Forwarded) > 0 {
			r.Header["X-Forwarded-For"] = c.Forwarded
		}
		if got := table.Proxies.clientIP(r); got != c.Client {
			t.Errorf("%s: got %s, want %s", c.Name, got, c.Client)
		}
		if got := proxies(nil).clientIP(r); got != c.Connection {
			t.Errorf("%s: without proxies got %s, want %s", c.Name, got, c.Connection)
		}
	}
}

func TestClientIP_FallsBackOnForwarded(t *testing.T) {
	trusted := proxies{netip.MustParsePrefix("192.0.2.0/24")}
	for _, c := range []struct{ name, xff, forwarded, want string }{
		{"an IPv6 address", "", `for=203.0.113.4, for="[2001:db8::1]:99";proto=https;by=192.0.2.9`, "2001:db8::1"},
		{"case and quotes", "", `For="198.51.100.1", FOR=192.0.2.3;by="a,b;c\"d"`, "198.51.100.1"},
		{"a hidden name", "", `for=203.0.113.4, for=_hidden`, "192.0.2.1"},
		{"no for=", "", `for=203.0.113.4, proto=https`, "192.0.2.1"},
		{"both headers", "198.51.100.1", "for=203.0.113.4", "198.51.100.1"},
		{"a thousand proxies", strings.Repeat("192.0.2.2, ", 1000) + "192.0.2.3", "", "192.0.2.2"},
	} {
		r := &http.Request{RemoteAddr: "192.0.2.1:5", Header: http.Header{"Forwarded": {c.forwarded}}}
		if c.xff != "" {
			r.Header["X-Forwarded-For"] = []string{c.xff}
		}
		if got := trusted.clientIP(r); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func FuzzAppendString(f *testing.F) {
	f.Add("plain")
	f.Add("\u2028\"\\\x00\x1f\x7f\xff\xed\xa0\x80é€😀\ufffd")
	f.Fuzz(func(t *testing.T, text string) {
		written := AppendString(nil, text)
		var back string
		if err := json.Unmarshal(written, &back); err != nil {
			t.Fatalf("%q: %v", written, err)
		}
		if want := strings.ToValidUTF8(text, "\ufffd"); utf8.ValidString(text) && back != want {
			t.Errorf("%q came back as %q", text, back)
		}
		if strings.ContainsAny(string(written), "\n\r") {
			t.Errorf("%q ends a line", written)
		}
	})
}

func FuzzCookie(f *testing.F) {
	f.Add("a=b; __Host-holdfast=x", "__Host-holdfast")
	f.Add(" __Host-holdfast = x;;=;__Host-holdfast==", "__Host-holdfast")
	f.Fuzz(func(t *testing.T, line, name string) {
		if name == "" {
			return
		}
		value, count := cookie([]string{line}, name)
		if count > 0 && !strings.Contains(line, name+"="+value) {
			t.Errorf("%q in %q is %q", name, line, value)
		}
		// Our parser must find every cookie that the standard library finds. Otherwise a second cookie could escape the
		// check for duplicates.
		parsed, err := http.ParseCookie(line)
		if err != nil || strings.ContainsAny(name, " \t;=") {
			return
		}
		standard := 0
		for _, c := range parsed {
			if c.Name == name {
				standard++
			}
		}
		if standard > count {
			t.Errorf("%q in %q: we find %d, the library %d", name, line, count, standard)
		}
	})
}

func FuzzTags(f *testing.F) {
	f.Add(`"1", W/"2",,"x"`)
	f.Add("*")
	f.Fuzz(func(t *testing.T, text string) {
		tags, _, ok := ParseTags(text)
		for _, tag := range tags {
			if ok && (!strings.Contains(text, tag) || strings.Count(tag, `"`) != 2) {
				t.Errorf("%q of %q", tag, text)
			}
			if !ok || strings.HasPrefix(tag, "W/") {
				continue
			}
			if version := (ETagForms{Bare: true}).version(tag); version != 0 && tag != fmt.Sprintf(`"%d"`, version) {
				t.Errorf("%q is version %d", tag, version)
			}
		}
	})
}

func FuzzForwarded(f *testing.F) {
	f.Add(`for="[2001:db8::1]";by=x, for=203.0.113.4`, "192.0.2.1, x")
	f.Fuzz(func(t *testing.T, forwarded, xff string) {
		trusted := proxies{netip.MustParsePrefix("0.0.0.0/0")}
		r := &http.Request{RemoteAddr: "192.0.2.1:1", Header: http.Header{"Forwarded": {forwarded}}}
		if _, err := netip.ParseAddr(trusted.clientIP(r)); err != nil {
			t.Error(err)
		}
		r.Header["X-Forwarded-For"] = []string{xff}
		if _, err := netip.ParseAddr(trusted.clientIP(r)); err != nil {
			t.Error(err)
		}
	})
}

func TestClip_MasksBeforeItCuts(t *testing.T) {
	text := strings.Repeat("a", maxAuditedBytes-len("hfk")) + "hfk_SECRET"
	if got := Clip(text); strings.Contains(got, "hfk") {
		t.Errorf("the cut text ends in %q", got[maxAuditedBytes-10:])
	}
}

func TestMayNote_OnceAMinute(t *testing.T) {
	var notes noteLimiter
	now := time.Unix(0, 0)
	for _, c := range []struct {
		later time.Duration
		want  bool
	}{{0, true}, {time.Second, false}, {noteInterval - 2*time.Second, false}, {time.Second, true}, {time.Second, false}} {
		if now = now.Add(c.later); notes.allow("web node.remove", now) != c.want {
			t.Errorf("at %s: recorded %t", now.UTC().Format(time.TimeOnly), !c.want)
		}
	}
}

func TestQuery_AnySpelling(t *testing.T) {
	for _, c := range []struct {
		query, name, want string
		there, rejected   bool
	}{
		{query: "user_id=ada", name: "user_id", want: "ada", there: true},
		{query: "userid=ada", name: "user_id", want: "ada", there: true},
		{query: "userId=ada", name: "user_id", want: "ada", there: true},
		{query: "USER-ID=ada", name: "user_id", want: "ada", there: true},
		{query: "dry-run", name: "dry_run", there: true},
		{query: "after=x", name: "cursor", want: "x", there: true},
		{query: "cursor=x", name: "after", want: "x", there: true},
		{query: "userid=bob&user_id=ada&UserID=eve", name: "user_id", want: "ada", there: true},
		{query: "after=x&cursor=y", name: "cursor", want: "y", there: true},
		{query: "userid=bob&UserID=eve", name: "user_id", there: true, rejected: true},
		{query: "user=ada&user_id2=ada&id=ada&_=1&=2", name: "user_id"},
		{query: "before=x", name: "after"},
	} {
		request := &Call{Request: &http.Request{URL: &url.URL{RawQuery: c.query}}}
		value, there, err := request.Query(c.name)
		if value != c.want || there != c.there || (err != nil) != c.rejected {
			t.Errorf("%s in ?%s is %q, %t, %v", c.name, c.query, value, there, err)
		}
	}
}
