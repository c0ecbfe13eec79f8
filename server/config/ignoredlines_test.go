package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func homeWithSettings(t *testing.T, text string) (environ []string) {
	home := t.TempDir()
	must.Do(t, os.MkdirAll(filepath.Join(home, ".config/holdfast"), 0o700))
	must.Do(t, os.WriteFile(filepath.Join(home, ".config/holdfast/holdfast.env"), []byte(text), 0o600))
	return []string{"HOME=" + home}
}

func loaded(t *testing.T, text string) []string {
	environ, _ := WithOwnSettings(nil, homeWithSettings(t, text))
	return environ
}

const threeSettings = "HOLDFAST_NODE_ID=n1\nHOLDFAST_DATA_DIR=/data\nHOLDFAST_REDIS_ADDR=:6379\n"

func TestIgnoredLines_NameTheLineAndTheSpelling(t *testing.T) {
	for want, lines := range map[string][]string{
		"HOLDFAST_IDLE_TIMEOUT=VALUE": {
			"idle-timeout=15m", "--idle-timeout=15m", "--idle-timeout 15m", "IDLE_TIMEOUT = 15m\r", "idleTimeout: 15m",
			"Environment=HOLDFAST_IDLE_TIMEOUT=15m", `Environment="HOLDFAST_IDLE_TIMEOUT=15m"`,
			"export HOLDFAST_IDLE_TIMEOUT=15m", "holdfast_idle_timeout=15m", "HOLDFAST_IDLE-TIMEOUT=15m", "HOLDFAST_IDLE.TIMEOUT=15m",
		},
		"NAME=VALUE":           {"--idle=15m", "[Service]", "Environment=TZ=UTC HOLDFAST_IDLE_TIMEOUT=15m"},
		"line 3 still applies": {"HOLDFAST_REDIS_ADDR=", "HOLDFAST_REDIS_ADDR = ''\r"},
	} {
		for _, line := range lines {
			notes := IgnoredLines(loaded(t, threeSettings+line), "n1")
			said := fmt.Sprint(notes)
			if len(notes) != 1 || !strings.Contains(said, "line 4 of") || !strings.Contains(said, want) || strings.Contains(said, "15m") {
				t.Errorf("%q: %v, want %q", line, notes, want)
			}
		}
	}
}

func TestIgnoredLines_AcceptWhatWorksOrIsNotOurs(t *testing.T) {
	for _, line := range []string{
		"HOLDFAST_IDLE_TIMEOUT=15m", "\uFEFFHOLDFAST_ZONE=a", "HOLDFAST_zone = a-b", "# idle-timeout=15m", "HOLDFAST_ZONE=", "HOLDFAST_REDIS_ADDR=\nHOLDFAST_REDIS_ADDR=:1",
		"GOMEMLIMIT=1GiB", "TZ=UTC\nTZ=", "https_proxy=proxy:3128", "SSL_CERT_FILE=ca.pem", "ENVIRONMENT=production", "PORT=80",
	} {
		if notes := IgnoredLines(loaded(t, threeSettings+line), "n1"); notes != nil {
			t.Errorf("%q: %v", line, notes)
		}
	}
}

func TestIgnoredLines_OnlyForALoadedFile(t *testing.T) {
	const text = "\uFEFFHOLDFAST_ZONE=a\n" + threeSettings + "HOLDFAST_IDLE-TIMEOUT=15m\n"
	for variables, want := range map[string]int{"": 0, "HOLDFAST_KEY=k": 0, threeSettings: 2} { // systemd passes the last
		if notes := IgnoredLines(append(homeWithSettings(t, text), strings.Fields(variables)...), "n1"); len(notes) != want {
			t.Errorf("with %q: %v, want %d warnings", variables, notes, want)
		}
	}
	if c, _ := Parse(nil, loaded(t, text)); c.Zone != "a" || c.IdleTimeout != 15*time.Minute {
		t.Errorf("without systemd, the zone is %q, and the timeout %v", c.Zone, c.IdleTimeout)
	}
}

// doctor sees the environment of the running server, which lacks the lines that were added since its start.
func TestIgnoredLines_NewLineHidesNoWarning(t *testing.T) {
	home := homeWithSettings(t, threeSettings+"idle-timeout=15m\nHOLDFAST_ZONE=a\n")
	if notes := IgnoredLines(append(home, strings.Fields(threeSettings)...), "n1"); len(notes) != 1 {
		t.Errorf("got %v, want a warning about line 4", notes)
	}
}

func TestIgnoredLines_BackslashUnlessJoined(t *testing.T) {
	const list = "HOLDFAST_PROTECTED_KEYS=role,\\"
	for _, rest := range []string{"\nplan\n", "\r\nplan\r\n", " \n  plan\n", "\n"} {
		environ := loaded(t, threeSettings+list+rest+"HOLDFAST_ZONE=a\n")
		c, _ := Parse(nil, environ)
		if said := fmt.Sprint(IgnoredLines(environ, "n1")); !strings.Contains(said, "ends with a backslash") || c.Zone != "a" {
			t.Errorf("before %q: the zone is %q, with the warnings %s", rest, c.Zone, said)
		}
	}
	joined := strings.Fields(threeSettings + "HOLDFAST_PROTECTED_KEYS=role,plan")
	if notes := IgnoredLines(append(homeWithSettings(t, threeSettings+list+"\nplan\n"), joined...), "n1"); notes != nil {
		t.Errorf("under systemd: %v", notes)
	}
}

func TestOwnSettings_DataDirAllowsSpacesAndByteOrderMark(t *testing.T) {
	for _, line := range []string{"HOLDFAST_DATA_DIR = /data", "\uFEFFHOLDFAST_DATA_DIR=/data"} {
		if c, _ := Parse(nil, loaded(t, line)); c.DataDir != "/data" {
			t.Errorf("%q: the directory is %q", line, c.DataDir)
		}
	}
}

func TestOwnSettings_EmptyValueCountsOnlyUnderSystemd(t *testing.T) {
	home := homeWithSettings(t, threeSettings+"HOLDFAST_TLS_CERT=/cert\nHOLDFAST_TLS_CERT=\n")
	environ, _ := WithOwnSettings(nil, home)
	if c, read := Read(nil, environ); c.TLSCert != "/cert" || strings.Contains(fmt.Sprint(read.Warnings), "is empty") {
		t.Errorf("the certificate is %q, with the warnings %v", c.TLSCert, read.Warnings)
	}
	if notes := IgnoredLines(append(home, strings.Fields(threeSettings+"HOLDFAST_TLS_CERT=")...), "n1"); notes != nil {
		t.Errorf("under systemd: %v", notes)
	}
}

func TestOwnSettings_RejectionNamesTheCause(t *testing.T) {
	for want, text := range map[string]string{
		"UTF-16":                                 "\xfe\xff" + strings.ReplaceAll(threeSettings, "", "\x00"),
		"end with CR":                            strings.ReplaceAll(threeSettings, "\n", "\r"),
		"no line starts with HOLDFAST_DATA_DIR=": strings.ReplaceAll(threeSettings, "HOLD", "export HOLD"),
	} {
		if _, err := ReadOwnSettings(homeWithSettings(t, text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
