package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

var (
	codeBlock = regexp.MustCompile("(?s)```\\w*\n(.*?)```")
	// commandLine matches a line of a code block that runs holdfast. Its capturing group is the arguments.
	commandLine = regexp.MustCompile(`(?m)^(?:sudo (?:-u holdfast )?)?holdfast (.*)$`)
	// greppedLog matches a command that searches the log, and logMessage the patterns in it.
	greppedLog = regexp.MustCompile(`journalctl .*\| grep (.*)`)
	logMessage = regexp.MustCompile(`'([^']*)'`)
	// ofOthers matches commands, settings, and messages of other programs, and the examples in a page.
	ofOthers = regexp.MustCompile(`^(sudo (systemctl|journalctl) |kubectl |iostat |smartctl |df |(dmesg|fsck|LimitNOFILE|subPath|HOLDFAST_ADDR|--previous|fatal error|leader none)$|\{)`)
)

func TestRunbooks_NameExistingCommandsAndMetrics(t *testing.T) {
	checkPage(t, "docs/runbooks/README.md", string(must.Get(os.ReadFile(runbooks+"README.md"))(t)))
}

// checkPage checks that the commands, flags, series, and messages in a page exist.
func checkPage(t *testing.T, where, page string) {
	t.Helper()
	root := (&program{}).root()
	for _, block := range codeBlock.FindAllStringSubmatch(page, -1) {
		for _, line := range commandLine.FindAllStringSubmatch(block[1], -1) {
			checkCommand(t, root, where, line[1])
		}
		for _, search := range greppedLog.FindAllStringSubmatch(block[1], -1) {
			for _, message := range logMessage.FindAllStringSubmatch(search[1], -1) {
				checkMessage(t, where, message[1])
			}
		}
	}
	for _, quoted := range inBackquotes.FindAllStringSubmatch(codeBlock.ReplaceAllString(page, ""), -1) {
		text := quoted[1]
		command := commandLine.FindStringSubmatch(text)
		switch {
		case ofOthers.MatchString(text):
		case command != nil:
			checkCommand(t, root, where, command[1])
		case strings.HasPrefix(text, "holdfast_"):
			checkSeries(t, where, text)
		case strings.HasPrefix(text, "--"):
			if name := strings.Fields(text)[0][2:]; !definesFlag(root, name) {
				t.Errorf("%s: no command has the flag --%s", where, name)
			}
		default:
			checkMessage(t, where, text)
		}
	}
}

// definesFlag reports whether a command or one of its subcommands has a flag.
func definesFlag(cmd *cobra.Command, name string) bool {
	return cmd.Flags().Lookup(name) != nil || slices.ContainsFunc(cmd.Commands(), func(sub *cobra.Command) bool { return definesFlag(sub, name) })
}

// checkCommand checks that the command and the flags in a command line exist.
func checkCommand(t *testing.T, root *cobra.Command, where, args string) {
	t.Helper()
	words, _, _ := strings.Cut(args, " | ")
	words, _, _ = strings.Cut(words, " #")
	words, _, _ = strings.Cut(words, " < ")
	cmd, rest, err := root.Find(strings.Fields(words))
	if err != nil || cmd == root || !cmd.DisableFlagParsing { // not a command that can be run
		t.Errorf("%s: there is no command holdfast %s", where, args)
		return
	}
	if i := slices.Index(rest, "--config"); i >= 0 && cmd.Flags().Lookup("config") != nil {
		rest = slices.Delete(rest, i, i+2) // the file after --config does not exist here
	}
	if faults := settings.Of(cmd.Flags()).Parse(rest, nil, nil).Faults(nil); faults != nil {
		t.Errorf("%s: holdfast %s: %v", where, args, faults)
	}
}
