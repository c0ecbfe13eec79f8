package main

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

var repositoryLine = regexp.MustCompile(`(?m)^  repository: "".*`)

// writeChart writes the Helm chart in the format of `helm package`. The chart in the repository has no version, and no
// image unless one is given here.
func (s *source) writeChart(dir, image string) error {
	versions := strings.NewReplacer("version: 0.0.0", "version: "+s.version, "appVersion: dev", "appVersion: "+s.version)
	var files []file
	for _, path := range s.manual {
		name, inChart := strings.CutPrefix(path, "deploy/helm/")
		if !inChart {
			continue
		}
		content, err := os.ReadFile(s.path(path))
		if err != nil {
			return err
		}
		if name == "holdfast/Chart.yaml" {
			content = []byte(versions.Replace(string(content)))
		}
		if name == "holdfast/values.yaml" && image != "" {
			content = repositoryLine.ReplaceAllLiteral(content, []byte("  repository: "+image))
		}
		files = append(files, file{name: name, mode: 0o644, content: content})
	}
	if files == nil {
		return errors.New("deploy/helm has no chart")
	}
	return writeTarGz(filepath.Join(dir, "holdfast-chart-"+s.version+".tgz"), files, s.time)
}
