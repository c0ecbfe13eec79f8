package fault

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

var call = regexp.MustCompile(`\b(crashpoint\.Pass|Step)\("([^"]+)"\)`)

func TestCrashPoints_MatchSource(t *testing.T) {
	var source []string
	for _, folder := range []string{"cluster", "cluster/raftstore", "snapshot", "storage"} {
		files := must.Get(filepath.Glob(filepath.Join("..", "..", "..", folder, "*.go")))(t)
		for _, file := range files {
			if strings.HasSuffix(file, "_test.go") {
				continue
			}
			text := must.Get(os.ReadFile(file))(t)
			for _, m := range call.FindAllSubmatch(text, -1) {
				name := string(m[2])
				if string(m[1]) == "Step" {
					name = "storage/" + name
				}
				source = append(source, name)
			}
		}
	}
	var listed []string
	for _, p := range crashPoints {
		listed = append(listed, p.name)
	}
	slices.Sort(source)
	slices.Sort(listed)
	if !slices.Equal(source, listed) {
		t.Errorf("the source has the points\n%q\nand the list\n%q", source, listed)
	}
}
