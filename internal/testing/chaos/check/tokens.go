package check

import (
	"fmt"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
)

// verified checks the second half of I17: the keys that a node publishes verify the JWTs of all other nodes.
func (r *run) verified(t *tally) {
	for i := range r.Ops {
		op := &r.Ops[i]
		if op.Kind != history.Verify || op.Outcome != history.OK && op.Outcome != history.Conflict {
			continue
		}
		t.judged++
		if op.Outcome == history.Conflict {
			t.broken("the keys of a node do not verify a JWT of another node", op)
		}
	}
}

// levels checks I15: a token reads the login that it has proved. After a step-up, the session has a new login and a new
// token. A client that still uses the old token must not read the new login.
func (r *run) levels() (t tally) {
	for i := range r.Ops {
		op := &r.Ops[i]
		if op.Outcome != history.OK || op.Version == 0 || op.Session == 0 || !r.lives[op.Session].steppedUp {
			continue
		}
		t.judged++
		if op.Level != op.Proved {
			t.broken(fmt.Sprintf("a token of level %d read level %d", op.Proved, op.Level), op)
		}
	}
	return t
}
