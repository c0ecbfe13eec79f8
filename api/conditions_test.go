package api_test

import (
	"fmt"
	"strings"
	"testing"

	. "github.com/holdfastdb/holdfast/api/internal/apitest"
)

func TestIfNoneMatch_CurrentVersionGets304(t *testing.T) {
	n := NewNode(t, nil)
	tok, id := n.Login(`{"user_id":"u1"}`)
	own := func(tag string) string { return strings.ReplaceAll(tag, "ID", id) }
	for _, c := range []struct {
		match         string
		current, byID int
	}{
		{`"ID.1"`, 304, 304},
		{`W/"ID.1"`, 304, 304},
		{`"x", "1.1",, "ID.1"`, 304, 304},
		{`"ID.1-gzip"`, 304, 304}, // from a proxy that compresses
		{`W/"ID.1-gzip"`, 304, 304},
		{`*`, 304, 304},
		{`"1"`, 200, 304}, // /current/ needs the session's id in the ETag, because another session may have the same version
		{`W/"1"`, 200, 304},
		{`"0", "1"`, 200, 304},
		{`"ID.2"`, 200, 200},
		{`"ID.01"`, 200, 200},
		{`"ID-gzip"`, 200, 200},
		{`"ID."`, 200, 200},
		{`"ID"`, 200, 200},
		{`"01a2107d-e875-7345-bf7a-f438f86568d3.1"`, 200, 200},
		{`"00000000-0000-0000-0000-000000000000.1"`, 200, 200},
		{`".1"`, 200, 200},
		{`"2"`, 200, 200},
		{`"01"`, 200, 200},
		{`"x"`, 200, 200},
		{`""`, 200, 200},
		{`1`, 400, 400},
		{`"1`, 400, 400},
		{`"1" "2"`, 400, 400},
		{``, 400, 400},
	} {
		for path, want := range map[string]int{"/api/sessions/current/": c.current, "/api/sessions/by-id/" + id: c.byID} {
			for _, method := range []string{"GET", "HEAD"} {
				a := n.Do(method, path, "", Token(tok), "If-None-Match: "+own(c.match))
				if a.Status != want {
					t.Errorf("%s %s with If-None-Match: %s got %d, want %d", method, path, c.match, a.Status, want)
				}
				if want == 304 && (a.Header.Get("ETag") != `"1"` || a.Header.Get("Holdfast-Expires-In") == "" || a.Body != "") {
					t.Errorf("the 304 is %v %q", a.Header, a.Body)
				}
			}
		}
	}
	n.Do("GET", "/api/sessions/current/", "", Token(tok), `If-None-Match: "x"`, own(`If-None-Match: "ID.1"`)).Want(304)
}

func TestETag_DoesNotMatchOtherSessions(t *testing.T) {
	n := NewNode(t, nil)
	ada, adaID := n.Login(`{"user_id":"ada","data":{"cart":"hers"}}`)
	bob, bobID := n.Login(`{"user_id":"bob","data":{"cart":"his"}}`)
	kept := n.Do("GET", "/api/sessions/current/", "", AsCookie(ada)).Want(200).Header.Get("ETag")
	for _, match := range []string{kept, `"` + adaID + `.1"`} {
		n.Do("GET", "/api/sessions/current/", "", AsCookie(bob), "If-None-Match: "+match).Want(200).WantMember("session.data.cart", "his")
		n.Do("GET", "/api/sessions/current/", "", Bearer(n.Service), Beside(bob), "If-None-Match: "+match).Want(200).WantMember("session.data.cart", "his")
	}
	n.Do("PATCH", "/api/sessions/current/", `{"cart":"hers"}`, Token(bob), `If-Match: "`+adaID+`.1"`).WantCode(412, "version_conflict")
	n.Do("PATCH", "/api/sessions/current/", `{"cart":"new"}`, Token(bob), `If-Match: "`+bobID+`.1"`).Want(200)
}

