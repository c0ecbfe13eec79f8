package main

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/internal/settings"
)

// said runs a holdfast command that must succeed, and returns what it prints.
func said(t *testing.T, args ...string) string {
	t.Helper()
	code, out, errs := holdfast(t, nil, args...)
	if code != exitDone {
		t.Fatalf("%v: exit code %d: %s", args, code, errs)
	}
	return out
}

// eachVerb calls a function for every command that can be run.
func eachVerb(do func(words []string, cmd *cobra.Command)) {
	var visit func(*cobra.Command)
	visit = func(group *cobra.Command) {
		for _, cmd := range group.Commands() {
			if cmd.DisableFlagParsing {
				do(strings.Fields(cmd.CommandPath())[1:], cmd)
			}
			visit(cmd)
		}
	}
	visit((&program{}).root())
}

func TestCompletion_OffersEveryFlag(t *testing.T) {
	verbs := 0
	eachVerb(func(words []string, cmd *cobra.Command) {
		verbs++
		var offered []string
		for line := range strings.Lines(said(t, slices.Concat([]string{cobra.ShellCompNoDescRequestCmd}, words, []string{"--"})...)) {
			if name, isFlag := strings.CutPrefix(strings.TrimSpace(line), "--"); isFlag {
				offered = append(offered, name)
			}
		}
		slices.Sort(offered)
		if diff := cmp.Diff(settings.Of(cmd.Flags()).Names(), offered); diff != "" {
			t.Errorf("%v: %s", words, diff)
		}
	})
	if verbs < 30 {
		t.Errorf("only %d verbs", verbs)
	}
}

func TestCompletion_OffersValuesAndFiles(t *testing.T) {
	const files, noFiles = ":0\n", ":4\n"
	for line, want := range map[string]string{
		"cluster status -o ":         "table\njson\n" + noFiles,
		"cluster status --output ":   "table\njson\n" + noFiles,
		"cluster status --key ":      noFiles,
		"cluster status --wide ":     noFiles,
		"cluster drain ":             noFiles,
		"server --data-dir ":         files,
		"snapshot restore ":          files,
		"snapshot restore --yes ":    files,
		"snapshot restore --addr ":   noFiles,
		"completion ":                "bash\nzsh\nfish\n" + noFiles,
		"snapshot ":                  "download\ninspect\nlist\nrestore\nsave\n" + noFiles,
		"snapshot restore --jwt-x= ": files,
	} {
		if got := said(t, append([]string{cobra.ShellCompNoDescRequestCmd}, strings.Split(line, " ")...)...); got != want {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
}

func TestCompletion_ScriptsParseInTheirShells(t *testing.T) {
	for shell, check := range map[string]string{"bash": "-n", "zsh": "-n", "fish": "--no-execute"} {
		script := said(t, "completion", shell)
		if !strings.Contains(script, cobra.ShellCompRequestCmd) {
			t.Errorf("%s: no completion of holdfast: %.200s", shell, script)
		}
		program, err := exec.LookPath(shell)
		if err != nil {
			t.Logf("%s is not installed: its script is not parsed", shell)
			continue
		}
		parse := exec.Command(program, check)
		parse.Stdin = strings.NewReader(script)
		if out, err := parse.CombinedOutput(); err != nil {
			t.Errorf("%s: %v: %s", shell, err, out)
		}
	}
}

func TestManPage_ListsEveryCommandAndFlag(t *testing.T) {
	page := said(t, "man")
	_, page, _ = strings.Cut(page, "\n.SH VERBS\n")
	sections := make(map[string]string)
	for section := range strings.SplitSeq(page, "\n.SS ") {
		title, text, _ := strings.Cut(strings.TrimPrefix(section, ".SS "), "\n")
		sections[strings.ReplaceAll(title, `\-`, "-")] = strings.ReplaceAll(text, `\-`, "-")
	}
	eachVerb(func(words []string, cmd *cobra.Command) {
		title := strings.ReplaceAll(strings.Join(append([]string{"holdfast"}, words[:len(words)-1]...), " ")+" "+cmd.Use, "…", `\[u2026]`)
		text, there := sections[title]
		if !there {
			t.Errorf("%q is missing", title)
		}
		for _, name := range settings.Of(cmd.Flags()).Names() {
			if !strings.Contains(text, `\fB--`+name+`\fR`) {
				t.Errorf("%s: --%s is missing", title, name)
			}
		}
	})
}

func TestManPage_EscapesSpecialCharacters(t *testing.T) {
	for text, want := range map[string]string{
		".TH":         `\&.TH`,
		"a\n'b.c":     "a\n" + `\(aqb.c`,
		"`~/a' ^":     `\(ga\(ti/a\(aq \(ha`,
		`C:\dir --a`:  `C:\edir \-\-a`,
		"ID… is “it”": `ID\[u2026] is \[u201C]it\[u201D]`,
	} {
		if got := roff(text); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}
