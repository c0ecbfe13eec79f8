package settings

import (
	"cmp"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"strings"
)

var (
	// variable matches a variable or placeholder that a shell, systemd, Windows or a template engine should have
	// replaced.
	variable = regexp.MustCompile(`\$[A-Za-z_{(]|%[A-Za-z]|{{`)
	// plain matches paths that cannot be meant otherwise.
	plain = regexp.MustCompile(`^[A-Za-z0-9_./-]+$`)
	// stray matches characters that are most likely in a path by mistake: quotes, escapes, and separators such as a
	// comma.
	stray = regexp.MustCompile("[\"“”„`\\\\<>|*?;\\x00-\\x1f\\x{FEFF}]|(^|/)['‘]|['’](/|$)|,$|^=|^[a-z]+:/")
)

// locate returns the path that the text of a setting stands for, and a warning if that may be wrong. It replaces a leading ~ with the
// home directory.
func locate(typed, home string) (path, warning string) {
	path, err := expandHome(typed, home)
	switch {
	case plain.MatchString(path):
		return path, "" // without a look at the path, which may be on a network drive that hangs
	case occupied(path):
		return path, unexpanded(path)
	}
	return path, cmp.Or(misspelt(path), text(err))
}

// expandHome replaces a leading ~ or ~name with the home directory, as a shell does.
func expandHome(path, home string) (string, error) {
	name, rest, _ := strings.Cut(path, string(filepath.Separator))
	name, tilde := strings.CutPrefix(name, "~")
	switch {
	case !tilde:
		return path, nil
	case name != "":
		owner, err := user.Lookup(name)
		if err != nil {
			return path, fmt.Errorf("%q: there is no user %q", path, name)
		}
		home = owner.HomeDir
	case home == "":
		self, err := user.Current()
		if err != nil || self.HomeDir == "" {
			return path, fmt.Errorf("%q: the home directory is unknown, because HOME is not set: set the full path", path)
		}
		home = self.HomeDir
	}
	return filepath.Join(home, rest), nil
}

func text(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// misspelt returns a warning if path is probably not what the operator meant, for example because it contains a variable or a
// quote. It only looks at the part of the path that does not exist yet.
func misspelt(path string) string {
	missing := path
	for dir := path; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(dir); err == nil {
			missing = strings.TrimPrefix(path, dir)
			break
		}
	}
	missing = filepath.ToSlash(missing)
	switch {
	case variable.MatchString(missing):
		return unexpanded(path)
	case comment.MatchString(missing):
		return fmt.Sprintf("%q is used as it is: the text after # is a part of the path", path)
	case stray.MatchString(missing):
		return fmt.Sprintf("%#q is used as it is, with %#q in the name of a new file", path, stray.FindString(missing))
	}
	return ""
}

// unexpanded returns a warning if path contains a variable. In a container, its data may be lost with the container.
func unexpanded(path string) string {
	if !variable.MatchString(path) {
		return ""
	}
	return fmt.Sprintf("%q is used as it is, which means %s: variables are not expanded here", path, absolute(path))
}

// occupied reports whether path is a file, or a directory that is not empty.
func occupied(path string) bool {
	stat, err := os.Stat(path)
	if err != nil || !stat.IsDir() {
		return err == nil
	}
	entries, err := os.ReadDir(path)
	return err != nil || len(entries) > 0
}

func absolute(path string) string {
	if whole, err := filepath.Abs(path); err == nil {
		return whole
	}
	return path
}
