package check

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
)

// breaches has short histories that end in two ways: with a correct cluster's response, and with a wrong one. The function
// request explains the words.
var breaches = []struct{ invariant, name, given, right, wrong string }{
	{"I1", "a strong read shows an older version", "create s1 n1 v1, patch s1 n2 v2", "read s1 strong n2 v2", "read s1 strong n1 v1"},
	{"I1", "two writes make one version", "create s1 n1 v1, patch s1 n2 v2", "patch s1 n3 v3", "patch s1 n3 v2"},
	{"I1", "a compare-and-set does not compare", "create s1 n1 v1, patch s1 n2 v2", "swap s1 if2 n3 v3", "swap s1 if1 n3 v3"},
	{"I1", "a compare-and-set is refused although the version is right", "create s1 n1 v1", "swap s1 if2 n2 conflict, read s1 strong n1 v1", "swap s1 if1 n2 conflict, read s1 strong n1 v1"},
	{"I2", "a list misses a live session", "create s1 u1 n1 v1, create s2 u1 n2 v1", "list u1 strong found1 found2", "list u1 strong found1"},
	{"I2", "a session outlives a logout everywhere", "create s1 u1 n1 v1, create s2 u1 n2 v1, revoke-all u1", "list u1 strong", "list u1 strong found2"},
	{"I3", "an answer is of an index before the one asked for", "create s1 n1 v1", "read s1 after n1 v1", "read s1 after n1 v1 index1"},
	{"I3", "a read that carries the index of a write does not show it", "create s1 n1 v1, patch s1 n2 v2", "read s1 after n2 v2", "read s1 after n1 v1"},
	{"I4", "a client reads an older version than before", "create s1 n1 v1, patch s1 n2 v2, read s1 n2 v2", "read s1 after n2 v2", "read s1 after n1 v1"},
	{"I5", "a read shows what nobody wrote", "create s1 n1 v1", "read s1 n1 v1", "read s1 n7 v1"},
	{"I5", "a write is done again after another", "create s1 n1 v1, patch s1 n2 v2, patch s1 n3 v3", "read s1 n3 v3", "read s1 n2 v3"},
	{"I5", "a read shows a state that is older than its index", "create s1 n1 v1, patch s1 n2 v2", "read s1 n2 v2", "read s1 n1 v1"},
	{"I5", "a read shows a state that is newer than its index", "create s1 n1 v1, patch s1 n2 v2", "read s1 n2 v2", "read s1 n2 v2 index2"},
	{"I6", "a strong read finds a revoked session", "create s1 n1 v1, revoke s1", "read s1 strong dead", "read s1 strong n1 v1"},
	{"I6", "a node that is asked for a revocation's index does not know it", "create s1 n1 v1, revoke s1", "read s1 after dead", "read s1 after n1 v1"},
	{"I6", "a node serves a revoked session after the bound", "create s1 n1 v1, revoke s1", "read s1 t9 dead", "read s1 t9 n1 v1"},
	{"I6", "a list shows a revoked session", "create s1 u1 n1 v1, revoke s1", "list u1 strong", "list u1 strong found1"},
	{"I7", "an acknowledged write is lost at the end", "create s1 n1 v1, patch s1 n2 v2", "read s1 final n2 v2", "read s1 final n1 v1"},
	{"I7", "a write is done twice", "create s1 n1 v1, patch s1 n2 v2", "read s1 final n2 v2", "read s1 final n2 v3"},
	{"I7", "a session is gone at the end", "create s1 n1 v1", "read s1 final n1 v1", "read s1 final dead"},
	{"I8", "a session expires early", "create s1 n1 v1", "read s1 n1 v1", "read s1 dead"},
	{"I9", "a session is served at its end", "create s1 n1 v1 until9", "read s1 n1 v1 until9", "read s1 n1 v1 until9 t9"},
	{"I9", "a session is served after another node has said that it had expired", "create s1 n1 v1 until3, read s1 t9 dead", "read s1 dead", "read s1 n1 v1"},
	{"I9", "the whole cluster serves what had to end with another", "create s1 n1 v1 until3, create s2 n2 v1 until3, read s1 t9 dead", "read s2 strong dead", "read s2 strong n2 v1 until3 left1"},
	{"I10", "a session ends although it was renewed", "create s1 n1 v1 until60, refresh s1 n1 v1 until600", "read s1 t99 n1 v1 until600", "read s1 t99 dead"},
	{"I15", "an old token reads the new login", "create s1 n1 v1, step-up s1 n1 v1 proved1 level1", "read s1 n1 v1", "read s1 n1 v1 level1"},
	{"I16", "an impersonation is served after a logout everywhere", "create s1 u1 n1 v1, create s2 u2 staff1 n2 v1, revoke-all u2", "read s2 dead", "read s2 n2 v1"},
	{"I16", "an impersonation is served after the staff member's logout", "create s1 u1 n1 v1, create s2 u2 staff1 n2 v1, revoke s1", "read s2 strong dead", "read s2 strong n2 v1"},
	{"I17", "a JWT is issued after the logout", "create s1 n1 v1, revoke s1", "issue s1 strong dead", "issue s1 strong"},
	{"I17", "a node publishes other keys", "create s1 u1 n1 v1, issue s1", "verify u1", "verify u1 conflict"},

	{"I1", "an item is given to two takers at the same time", "add i1 n1 v1, take i1 n1 for5", "take i1 dead", "take i1 n1"},
	{"I1", "an increment is lost", "increment i1 n1 v1", "increment i1 n2 v2", "increment i1 n1 v2"},
	{"I1", "an increment counts twice", "increment i1 n1 v1", "increment i1 n2 v2", "increment i1 n3 v2"},
	{"I1", "a version comes back", "add i1 n1 v1, delete i1", "add i1 n2 v2", "add i1 n2 v1"},
	{"I1", "a compare-and-set of an item does not compare", "put i1 n1 v1, put i1 n2 v2", "replace i1 if2 n3 v3", "replace i1 if1 n3 v3"},
	{"I1", "a repeated request is answered otherwise", "put i1 once1 n1 v1", "put i1 once1 n1 v1", "put i1 once1 n1 v2"},
	{"I1", "a request that was done is refused when it is repeated", "put i1 n1 v1, take i1 once1 n1", "take i1 once1 n1", "take i1 once1 dead"},
	{"I3", "a read that carries the index of a write to an item does not show it", "put i1 n1 v1, put i1 n2 v2", "get i1 after n2 v2", "get i1 after n1 v1"},
	{"I4", "a client reads an older version of an item than before", "put i1 n1 v1, put i1 n2 v2, get i1 n2 v2", "get i1 after n2 v2", "get i1 after n1 v1"},
	{"I5", "an item holds what nobody wrote", "put i1 n1 v1", "get i1 n1 v1", "get i1 n7 v1"},
	{"I6", "a strong read finds an item that was taken", "put i1 n1 v1, take i1 n1", "get i1 strong dead", "get i1 strong n1 v1"},
	{"I6", "a node that is asked for the index of a take does not know it", "put i1 n1 v1, take i1 n1", "get i1 after dead", "get i1 after n1 v1"},
	{"I6", "a node serves an item after the bound that was taken", "put i1 n1 v1, take i1 n1", "get i1 t9 dead", "get i1 t9 n1 v1"},
	{"I7", "an acknowledged item is lost at the end", "put i1 n1 v1, put i1 n2 v2", "get i1 final n2 v2", "get i1 final n1 v1"},
	{"I7", "an acknowledged increment is lost at the end", "increment i1 n1 v1, increment i1 n2 v2", "get i1 final n2 v2", "get i1 final n1 v1"},
	{"I7", "an item is gone at the end", "put i1 n1 v1", "get i1 final n1 v1", "get i1 final dead"},
	{"I8", "an item ends early", "put i1 n1 v1", "get i1 n1 v1", "get i1 dead"},
	{"I8", "an item is created although there is one", "put i1 n1 v1", "add i1 n2 conflict", "add i1 n2 v2"},
	{"I9", "an item is served at its end", "put i1 n1 v1 until9", "get i1 n1 v1 until9", "get i1 n1 v1 until9 t9"},
	{"I9", "an item is served after its time", "put i1 n1 v1 until3", "get i1 t99 dead", "get i1 t99 n1 v1 left1"},

	{"I1", "a node does not show what was saved through another one", "put i1 redis n1, put i1 redis n2", "get i1 redis n2", "get i1 redis n1"},
	{"I1", "a lock is released twice", "add i1 redis n1, release i1 redis n1", "release i1 redis n1 conflict", "release i1 redis n1"},
	{"I5", "a value holds what nobody wrote", "put i1 redis n1", "get i1 redis n1", "get i1 redis n7"},
	{"I6", "a deleted value returns", "put i1 redis n1, delete i1 redis", "get i1 redis dead", "get i1 redis n1"},
	{"I7", "a saved value is lost at the end", "put i1 redis n1, put i1 redis n2", "get i1 redis final n2", "get i1 redis final n1"},
	{"I7", "a value is gone at the end", "put i1 redis n1", "get i1 redis final n1", "get i1 redis final dead"},
	{"I8", "a value is created although there is one", "put i1 redis n1", "add i1 redis n2 conflict", "add i1 redis n2"},
	{"I8", "a value ends early", "put i1 redis n1", "get i1 redis n1", "get i1 redis dead"},
	{"I9", "a value is served after its time", "put i1 redis n1 until3", "get i1 redis t99 dead", "get i1 redis t99 n1"},
	{"I13", "a lock is given to a second client", "add i1 redis n1", "add i1 redis n2 conflict, release i1 redis n1", "add i1 redis n2, release i1 redis n1"},
}

