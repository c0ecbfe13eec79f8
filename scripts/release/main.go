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

// options holds the flags.
type options struct {
	out, version, tag, image, platforms string
	uncommitted                         bool
}

func main() {
	var o options
	flag.StringVar(&o.out, "out", "dist", "directory for the results; it is emptied first")
	flag.StringVar(&o.version, "version", "", "version of the release, such as v1.2.3; default: from CHANGELOG.md")
	flag.StringVar(&o.tag, "tag", "", "Git tag that is being released; it must name this commit and the version from CHANGELOG.md")
	flag.StringVar(&o.image, "image", "", "repository in which the image will be published; the chart's default")
	flag.StringVar(&o.platforms, "platforms", "", "platforms to build for, such as linux/amd64,darwin/arm64; default: all")
	flag.BoolVar(&o.uncommitted, "uncommitted", false, "also build uncommitted changes, for tests")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := release(ctx, o); err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}

// release builds all results in a new directory, which then replaces the output directory. The output directory therefore
// never contains files of two releases.
func release(ctx context.Context, o options) error {
	wanted, err := choosePlatforms(o.platforms)
	if err != nil {
		return err
	}
	out, err := filepath.Abs(o.out)
	if err != nil {
		return err
	}
	src, err := openSource(ctx, o.version, o.uncommitted)
	if err != nil {
		return err
	}
	defer src.close()
	if o.tag != "" {
		if err := src.checkTag(ctx, o.tag); err != nil {
			return err
		}
	}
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
		{"Helm chart", func() error { return src.writeChart(dir, o.image) }},
		{"packages for JavaScript and Python", func() error { return src.packClients(ctx, dir, builds) }},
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
