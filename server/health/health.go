// Package health judges what a cluster says about itself: the response of GET /cluster/status, and its webhooks. `holdfast doctor`,
// `check` and `rescue`, the servers, and through them the web console share its rules.
//
// Nothing here uses the network. Package checks adds what only another machine can find out.
package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/service/webhooks"
)

// Finding is the result of one check.
type Finding = clusterstatus.Finding

// The levels of a finding, from harmless to worst.
const (
	OK   = clusterstatus.OK
	Warn = clusterstatus.Warn
	Bad  = clusterstatus.Bad
)

// Well returns a finding of level OK.
func Well(subject, format string, args ...any) Finding {
	return Finding{Level: OK, Subject: subject, Text: fmt.Sprintf(format, args...)}
}

// Warning returns a finding of level Warn. The remedy tells the operator what to do.
func Warning(subject, remedy, format string, args ...any) Finding {
	return Finding{Level: Warn, Subject: subject, Text: fmt.Sprintf(format, args...), Remedy: remedy}
}

// Failure returns a finding of level Bad. The remedy tells the operator what to do.
func Failure(subject, remedy, format string, args ...any) Finding {
	return Finding{Level: Bad, Subject: subject, Text: fmt.Sprintf(format, args...), Remedy: remedy}
}

// Worst returns the highest level among findings.
func Worst(findings []Finding) clusterstatus.Level {
	l := OK
	for _, f := range findings {
		l = max(l, f.Level)
	}
	return l
}

// WithHTTPS returns a status whose members have HTTPS URLs, because findings suggest commands that send a key there.
func WithHTTPS(s clusterstatus.Status) clusterstatus.Status {
	s.Members = slices.Clone(s.Members)
	for i, m := range s.Members {
		if m.HTTPAddr != "" {
			s.Members[i].HTTPAddr = "https://" + m.HTTPAddr
		}
	}
	return s
}

// Report judges a cluster and returns all findings, the worst first. The status and the list of webhooks are those that one of
// its nodes has; the list may be empty.
func Report(s clusterstatus.Status, hooks []webhooks.Webhook, now time.Time) []Finding {
	found := slices.Concat(leaderFound(s), storageFound(s), membersFound(s), Differences(s), clocksFound(s))
	if isLed(s) { // without one, these findings only follow from that
		found = slices.Concat(found, votersFound(s), archivesFound(s, now), webhooksFound(hooks))
	}
	slices.SortStableFunc(found, func(a, b Finding) int { return cmp.Compare(b.Level, a.Level) })
	return found
}

// Summary describes a cluster in one or two short sentences: first what is wrong, then how many more nodes may fail. The
// findings are those of Report.
func Summary(s clusterstatus.Status, found []Finding) string {
	if q, leaderless := QuorumOf(s); leaderless && q.Lost() {
		return fmt.Sprintf("No leader. Writes fail; %s.", q.describeDown())
	} else if leaderless {
		return "No leader. Writes wait until the voters elect one."
	}
	trouble := "Healthy"
	if worst := worstOf(found); worst != "" {
		trouble = worst
		if strings.HasPrefix(worst, "the ") { // others begin with the name of a node
			trouble = "T" + worst[1:]
		}
	}
	switch {
	case s.Leader == "":
		return "This node is not in a cluster yet."
	case len(s.Members) == 1:
		return trouble + ". This is a single node, so losing it stops everything."
	case s.FailureTolerance == 0:
		return trouble + ". Losing one more node would stop all writes."
	case s.FailureTolerance == 1:
		return trouble + ". The cluster tolerates one more node failure."
	}
	return fmt.Sprintf("%s. The cluster tolerates %d more node failures.", trouble, s.FailureTolerance)
}

// Verdict is like Summary, in a line for the command line.
func Verdict(s clusterstatus.Status) string {
	switch worst := worstOf(Report(s, nil, time.Now())); {
	case worst != "":
		return "NOT healthy: " + output.Printable(worst) + "; run holdfast doctor"
	case len(s.Members) == 1:
		return "healthy: a single node, so requests fail while it's down"
	case s.FailureTolerance == 0:
		return "healthy, but the loss of one node stops all writes: add nodes"
	}
	return fmt.Sprintf("healthy: survives the loss of %d more %s", s.FailureTolerance, output.Plural(s.FailureTolerance, "node"))
}

// worstOf returns the first failure or, without one, the first problem of a member, in a few words without the details.
func worstOf(found []Finding) string {
	for _, f := range found {
		if f.Level == Bad || f.Level == Warn && f.Subject == "member" {
			text, _, _ := strings.Cut(f.Text, ": ")
			text, _, _ = strings.Cut(text, ". ")
			return text
		}
	}
	return ""
}

// isLed reports whether the cluster has a leader that runs.
func isLed(s clusterstatus.Status) bool {
	return slices.ContainsFunc(s.Members, func(m clusterstatus.Member) bool { return m.ID == s.Leader && m.State != clusterstatus.StateDown })
}

const day = 24 * time.Hour

// Expiry reports how long a certificate is still valid.
func Expiry(subject, name, renew string, until, now time.Time) Finding {
	switch left := until.Sub(now); {
	case left <= 0:
		return Failure(subject, renew, "%s expired %s ago", name, output.Days(-left))
	case left < 2*day:
		return Failure(subject, renew, "%s expires in %s", name, output.Days(left))
	case left < 7*day:
		return Warning(subject, renew, "%s expires in %s", name, output.Days(left))
	default:
		return Well(subject, "%s expires in %s", name, output.Days(left))
	}
}