// tolerated has histories that look wrong, although a correct cluster may produce them.
var tolerated = map[string]string{
	"a repeated take asks for an index after its first attempt":  "put i1 n1 v1, take i1 once1 unknown, get i1 strong dead, take i1 once1 after n1 index3",
	"a write without an answer is executed":                      "create s1 n1 v1, patch s1 n2 unknown, read s1 final n2 v2",
	"a write without an answer is not executed":                  "create s1 n1 v1, patch s1 n2 unknown, read s1 final n1 v1",
	"a write that was proposed twice shows a later one":          "create s1 n1 v1, patch s1 n2 v3 shown3 for2, patch s1 t2 n3 v3, read s1 t9 n3 v3",
	"a node serves a revoked session for a moment":               "create s1 n1 v1, revoke s1, read s1 n1 v1 index2",
	"a logout everywhere without an answer is executed late":     "create s1 u1 n1 v1, revoke-all u1 unknown, read s1 n1 v1, read s1 strong dead",
	"a login during a logout everywhere outlives it":             "revoke-all u1 for5, create s1 u1 t2 n1 v1, read s1 t9 strong n1 v1",
	"a session expires between two reads of one index":           "create s1 n1 v1 until4, read s1 after n1 v1 until4 index2, read s1 t5 after dead index2",
	"a session of staff ends with the login of the staff member": "create s1 u1 n1 v1 until60, create s2 u2 staff1 n2 v1, read s1 t70 final dead, read s2 strong dead",
	"a repeated request is executed once":                        "put i1 once1 n1 unknown, put i1 once1 n1 unknown, put i1 once1 n1 v1, get i1 strong n1 v1",
	"a repeated request fails after all":                         "add i1 n1 v1, add i1 once1 n2 unknown, add i1 once1 n2 conflict, get i1 strong n1 v1",
	"an item expires":                                            "put i1 n1 v1 until4, get i1 t9 strong dead, add i1 n2 v2",
}

