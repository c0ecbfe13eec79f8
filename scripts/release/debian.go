package main

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/goreleaser/nfpm/v2"
	"github.com/goreleaser/nfpm/v2/deb"
	"github.com/goreleaser/nfpm/v2/files"
)

// writeDebianPackages writes one package for each Linux platform. The scripts in the folder deb run when a user installs,
// upgrades or removes the package.
func (s *source) writeDebianPackages(dir string, builds []build) error {
	if err := s.preparePackageFiles(); err != nil {
		return err
	}
	for _, b := range builds {
		if b.os != "linux" {
			continue
		}
		info := nfpm.WithDefaults(s.packageInfo(b))
		if err := nfpm.Validate(info); err != nil {
			return err
		}
		out, err := os.Create(filepath.Join(dir, fmt.Sprintf("holdfast_%s_%s.deb", s.version, b.arch)))
		if err != nil {
			return err
		}
		if err := errors.Join(deb.Default.Package(info, out), out.Close()); err != nil {
			return err
		}
	}
	return nil
}

// preparePackageFiles creates the files that differ between the package and the repository. In the package, the program is in
// /usr/bin, and the manual page and the change log are compressed.
func (s *source) preparePackageFiles() error {
	unit, err := os.ReadFile(filepath.Join(s.root, "deploy/systemd/holdfast.service"))
	if err != nil {
		return err
	}
	const local, packaged = "/usr/local/bin/holdfast", "/usr/bin/holdfast"
	if !bytes.Contains(unit, []byte("ExecStart="+local)) {
		return fmt.Errorf("holdfast.service does not start %s", local)
	}
	unit = bytes.ReplaceAll(unit, []byte(local), []byte(packaged))
	if err := os.WriteFile(filepath.Join(s.made, "holdfast.service"), unit, 0o644); err != nil {
		return err
	}
	for name, from := range map[string]string{"holdfast.1.gz": "made/holdfast.1", "changelog.gz": "CHANGELOG.md"} {
		text, err := os.ReadFile(s.path(from))
		if err != nil {
			return err
		}
		var zipped bytes.Buffer
		w, err := gzip.NewWriterLevel(&zipped, gzip.BestCompression)
		if err != nil {
			return err
		}
		if _, err := w.Write(text); err != nil {
			return err
		}
		if err := w.Close(); err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(s.made, name), zipped.Bytes(), 0o644); err != nil {
			return err
		}
	}
	for _, path := range s.manual {
		text, err := s.installed(path, "holdfast")
		if err != nil {
			return err
		}
		to := s.path("made/manual/" + path)
		if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(to, text, 0o644); err != nil {
			return err
		}
	}
	return nil
}

func (s *source) packageInfo(b build) *nfpm.Info {
	var contents files.Contents
	add := func(to, from string, mode os.FileMode, kind string) {
		contents = append(contents, &files.Content{
			Source: s.path(from), Destination: to, Type: kind,
			FileInfo: &files.ContentFileInfo{Owner: "root", Group: "root", Mode: mode, MTime: s.time},
		})
	}
	add("/usr/bin/holdfast", filepath.Join("made", b.os+"-"+b.arch, "holdfast"), 0o755, files.TypeFile)
	add("/usr/lib/systemd/system/holdfast.service", "made/holdfast.service", 0o644, files.TypeFile)
	add("/usr/lib/sysusers.d/holdfast.conf", "deploy/systemd/holdfast.sysusers.conf", 0o644, files.TypeFile)
	add("/usr/lib/tmpfiles.d/holdfast.conf", "deploy/systemd/holdfast.tmpfiles.conf", 0o644, files.TypeFile)
	add("/etc/holdfast/holdfast.env", "deploy/systemd/holdfast.env", 0o640, files.TypeConfigNoReplace)
	add("/etc/needrestart/conf.d/holdfast.conf", "scripts/release/deb/needrestart.conf", 0o644, files.TypeConfigNoReplace)
	add("/usr/share/man/man1/holdfast.1.gz", "made/holdfast.1.gz", 0o644, files.TypeFile)
	add("/usr/share/bash-completion/completions/holdfast", "made/holdfast.bash", 0o644, files.TypeFile)
	add("/usr/share/zsh/vendor-completions/_holdfast", "made/_holdfast", 0o644, files.TypeFile)
	add("/usr/share/fish/vendor_completions.d/holdfast.fish", "made/holdfast.fish", 0o644, files.TypeFile)
	add("/usr/share/doc/holdfast/copyright", "made/licenses.txt", 0o644, files.TypeFile)
	add("/usr/share/doc/holdfast/changelog.gz", "made/changelog.gz", 0o644, files.TypeFile)
	for _, path := range s.manual {
		add("/usr/share/doc/holdfast/"+path, "made/manual/"+path, modeOf(path), files.TypeFile)
	}
	script := func(name string) string { return filepath.Join(s.root, "scripts/release/deb", name) }
	return &nfpm.Info{
		Name: "holdfast", Arch: b.arch, Platform: b.os, Version: debianVersion(s.version), VersionSchema: "none", MTime: s.time,
		Section: "database", Priority: "optional", License: "Apache-2.0",
		Maintainer: "The Holdfast developers <holdfast@users.noreply.github.com>", Homepage: "https://github.com/holdfastdb/holdfast",
		Description: "replicated session store for web applications\n" +
			"Three or more nodes keep the sessions of web applications. A user stays logged in\nwhen a node dies, and a logout holds on every node.",
		Overridables: nfpm.Overridables{
			Contents: contents,
			// The script postinst needs systemd-sysusers and systemd-tmpfiles. They are part of systemd, but there are also
			// packages with only these programs, for containers.
			Depends: []string{"systemd | systemd-standalone-sysusers", "systemd | systemd-standalone-tmpfiles"},
			Scripts: nfpm.Scripts{PostInstall: script("postinst"), PreRemove: script("prerm"), PostRemove: script("postrm")},
		},
	}
}

// debianVersion returns the version with ~ before a pre-release, because Debian orders 1.2.3~rc.1 before 1.2.3.
func debianVersion(version string) string { return strings.Replace(version, "-", "~", 1) }
