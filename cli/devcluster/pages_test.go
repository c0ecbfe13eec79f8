package devcluster

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/needed"
)

var update = flag.Bool("update", false, "write docs/api and docs/commands.md, with the responses of this run")

// stage is a development cluster on which the examples of the manual run.
type stage struct {
	*testing.T
	dir      string
	port     int
	receiver string            // URL of a server that accepts webhooks
	env      map[string]string // the examples' variables
}

// newStage starts `holdfast dev` with the given flags.
func newStage(t *testing.T, flags ...string) *stage {
	t.Helper()
	needed.Program(t, "curl")
	s := &stage{T: t, dir: t.TempDir(), port: freeDevPort(t, 3)}
	must.Do(t, os.Mkdir(filepath.Join(s.dir, "bin"), 0o700))
	must.Get(harness.Build(t.Context(), filepath.Join(s.dir, "bin")))(t)
	startDev(t, s.dir, append([]string{"--port", fmt.Sprint(s.port)}, flags...)...)
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(receiver.Close)
	s.receiver = receiver.URL
	s.env = map[string]string{
		"PATH":     filepath.Join(s.dir, "bin") + string(os.PathListSeparator) + os.Getenv("PATH"),
		"HOLDFAST": "http://" + loopback(s.port), "HOLDFAST_ADDR": loopback(s.port + 1),
		"KEY": s.file(".holdfast-dev/service.key"), "OPERATOR_KEY": s.file(".holdfast-dev/operator.key"),
	}
	s.env["HOLDFAST_KEY"] = s.env["OPERATOR_KEY"]
	return s
}

func (s *stage) file(name string) string {
	return strings.TrimSpace(string(must.Get(os.ReadFile(filepath.Join(s.dir, name)))(s.T)))
}

// at returns the address that the cluster has in place of a default port.
func (s *stage) at(port int) string { return loopback(port + s.port - DefaultPort) }

func (s *stage) shell(command string) *exec.Cmd {
	shell := exec.CommandContext(s.Context(), "sh", "-c", strings.ReplaceAll(command, "https://gateway.example", s.receiver))
	shell.Dir = s.dir
	for name, value := range s.env {
		shell.Env = append(shell.Env, name+"="+value)
	}
	return shell
}

// run runs a command until "accept" reports true, and returns its output. On a busy machine, the cluster may be unhealthy for a moment.
func (s *stage) run(command string, accept func(output string, code int) bool) string {
	s.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(time.Second) {
		shell := s.shell(command)
		output, err := shell.CombinedOutput()
		if accept(string(output), shell.ProcessState.ExitCode()) {
			return string(output)
		}
		if time.Now().After(deadline) {
			s.Fatalf("$ %s\n%s%v", command, output, err)
		}
	}
}

func succeeds(_ string, code int) bool { return code == 0 }

// find runs a command, and returns the first match of a pattern in its output.
func (s *stage) find(command, pattern string) string {
	s.Helper()
	wanted := regexp.MustCompile(pattern)
	return wanted.FindString(s.run(command, func(output string, _ int) bool { return wanted.MatchString(output) }))
}

// logIn sets TOKEN and ID to a new session of ada, who has no other.
func (s *stage) logIn() {
	s.run("holdfast sessions revoke-user ada --namespaces none", succeeds)
	s.env["TOKEN"] = s.find(`curl $HOLDFAST/api/sessions/create/ -H "Authorization: Bearer $KEY" -H 'Holdfast-Client-IP: 192.0.2.7' `+
		`-H 'Holdfast-Client-User-Agent: Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0' `+
		`--json '{"user_id":"ada","tenant_id":"acme","data":{"theme":"light"},"auth":{"method":"password"}}'`, sessionToken.String())
	s.env["ID"], _, _ = strings.Cut(strings.TrimPrefix(s.env["TOKEN"], "hfs_"), ".")
	for node := range 3 { // the next request may reach any node
		s.run("curl --fail "+s.at(DefaultPort+1+node)+`/api/sessions/current/ -H "Authorization: Bearer $KEY" -H "Holdfast-Session: $TOKEN"`, succeeds)
	}
}

// addWebhook sets WEBHOOK to a new webhook, and deletes all others.
func (s *stage) addWebhook() {
	for _, id := range webhookID.FindAllString(s.run("holdfast webhooks list", succeeds), -1) {
		s.run("holdfast webhooks delete "+id, succeeds)
	}
	s.env["WEBHOOK"] = s.find("holdfast webhooks create https://gateway.example/hook --events session.revoked", webhookID.String())
}

var (
	secret   = regexp.MustCompile(`(hfs_[0-9a-f-]{36}\.|hf[korp]_|whsec_|eyJ|login\?code=)[\w.+/=-]{20,}`)
	devPort  = regexp.MustCompile(`127\.0\.0\.1(?::|%3A)(\d{5})\b`)
	longText = regexp.MustCompile(`([\w%+-]{12})[\w%.+-]{54,}`)
)

// shown returns output as a page shows it: with the default ports, and without secrets or the paths of this machine.
func (s *stage) shown(output string) string {
	output = strings.NewReplacer(s.receiver, "https://gateway.example", s.dir+"/", "", "\r", "").Replace(output)
	output = devPort.ReplaceAllStringFunc(output, func(address string) string {
		var port int
		_, _ = fmt.Sscan(address[len(address)-5:], &port) // the pattern matches only digits
		return fmt.Sprint(address[:len(address)-5], port-s.port+DefaultPort)
	})
	return longText.ReplaceAllString(secret.ReplaceAllString(output, "$1…"), "$1…")
}

// comparePage checks a generated page, or writes it with -update. "outline" removes from a page what differs between runs.
func comparePage(t *testing.T, name, page string, outline func(string) string) {
	t.Helper()
	path := "../../docs/" + name
	written, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	diff := cmp.Diff(outline(string(written)), outline(page))
	if diff != "" && *update {
		must.Do(t, os.WriteFile(path, []byte(page), 0o644))
	} else if diff != "" {
		t.Errorf("docs/%s is outdated: run make docs\n%s", name, diff)
	}
}

// tableRow returns a line of a table in Markdown.
func tableRow(cells ...string) string {
	for i, cell := range cells {
		cells[i] = strings.ReplaceAll(strings.Join(strings.Fields(cell), " "), "|", `\|`)
	}
	return "| " + strings.Join(cells, " | ") + " |\n"
}

var notInAnchors = regexp.MustCompile(`[^a-z0-9_ -]`)

// anchor returns the anchor of a heading.
func anchor(heading string) string {
	return strings.ReplaceAll(notInAnchors.ReplaceAllString(strings.ToLower(heading), ""), " ", "-")
}
