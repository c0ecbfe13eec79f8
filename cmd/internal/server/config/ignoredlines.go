package config

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/holdfastdb/holdfast/cmd/internal/settings"
)

var (
	// validLine matches an empty line, a comment, or an assignment.
	validLine = regexp.MustCompile(`^($|[#;]|\w[\w.-]*\s*=)`)
	// settingName finds the name in a line that is written as a variable, as a flag, in YAML, or for a systemd unit.
	settingName = regexp.MustCompile(`(?i)^(?:export\s+|Environment\s*=\s*["']?)?-*(?:holdfast[-_.])?([\w.-]+)\s*(?:[=:\s]|$)`)
	// unitLine matches a line of a systemd unit that sets one of our variables.
	unitLine = regexp.MustCompile(`^Environment\s*=.*` + settings.EnvPrefix)
)

// IgnoredLines returns a warning for each line of the settings file that sets nothing, unless the file is for another node. It
// doesn't matter whether this program or systemd loads the file. The warnings omit the text, which may be a secret.
func IgnoredLines(environ []string, nodeID string) (notes []settings.Note) {
	file, _ := OwnFiles(environ)
	text, _ := os.ReadFile(file) // it may be missing, or another user's
	if own, _ := Parse(nil, Variables(string(text))); nodeID != "" && own.NodeID != nodeID {
		return nil
	}
	flags := settings.Of(pflag.NewFlagSet("server", pflag.ContinueOnError))
	new(Config).Flags(flags)
	_, loadsFile := WithOwnSettings(nil, environ) // if systemd loads it, an empty value does replace an earlier one

	lines := strings.Split(strings.ReplaceAll(string(text), "\uFEFF", ""), "\n")
	for i, line := range lines {
		if i > 0 && strings.HasSuffix(lines[i-1], `\`) {
			continue // systemd joins such lines
		}
		line = strings.TrimSpace(line)
		variable := intendedVariable(line, flags.Names())
		malformed := !validLine.MatchString(line) || unitLine.MatchString(line)
		applies := lastValue(lines, variable)
		note := settings.Note{Text: fmt.Sprintf("line %d of %s is ignored", i+1, file)}
		switch {
		case variable != "" && (malformed || !strings.HasPrefix(line, settings.EnvPrefix)):
			note.Remedy = "write it as " + variable + "=VALUE"
		case malformed:
			note.Remedy = "write it as NAME=VALUE"
		case loadsFile && applies >= 0 && applies < i && !hasValue(line):
			note.Text += fmt.Sprintf(": its value is empty, so line %d still applies, except under systemd", applies+1)
			note.Remedy = "to unset " + variable + ", delete all of its lines"
		default:
			continue
		}
		notes = append(notes, note)
	}
	return notes
}

// intendedVariable returns the variable for the setting that a line names in any spelling, or "" if it names none.
func intendedVariable(line string, names []string) string {
	match := settingName.FindStringSubmatch(line)
	if match == nil {
		return ""
	}
	letters := strings.NewReplacer("-", "", "_", "", ".", "").Replace
	for _, name := range names {
		if strings.EqualFold(letters(name), letters(match[1])) {
			return settings.Variable(name)
		}
	}
	return ""
}

// lastValue returns the index of the last line that gives a variable a value, or -1.
func lastValue(lines []string, variable string) int {
	for i, line := range slices.Backward(lines) {
		name, _, _ := strings.Cut(line, "=")
		if variable != "" && strings.TrimSpace(name) == variable && hasValue(line) {
			return i
		}
	}
	return -1
}

func hasValue(line string) bool {
	_, value, _ := strings.Cut(line, "=")
	return strings.Trim(value, " \t\r\"'") != ""
}
