package main

import (
	"context"
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/mod/module"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/settings"
)

// version and commit can be set with the linker flag -X, as in -X main.version=v1.2.3. If they are empty, holdfast shows the
// version and commit that the go command has stored in the binary.
var version, commit string

func versionText() string {
	if version != "" {
		return version
	}
	build, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	if build.Main.Version != "" && build.Main.Version != "(devel)" {
		return build.Main.Version
	}
	if revision := commitText(build); revision != "" {
		return "devel-" + revision
	}
	return "devel"
}

// commitText returns the first 12 digits of the commit's hash. It returns "" if the binary does not contain the hash, as
// after `go install` with a release tag.
func commitText(build *debug.BuildInfo) string {
	revision := commit
	for _, s := range build.Settings {
		if s.Key == "vcs.revision" && revision == "" {
			revision = s.Value
		}
	}
	if at := strings.LastIndexByte(build.Main.Version, '-'); revision == "" && module.IsPseudoVersion(build.Main.Version) {
		revision = build.Main.Version[at+1:]
	}
	return revision[:min(12, len(revision))]
}

const platform = runtime.GOOS + "/" + runtime.GOARCH

// about is the JSON that `holdfast version -o json` prints.
type about struct {
	Version      string `json:"version"`
	Commit       string `json:"commit,omitempty"`
	FeatureLevel uint16 `json:"feature_level"`
	Go           string `json:"go"`
	Platform     string `json:"platform"`
}

func newAbout() about {
	a := about{Version: versionText(), FeatureLevel: format.KnownLevel, Go: runtime.Version(), Platform: platform}
	if build, ok := debug.ReadBuildInfo(); ok {
		a.Commit = commitText(build)
	}
	return a
}

// versionLine returns the line that `holdfast version` and `holdfast --version` print.
func versionLine() string {
	a := newAbout()
	line := fmt.Sprintf("holdfast %s (%s, %s)", a.Version, a.Go, a.Platform)
	if a.Commit != "" {
		line += ", commit " + a.Commit
	}
	return fmt.Sprintf("%s, feature level %d", line, a.FeatureLevel)
}

func (p *program) versionVerb() *cobra.Command {
	format := ""
	return p.command(verb{
		use: "version", short: "print the version",
		flags: func(f *settings.Flags) { f.WordVarP(&format, "output", "o", output.Table, "table or json") },
		check: func() error { return settings.OneOf("output", format, output.Table, output.JSON) },
		run: func(context.Context, []string) error {
			if format == output.JSON {
				return output.WriteJSON(p.stdout, newAbout())
			}
			_, err := fmt.Fprintln(p.stdout, versionLine())
			return err
		},
	})
}
