package main

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/needed"
)

// usedServer returns a stopped node with two sessions. Only the older one is in good.archive.
func usedServer(t *testing.T) (s *oneServer, older, newer string) {
	s = newSmallServer(t)
	s.setUp()
	older = s.logIn()
	s.run("holdfast snapshot save good.archive; head -c -9 good.archive > cut.archive", 0, "")
	newer = s.logIn()
	s.stop()
	return s, older, newer
}

// newSmallServer returns a machine whose files are quick to copy and compare.
func newSmallServer(t *testing.T) *oneServer {
	s := newOneServer(t)
	s.environ = append(s.environ, "HOLDFAST_DISK_RESERVE_BYTES=4096")
	return s
}

// clone copies a machine to one with its own paths and ports.
func (s *oneServer) clone(t *testing.T) *oneServer {
	c := newSmallServer(t)
	c.run("cp -a "+s.home+"/. .", 0, "")
	own := strings.NewReplacer(s.home, c.home, s.ports[0], c.ports[0], s.ports[1], c.ports[1], s.ports[2], c.ports[2])
	must.Do(t, os.WriteFile(c.path(ownSettings), []byte(own.Replace(s.read(ownSettings))), 0o600))
	return c
}

// files returns the mode and a hash of everything in the home directory. It omits the data of a running node, which changes.
func (s *oneServer) files() map[string]string {
	files := make(map[string]string)
	must.Do(s.t, filepath.Walk(s.home, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		if s.server != nil && path == s.path(ownData) {
			return fs.SkipDir
		}
		content, _ := os.ReadFile(path) // a directory has none
		files[path] = fmt.Sprintf("%s %x", info.Mode(), xxhash.Sum64(content))
		return nil
	}))
	return files
}

// find returns the first group of a pattern in a message.
func (s *oneServer) find(said, pattern string) string {
	s.t.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(said)
	if match == nil {
		s.t.Fatalf("no %s in:\n%s", pattern, said)
	}
	return match[1]
}

func TestInit_NeverHarmsWhatExists(t *testing.T) {
	t.Parallel()
	needed.Time(t)
	used, _, session := usedServer(t)
	const (
		restore = "holdfast init --sessions all --restore "
		lose    = "rm -r .local;"
		mark    = "mkdir -p " + ownData + "; printf 'holdfast %s' init > " + ownData + "/unfinished;"
		join    = "echo HOLDFAST_JOIN=127.0.0.1:1,127.0.0.1:2 >> " + ownSettings + ";"
	)
	commands := map[string]string{
		"new": "holdfast init", "elsewhere": "holdfast init --data-dir other/data", "unseen": "holdfast init > /dev/full",
		"good": restore + "good.archive", "trial": restore + "good.archive --data-dir other/data",
		"missing": restore + "missing.archive", "cut": restore + "cut.archive", "piped": "cat cut.archive | " + restore + "-",
	}
	const (
		succeeds  = "HOLDFAST_KEY="
		otherNode = "is for the node with the data in"
		noData    = "has no data"
		noKey     = "copy the lost node's cluster key"
	)
	// These are the results if nothing on the machine is in the way.
	unhindered := map[string]string{"unseen": "no space left", "missing": "no such file", "cut": "cut short", "piped": "cut short"}
	type results map[string]string // by command; "*" stands for the others
	hasData := results{"*": "already has a node's data", "elsewhere": otherNode, "trial": otherNode}
	for _, state := range []struct {
		name, prepare string
		want          results
	}{
		{"nothing", lose + "rm .config/holdfast/*", results{"*": noKey, "new": succeeds, "elsewhere": succeeds, "unseen": "no space left"}},
		{"no data", lose, results{"new": noData, "elsewhere": noData, "unseen": noData}},
		{"data", "", hasData},
		{"running", "", results{"*": "already running", "elsewhere": otherNode, "trial": otherNode}},
		{"marker", lose + mark, results{"elsewhere": noData}},
		{"marker and data", mark, results{"elsewhere": otherNode, "trial": otherNode}},
		{
			"marker of a restore and data", "echo restore > " + ownData + "/unfinished",
			results{"new": "run restore", "unseen": "run restore", "elsewhere": otherNode, "trial": otherNode},
		},
		{"no key", "rm " + ownKey, hasData},
		{"data-dir from the unit", "sed -i /DATA_DIR/d " + ownSettings, hasData},
		{"former member", join, hasData},
		{"former member without data", lose + join, results{"*": "belongs to a cluster with other nodes"}},
	} {
		t.Run(state.name, func(t *testing.T) {
			t.Parallel()
			var s *oneServer
			for name, command := range commands {
				if s == nil {
					s = used.clone(t)
					s.run(state.prepare, 0, "")
					if state.name == "running" {
						s.start("/readyz")
					}
				}
				before := s.files()
				want := cmp.Or(state.want[name], state.want["*"], unhindered[name], succeeds)
				if want == succeeds {
					s.wantKept(before, s.run(command, 0, want))
					s = nil
					continue
				}
				said := s.run(command, 1, want)
				if after := s.files(); !maps.Equal(before, after) {
					t.Fatalf("$ %s\n%s\nbefore: %v\nafter:  %v", command, said, before, after)
				}
				if s.server != nil {
					s.wantStatus(session, http.StatusOK)
				}
			}
		})
	}
}

// wantKept checks that each file is unchanged, either in its place or in the directory that init has named.
func (s *oneServer) wantKept(before map[string]string, said string) {
	s.t.Helper()
	after := s.files()
	for path, was := range before {
		if after[path] == was || path == s.path(ownSettings) || filepath.Base(path) == "unfinished" {
			continue
		}
		if after[filepath.Join(s.find(said, `are now in (.*)`), filepath.Base(path))] != was {
			s.t.Errorf("%s is lost:\n%s", path, said)
		}
	}
}

func TestInit_AppendsVariablesSafely(t *testing.T) {
	t.Parallel()
	needed.Time(t)
	s := newOneServer(t)
	said := s.run("umask 022; printf SECRET=abc > .env; holdfast init >> .env; grep -x SECRET=abc .env", 0, "")
	s.run(s.find(said, `(chmod .*)`)+"; stat -c %a .env", 0, "600")

	newOneServer(t).run("umask 077; holdfast init >> .env 2> said; head -1 .env; ! grep chmod said", 0, "HOLDFAST_ADDR=")
}
