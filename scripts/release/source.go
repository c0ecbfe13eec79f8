package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"golang.org/x/mod/module"
)

// source is the commit from which a release is built.
type source struct {
	root    string // the checkout
	made    string // a temporary directory for generated files, such as the binaries
	version string // without the v: 1.2.3, or 1.2.4-0.20261221025645-2638bb66e569
	commit  string
	time    time.Time // time of the commit; also the modification time of all files in the release
	manual  []string  // paths of the documents and of the files in deploy; an installation has them under the same paths

	uncommitted bool // the release is for tests, and may contain uncommitted changes
}

// versionForm is the form of versions that all kinds of packages can express.
var versionForm = regexp.MustCompile(`^v\d+\.\d+\.\d+(-rc\.\d+)?$`)

// openSource returns the last commit as the source of a release. If no version is given, it takes the version from the
// change log. It returns an error if the checkout has uncommitted changes, because the release would contain them. For
// tests, the argument "uncommitted" allows them.
func openSource(ctx context.Context, version string, uncommitted bool) (*source, error) {
	root, err := output(ctx, ".", "git", "rev-parse", "--show-toplevel")
	if err != nil {
		return nil, fmt.Errorf("a release is built from a commit, so get the source with git clone: %w", err)
	}
	changes, err := output(ctx, root, "git", "status", "--porcelain")
	if err != nil {
		return nil, err
	}
	if changes != "" && !uncommitted {
		return nil, fmt.Errorf("commit or stash these changes first:\n%s", changes)
	}
	last, err := output(ctx, root, "git", "show", "--no-patch", "--format=%H %ct", "HEAD")
	if err != nil {
		return nil, err
	}
	commit, seconds, _ := strings.Cut(last, " ")
	unix, err := strconv.ParseInt(seconds, 10, 64)
	if err != nil {
		return nil, err
	}
	s := &source{root: root, commit: commit, time: time.Unix(unix, 0).UTC(), uncommitted: uncommitted}
	if version == "" {
		if version, err = s.versionOfChangeLog(ctx); err != nil {
			return nil, err
		}
	}
	version = "v" + strings.TrimPrefix(version, "v")
	if !versionForm.MatchString(version) && !module.IsPseudoVersion(version) {
		return nil, fmt.Errorf("version %q: want a version such as v1.2.3 or v1.2.3-rc.1", version)
	}
	s.version = version[1:]
	if s.manual, err = manual(ctx, root); err != nil {
		return nil, err
	}
	s.made, err = os.MkdirTemp("", "holdfast-release-")
	return s, err
}

// versionOfChangeLog returns the version that the commit releases, or else a pseudo-version after the newest release.
func (s *source) versionOfChangeLog(ctx context.Context) (string, error) {
	version, err := output(ctx, s.root, s.path("scripts/version"))
	return "v" + version, err
}

// checkTag returns an error unless the tag names this commit, and the change log says that this commit releases that version.
func (s *source) checkTag(ctx context.Context, tag string) error {
	released, err := s.versionOfChangeLog(ctx)
	switch {
	case err != nil:
		return err
	case module.IsPseudoVersion(released):
		return fmt.Errorf(`tag %s: this commit is no release: tag the commit that renames the heading "Unreleased" in CHANGELOG.md`, tag)
	case tag != released || tag != "v"+s.version:
		return fmt.Errorf("tag %s: CHANGELOG.md releases %s, and the build has version v%s", tag, released, s.version)
	}
	if tagged, _ := output(ctx, s.root, "git", "rev-parse", "--verify", "refs/tags/"+tag+"^{commit}"); tagged != s.commit {
		return fmt.Errorf("tag %s: must exist and name the commit that is checked out, %s", tag, s.commit)
	}
	return nil
}

// path returns the path of a file in the checkout, or of a generated file if its name begins with "made/".
func (s *source) path(name string) string {
	if made, ok := strings.CutPrefix(name, "made/"); ok {
		return filepath.Join(s.made, made)
	}
	return filepath.Join(s.root, name)
}

func (s *source) close() error { return os.RemoveAll(s.made) }

// output runs a program and returns what it prints, without the last line feed.
func output(ctx context.Context, dir, name string, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w\n%s", name, strings.Join(args, " "), err, &stderr)
	}
	return strings.TrimSuffix(string(out), "\n"), nil
}
