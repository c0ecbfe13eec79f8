package config

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/internal/settings"
)

// Where the package and the image keep a node's settings and its data.
const (
	SystemDir     = "/etc/holdfast"
	SystemDataDir = "/var/lib/holdfast"
)

// OwnFiles returns where `holdfast init` puts the settings and, by default, the data. That is in the user's home directory, unless
// only SystemDir exists.
func OwnFiles(environ []string) (settingsFile, dataDir string) {
	home := ""
	for _, pair := range environ {
		if value, ok := strings.CutPrefix(pair, "HOME="); ok {
			home = value
		}
	}
	dir, dataDir := filepath.Join(home, ".config", "holdfast"), filepath.Join(home, ".local", "share", "holdfast")
	if !filepath.IsAbs(home) || !exists(dir) && exists(SystemDir) {
		dir, dataDir = SystemDir, SystemDataDir
	}
	return filepath.Join(dir, "holdfast.env"), dataDir
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// EnvFile is the settings file, holdfast.env. All commands interpret it through this type.
type EnvFile struct{ Path, Text string }

// ReadEnvFile reads the settings file. It fails for an encoding that a shell couldn't read either, but still returns the text.
func ReadEnvFile(environ []string) (EnvFile, error) {
	path, _ := OwnFiles(environ)
	text, err := os.ReadFile(path)
	switch {
	case bytes.ContainsRune(text, 0):
		err = fmt.Errorf("%s: %w", path, errors.New("it has NUL bytes, as UTF-16 does: save it as UTF-8"))
	case bytes.ContainsRune(text, '\r') && !bytes.ContainsRune(text, '\n'):
		err = fmt.Errorf("%s: %w", path, errors.New("its lines end with CR: save it with LF"))
	}
	return EnvFile{path, string(text)}, err
}

// envLine is a line that is neither empty nor a comment.
type envLine struct {
	settings.Assignment
	text   string
	number int
	joined bool // systemd appends it to the previous line, which ends with a backslash
}

func (f EnvFile) lines() (lines []envLine) {
	all := strings.Split(f.Text, "\n")
	for i, text := range all {
		if text = strings.TrimSpace(text); text != "" && text[0] != '#' && text[0] != ';' {
			lines = append(lines, envLine{settings.ParseAssignment(text), text, i + 1, i > 0 && strings.HasSuffix(all[i-1], `\`)})
		}
	}
	return lines
}

// Variables returns the file as an environment.
func (f EnvFile) Variables() (environ []string) {
	for _, line := range f.lines() {
		environ = append(environ, line.text)
	}
	return environ
}

// LastLine returns the last line for a setting, or "".
func (f EnvFile) LastLine(setting string) string {
	for _, line := range slices.Backward(f.lines()) {
		if line.Name == settings.Variable(setting) && strings.Contains(line.text, "=") {
			return line.text
		}
	}
	return ""
}

// WithOwnSettings adds the settings that `holdfast init` wrote to an environment, whose own variables take precedence. It reports
// whether it did. It adds nothing if the arguments or the environment name a node or a YAML file.
func WithOwnSettings(args, environ []string) ([]string, bool) {
	if c, _ := Parse(args, environ); c.NodeID != "" || c.Config != "" {
		return environ, false
	}
	own, err := ReadOwnSettings(environ)
	return append(own, environ...), err == nil
}

// ReadOwnSettings returns the variables in the settings file, or the reason why a node can't start from that file alone.
func ReadOwnSettings(environ []string) ([]string, error) {
	file, err := ReadEnvFile(environ)
	if file.LastLine("data-dir") != "" { // otherwise, the file is complete only together with the systemd unit
		return file.Variables(), nil
	}
	cause := cmp.Or(errors.Unwrap(err), fmt.Errorf("no line starts with %s=", settings.Variable("data-dir")))
	return nil, fmt.Errorf("found no usable NAME=VALUE settings in %s: %w", file.Path, cause)
}
