package devcluster

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/child"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

const aboutCommands = `<!-- Generated from the help texts: make docs -->

# Commands

` + "`holdfast`" + ` is both the server and the tool that manages it. This page has the text of each command's ` + "`--help`" + `, with an example
and its output. Most commands need the nodes' addresses and an [API key](keys.md):

` + "```sh\nexport HOLDFAST_ADDR=n1:8080,n2:8080,n3:8080 HOLDFAST_KEY=hfo_…\n```" + `

Every flag has such a variable, unless its description says otherwise. On the command line, ` + "`--tenant` and `--tenant-id`" + ` mean the same.
If no key is set and your development cluster is running in the current directory, commands use that cluster.
Commands exit with 0 for success, 1 for failure, and 2 for a usage error. In the examples, ` + "`$ID`" + ` is a
session's ID, and ` + "`$WEBHOOK`" + ` is a webhook's.

| Command | What it does |
|---|---|
`

// commonFlags are listed once.
var commonFlags = []string{"--addr", "--key", "--cluster-key-file", "--output"}

// help holds the parts of a command's --help.
type help struct {
	name, summary, text, usage, example string
	flags                               [][]string // the matches of flagLine
}

var (
	continuation = regexp.MustCompile(`\n {7,}(\S)`) // of a wrapped description
	commandLine  = regexp.MustCompile(`(?m)^  ([a-z][a-z-]*) +(.*)$`)
	flagLine     = regexp.MustCompile(`(?m)^ +(?:(-\w), )?(--[\w-]+)( \S+)?  +(.*)$`)
)

// helps returns the help of a command, unless it's only a group, and of all commands below it.
func (s *stage) helps(name, summary string) (all []help) {
	printed := continuation.ReplaceAllString(s.run(name+" --help", succeeds), " $1")
	part := func(title string) string {
		_, after, _ := strings.Cut(printed, "\n"+title+":\n")
		text, _, _ := strings.Cut(after, "\n\n")
		return text
	}
	if example := strings.TrimSpace(part("Examples")); example != "" {
		text, _, _ := strings.Cut(printed, "\nUsage:\n")
		usage, _, _ := strings.Cut(strings.TrimSpace(part("Usage")), "\n")
		all = append(all, help{name, summary, strings.TrimSpace(text), usage, example, flagLine.FindAllStringSubmatch(part("Flags"), -1)})
	} else if !strings.Contains(printed, "[command]") {
		s.Errorf("%s has no example", name)
	}
	_, lists, _ := strings.Cut(printed, "\nUsage:\n")
	commands := commandLine.FindAllStringSubmatch(lists, -1)
	slices.SortFunc(commands, func(a, b []string) int { return strings.Compare(a[1], b[1]) })
	for _, sub := range commands {
		if sub[1] != "help" && sub[1] != "holdfast" {
			all = append(all, s.helps(name+" "+sub[1], sub[2])...)
		}
	}
	return all
}

// Runs the example in each command's help, and compares docs/commands.md with the help texts.
func TestManual_CommandReferenceIsUpToDate(t *testing.T) {
	t.Parallel()
	s := newStage(t, "--", "--zone", "north")
	s.env["REDIS_KEY"] = s.file(".holdfast-dev/redis.key")
	s.logIn()
	s.run(`curl --fail $HOLDFAST/api/sessions/create/ -H "Authorization: Bearer $KEY" --json '{"user_id":"bob"}'`, succeeds) // it lasts until the restore
	s.run("holdfast snapshot save monday.archive", succeeds)
	all := s.helps("holdfast", "")
	find := func(name string) help { return all[slices.IndexFunc(all, func(h help) bool { return h.name == name })] }
	// This leaves the data of stopped nodes for other examples.
	s.runUntil("Web console:", strings.Replace(find("holdfast dev").example, "9080", fmt.Sprint(freeDevPort(t, 3)), 1))

	page, sections := aboutCommands, ""
	common := make(map[string]string) // the meaning of each common flag
	status := find("holdfast cluster status")
	for _, flag := range status.flags {
		if slices.Contains(commonFlags, flag[2]) {
			common[flag[2]] = flag[4]
		}
	}
	for _, h := range all {
		page += tableRow("[`"+strings.TrimPrefix(h.name, "holdfast ")+"`](#"+anchor(h.name)+")", sentence(h.summary))
		sections += h.section(s.shown(s.runCommand(h)), common)
	}
	page += "\n## Common flags\n\n" + flagTable(slices.DeleteFunc(slices.Clone(status.flags), func(flag []string) bool { return common[flag[2]] == "" }))
	comparePage(t, "commands.md", page+sections, func(page string) string { return shownOutput.ReplaceAllString(page, "") })
}

var shownOutput = regexp.MustCompile("(?s)\n```text\n.*?```\n")

// runServer runs the example of `holdfast server` with the YAML file of docs/install.md, as a cluster of one node.
func (s *stage) runServer(example string) {
	_, config, _ := strings.Cut(string(must.Get(os.ReadFile("../../docs/install.md"))(s.T)), "```yaml\n")
	config, _, _ = strings.Cut(config, "```")
	port := freeDevPort(s.T, 3)
	local := strings.NewReplacer("/var/lib/holdfast", "data", "/etc/holdfast", ".holdfast-dev")
	must.Do(s.T, os.WriteFile(filepath.Join(s.dir, "holdfast.yaml"), []byte(local.Replace(config)), 0o600))
	s.runUntil("ready", fmt.Sprintf("%s --bootstrap-expect 1 --join '' --http-addr %s --cluster-addr %s --advertise-addr %[3]s --gossip-addr %s --admin-addr ''",
		example, loopback(port+1), loopback(port+2), loopback(port+3)))
}

