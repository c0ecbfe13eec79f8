package settings_test

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// inDirectories creates a home directory, a working directory and empty files. The names of files are relative to the
// working directory; "(home)" in a name stands for the home directory.
func inDirectories(t *testing.T, files ...string) (home string) {
	t.Helper()
	root := t.TempDir()
	home = filepath.Join(root, "home")
	for _, dir := range []string{home, filepath.Join(root, "work")} {
		must.Do(t, os.Mkdir(dir, 0o700))
	}
	t.Chdir(filepath.Join(root, "work"))
	for _, name := range files {
		path := strings.Replace(name, "(home)", home, 1)
		must.Do(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must.Do(t, os.WriteFile(path, nil, 0o600))
	}
	return home
}

func TestPath_ExpandsTilde(t *testing.T) {
	home := inDirectories(t)
	environ := []string{"HOME=" + home, "HOLDFAST_JWT_JWKS_FILE=, ~/b.json"}
	s, r, faults := read(t, "data-dir: ~/data\n", environ)
	want := sample{DataDir: filepath.Join(home, "data"), Files: []string{"", filepath.Join(home, "b.json")}}
	if s.DataDir != want.DataDir || !cmp.Equal(s.Files, want.Files) || faults != nil || r.Warnings != nil {
		t.Errorf("%+v %q %+v", s, faults, r.Warnings)
	}
	if _, r, faults := read(t, "data-dir: ~nobody-of-this-name/data\n", environ); faults != nil || len(r.Warnings) != 1 || !strings.Contains(r.Warnings[0].Text, "there is no user") {
		t.Errorf("another user's: %q %+v", faults, r.Warnings)
	}
}

func TestPath_RejectsEmptyDirectoryNextToLookalike(t *testing.T) {
	for _, c := range []struct{ file, variable, other, meant string }{
		{file: "data-dir: ~/data\n", other: "~/data", meant: "(home)/data"},
		{file: "data-dir: 007\n", other: "7", meant: "007"},
		{variable: `"data"`, other: `"data"`, meant: "data"},
		{variable: "data\r", other: "data\r", meant: "data"},
	} {
		home := inDirectories(t, c.other+"/identity.json")
		_, _, faults := read(t, c.file, []string{"HOME=" + home, "HOLDFAST_DATA_DIR=" + c.variable})
		want := strconv.Quote(must.Get(filepath.Abs(c.other))(t)) + " exists: set the full path"
		if len(faults) != 1 || !strings.Contains(faults[0], want) {
			t.Errorf("with only %q: %q", c.other, faults)
		}
		home = inDirectories(t, c.other+"/identity.json", c.meant+"/identity.json")
		if _, _, faults := read(t, c.file, []string{"HOME=" + home, "HOLDFAST_DATA_DIR=" + c.variable}); faults != nil {
			t.Errorf("with data in %q: %q", c.meant, faults)
		}
	}
}

func TestPath_WarnsOfSuspiciousName(t *testing.T) {
	for path, want := range map[string]string{
		"$HOME/data": "variables are not expanded", "/d/${POD}": "variables are not expanded", "/d/$(POD_NAME)": "variables are not expanded",
		"%h/data": "variables are not expanded", "/d/{{ .Name }}": "variables are not expanded",
		"/d # the data":  "the text after # is a part of the path",
		`"/var/lib/data`: `"`, `"/var/lib"/data`: `"`, `\"/var/lib/data\"`: `\`, "/var/lib/'data'": `'`, "/d’": "’", `/d/my\ data`: `\`, `C:\data`: `\`,
		"/d;": "with `;` in the name", "/d,": "with `,` in the name", "/d\n/e": `with "\n" in the name`, "file:///d": "with `file:/` in the name",
	} {
		home := inDirectories(t)
		environ := []string{"HOME=" + home, "HOLDFAST_DATA_DIR=" + path}
		if s, r, faults := read(t, "", environ); s.DataDir != path || faults != nil || len(r.Warnings) != 1 || !strings.Contains(r.Warnings[0].Text, want) {
			t.Errorf("%s: %q %q %+v, want %q", path, s.DataDir, faults, r.Warnings, want)
		}
		if filepath.IsAbs(path) || strings.Contains(path, ":") {
			continue
		}
		inDirectories(t, path+"/identity.json")
		s, r, faults := read(t, "", environ)
		// A variable is probably still a mistake, and the data may be lost with the container.
		if again := strings.Contains(want, "variables"); s.DataDir != path || faults != nil || (r.Warnings != nil) != again {
			t.Errorf("%s is there: %q %q %+v", path, s.DataDir, faults, r.Warnings)
		}
	}
}

func TestPath_AcceptsAnyExistingDirectory(t *testing.T) {
	inDirectories(t, "issue #12/a $b/it's \"new\"/x")
	dir := must.Get(filepath.Abs("issue #12/a $b/it's \"new\""))(t)
	s, _, faults := read(t, "", nil, "--data-dir", filepath.Join(dir, "data"), "--jwt-jwks-file", filepath.Join(dir, "login.json"))
	if s.DataDir != filepath.Join(dir, "data") || !cmp.Equal(s.Files, []string{filepath.Join(dir, "login.json")}) || faults != nil {
		t.Errorf("%+v %q", s, faults)
	}
}
