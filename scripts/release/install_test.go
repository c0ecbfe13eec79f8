package main

import (
	"archive/tar"
	"encoding/json"
	"errors"
	"flag"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

var dist = flag.String("dist", "", "directory with the result of `make release`; the tests install its files")

// result returns the only file in dist whose name matches the pattern.
func result(t *testing.T, pattern string) string {
	t.Helper()
	if *dist == "" {
		t.Skip("NOT CHECKED: installing the release: run `make test-release`")
	}
	found, err := filepath.Glob(filepath.Join(*dist, pattern))
	if err != nil || len(found) != 1 {
		t.Fatalf("%s in %s: %v, %v", pattern, *dist, found, err)
	}
	return found[0]
}

// needRoot skips or fails a test that does not run as root on Linux. The tests need root to mount file systems and to change
// the root directory of processes.
func needRoot(t *testing.T) {
	t.Helper()
	if runtime.GOOS == "linux" && os.Getuid() == 0 {
		return
	}
	if os.Getenv("HOLDFAST_TOOLS") == "required" {
		t.Fatal("this test needs Linux and root")
	}
	t.Skip("NOT CHECKED: this test needs Linux and root")
}

func run(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return string(out)
}

// checkVersion checks the output of `holdfast version`: the version of the release, the commit and the feature level.
func checkVersion(t *testing.T, version *exec.Cmd) {
	t.Helper()
	var about struct {
		Version, Commit string
		FeatureLevel    int `json:"feature_level"`
	}
	text := run(t, version)
	if err := json.Unmarshal([]byte(text), &about); err != nil {
		t.Fatal(err, text)
	}
	_, rest, _ := strings.Cut(filepath.Base(result(t, "holdfast-*.cdx.json")), "-")
	if want := "v" + strings.TrimSuffix(rest, ".cdx.json"); about.Version != want || len(about.Commit) != 12 || about.FeatureLevel == 0 {
		t.Errorf("%s, want version %s", text, want)
	}
}

func TestChecksums_MatchReleaseFiles(t *testing.T) {
	result(t, "SHA256SUMS")
	cmd := exec.Command("sha256sum", "--check", "--quiet", "SHA256SUMS")
	cmd.Dir = *dist
	run(t, cmd)
}

func TestTarball_RunsNode(t *testing.T) {
	dir := t.TempDir()
	run(t, exec.Command("tar", "-xzf", result(t, "holdfast-*-"+runtime.GOOS+"-"+runtime.GOARCH+".tar.gz"), "-C", dir, "--strip-components=1"))
	for _, name := range []string{"LICENSE", "licenses.txt", "docs/install.md", "deploy/systemd/holdfast.service", "man/holdfast.1", "completion/holdfast.bash"} {
		if info, err := os.Stat(filepath.Join(dir, name)); err != nil || info.Size() < 1000 {
			t.Errorf("%s: %v", name, err)
		}
	}
	binary := filepath.Join(dir, "holdfast")
	checkVersion(t, exec.Command(binary, "version", "-o", "json"))
	data := t.TempDir()
	serves(t, place{data: data, keys: data, command: func(args ...string) *exec.Cmd { return exec.Command(binary, args...) }})
}

func TestImage_RunsNode(t *testing.T) {
	path := result(t, "holdfast-*-image-"+runtime.GOARCH+".tar")
	needRoot(t)
	image, err := tarball.ImageFromPath(path, nil) // as docker load reads it
	if err != nil {
		t.Fatal(err)
	}
	root := t.TempDir()
	files := mutate.Extract(image)
	defer files.Close()
	unpack(t, files, root)
	config, err := image.ConfigFile()
	if err != nil {
		t.Fatal(err)
	}
	command := func(args ...string) *exec.Cmd {
		line := append([]string{"--userspec=" + config.Config.User, root}, config.Config.Entrypoint...)
		cmd := exec.Command("chroot", append(line, args...)...)
		cmd.Env = config.Config.Env
		return cmd
	}
	checkVersion(t, command("version", "-o", "json"))
	serves(t, place{data: "/var/lib/holdfast", keys: "/etc/holdfast", command: command})
}

func unpack(t *testing.T, from io.Reader, to string) {
	t.Helper()
	for archive := tar.NewReader(from); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(to, header.Name)
		if header.Typeflag == tar.TypeDir {
			err = os.MkdirAll(path, 0o755)
		} else {
			var content []byte
			if content, err = io.ReadAll(archive); err == nil {
				err = os.WriteFile(path, content, 0o644)
			}
		}
		if err := errors.Join(err, os.Chown(path, header.Uid, header.Gid), os.Chmod(path, header.FileInfo().Mode().Perm())); err != nil {
			t.Fatal(err)
		}
	}
}
