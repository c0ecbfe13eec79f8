package main

import (
	"context"
	"crypto/sha256"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"

	"github.com/dustin/go-humanize"
)

func main() {
	out := flag.String("out", "dist", "directory for the results; it is emptied first")
	version := flag.String("version", "", "version of the release, such as v1.2.3; default: from CHANGELOG.md")
	only := flag.String("platforms", "", "platforms to build for, such as linux/amd64,darwin/arm64; default: all")
	uncommitted := flag.Bool("uncommitted", false, "also build uncommitted changes, for tests")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := release(ctx, *out, *version, *only, *uncommitted); err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}

// release builds all results in a new directory, which then replaces the output directory. The output directory therefore
// never contains files of two releases.
func release(ctx context.Context, out, version, only string, uncommitted bool) error {
	wanted, err := choosePlatforms(only)
	if err != nil {
		return err
	}
	out, err = filepath.Abs(out)
	if err != nil {
		return err
	}
	src, err := openSource(ctx, version, uncommitted)
	if err != nil {
		return err
	}
	defer src.close()
	fmt.Printf("release: holdfast %s, commit %s\n", src.version, src.commit)
	dir, err := os.MkdirTemp(filepath.Dir(out), ".dist-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	builds, err := src.buildAll(ctx, wanted)
	if err != nil {
		return err
	}
	steps := []struct {
		name string
		run  func() error
	}{
		{"archives", func() error { return src.writeArchives(dir, builds) }},
		{"Debian packages", func() error { return src.writeDebianPackages(dir, builds) }},
		{"container images", func() error { return src.writeImages(dir, builds) }},
		{"Helm chart", func() error { return src.writeChart(dir) }},
		{"packages for JavaScript and Python", func() error { return src.packClients(ctx, dir) }},
		{"SBOM", func() error { return src.writeSBOM(dir, builds) }},
		{"release notes", func() error { return src.writeNotes(dir) }},
		{"checksums", func() error { return writeChecksums(dir) }},
	}
	for _, step := range steps {
		if err := step.run(); err != nil {
			return fmt.Errorf("%s: %w", step.name, err)
		}
	}
	if err := os.Chmod(dir, 0o755); err != nil {
		return err
	}
	if err := os.RemoveAll(out); err != nil {
		return err
	}
	if err := os.Rename(dir, out); err != nil {
		return err
	}
	return list(out)
}

// writeChecksums writes SHA256SUMS in the format of sha256sum.
func writeChecksums(dir string) error {
	files, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var sums strings.Builder
	for _, f := range files {
		content, err := os.ReadFile(filepath.Join(dir, f.Name()))
		if err != nil {
			return err
		}
		fmt.Fprintf(&sums, "%x  %s\n", sha256.Sum256(content), f.Name())
	}
	return os.WriteFile(filepath.Join(dir, "SHA256SUMS"), []byte(sums.String()), 0o644)
}

func list(dir string) error {
	files, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, f := range files {
		info, err := f.Info()
		if err != nil {
			return err
		}
		fmt.Printf("%10s  %s\n", humanize.IBytes(uint64(info.Size())), filepath.Join(filepath.Base(dir), f.Name()))
	}
	return nil
}
