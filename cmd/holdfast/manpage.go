package main

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

func (p *program) manVerb() *cobra.Command {
	var cmd *cobra.Command
	cmd = p.command(verb{
		use: "man", short: "print the manual page",
		long: "Prints one manual page for all commands. To read or install it:\n\n" +
			"  holdfast man | man -l -\n" +
			"  holdfast man > /usr/local/share/man/man1/holdfast.1",
		run: func(context.Context, []string) error {
			_, err := p.stdout.Write(manPage(cmd.Root()))
			return err
		},
	})
	return cmd
}

// manPage returns the manual page, in roff. It is generated from the declarations of the commands.
func manPage(root *cobra.Command) []byte {
	var page bytes.Buffer
	fmt.Fprintf(&page, ".TH HOLDFAST 1 \"\" \"holdfast %s\"\n", roff(versionText()))
	fmt.Fprintf(&page, ".SH NAME\nholdfast \\- %s\n", roff(root.Short))
	fmt.Fprint(&page, ".SH SYNOPSIS\n\\fBholdfast\\fR \\fIVERB\\fR [\\fIFLAGS\\fR]\n.SH VERBS\n")
	manVerbs(&page, root)
	for _, section := range []struct{ title, text string }{
		{"ENVIRONMENT", "Unless its help says otherwise, every flag can also be set by an environment variable: --node-id by HOLDFAST_NODE_ID. A flag takes precedence over its variable, and a variable " +
			"over the file of --config. Durations need a unit, as in 90s, 30m or 1h30m; sizes may have one, as in 64MiB."},
		{"EXIT STATUS", "0 for success, 1 for failure, 2 for a usage error. 1 also means that nothing was found for an ID, but a similar one exists, " +
			"which the message names. holdfast check has the exit codes of monitoring plugins: " +
			"0 OK, 1 WARNING, 2 CRITICAL, 3 UNKNOWN."},
	} {
		fmt.Fprintf(&page, ".SH %s\n%s\n", section.title, roff(section.text))
	}
	return page.Bytes()
}

// manVerbs writes a section for every command below the given one.
func manVerbs(page *bytes.Buffer, group *cobra.Command) {
	for _, cmd := range group.Commands() {
		if cmd.DisableFlagParsing && !cmd.Hidden { // a command that can be run, not a group of commands
			fmt.Fprintf(page, ".SS %s\n%s.\n", roff(group.CommandPath()+" "+cmd.Use), roff(strings.ToUpper(cmd.Short[:1])+cmd.Short[1:]))
			for paragraph := range strings.SplitSeq(cmd.Long, "\n\n") {
				if strings.HasPrefix(paragraph, "  ") { // examples
					fmt.Fprintf(page, ".PP\n.nf\n%s\n.fi\n", roff(paragraph))
				} else if paragraph != "" {
					fmt.Fprintf(page, ".PP\n%s\n", roff(paragraph))
				}
			}
			fmt.Fprintf(page, ".PP\nExample:\n.PP\n.nf\n%s\n.fi\n", roff(cmd.Example))
			cmd.Flags().VisitAll(func(flag *pflag.Flag) { manFlag(page, flag) })
		}
		manVerbs(page, cmd)
	}
}

func manFlag(page *bytes.Buffer, flag *pflag.Flag) {
	name := `\fB` + roff("--"+flag.Name) + `\fR`
	if flag.Shorthand != "" {
		name = `\fB` + roff("-"+flag.Shorthand) + `\fR, ` + name
	}
	kind, usage := pflag.UnquoteUsage(flag)
	if kind != "" {
		name += ` \fI` + roff(kind) + `\fR`
	}
	if !slices.Contains([]string{"", "0", "false"}, flag.DefValue) {
		usage += fmt.Sprintf(" (default %s)", strings.Trim(flag.DefValue, "[]"))
	}
	fmt.Fprintf(page, ".TP\n%s\n%s\n", name, roff(usage))
}

// roffChars maps ASCII characters to their escapes. Without an escape, roff would print a similar character: for example,
// a curly quotation mark for a straight one.
var roffChars = map[rune]string{'\\': `\e`, '-': `\-`, '\'': `\(aq`, '`': `\(ga`, '^': `\(ha`, '~': `\(ti`}

// roff escapes text so that it is printed unchanged, and readers can copy commands from it.
func roff(text string) string {
	var b strings.Builder
	for i, r := range text {
		name, special := roffChars[r]
		switch {
		case special:
			b.WriteString(name)
		case r == '.' && (i == 0 || text[i-1] == '\n'): // at the start of a line, "." begins a roff request
			b.WriteString(`\&.`)
		case r > '~':
			fmt.Fprintf(&b, `\[u%04X]`, r)
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}
