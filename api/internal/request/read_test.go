package request_test

import (
	"strings"
	"testing"

	. "github.com/holdfastdb/holdfast/api/internal/apitest"
)

func TestQuery_HintNamesUnescapedPlus(t *testing.T) {
	n := NewNode(t, nil)
	n.Login(`{"user_id":"ada+shop@example.com"}`)
	n.Login(`{"user_id":"ada lovelace"}`)
	for _, c := range []struct {
		user, hint string
		found      int
	}{
		{"ada+shop@example.com", "the + in user_id means a space: send %2B for a plus sign", 0},
		{"ada%2Bshop@example.com", "", 1},
		{"ada+lovelace", "the + in user_id means a space: send %2B for a plus sign", 1},
		{"ada%20lovelace", "", 1},
	} {
		a := n.Do("GET", "/api/sessions/?user_id="+c.user, "", Bearer(n.Service)).Want(200)
		if got := a.Header.Get("Holdfast-Hint"); got != c.hint || strings.Count(a.Body, `"user_id"`) != c.found {
			t.Errorf("%s: the hint is %q, the answer %s", c.user, got, a.Body)
		}
	}
}

func TestPath_DecodedSlashIsExplained(t *testing.T) {
	n := NewNode(t, nil)
	n.Do("GET", "/api/items/shop/a/b/", "", Bearer(n.Service)).WantCode(404, "not_found").Has("%2F")
}

func TestQuery_LogNamesIgnoredParameters(t *testing.T) {
	n := NewNode(t, nil)
	for _, c := range []struct{ path, ignored string }{
		{"/cluster/nodes/n4/demote/?dry-run=true&Force", ""},
		{"/cluster/nodes/n4/demote/?dry_run=false&dryrun=yes&simulate=secret", `"ignored_parameters":"dryrun simulate"`},
		{"/cluster/sweep/?dry_run=true", `"ignored_parameters":"dry_run"`},
	} {
		before := len(n.Log.String())
		n.Do("POST", c.path, "", Bearer(n.Operator)).Want(200)
		line := n.Log.String()[before:]
		if strings.Contains(line, "ignored_parameters") != (c.ignored != "") || !strings.Contains(line, c.ignored) || strings.Contains(line, "secret") {
			t.Errorf("%s is logged as %s", c.path, line)
		}
	}
}
