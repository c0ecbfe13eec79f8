package main

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// file is a file in an archive, or a directory, depending on its mode.
type file struct {
	name    string
	mode    os.FileMode
	content []byte
	uid     int // owner and group
}

// writeArchives writes one tar.gz for each platform. It contains all that machines without a network need for a cluster: the
// binary, the manual, and the files in deploy.
func (s *source) writeArchives(dir string, builds []build) error {
	for _, b := range builds {
		top := fmt.Sprintf("holdfast-%s-%s-%s", s.version, b.os, b.arch)
		from := map[string]string{ // name in the archive: file in the source
			"licenses.txt": "made/licenses.txt", "man/holdfast.1": "made/holdfast.1",
			"completion/holdfast.bash": "made/holdfast.bash", "completion/_holdfast": "made/_holdfast", "completion/holdfast.fish": "made/holdfast.fish",
		}
		for _, path := range s.manual {
			from[path] = path
		}
		binary, err := os.ReadFile(b.path)
		if err != nil {
			return err
		}
		files := []file{{name: top + "/holdfast", mode: 0o755, content: binary}}
		for name, path := range from {
			content, err := s.installed(path, "./holdfast")
			if err != nil {
				return err
			}
			files = append(files, file{name: top + "/" + name, mode: modeOf(path), content: content})
		}
		if err := writeTarGz(filepath.Join(dir, top+".tar.gz"), files, s.time); err != nil {
			return err
		}
	}
	return nil
}

// modeOf returns the mode of an installed file: scripts can be executed.
func modeOf(path string) os.FileMode {
	if filepath.Ext(path) == ".sh" {
		return 0o755
	}
	return 0o644
}

func writeTarGz(path string, files []file, at time.Time) error {
	out, err := os.Create(path)
	if err != nil {
		return err
	}
	zipped := gzip.NewWriter(out)
	return errors.Join(writeTar(zipped, files, at), zipped.Close(), out.Close())
}

// writeTar writes a tar archive. It sorts the files by name, so that the same files always give the same archive.
func writeTar(w io.Writer, files []file, at time.Time) error {
	slices.SortFunc(files, func(a, b file) int { return strings.Compare(a.name, b.name) })
	archive := tar.NewWriter(w)
	for _, f := range files {
		header := &tar.Header{
			Typeflag: tar.TypeReg, Name: f.name, Mode: int64(f.mode.Perm()), Size: int64(len(f.content)), ModTime: at,
			Uid: f.uid, Gid: f.uid, Format: tar.FormatPAX,
		}
		if f.mode.IsDir() {
			header.Typeflag, header.Name = tar.TypeDir, f.name+"/"
		}
		if err := archive.WriteHeader(header); err != nil {
			return err
		}
		if _, err := archive.Write(f.content); err != nil {
			return err
		}
	}
	return archive.Close()
}