func TestJudge_AcceptsCorrectHistories(t *testing.T) {
	for name, text := range tolerated {
		for _, v := range Judge(requests(t, text), Demands{}).Verdicts {
			if v.Result == Broken {
				t.Errorf("%s: %v", name, v)
			}
		}
	}
}

func TestJudge_FindsEachBreachByItsInvariant(t *testing.T) {
	for _, c := range breaches {
		t.Run(c.invariant+" "+c.name, func(t *testing.T) {
			for _, v := range Judge(requests(t, c.given+", "+c.right), Demands{}).Verdicts {
				if v.Result == Broken {
					t.Errorf("a correct history: %v", v)
				}
			}
			if v := verdict(requests(t, c.given+", "+c.wrong), c.invariant); v.Result != Broken {
				t.Error(v)
			}
		})
	}
}

func verdict(h *history.History, invariant string) Verdict {
	all := Judge(h, Demands{}).Verdicts
	return all[slices.IndexFunc(all, func(v Verdict) bool { return v.Invariant == invariant })]
}

// requests returns the history of some requests, separated by commas. A request about another session comes before them and
// after them, because only the responses about sessions reveal the clock by which sessions and items expire.
func requests(t *testing.T, text string) *history.History {
	t.Helper()
	h := &history.History{Nodes: []string{"n1", "n2", "n3"}, MaxStaleness: 3 * time.Second}
	for _, one := range strings.Split("create s9 u9 n99 v1, "+text+", read s9 strong n99 v1", ", ") {
		op := request(t, h, strings.Fields(one))
		h.Ops = append(h.Ops, op)
	}
	return h
}