func TestIfMatch_WriteRequiresListedVersion(t *testing.T) {
	n := NewNode(t, nil)
	upTo := func(most int) string {
		list := `"1"`
		for version := 2; version <= most; version++ {
			list = fmt.Sprintf(`"%d",`, version) + list
		}
		return list
	}
	for match, want := range map[string]int{
		`*`: 200, `"1"`: 200, `"ID.1"`: 200, `"1", "2"`: 200, `"3","2" , "ID.1"`: 200, `"x", W/"1", "OTHER.1", "1"`: 200, `"1", "ID.1"`: 200, upTo(16): 200,
		`"1-gzip"`: 200, `"ID.1-br"`: 200, `"1--gzip"`: 200, `"1;gzip"`: 200, `"2-gzip"`: 412, `"-gzip"`: 412, `"gzip"`: 412,
		`W/"1"`: 412, `W/"ID.1"`: 412, `"9"`: 412, `"0"`: 412, `"99999999999999999999"`: 412, `"18446744073709551615"`: 412, `"x"`: 412, `"2", "3"`: 412,
		`"ID.2"`: 412, `"OTHER.1"`: 412, `1`: 400, `"1`: 400, `"1" "2"`: 400, ``: 400, upTo(17): 400,
	} {
		_, other := n.Login(`{}`)
		for _, path := range []string{"/api/sessions/current/", "/api/sessions/by-id/ID/"} {
			tok, id := n.Login(`{}`)
			named := strings.NewReplacer("ID", id, "OTHER", other)
			headers := []string{Bearer(n.Service), named.Replace("If-Match: " + match)}
			if !strings.Contains(path, "ID") {
				headers = append(headers, Beside(tok))
			}
			a := n.Do("PATCH", named.Replace(path), `{"a":1}`, headers...)
			if a.Status != want {
				t.Errorf("%s with If-Match: %s got %d %s, want %d", path, match, a.Status, a.Body, want)
			}
			if want == 412 {
				a.WantCode(412, "version_conflict")
				if weak := strings.HasPrefix(match, "W/"); weak != strings.Contains(a.Body, "compress") {
					t.Errorf("%s with If-Match: %s got %s", path, match, a.Body)
				}
			}
		}
	}
}

func TestIfMatch_AppliesToLabels(t *testing.T) {
	n := NewNode(t, nil)
	tok, id := n.Login(`{"user_id":"u1"}`)
	for match, want := range map[string]int{`"1"`: 200, `"` + id + `.1"`: 200, `"9", "1"`: 200, `"9"`: 412, `9`: 400} {
		if a := n.Do("PATCH", "/api/sessions/by-id/"+id, `{"label":"x"}`, Token(tok), "If-Match: "+match); a.Status != want {
			t.Errorf("If-Match: %s got %d %s, want %d", match, a.Status, a.Body, want)
		}
	}
}

func TestIfMatch_OtherErrorsComeFirst(t *testing.T) {
	n := NewNode(t, nil)
	n.Login(`{"user_id":"u1"}`)
	n.Do("PATCH", "/api/sessions/current/", `{"a":1}`, Token("hfs_x"), `If-Match: "7"`).WantCode(401, "session_invalid")
	n.Do("PATCH", "/api/sessions/by-id/none", `{"a":1}`, Bearer(n.Service), `If-Match: "1"`).WantCode(404, "not_found")
	n.Do("PATCH", "/api/sessions/?user_id=u1", `{"a":1}`, Bearer(n.Service), `If-Match: "1"`).WantCode(400, "invalid_request")
}

func TestIfMatch_RetryWithSeveralVersionsWritesOnce(t *testing.T) {
	n := NewNode(t, nil)
	tok, _ := n.Login(`{}`)
	for range 2 {
		n.Do("PATCH", "/api/sessions/current/", `{"a":1}`, Token(tok), `If-Match: "2", "1"`, "Idempotency-Key: k").Want(200).WantMember("session.version", 2.0)
	}
}
