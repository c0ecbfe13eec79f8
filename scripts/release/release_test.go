package main

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/mod/module"
)

// fakeBuilds writes a few bytes in place of each binary, so that the packages can be tested without a long build.
func fakeBuilds(t *testing.T) (*source, []build) {
	t.Helper()
	s := &source{root: "../..", made: t.TempDir(), version: "1.2.3-rc.1", commit: "2638bb66e56900000000", time: time.Unix(1_700_000_000, 0)}
	builds := make([]build, 0, len(platforms))
	for _, b := range platforms {
		b.path = filepath.Join(s.made, b.os+"-"+b.arch, "holdfast")
		write(t, b.path, "binary for "+b.arch)
		builds = append(builds, b)
	}
	var err error
	if s.manual, err = manual(t.Context(), s.root); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"holdfast.1", "holdfast.bash", "_holdfast", "holdfast.fish", "licenses.txt"} {
		write(t, filepath.Join(s.made, name), name)
	}
	return s, builds
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

func pack(t *testing.T) map[string][]byte {
	t.Helper()
	s, builds := fakeBuilds(t)
	dir := t.TempDir()
	for _, step := range []func(string, []build) error{s.writeArchives, s.writeDebianPackages, s.writeImages, func(dir string, _ []build) error { return s.writeChart(dir, "") }} {
		if err := step(dir, builds); err != nil {
			t.Fatal(err)
		}
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	packed := make(map[string][]byte)
	for _, e := range entries {
		if packed[e.Name()], err = os.ReadFile(filepath.Join(dir, e.Name())); err != nil {
			t.Fatal(err)
		}
	}
	return packed
}

func TestRelease_IsReproducible(t *testing.T) {
	first := pack(t)
	time.Sleep(1100 * time.Millisecond) // if an archive contained the present time, in seconds, the second one would differ
	second := pack(t)
	if len(first) != len(platforms)+5 { // two Debian packages, two images and the chart
		t.Errorf("%d files", len(first))
	}
	for name, content := range first {
		if !bytes.Equal(content, second[name]) {
			t.Errorf("%s differs between two runs", name)
		}
	}
}

func TestChart_IncludesVersionAndAlerts(t *testing.T) {
	s, _ := fakeBuilds(t)
	dir := t.TempDir()
	if err := s.writeChart(dir, "registry.example.com/team/holdfast"); err != nil {
		t.Fatal(err)
	}
	text := run(t, exec.Command("tar", "-xzOf", filepath.Join(dir, "holdfast-chart-1.2.3-rc.1.tgz"), "holdfast/Chart.yaml", "holdfast/values.yaml", "holdfast/files/alerts.yaml"))
	for _, want := range []string{"\nversion: 1.2.3-rc.1\n", "\nappVersion: 1.2.3-rc.1\n", "- alert: HoldfastNoLeader\n", "image:\n  repository: registry.example.com/team/holdfast\n"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing", want)
		}
	}
}

func TestTarball_ReadmeCommandAndLinksWork(t *testing.T) {
	s, builds := fakeBuilds(t)
	dir := t.TempDir()
	if err := errors.Join(s.writeArchives(dir, builds[:1]), s.writeDebianPackages(dir, builds[:1])); err != nil {
		t.Fatal(err)
	}
	unpacked := t.TempDir()
	run(t, exec.Command("tar", "-xzf", filepath.Join(dir, "holdfast-1.2.3-rc.1-linux-amd64.tar.gz"), "-C", unpacked, "--strip-components=1"))
	for name, want := range map[string]string{
		filepath.Join(unpacked, "docs/install.md"): "run `./holdfast dev` ",
		s.path("made/manual/docs/install.md"):      "run `holdfast dev` ",
		filepath.Join(unpacked, "docs/django.md"):  "](https://github.com/holdfastdb/holdfast/blob/" + s.commit + "/client/django/README.md#cache-and-locks)",
	} {
		if text, err := os.ReadFile(name); err != nil || !strings.Contains(string(text), want) {
			t.Errorf("%s: %v, want %s", name, err, want)
		}
	}
	for _, name := range s.manual {
		text, err := os.ReadFile(filepath.Join(unpacked, name))
		if err != nil {
			t.Fatal(err)
		}
		for _, found := range link.FindAllStringSubmatch(string(text), -1) {
			to, _, _ := strings.Cut(found[2], "#")
			if strings.Contains(to, ":") || filepath.Ext(name) != ".md" {
				continue
			}
			if _, err := os.Stat(filepath.Join(unpacked, filepath.Dir(name), to)); err != nil {
				t.Errorf("%s links to %s: %v", name, to, err)
			}
		}
	}
}

// Machines without a network have only the manual that is installed with the program.
func TestManual_IncludesInstallationPages(t *testing.T) {
	files, err := manual(t.Context(), "../..")
	if err != nil {
		t.Fatal(err)
	}
	for _, page := range []string{"docs/install.md", "deploy/systemd/README.md"} {
		text, err := os.ReadFile("../../" + page)
		if err != nil {
			t.Fatal(err)
		}
		for _, link := range regexp.MustCompile(`\]\(([^):#]+)[)#]`).FindAllStringSubmatch(string(text), -1) {
			if target := path.Join(path.Dir(page), link[1]); !slices.Contains(files, target) {
				t.Errorf("%s links to %s, which is not installed", page, target)
			}
		}
	}
}

