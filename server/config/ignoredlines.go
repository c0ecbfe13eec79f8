package config

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/holdfastdb/holdfast/internal/settings"
)

var (
	// validLine matches an empty line, a comment, or an assignment.
	validLine = regexp.MustCompile(`^($|[#;]|\w[\w.-]*\s*=)`)
	// settingName finds the name in a line that is written as a variable, as a flag, in YAML, or for a systemd unit.
	settingName = regexp.MustCompile(`(?i)^(?:export\s+|Environment\s*=\s*["']?)?-*(?:holdfast[-_.])?([\w.-]+)\s*(?:[=:\s]|$)`)
	// unitLine matches a line of a systemd unit that sets one of our variables.
	unitLine = regexp.MustCompile(`^Environment\s*=.*` + settings.EnvPrefix)
)

// IgnoredLines returns the warnings about the settings file, if a node's environment comes from that file. It doesn't matter
// whether WithOwnSettings, a shell, or systemd has loaded it.
func IgnoredLines(environ []string, nodeID string) []settings.Note {
	file, _ := ReadEnvFile(environ) // it may be missing, or another user's
	if own, _ := Parse(nil, file.Variables()); nodeID != "" && own.NodeID != nodeID {
		return nil
	}
	if !slices.ContainsFunc(file.lines(), func(l envLine) bool { return l.Ours && l.isIn(environ) }) {
		return nil
	}
	return file.Warnings(environ)
}

func (l envLine) isIn(environ []string) bool {
	return slices.ContainsFunc(environ, func(pair string) bool { return settings.ParseAssignment(pair).Name == l.Name })
}

// Warnings names each line that sets nothing, given the environment into which the file was loaded. The warnings omit the
// text, which may be a secret.
func (f EnvFile) Warnings(environ []string) (notes []settings.Note) {
	flags := settings.Of(pflag.NewFlagSet("server", pflag.ContinueOnError))
	new(Config).Flags(flags)
	applies := make(map[string]envLine) // by setting
	for _, line := range f.lines() {
		if line.Ours && !line.Empty {
			applies[line.Setting] = line
		}
	}
	for _, line := range f.lines() {
		text := strings.TrimSpace(strings.ReplaceAll(line.text, "\uFEFF", ""))
		variable, winner := intendedVariable(text, flags.Names()), applies[line.Setting]
		note := settings.Note{
			Text:   fmt.Sprintf("line %d of %s is ignored", line.number, f.Path),
			Remedy: "write it as " + cmp.Or(variable, "NAME") + "=VALUE",
		}
		switch {
		case line.Ours && strings.HasSuffix(text, `\`) && slices.Contains(environ, line.text): // joining could swallow a setting
			note.Text = fmt.Sprintf("line %d of %s ends with a backslash, but only systemd or a shell continues it on the next line", line.number, f.Path)
			note.Remedy = "write the whole value on one line"
		case line.joined:
			continue
		case !validLine.MatchString(text), unitLine.MatchString(text), variable != "" && !line.Ours:
		case line.Ours && strings.ContainsAny(line.Name, "-."):
			note.Text += " under systemd, which allows no dash or dot in a name"
		case line.Ours && text != line.text && !line.isIn(environ):
			note.Remedy = "save the file as UTF-8 without a byte-order mark"
		case variable != "" && line.Empty && winner.number < line.number && slices.Contains(environ, winner.text):
			note.Text += fmt.Sprintf(": its value is empty, so line %d still applies, except under systemd", winner.number)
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
