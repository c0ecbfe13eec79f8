package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cli/checks"
	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/server/health"
)

func (p *program) doctorVerb() *cobra.Command {
	d := &checks.Doctor{Environ: p.environ}
	return p.command(verb{
		use: "doctor", short: "check this machine or a running cluster for common problems, and say how to fix them",
		long: "With a server's flags (or --config, or HOLDFAST_ variables), it checks this machine. With --addr, it checks a running cluster.\n" +
			"On the machine or in the container of a running node, it needs no flags, and checks both.\n" +
			"With --url, it checks the proxy in front of a page that forward authentication protects or exempts.\n" +
			"It prints one line per check (ok, warn, or FAIL) and what to do. It changes nothing, and can run alongside the server.\n" +
			"To measure the disk, it writes a small file to the data directory and deletes it. It prints no secrets, and exits with\n" +
			"code 1 if a check fails.",
		flags: d.Flags, review: d.Review, check: d.Check, interruptible: true,
		run: func(ctx context.Context, _ []string) error {
			var findings []health.Finding
			for _, note := range d.Notes {
				findings = append(findings, health.Warning("settings", note.Remedy, "%s", note.Text))
			}
			if d.Local() {
				findings = append(findings, d.ExamineHost(ctx)...)
			}
			if len(d.Addrs) > 0 {
				findings = append(findings, d.ExamineCluster(ctx)...)
			} else {
				findings = append(findings, d.ExamineOwnCluster(ctx)...)
			}
			if d.URL != "" {
				findings = append(findings, d.ExamineSite(ctx)...)
			}
			if ctx.Err() != nil {
				return errors.New("interrupted")
			}
			slices.SortStableFunc(findings, func(a, b health.Finding) int { return cmp.Compare(rank(a), rank(b)) })
			return p.printFindings(d.Output, findings)
		},
	})
}

// rank sorts the finding of a lost majority before all others.
func rank(f health.Finding) int {
	if f.Subject == health.MajorityLost {
		return 0
	}
	return 1
}

// printFindings prints one line for each finding, and how many of them need attention.
func (p *program) printFindings(format string, findings []health.Finding) error {
	counts, words := make(map[clusterstatus.Level]int), [...]string{health.OK: "ok", health.Warn: "warn", health.Bad: "FAIL"}
	for _, f := range findings {
		counts[f.Level]++
	}
	var err error
	if format == output.JSON {
		err = output.WriteJSON(p.stdout, findingsObject(findings))
	} else {
		for _, f := range findings {
			line := fmt.Sprintf("%-4s  %-12s  %s", words[f.Level], f.Subject, output.OneLine([]error{errors.New(f.Text)}))
			if f.Remedy != "" && f.Steps == nil {
				line += "; to do: " + f.Remedy
			}
			fmt.Fprintln(p.stdout, output.Printable(line))
			for _, step := range f.Steps {
				fmt.Fprintln(p.stdout, "      "+output.Printable(step))
			}
		}
		_, err = fmt.Fprintf(p.stdout, "\n%d ok, %d warn, %d FAIL\n", counts[health.OK], counts[health.Warn], counts[health.Bad])
	}
	if err == nil && counts[health.Bad] > 0 {
		return output.ErrReported
	}
	return err
}

type findingView struct {
	Level  string `json:"level"` // ok, warn or fail
	What   string `json:"what"`
	Detail string `json:"detail"`
	Remedy string `json:"remedy,omitempty"`
}

func findingsObject(findings []health.Finding) any {
	views := make([]findingView, len(findings))
	for i, f := range findings {
		views[i] = findingView{f.Level.String(), f.Subject, f.Text, f.Remedy}
	}
	return struct {
		OK       bool          `json:"ok"`
		Findings []findingView `json:"findings"`
	}{health.Worst(findings) != health.Bad, views}
}
