package clusterops

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/text"

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/server/health"
	"github.com/holdfastdb/holdfast/session/duration"
)

// statusColumns is the default width of a terminal.
const statusColumns = 80

// unknownCell is shown in tables for a value that is unknown because the node does not respond.
const unknownCell = "-"

// PrintStatus prints the most important facts about the cluster, in lines of at most statusColumns characters.
func PrintStatus(w io.Writer, s clusterstatus.Status) {
	rows := make([][]any, 0, len(s.Members))
	for _, m := range s.Members {
		row := []any{m.ID, m.State, voice(m), m.Lag, contactText(m), diskPercent(m), map[bool]string{true: "yes", false: "NO"}[m.Healthy && !m.DiskLow]}
		if m.State == clusterstatus.StateDown {
			row[3], row[4], row[5] = unknownCell, unknownCell, unknownCell
		}
		rows = append(rows, row)
	}
	output.WriteTable(w, []any{"node", "state", "voter", "lag", "fresh", "disk free", "healthy"}, rows)
	fmt.Fprintln(w)
	for _, line := range append(troubles(s), summary(s)...) {
		fmt.Fprintln(w, wrapped(line))
	}
}

// wrapped breaks a sentence into lines of at most statusColumns.
func wrapped(sentence string) string {
	lines := strings.Split(text.WrapSoft(sentence, statusColumns), "\n")
	for i, line := range lines {
		lines[i] = strings.TrimRight(line, " ") // WrapSoft pads lines with spaces
	}
	return strings.Join(lines, "\n")
}

// PrintWideStatus prints everything that the nodes report about themselves, in a table of any width.
func PrintWideStatus(w io.Writer, s clusterstatus.Status) {
	rows := make([][]any, 0, len(s.Members))
	for _, m := range s.Members {
		row := []any{
			m.ID, m.State, voice(m), m.Zone, m.HTTPAddr, m.ClusterAddr, fmt.Sprintf("%s/%d", m.Version, m.FeatureLevel),
			m.AppliedIndex, lagText(m), contactText(m), diskText(m), m.StateHash, healthText(m),
		}
		if m.State == clusterstatus.StateDown {
			for _, unknown := range []int{3, 4, 6, 7, 8, 9, 10, 11} {
				row[unknown] = unknownCell
			}
		}
		rows = append(rows, row)
	}
	output.WriteTable(w, []any{"node", "state", "voter", "zone", "http", "cluster", "version/level", "applied", "lag", "fresh", "disk free", "state hash", "healthy"}, rows)
	fmt.Fprintln(w)
	for _, line := range summary(s) {
		fmt.Fprintln(w, line)
	}
}

// troubles returns a line with the reason for each unhealthy member. Without a leader no member is healthy, so it lists
// only those that are down.
func troubles(s clusterstatus.Status) []string {
	var lines []string
	for _, m := range s.Members {
		if m.Healthy || m.Detail == "" || s.Leader == "" && m.State != clusterstatus.StateDown {
			continue
		}
		where := ""
		if m.State == clusterstatus.StateDown && m.ClusterAddr != "" {
			where = " at " + m.ClusterAddr
		}
		lines = append(lines, output.Printable(m.ID+where+": "+m.Detail))
	}
	return lines
}

// summary returns lines about the whole cluster: its leader, its health, and warnings about differences between the
// nodes.
func summary(s clusterstatus.Status) []string {
	lines := []string{
		fmt.Sprintf("cluster %s, term %d, leader %s, feature level %d", s.Cluster, s.Term, leaderName(s), s.FeatureLevel),
		health.Verdict(s),
	}
	for _, f := range health.Differences(s) {
		if f.Level != health.OK {
			lines = append(lines, "warning: "+output.Printable(f.Text+"; "+f.Remedy))
		}
	}
	return lines
}

func contactText(m clusterstatus.Member) string {
	if m.LastContactMS < 0 {
		return "never"
	}
	age := time.Duration(m.LastContactMS) * time.Millisecond
	if age >= time.Second {
		age = age.Round(100 * time.Millisecond)
	}
	return duration.Format(age)
}

func lagText(m clusterstatus.Member) string {
	if m.Lag == 0 {
		return "0"
	}
	return fmt.Sprintf("%d (%s)", m.Lag, duration.Format(time.Duration(m.LagMS)*time.Millisecond))
}

func diskText(m clusterstatus.Member) string {
	if m.DiskSizeBytes == 0 {
		return "unknown"
	}
	return fmt.Sprintf("%.1f GiB (%s)", float64(m.DiskFreeBytes)/(1<<30), diskPercent(m))
}

func diskPercent(m clusterstatus.Member) string {
	if m.DiskSizeBytes == 0 {
		return "unknown"
	}
	return fmt.Sprintf("%d%%", 100*m.DiskFreeBytes/m.DiskSizeBytes)
}

func healthText(m clusterstatus.Member) string {
	switch {
	case m.Healthy && m.HealthySince != "":
		return "since " + m.HealthySince[:min(19, len(m.HealthySince))] + "Z"
	case m.Healthy:
		return "yes"
	case m.Detail != "":
		return "no: " + m.Detail
	default:
		return "no"
	}
}

// voice says whether a member has a vote, or why it has none.
func voice(m clusterstatus.Member) string {
	switch {
	case m.Voter:
		return "yes"
	case m.Demoted:
		return "demoted"
	case m.Role == cluster.RoleReader:
		return "reader"
	}
	return "no"
}

// leaderName returns the id of the leader, or "none".
func leaderName(s clusterstatus.Status) string { return output.Printable(cmp.Or(s.Leader, "none")) }
