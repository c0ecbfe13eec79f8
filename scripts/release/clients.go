package main

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"golang.org/x/mod/module"
)

// packClients builds the packages for JavaScript and Python, including the npm packages with the binaries.
func (s *source) packClients(ctx context.Context, dir string, builds []build) error {
	args := []string{dir, s.version, "--licenses", s.path("made/licenses.txt")}
	for _, b := range builds {
		args = append(args, b.os+"/"+b.arch+"="+b.path)
	}
	cmd := exec.CommandContext(ctx, s.path("scripts/pack-clients"), args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = s.root, os.Stderr, os.Stderr
	return cmd.Run()
}

// writeNotes copies the section of this version from the change log. If there is none, it copies the section "Unreleased".
func (s *source) writeNotes(dir string) error {
	text, err := os.ReadFile(filepath.Join(s.root, "CHANGELOG.md"))
	if err != nil {
		return err
	}
	notes := section(string(text), s.version)
	if notes == "" {
		notes = section(string(text), "Unreleased")
	}
	if notes == "" && module.IsPseudoVersion("v"+s.version) { // a release leaves no section "Unreleased"
		notes = "The changelog lists no changes since the last release.\n"
	}
	if notes == "" {
		return errors.New("the change log has neither a section of this version nor one called Unreleased")
	}
	notes = s.linkToGitHub("CHANGELOG.md", notes, nil)
	return os.WriteFile(filepath.Join(dir, "release-notes.md"), []byte("# Holdfast "+s.version+"\n\n"+notes), 0o644)
}

// section returns the text below the heading of a version, such as "## 1.2.0" or "## [1.2.0] - 2026-12-01".
func section(text, name string) string {
	for part := range strings.SplitSeq("\n"+text, "\n## ") {
		heading, body, _ := strings.Cut(part, "\n")
		title, _, _ := strings.Cut(strings.TrimPrefix(heading, "["), " ")
		if strings.TrimSuffix(title, "]") == name {
			return strings.TrimSpace(body) + "\n"
		}
	}
	return ""
}