// runUntil runs a command until it prints a text, interrupts it, and returns its output so far.
func (s *stage) runUntil(text, command string) (output string) {
	shell := s.shell("exec " + command + " 2>&1")
	out := must.Get(shell.StdoutPipe())(s.T)
	process := must.Get(child.Start(shell))(s.T)
	for lines := bufio.NewScanner(out); !strings.Contains(output, text); output += lines.Text() + "\n" {
		if !lines.Scan() {
			s.Fatalf("$ %s\n%s", command, output)
		}
	}
	must.Do(s.T, process.Signal(os.Interrupt))
	_, _ = io.Copy(io.Discard, out) // the pipe closes when the process exits
	<-process.Done()
	return output
}

// runCommand runs a command's example, and returns the output that the page shows.
func (s *stage) runCommand(h help) string {
	command := strings.NewReplacer(
		"holdfast check", "env -u HOLDFAST_KEY holdfast check", "n2:8080", s.at(DefaultPort+2), "n3:8080", s.at(DefaultPort+3),
		"n1:8080", s.at(DefaultPort+1), "n1:6379", s.at(devRedisPort+1), "/var/lib/holdfast", "demo/n1",
		"redis://old-redis:6379", "redis://:$REDIS_KEY@"+s.at(devRedisPort+2)+"/1",
	).Replace(h.example)
	switch name := strings.TrimPrefix(h.name, "holdfast "); {
	case name == "server":
		s.runServer(command)
		return ""
	case name == "dev": // it has run already
		return ""
	case name == "init": // the output has this machine's paths
		must.Do(s.T, os.MkdirAll(filepath.Join(s.dir, "home/.config/holdfast"), 0o700))
		s.run(`HOME="$PWD/home" HOLDFAST_HTTP_ADDR=127.0.0.1:0 HOLDFAST_CLUSTER_ADDR=127.0.0.1:0 HOLDFAST_GOSSIP_ADDR=127.0.0.1:0 `+command, succeeds)
		return ""
	case name == "cluster watch":
		return s.runUntil("leader", command)
	case name == "events tail":
		return s.runUntil("ada", command)
	case strings.HasPrefix(name, "sessions"):
		s.logIn()
	case strings.HasPrefix(name, "webhooks"):
		s.addWebhook()
	}
	output := s.run(command, func(output string, code int) bool {
		// These report the state of this machine, whose disk may be almost full, for example.
		finding := code == 1 && (strings.HasPrefix(output, "HOLDFAST WARNING") || h.name == "holdfast doctor" && strings.Contains(output, "ok  "))
		return code == 0 || finding || strings.Contains(output, "nothing was changed. To recover")
	})
	if h.name == "holdfast version" || h.name == "holdfast bench" { // the output describes this build or this machine
		return ""
	}
	if h.name == "holdfast check" {
		return strings.NewReplacer(s.at(DefaultPort+1), "n1:8080", s.at(DefaultPort+2), "n2:8080", s.at(DefaultPort+3), "n3:8080").Replace(output)
	}
	return strings.NewReplacer(s.dir+"/demo/n1", "/var/lib/holdfast", "demo/n1", "/var/lib/holdfast").Replace(output)
}

var (
	indentedText = regexp.MustCompile(`(?m)(?:^  .*\n)+`)
	spaceAtEnd   = regexp.MustCompile(`(?m) +$`)
	codeInHelp   = regexp.MustCompile(`(^|[\s(])(--[a-z][a-z-]*|HOLDFAST_[A-Z_]*|\{\w+\})`)
)

func (h help) section(output string, common map[string]string) string {
	text := "\n## " + h.name + "\n\n`" + h.usage + "`\n\n" + sentence(h.summary) + "\n"
	if strings.ReplaceAll(h.text, "\n", " ") != h.summary {
		for paragraph := range strings.SplitSeq(h.text, "\n\n") {
			if indentedText.MatchString(paragraph + "\n") {
				text += "\n```sh\n" + strings.ReplaceAll(strings.TrimSpace(paragraph), "\n  ", "\n") + "\n```\n"
			} else {
				text += "\n" + markdown(paragraph) + "\n"
			}
		}
	}
	text += "\nExample:\n\n```sh\n" + h.example + "\n```\n"
	if lines := strings.Split(strings.TrimRight(spaceAtEnd.ReplaceAllString(output, ""), "\n"), "\n"); len(lines) > 14 {
		text += "\n```text\n" + strings.Join(lines[:12], "\n") + "\n…\n```\n"
	} else if output != "" {
		text += "\n```text\n" + strings.Join(lines, "\n") + "\n```\n"
	}
	var own [][]string
	var shared []string
	for _, flag := range h.flags {
		if flag[2] == "--config" {
			text += "\nIt accepts all [settings of a node](reference.md#flags-and-settings).\n"
			break
		} else if common[flag[2]] == flag[4] {
			shared = append(shared, "`"+flag[2]+"`")
		} else if flag[2] != "--help" {
			own = append(own, flag)
		}
	}
	if own != nil {
		text += "\n" + flagTable(own)
	}
	if shared != nil {
		text += "\n[Common flags](#common-flags): " + strings.Join(shared, ", ") + ".\n"
	}
	return text
}

func flagTable(flags [][]string) string {
	table := "| Flag | Meaning |\n|---|---|\n"
	for _, flag := range flags {
		table += tableRow(strings.TrimPrefix("`"+flag[1]+"`, `"+flag[2]+flag[3]+"`", "``, "), sentence(flag[4]))
	}
	return table
}

func markdown(text string) string {
	return strings.ReplaceAll(codeInHelp.ReplaceAllString(text, "$1`$2`"), "<", "&lt;")
}

func sentence(text string) string { return markdown(strings.ToUpper(text[:1])+text[1:]) + "." }
