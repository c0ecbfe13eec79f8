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

	"github.com/holdfastdb/holdfast/cmd/internal/settings"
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

// Variables returns the NAME=VALUE lines of a settings file.
func Variables(text string) (environ []string) {
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' && line[0] != ';' {
			environ = append(environ, line)
		}
	}
	return environ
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
	file, _ := OwnFiles(environ)
	text, err := os.ReadFile(file)
	own, dataDir := Variables(string(text)), settings.Variable("data-dir")+"="
	// A file without a data directory is complete only together with the systemd unit.
	if slices.ContainsFunc(own, func(pair string) bool { return strings.HasPrefix(pair, dataDir) }) {
		return own, nil
	}
	cause := cmp.Or(errors.Unwrap(err), CheckEncoding(text), fmt.Errorf("no line starts with %s", dataDir))
	return nil, fmt.Errorf("found no usable NAME=VALUE settings in %s: %w", file, cause)
}

// CheckEncoding returns an error for a settings file that a shell couldn't read either.
func CheckEncoding(text []byte) error {
	switch {
	case bytes.ContainsRune(text, 0):
		return errors.New("it has NUL bytes, as UTF-16 does: save it as UTF-8")
	case bytes.ContainsRune(text, '\r') && !bytes.ContainsRune(text, '\n'):
		return errors.New("its lines end with CR: save it with LF")
	}
	return nil
}
