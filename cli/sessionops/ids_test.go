package sessionops

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/storage/textfile/textfiletest"
)

const (
	sessionA = "01950000-0000-7000-8000-00000000000a"
	sessionB = "01950000-0000-7000-8000-00000000000b"
)

func TestReadIDs_AcceptsAnyEncodingOnStdin(t *testing.T) {
	for name, saved := range textfiletest.SavedForms(sessionA + "\n\nhfs_" + sessionB + "." + strings.Repeat("k", 43) + "\n") {
		given, err := ReadIDs([]string{"-"}, bytes.NewReader(saved))
		if err != nil || len(given.Others) > 0 || fmt.Sprint(given.IDs) != "["+sessionA+" "+sessionB+"]" {
			t.Errorf("%s: %v, %v", name, given, err)
		}
	}
	if _, err := ReadIDs([]string{"-"}, strings.NewReader(strings.Repeat(" ", maxInputBytes+1))); err == nil || !strings.Contains(err.Error(), "split the IDs") {
		t.Errorf("more than the limit: %v", err)
	}
	if _, err := ReadIDs([]string{"\r", "-"}, strings.NewReader("\r\n")); err == nil || !strings.Contains(err.Error(), "no session ID was given") {
		t.Errorf("empty lines alone: %v", err)
	}
}

func TestReadIDs_FindsIDsAnywhereInText(t *testing.T) {
	const a, b = sessionA, sessionB
	for name, c := range map[string]struct {
		text        string
		ids, others []string
	}{
		"a table":                       {" ID  USER\n " + a + "  ada\n " + b + "  bob 7\n", []string{a, b}, nil},
		"a CSV file":                    {"session_id;user\n\"" + a + "\";eve\n", []string{a}, nil},
		"an id in upper case, twice":    {strings.ToUpper(a) + "," + a, []string{a}, nil},
		"compact JSON lines":            {`{"id":"` + a + `","user":"ada"}` + "\n" + `{"id":"` + b + `","user":"bob"}`, []string{a, b}, nil},
		"the answer with a list":        {`{"sessions":[{"id":"` + a + `","act":{"id":"` + b + `"},"data":{"session_id":"` + b + `"}}],"next":"x"}`, []string{a}, nil},
		"an event":                      {`{"id":"7-0","session_id":"` + a + `","user_id":"` + b + `","user":{"id":"` + b + `"}}`, []string{a}, nil},
		"a log entry":                   {`{"id":"` + b + `","session_id":"` + a + `"}`, []string{a}, nil},
		"an array of ids":               {"[\n  \"" + a + "\",\n  \"" + b + "\"\n]", []string{a, b}, nil},
		"JSON in a log":                 {`12:00 web[7]: {"session_id":"` + a + `","data":{"id":"` + b + `"}} done`, []string{a}, nil},
		"an id that was cut off":        {a[:35] + "\n" + b, []string{b}, []string{a[:35]}},
		"names, and a JSON without ids": {"ada\nbob\n{\"id\":\"x\"}", nil, []string{"ada", "bob", "JSON"}},
	} {
		given, err := ReadIDs([]string{"-"}, strings.NewReader(c.text))
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if fmt.Sprint(given.IDs) != fmt.Sprint(c.ids) || !slices.Equal(given.Others, c.others) {
			t.Errorf("%s: got %v and %q, want %v and %q", name, given.IDs, given.Others, c.ids, c.others)
		}
	}
	// Without its end, JSON does not show which ids belong to data.
	if _, err := ReadIDs([]string{"-"}, strings.NewReader("\n{\n\"id\":\""+a+"\",\n\"data\":{\"id\":\""+b+"\"")); err == nil || !strings.Contains(err.Error(), "line 2 is damaged or incomplete") {
		t.Errorf("incomplete JSON: %v", err)
	}
}
