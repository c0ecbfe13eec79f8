package simulate

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
)

// failovers counts the changes of leadership to another node. It ignores leaders in whose term no write of a client was
// acknowledged.
func (r *run) failovers() int {
	reigns := r.ledger.all()
	slices.SortFunc(reigns, func(a, b leadership) int { return cmp.Compare(a.term, b.term) })
	r.ledger.mu.Lock()
	defer r.ledger.mu.Unlock()
	count := 0
	var before *node
	for _, one := range reigns {
		if r.ledger.served[one.term] == 0 {
			continue
		}
		if before != nil && one.node != before {
			count++
		}
		before = one.node
	}
	return count
}

// write prints everything that is needed to analyse the run.
func (r *run) write(w io.Writer, wrong []string) {
	fmt.Fprintf(w, "\nseed %d: %d nodes; again with: go test ./tests/simulate -run 'TestSimulation/seed=%d' -count=5 -faults '%s'\n\n",
		r.seed, r.size, r.seed, *faultPattern)
	for _, one := range wrong {
		fmt.Fprintln(w, one)
	}
	fmt.Fprintf(w, "\njudged, beside %d archives that nodes were sent\n", r.archives.Load())
	for _, v := range r.verdict.Verdicts {
		fmt.Fprintln(w, v)
	}
	r.writeBroken(w)
	fmt.Fprintf(w, "\nfaults\n")
	for _, f := range r.injected {
		fmt.Fprintf(w, "%9.3f to %9.3f %s (%s): %s\n", f.From.Seconds(), f.To.Seconds(), f.Name, r.names(f.Nodes), f.Proof)
	}
	fmt.Fprintf(w, "\nleaders\n")
	for _, one := range r.ledger.all() {
		fmt.Fprintf(w, "%9.3f %s leads term %d, in which %d writes were acknowledged\n",
			one.at.Seconds(), one.node.id, one.term, r.ledger.served[one.term])
	}
	r.writeStalls(w)
	for _, n := range r.nodes {
		fmt.Fprintf(w, "\nlast lines of %s\n", n.id)
		n.logTail.write(w)
	}
}

// writeBroken explains violated invariants. The verdict on an invariant contains only a short example, which may not show
// the cause. writeBroken prints all requests about the sessions in that example.
func (r *run) writeBroken(w io.Writer) {
	for _, v := range r.verdict.Verdicts {
		var sessions []uint32
		for _, op := range v.Ops {
			for _, s := range []uint32{op.Session, op.Staff} { // a session in which staff acts ends with that of the staff member
				if s != 0 && !slices.Contains(sessions, s) {
					sessions = append(sessions, s)
				}
			}
		}
		for _, s := range sessions {
			fmt.Fprintf(w, "\n%s: all requests about session %d\n", v.Invariant, s)
			for i := range r.history.Ops {
				if op := &r.history.Ops[i]; op.Session == s {
					fmt.Fprintf(w, "  %s\n", op)
				}
			}
		}
	}
}

// writeStalls prints the requests before each stall, and what all goroutines were waiting for.
func (r *run) writeStalls(w io.Writer) {
	for _, s := range r.stalls {
		fmt.Fprintf(w, "\nrequests until %.3f\n", s.at.Seconds())
		for i := range r.history.Ops {
			if op := &r.history.Ops[i]; op.Call > s.at-recoveryTimeout && op.Call < s.at {
				fmt.Fprintf(w, "  %s\n", op)
			}
		}
		fmt.Fprintf(w, "\ngoroutines at %.3f\n%s", s.at.Seconds(), s.stacks)
	}
}

func (r *run) names(nodes []uint8) string {
	ids := make([]string, len(nodes))
	for i, n := range nodes {
		ids[i] = r.nodes[n].id
	}
	return strings.Join(ids, " ")
}
