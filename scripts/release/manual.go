package main

import (
	"context"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// link matches a link or an image in a document.
var link = regexp.MustCompile(`(\]\(|<img src=")([^)"\s]+)`)

// manual returns the paths of the documents, which link to each other, and of the files in deploy without their tests.
func manual(ctx context.Context, root string) ([]string, error) {
	listed, err := output(ctx, root, "git", "ls-files", "README.md", "CHANGELOG.md", "LICENSE", "docs", "deploy")
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(strings.Split(listed, "\n"), func(path string) bool {
		return slices.Contains([]string{".go", ".mod", ".sum"}, filepath.Ext(path)) || strings.Contains(path, "/testdata/")
	}), nil
}

// installed returns a file as an installation has it, without the rest of the repository. Documents name the program
// as that installation runs it.
func (s *source) installed(name, program string) ([]byte, error) {
	content, err := os.ReadFile(s.path(name))
	if err != nil || filepath.Ext(name) != ".md" {
		return content, err
	}
	text := strings.ReplaceAll(string(content), "`~/go/bin/holdfast", "`"+program)
	return []byte(s.linkToGitHub(name, text, s.manual)), nil
}

// linkToGitHub makes the links of a document lead to GitHub, except for those to the files that are beside it.
func (s *source) linkToGitHub(name, text string, beside []string) string {
	return link.ReplaceAllStringFunc(text, func(found string) string {
		parts := link.FindStringSubmatch(found)
		to, anchor, _ := strings.Cut(parts[2], "#")
		if to == "" || strings.Contains(to, ":") {
			return found // a heading of this document, or another site
		}
		to = path.Join(path.Dir(name), to)
		if slices.ContainsFunc(beside, func(each string) bool { return each == to || strings.HasPrefix(each, to+"/") }) {
			return found
		}
		if anchor != "" {
			anchor = "#" + anchor
		}
		return parts[1] + "https://github.com/holdfastdb/holdfast/blob/" + s.commit + "/" + to + anchor
	})
}