func TestChoosePlatforms_SelectsByName(t *testing.T) {
	own := runtime.GOOS + "/" + runtime.GOARCH
	if chosen, err := choosePlatforms(own + ", darwin/arm64"); err != nil || len(chosen) != 2 || chosen[1].os != "darwin" {
		t.Errorf("%v, %v", chosen, err)
	}
	for _, list := range []string{"windows/amd64", own + ",", "darwin/amd64"} {
		if chosen, err := choosePlatforms(list); err == nil && list != own {
			t.Errorf("%q: %v", list, chosen)
		}
	}
}

func TestSection_ExtractsNotesOfVersion(t *testing.T) {
	const log = "# Changelog\n\nText.\n\n## Unreleased\n\n- new\n\n## [1.2.0] - 2026-12-01\n\n### Added\n\n- a\n\n## 1.1.0\n\n- b\n"
	for name, want := range map[string]string{"Unreleased": "- new\n", "1.2.0": "### Added\n\n- a\n", "1.1.0": "- b\n", "1.3.0": ""} {
		if got := section(log, name); got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
}

func TestNotes_OnlyReleasesNeedASection(t *testing.T) {
	s := newRepository(t)
	commit(t, s, "CHANGELOG.md", "## 0.4.0\n\n- a\n")
	for version, isAccepted := range map[string]bool{"0.4.0": true, "0.4.1-0.20231114221320-0123456789ab": true, "0.5.0": false} {
		s.version = version
		if err := s.writeNotes(t.TempDir()); (err == nil) != isAccepted {
			t.Errorf("the notes of %s: %v", version, err)
		}
	}
}

func TestVersion_ComesFromChangeLog(t *testing.T) {
	s := newRepository(t)
	t.Setenv("GIT_COMMITTER_DATE", "2023-11-14T23:13:20+01:00")
	for _, step := range []struct{ file, text, want string }{
		{"CHANGELOG.md", "# Changelog\n\n## Unreleased\n\n## 0.3.0 - 2026-12-22\n\n## 0.2.0 - 2026-12-21\n", "v0.3.1-0.20231114221320-COMMIT"},
		{"CHANGELOG.md", "# Changelog\n\n## 0.4.0 - 2027-01-04\n\n## 0.3.0 - 2026-12-22\n", "v0.4.0"},
		{"main.go", "package main\n", "v0.4.1-0.20231114221320-COMMIT"},
		{"CHANGELOG.md", "# Changelog\n\n## 0.4.0 - 2027-01-04\n\nCommit `abc1234`.\n", "v0.4.1-0.20231114221320-COMMIT"},
		{"CHANGELOG.md", "# Changelog\n\n## 0.4.1 - 2027-01-05\n\n## 0.4.0 - 2027-01-04\n\nCommit `abc1234`.\n", "v0.4.1"},
		{"CHANGELOG.md", "# Changelog\n\n## 0.5.0-rc.1 - 2027-02-01\n", "v0.5.0-rc.1"},
		{"main.go", "package other\n", "v0.5.0-rc.1.0.20231114221320-COMMIT"},
	} {
		commit(t, s, step.file, step.text)
		got, err := s.versionOfChangeLog(t.Context())
		if want := strings.Replace(step.want, "COMMIT", s.commit[:12], 1); err != nil || got != want {
			t.Errorf("after a commit of %q: %q, %v; want %q", step.text, got, err, want)
		}
	}
	if err := os.RemoveAll(s.path(".git")); err != nil {
		t.Fatal(err)
	}
	if got, err := s.versionOfChangeLog(t.Context()); err != nil || !module.IsPseudoVersion(got) {
		t.Errorf("without Git's files: %q, %v", got, err)
	}
}

// newRepository returns a repository without commits that has the script for versions.
func newRepository(t *testing.T) *source {
	t.Helper()
	s := &source{root: t.TempDir(), version: "0.5.0"}
	git(t, s, "init")
	run(t, exec.Command("mkdir", s.path("scripts")))
	run(t, exec.Command("cp", "../version", s.path("scripts")))
	return s
}

func git(t *testing.T, s *source, args ...string) string {
	t.Helper()
	settings := []string{"-C", s.root, "-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false", "-c", "tag.gpgsign=false"}
	return strings.TrimSpace(run(t, exec.Command("git", append(settings, args...)...)))
}

func commit(t *testing.T, s *source, file, text string) {
	t.Helper()
	write(t, filepath.Join(s.root, file), text)
	git(t, s, "add", ".")
	git(t, s, "commit", "-m", "change")
	s.commit = git(t, s, "rev-parse", "HEAD")
}

func TestCheckTag_MustAgreeWithChangeLog(t *testing.T) {
	s := newRepository(t)
	check := func(s *source, tag, want string) {
		t.Helper()
		if err := s.checkTag(t.Context(), tag); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", tag, err, want)
		}
	}
	commit(t, s, "CHANGELOG.md", "## Unreleased\n\n## 0.4.0\n")
	git(t, s, "tag", "v0.5.0")
	check(s, "v0.5.0", "this commit is no release")

	commit(t, s, "CHANGELOG.md", "## 0.5.0\n\n## 0.4.0\n")
	check(s, "v0.5.0", "name the commit that is checked out")
	for tag, want := range map[string]string{"v0.5.0": "", "v0.6.0": "CHANGELOG.md releases v0.5.0", "client/v0.5.0": "CHANGELOG.md releases v0.5.0"} {
		git(t, s, "tag", "--force", "--annotate", "--message", tag, tag)
		check(s, tag, want)
	}

	commit(t, s, "main.go", "package main\n")
	git(t, s, "tag", "--force", "v0.5.0")
	check(s, "v0.5.0", "this commit is no release")
	shallow := *s
	shallow.root = t.TempDir()
	git(t, s, "clone", "--depth=1", "file://"+s.root, shallow.root)
	check(&shallow, "v0.5.0", "git fetch --unshallow")
}
