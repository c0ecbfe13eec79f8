package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

// testBuildFlags are BUILD_FLAGS of the Makefile. With them, builds for tests reuse the packages that `make build` has
// compiled. With the CPU profile, all packages would be compiled again.
const testBuildFlags = "-trimpath -pgo=off -gcflags=all=-dwarf=false"

// build is the binary for one platform.
type build struct{ os, arch, path string }

var platforms = []build{{os: "linux", arch: "amd64"}, {os: "linux", arch: "arm64"}, {os: "darwin", arch: "amd64"}, {os: "darwin", arch: "arm64"}}

// choosePlatforms returns the platforms in a list such as "linux/amd64,darwin/arm64", or all platforms if the list is empty.
// The platform of this machine must be among them, because its binary prints the manual page.
func choosePlatforms(list string) ([]build, error) {
	if list == "" {
		return platforms, nil
	}
	var chosen []build
	for name := range strings.SplitSeq(list, ",") {
		at := slices.IndexFunc(platforms, func(b build) bool { return b.os+"/"+b.arch == strings.TrimSpace(name) })
		if at < 0 {
			return nil, fmt.Errorf("platform %q: want linux/amd64, linux/arm64, darwin/amd64 or darwin/arm64", name)
		}
		chosen = append(chosen, platforms[at])
	}
	if !slices.Contains(chosen, build{os: runtime.GOOS, arch: runtime.GOARCH}) {
		return nil, fmt.Errorf("platforms %q: %s/%s, on which this runs, must be among them", list, runtime.GOOS, runtime.GOARCH)
	}
	return chosen, nil
}

// buildAll builds the binaries for all platforms. It then runs the one for this machine, which prints the manual page and
// the completion scripts.
func (s *source) buildAll(ctx context.Context, wanted []build) ([]build, error) {
	flags := fmt.Sprintf("-s -w -X main.version=v%s -X main.commit=%s", s.version, s.commit)
	builds := make([]build, 0, len(wanted))
	options := "-trimpath"
	if s.uncommitted {
		options = testBuildFlags
	}
	for _, b := range wanted {
		b.path = filepath.Join(s.made, b.os+"-"+b.arch, "holdfast")
		fmt.Printf("release: build for %s/%s\n", b.os, b.arch)
		if _, err := output(ctx, s.root, "env", "CGO_ENABLED=0", "GOFLAGS="+options, "GOOS="+b.os, "GOARCH="+b.arch,
			"go", "build", "-buildvcs=false", "-ldflags", flags, "-o", b.path, "./cmd/holdfast"); err != nil {
			return nil, err
		}
		builds = append(builds, b)
	}
	own := filepath.Join(s.made, runtime.GOOS+"-"+runtime.GOARCH, "holdfast")
	for name, args := range map[string][]string{
		"holdfast.1": {"man"}, "holdfast.bash": {"completion", "bash"}, "_holdfast": {"completion", "zsh"}, "holdfast.fish": {"completion", "fish"},
	} {
		text, err := output(ctx, s.root, own, args...)
		if err != nil {
			return nil, err
		}
		if err := os.WriteFile(filepath.Join(s.made, name), []byte(text+"\n"), 0o644); err != nil {
			return nil, err
		}
	}
	return builds, s.writeLicenses(ctx, own)
}
