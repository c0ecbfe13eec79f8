package redis_test

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/api/redis/resp"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/needed"
)

// casesFile is the environment variable with the path of the cases of resp-compatibility, a test suite for servers that
// are compatible with Redis (github.com/tair-opensource/resp-compatibility). The file is not part of this repository.
const casesFile = "HOLDFAST_REDIS_CASES"

type compatibilityCase struct {
	Name    string   `json:"name"`
	Command []string `json:"command"`
	Result  []any    `json:"result"` // null, a number, a text or a list
	Since   string   `json:"since"`  // version of Redis
	Sort    bool     `json:"sort_result"`
}

func TestCompatibility_PassesRespCompatibilitySuite(t *testing.T) {
	path := os.Getenv(casesFile)
	if path == "" {
		needed.Time(t)
		t.Skipf("NOT CHECKED: %s does not name the file with the cases", casesFile)
	}
	raw := must.Get(os.ReadFile(path))(t)
	var cases []compatibilityCase
	must.Do(t, json.Unmarshal(raw, &cases))
	c := serve(t, nil).dial(t)
	reply := must.Get(c.Do("COMMAND", "LIST"))(t)
	supported := make(map[string]bool)
	for _, name := range reply.List {
		supported[name.Text] = true
	}
	// The cases use scripts and channels of their own.
	for _, partly := range []string{"eval", "evalsha", "script", "subscribe", "unsubscribe", "psubscribe", "punsubscribe"} {
		delete(supported, partly)
	}
	ran := 0
	for _, test := range cases {
		if slices.ContainsFunc(test.Command, func(line string) bool { return !supported[strings.ToLower(strings.Fields(line)[0])] }) {
			continue
		}
		ran++
		t.Run(test.Name, func(t *testing.T) {
			c.t = t
			c.want("OK", "FLUSHDB")
			for i, line := range test.Command {
				must.Get(fmt.Fprintf(c, "%s\r\n", line))(t)
				reply := must.Get(c.Receive())(t)
				got, want := plain(reply), fmt.Sprint(test.Result[i])
				if test.Sort {
					got, want = sorted(got), sorted(want)
				}
				if got != want {
					t.Errorf("%s: got %s, want %s (Redis %s)", line, got, want, test.Since)
				}
			}
		})
	}
	t.Logf("%d of %d cases use only supported commands", ran, len(cases))
	if ran < 50 {
		t.Errorf("only %d cases ran", ran)
	}
}

// plain returns a reply in the form in which fmt prints the results in the file.
func plain(r resp.Reply) string {
	switch {
	case r.Kind == resp.NullKind:
		return "<nil>"
	case r.List != nil:
		var list []string
		for _, element := range r.List {
			list = append(list, plain(element))
		}
		return "[" + strings.Join(list, " ") + "]"
	}
	return r.Text
}