var numbered = regexp.MustCompile(`^([a-z]+)(\d+)$`)

// request returns the next request of a history. The first word is its kind. The other words are fields of history.Op, and:
//
//	t9       the request begins at second 9; by default a second after the one before
//	for5     the response takes 5 s instead of a millisecond
//	until60  the session or item expires at second 60; by default after an hour
//	left1    the response says that 1 s remains, although that is wrong
//	after    the request asks for the index in the response before it
//	final    the request is a final read
func request(t *testing.T, h *history.History, words []string) history.Op {
	t.Helper()
	var before history.Op
	op := history.Op{Outcome: history.OK, Index: uint64(len(h.Ops) + 1)}
	if len(h.Ops) > 0 {
		before = h.Ops[len(h.Ops)-1]
		op.Call = before.Call + time.Second
	}
	for op.Kind = history.Create; op.Kind.String() != words[0]; op.Kind++ {
	}
	takes, until, left := time.Millisecond, time.Hour, time.Duration(-1)
	for _, word := range words[1:] {
		name, n := word, 0
		if m := numbered.FindStringSubmatch(word); m != nil {
			name = m[1]
			n, _ = strconv.Atoi(m[2])
		}
		seconds := time.Duration(n) * time.Second
		switch name {
		case "s":
			op.Session = uint32(n)
		case "u":
			op.User = uint32(n)
		case "i":
			op.Item = uint32(n)
		case "once":
			op.Once = uint32(n)
		case "staff":
			op.Staff = uint32(n)
		case "found":
			op.Found = append(op.Found, uint32(n))
		case "n":
			op.N = uint64(n)
		case "v":
			op.Version = uint64(n)
		case "if":
			op.IfVersion = uint64(n)
		case "shown":
			op.Shown = uint64(n)
		case "index":
			op.Index = uint64(n)
		case "proved":
			op.Proved = uint64(n)
		case "level":
			op.Level = uint64(n)
		case "t":
			op.Call = seconds
		case "for":
			takes = seconds
		case "until":
			until = seconds
		case "left":
			left = seconds
		case "strong":
			op.Strong = true
		case "redis":
			op.Redis, op.Strong, op.Index = true, !op.Kind.Writes(), 0
		case "after":
			op.AtLeast = before.Index
		case "final":
			op.Strong, h.Settled = true, op.Call
		case "dead":
			op.Outcome = history.Dead
		case "conflict":
			op.Outcome = history.Conflict
		case "unknown":
			op.Outcome, op.Index = history.Unknown, 0
		default:
			t.Fatalf("%q has no meaning", word)
		}
	}
	op.Return = op.Call + takes
	if op.Outcome == history.Unknown {
		op.Return = history.Forever
	}
	if op.Outcome == history.OK && (op.Version != 0 || op.Redis && op.Kind.WritesN()) {
		if op.Remaining = until - op.Call; left >= 0 {
			op.Remaining = left
		}
		if op.Session != 0 {
			op.ExpiresAt = until.Milliseconds()
		}
	}
	return op
}
