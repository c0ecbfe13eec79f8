package main

import (
	"bytes"
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/needed"
	"github.com/holdfastdb/holdfast/server/config"
)

// programs maps names to functions. If the test binary is started under one of these names, it runs the function instead
// of the tests. The test scripts run the command holdfast in this way.
var programs = map[string]func(){"holdfast": func() { os.Exit(realMain()) }}

func TestMain(m *testing.M) { testscript.Main(m, programs) }

// holdfast runs a holdfast command in this process, with the given environment variables only.
func holdfast(t *testing.T, environ []string, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	needed.NoInstallation(t)
	var out, errs bytes.Buffer
	code = (&program{environ: environ, stdout: &out, stderr: &errs}).main(t.Context(), args)
	return code, out.String(), errs.String()
}

// TestCommandLine_RunsScripts runs the command line as a user would. The scripts are in testdata/script.
func TestCommandLine_RunsScripts(t *testing.T) {
	needed.NoInstallation(t)
	testscript.Run(t, testscript.Params{
		Dir:                 "testdata/script",
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		Cmds:                map[string]func(*testscript.TestScript, bool, []string){"status": status, "mode": mode, "failed": failedWith},
	})
}

// status implements the script command "status 2 holdfast server", which runs a command and checks its exit code.
func status(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: status CODE COMMAND…")
	}
	code := "0"
	if err := ts.Exec(args[1], args[2:]...); err != nil {
		exit, ok := err.(interface{ ExitCode() int })
		if !ok {
			ts.Fatalf("%v", err)
		}
		code = string(rune('0' + exit.ExitCode()))
	}
	if code != args[0] {
		ts.Fatalf("exit code %s, want %s", code, args[0])
	}
}

// failedWith implements the script command "failed REGEXP". It checks that the last command has logged one error that matches
// REGEXP, as a line of JSON. The lines after it must say what to do.
func failedWith(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: failed REGEXP")
	}
	for i, line := range strings.Split(strings.TrimSpace(ts.ReadFile("stderr")), "\n") {
		var entry struct{ Level, Error, Remedy string }
		switch err := json.Unmarshal([]byte(line), &entry); {
		case err != nil:
			ts.Fatalf("not a line of JSON: %s", line)
		case i == 0 && (entry.Level != "ERROR" || !regexp.MustCompile(args[0]).MatchString(entry.Error)):
			ts.Fatalf("%q is no error that matches %s", line, args[0])
		case i > 0 && entry.Remedy == "":
			ts.Fatalf("a line without a remedy: %s", line)
		}
	}
}

// mode implements the script command "mode 0600 FILE…", which checks the permissions of files.
func mode(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: mode OCTAL FILE…")
	}
	for _, name := range args[1:] {
		stat, err := os.Stat(ts.MkAbs(name))
		ts.Check(err)
		if got := "0" + octal(uint32(stat.Mode().Perm())); got != args[0] {
			ts.Fatalf("%s has mode %s, want %s", name, got, args[0])
		}
	}
}

func octal(mode uint32) string {
	return string([]byte{'0' + byte(mode>>6&7), '0' + byte(mode>>3&7), '0' + byte(mode&7)})
}

func TestOutput_FailedWriteFailsTheCommand(t *testing.T) {
	t.Parallel()
	n := startLoneNode(t)
	readOnly := must.Get(os.Open(os.DevNull))(t)
	defer readOnly.Close()
	environ := []string{"HOLDFAST_KEY=" + n.Cluster.Operator, "HOLDFAST_ADDR=" + n.URL}
	for _, command := range []string{"--help", "sessions stats", "cluster status", "keys list", "sessions revoke-user ada"} {
		n.says(exitDone, strings.Fields(command))
		var errs bytes.Buffer
		code := (&program{environ: environ, stdout: readOnly, stderr: &errs}).main(t.Context(), strings.Fields(command))
		if code != exitFailed || !strings.Contains(errs.String(), "its output is incomplete") {
			t.Errorf("%s: exit code %d: %s", command, code, &errs)
		}
	}
}

func TestOutput_JSONEscapesControlCharacters(t *testing.T) {
	t.Parallel()
	n := startLoneNode(t)
	const user, escaped = "é\u202ex", `é\u202ex`
	token := n.logIn(n.Cluster.Service, `{"user_id":"`+user+`","data":{"note":"\u009b2J"}}`)
	n.says(exitDone, []string{"sessions", "get", token, "-o", "json"}, `"\u009b2J"`)
	for _, command := range []string{"sessions list", "sessions history", "events --user-id", "sessions erase-user --dry-run"} {
		said := n.says(exitDone, append(strings.Fields(command), user, "-o", "json"), escaped)
		if strings.ContainsAny(said, "\u009b\u202e") {
			t.Errorf("%s: %+q", command, said)
		}
	}

	var log bytes.Buffer
	must.Get(config.Config{LogLevel: "info", LogFormat: "json"}.Logger(&log))(t).Info("login", "user_id", user)
	if !strings.Contains(log.String(), escaped) {
		t.Errorf("the log has %+q", &log)
	}
}
