package holdfast_test

import (
	"bytes"
	"fmt"
	"go/format"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/internal/nodes"
	"github.com/holdfastdb/holdfast/client/twin"
)

// surroundings is the beginning of a program that contains all Go snippets of docs/go.md.
const surroundings = `package snippets

import (
	"context"
	"errors"
	"fmt"
	"html/template"
	"log"
	"net/http"
	"time"

	"github.com/alexedwards/scs/v2"
	gorilla "github.com/gorilla/sessions"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/gorillastore"
	"github.com/holdfastdb/holdfast/client/scsstore"
	"github.com/holdfastdb/holdfast/client/tokens"
	"github.com/holdfastdb/holdfast/client/twin"
	"github.com/holdfastdb/holdfast/client/web"
	"github.com/holdfastdb/holdfast/client/webhooks"
)

var _ = []any{template.New, tokens.New, webhooks.New, errors.Is, fmt.Fprintln, log.Print, time.Now, scs.New, gorilla.NewSession, gorillastore.New, scsstore.New, twin.New, web.New}
`

const snippet = `
func _(ctx context.Context, w http.ResponseWriter, r *http.Request, mux *http.ServeMux, account http.Handler,
	hf *holdfast.Client, sessions *web.Sessions, manager *scs.SessionManager, logins *scsstore.Store, credits int, orders *holdfast.TokenSource,
	idToken struct {
		Issuer, Subject, SID string
		AuthTime             time.Time
	}) error {
	{
%s
		%s
	}
	return nil
}
`

// guide returns the code blocks of docs/go.md that are in this language.
func guide(t *testing.T, language string) []string {
	t.Helper()
	text, err := os.ReadFile("../docs/go.md")
	if err != nil {
		t.Skip("NOT CHECKED: the documents are not beside this module: ", err)
	}
	var blocks []string
	for _, found := range regexp.MustCompile("(?ms)^```"+language+"\n(.*?)^```$").FindAllStringSubmatch(string(text), -1) {
		blocks = append(blocks, found[1])
	}
	if len(blocks) == 0 {
		t.Fatalf("docs/go.md has no block of %s", language)
	}
	return blocks
}

// build compiles a program that uses this module, and returns the path of the binary.
func build(t *testing.T, source string) string {
	t.Helper()
	file, program := filepath.Join(t.TempDir(), "main.go"), filepath.Join(t.TempDir(), "main")
	must.Do(t, os.WriteFile(file, []byte(source), 0o600))
	cmd := exec.Command("go", "build", "-o", program, file)
	cmd.Env = append(cmd.Environ(), "CGO_ENABLED=0") // reuse the packages that were compiled without cgo
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s\n%s", err, out, source)
	}
	return program
}

func TestGuide_SnippetsCompile(t *testing.T) {
	all := surroundings
	for _, block := range guide(t, "go") {
		if formatted, err := format.Source([]byte(block)); err != nil || string(formatted) != block {
			t.Errorf("gofmt would change it, or cannot read it: %v\n%s", err, formatted)
		}
		if strings.HasPrefix(block, "package") {
			continue // a complete program, which the next test builds
		}
		// A snippet may declare variables that it does not use. Go refuses to compile such a snippet, so add a use of
		// each variable.
		var used []string
		for _, name := range regexp.MustCompile(`(?m)^(\w+)(?:, (\w+))? :?= `).FindAllStringSubmatch(block, -1) {
			for _, variable := range name[1:] {
				if variable != "" && variable != "_" {
					used = append(used, "_ = "+variable)
				}
			}
		}
		all += fmt.Sprintf(snippet, block, strings.Join(used, "; "))
	}
	build(t, all)
}

// Runs the example application and the shell commands of docs/go.md. Package twin simulates the cluster in memory.
func TestGuide_ExampleAppLogsIn(t *testing.T) {
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("NOT CHECKED: the examples of the guide: ", err)
	}
	var program string
	for _, block := range guide(t, "go") {
		if strings.HasPrefix(block, "package") {
			program = block
		}
	}
	address := nodes.FreeAddresses(t, 1)[0]
	cluster := httptest.NewServer(twin.New(twin.Config{}))
	defer cluster.Close()
	app := exec.Command(build(t, strings.ReplaceAll(program, "127.0.0.1:8000", address)))
	app.Env = append(os.Environ(), "HOLDFAST_ADDR="+cluster.URL, "HOLDFAST_KEY="+twin.Key)
	var log bytes.Buffer
	app.Stderr = &log
	must.Do(t, app.Start())
	defer func() {
		_ = app.Process.Kill() // fails only if the process has ended
		_ = app.Wait()         // always returns an error, because the process was killed
		if t.Failed() {
			t.Logf("%s", &log)
		}
	}()
	eventually(t, "the application to listen", func() bool {
		response, err := http.Get("http://" + address)
		if err == nil {
			response.Body.Close()
		}
		return err == nil
	})

	dir, typed := t.TempDir(), 0
	for _, block := range guide(t, "console") {
		for _, step := range strings.Split(strings.TrimPrefix(block, "$ "), "\n$ ") {
			command, want, _ := strings.Cut(strings.TrimSpace(step), "\n")
			shell := exec.Command("sh", "-c", strings.ReplaceAll(command, "127.0.0.1:8000", address))
			shell.Dir = dir
			if got, err := shell.Output(); err != nil || strings.TrimSpace(string(got)) != want {
				t.Errorf("$ %s\ngot  %s %v\nwant %s", command, got, err, want)
			}
			typed++
		}
	}
	if typed < 7 {
		t.Errorf("only %d commands were found", typed)
	}
}
