package main

import (
	"bytes"
	"flag"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/needed"
	_ "github.com/holdfastdb/holdfast/internal/testing/uncached"
)

var update = flag.Bool("update", false, "write the generated parts of the manual anew")

const runningMembers = `"leader":"n1","term":2,"feature_level":10,"healthy":true,"failure_tolerance":1,"members":[
{"id":"n1","voter":true,"state":"leader","last_contact_ms":85,"disk_free_bytes":84,"disk_size_bytes":100,"healthy":true},
{"id":"n2","voter":true,"state":"follower","last_contact_ms":87,"disk_free_bytes":83,"disk_size_bytes":100,"healthy":true},
{"id":"n3","voter":true,"state":"follower","last_contact_ms":81,"disk_free_bytes":84,"disk_size_bytes":100,"healthy":true}]}`

// sampleResponses has, for each page, a node's responses to the commands whose output the page shows.
var sampleResponses = map[string]map[string]string{
	"operations.md": {
		"cluster/status":   `{"cluster":"5b267ca64fa5e50a",` + runningMembers,
		"cluster/nodes/n4": `{"changed":true,"voters_before":4,"voters":3,"failure_tolerance_before":1,"failure_tolerance":1}`,
	},
	"trouble.md": {
		"cluster/status": `{"cluster":"5b267ca64fa5e50a","leader":"","term":2,"feature_level":10,"healthy":false,"failure_tolerance":0,"members":[
{"id":"n1","cluster_addr":"192.0.2.11:7001","voter":true,"state":"down","last_contact_ms":-1,"healthy":false,"detail":"does not respond"},
{"id":"n2","cluster_addr":"192.0.2.12:7001","voter":true,"state":"down","last_contact_ms":-1,"healthy":false,"detail":"does not respond"},
{"id":"n3","voter":true,"state":"candidate","last_contact_ms":22900,"disk_free_bytes":84,"disk_size_bytes":100,"healthy":false}]}`,
	},
}

var sample = regexp.MustCompile("(?s)```console\n\\$ holdfast ([^\n]*)\n.*?```\n")

// Runs each command whose output a page for operators shows. -update writes the output to the page.
func TestManual_SamplesMatchCommandOutput(t *testing.T) {
	for page, responses := range sampleResponses {
		path := "../../docs/" + page
		written := must.Get(os.ReadFile(path))(t)
		node := func(w http.ResponseWriter, r *http.Request) {
			response, ok := responses[strings.Trim(r.URL.Path, "/")]
			if !ok {
				t.Errorf("%s: there is no answer to %s", page, r.URL)
			}
			_, _ = io.WriteString(w, response)
		}
		current := sample.ReplaceAllFunc(written, func(block []byte) []byte {
			command := string(sample.FindSubmatch(block)[1])
			_, out, errs := verbAgainst(t, node, strings.Fields(command)...)
			shown := "```console\n$ holdfast " + command + "\n"
			for line := range strings.Lines(out + errs) {
				shown += strings.TrimRight(line, " \n") + "\n"
			}
			return []byte(shown + "```\n")
		})
		if bytes.Equal(written, current) {
			continue
		}
		if !*update {
			t.Errorf("a sample in docs/%s is outdated: run make docs", page)
		} else if err := os.WriteFile(path, current, 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// sources returns the text of all Go files that are part of the program.
var sources = sync.OnceValues(func() (string, error) {
	var all strings.Builder
	for _, folder := range []string{
		"api", "cli", "cluster", "cmd", "fsm", "server", "service", "session", "snapshot", "storage",
		"internal/child", "internal/lifecycle", "internal/load", "internal/output", "internal/settings",
	} {
		err := filepath.WalkDir("../../"+folder, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
				return err
			}
			source, err := os.ReadFile(path)
			all.Write(source)
			return err
		})
		if err != nil {
			return "", err
		}
	}
	return all.String(), nil
})

// checkMessage checks that the program can print a text that a page quotes. In the quotation, … stands for changing parts.
func checkMessage(t *testing.T, where, quoted string) {
	t.Helper()
	source := must.Get(sources())(t)
	for part := range strings.SplitSeq(quoted, "…") {
		if part = strings.TrimSpace(part); !strings.Contains(source, part) {
			t.Errorf("%s quotes %q, which the program does not print", where, part)
		}
	}
}

// symptom matches the part of a list item before its colon, which names a message that the reader has seen.
var symptom = regexp.MustCompile("(?m)^- (`.*?): [A-Z]")

func TestManual_TroubleMessagesAndCommandsExist(t *testing.T) {
	const where = "docs/trouble.md"
	page := string(must.Get(os.ReadFile("../../" + where))(t))
	checked := 0
	for _, item := range symptom.FindAllStringSubmatch(page, -1) {
		for _, quoted := range inBackquotes.FindAllStringSubmatch(item[1], -1) {
			checkMessage(t, where, quoted[1])
			checked++
		}
	}
	if checked < 20 {
		t.Errorf("only %d messages were found", checked)
	}
	ofNodes, _, _ := strings.Cut(page, "## Safari loses the login")
	checkPage(t, where, ofNodes)
	// The later sections of both pages name settings of apps, files, and Kubernetes objects, which the program doesn't print.
	recovery, _, _ := strings.Cut(string(must.Get(os.ReadFile("../../docs/recovery.md"))(t)), "## The only copy is damaged")
	checkPage(t, "docs/recovery.md", recovery)
}

var inBackquotes = regexp.MustCompile("`([^`]+)`")

// mention matches a command of holdfast in backquotes, or on a line of a code block. One of the groups has its arguments.
var mention = regexp.MustCompile("(?m)`(?:bin/)?holdfast ([a-z][^`]*)`|^ *(?:\\$ |sudo )?(?:bin/|\\./)?holdfast ([a-z].*)$")

func TestManual_NamesOnlyExistingCommands(t *testing.T) {
	checked := 0
	for _, page := range needed.Sources(t, "../..", "*.md") {
		for _, found := range mention.FindAllStringSubmatch(string(must.Get(os.ReadFile("../../"+page))(t)), -1) {
			if args := found[1] + found[2]; args != "keys" { // a group of commands
				checkCommand(t, (&program{}).root(), page, args)
				checked++
			}
		}
	}
	if checked < 100 {
		t.Errorf("only %d commands were found", checked)
	}
}
