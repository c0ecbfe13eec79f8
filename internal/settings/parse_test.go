package settings_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/pflag"

	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// sample has one setting of each kind.
type sample struct {
	Config, NodeID, DataDir, Role, User string
	Join, Keys, Profiles                []string
	Prefixes, Files                     []string
	IdleTimeout                         time.Duration
	LogBytes                            int64
	MaxConns                            int
	Ratio                               float64
	Insecure                            bool
}

func (s *sample) flags() *settings.Flags {
	set := pflag.NewFlagSet("sample", pflag.ContinueOnError)
	set.BoolP("help", "h", false, "")
	f := settings.Of(set)
	f.PathVar(&s.Config, "config", "", "")
	f.StringVar(&s.NodeID, "node-id", "", "")
	f.PathVar(&s.DataDir, "data-dir", "", "")
	f.WordVarP(&s.Role, "role", "r", "voter", "")
	f.ExactVar(&s.User, "user-id", "", "")
	f.NamesVar(&s.Join, "join", nil, "")
	f.StringSliceVar(&s.Keys, "protected-keys", nil, "")
	f.WordsVar(&s.Profiles, "profile", nil, "")
	f.PositionalVar(&s.Prefixes, "jwt-user-prefix", "")
	f.PositionalPathsVar(&s.Files, "jwt-jwks-file", "")
	f.DurationVar(&s.IdleTimeout, "idle-timeout", time.Hour, "")
	f.SizeVar(&s.LogBytes, "log-bytes", 0, "")
	f.IntVar(&s.MaxConns, "max-conns", 0, "")
	f.Float64Var(&s.Ratio, "trace-ratio", 0, "")
	f.BoolVar(&s.Insecure, "insecure-cookies", false, "")
	return f
}

// read parses the settings of a sample. If the text of the file is empty, there is no YAML file.
func read(t *testing.T, file string, environ []string, args ...string) (sample, *settings.Reading, []string) {
	t.Helper()
	if file != "" {
		args = append([]string{"--config", writeFile(t, "holdfast.yaml", file)}, args...)
	}
	var s sample
	r := s.flags().Parse(args, environ, []string{"addr", "key"})
	return s, r, texts(r.Faults(nil))
}

func writeFile(t *testing.T, name, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	must.Do(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func texts(faults []error) []string {
	if len(faults) == 0 {
		return nil
	}
	return strings.Split(errors.Join(faults...).Error(), "\n")
}

func TestParse_FlagsOverrideEnvironmentOverridesFile(t *testing.T) {
	file := "node-id: from-file\nrole: reader\ndata-dir: from-file\nlog-bytes: 64MiB\nidle-timeout: 30m\ninsecure-cookies: true\n"
	environ := []string{"HOLDFAST_NODE_ID=from-env", "HOLDFAST_DATA_DIR=from-env", "HOLDFAST_LOG_BYTES=", "HOLDFAST_JOIN=\"\"", "PATH=/bin"}
	got, _, faults := read(t, file, environ, "--node-id", "from-flag", "--idle-timeout=7d")
	want := sample{
		Config: got.Config, NodeID: "from-flag", DataDir: "from-env", Role: "reader",
		LogBytes: 64 << 20, IdleTimeout: 7 * 24 * time.Hour, Insecure: true,
	}
	if diff := cmp.Diff(want, got); diff != "" || faults != nil {
		t.Error(faults, diff)
	}
}

func TestParse_ReportsEveryErrorOnce(t *testing.T) {
	file := "node-idd: n1\nidle-timeout: 5\nrole:\njoin: {a: b}\nhelp: true\nconfig: x\njwt:\n  user-prefix: a\n"
	s, _, faults := read(t, file, []string{"HOLDFAST_MAX_CONNS=many"}, "--nodeid=n1", "-x", "1", "--trace-ratio", "three", "--data-dir")
	path := s.Config
	want := []string{
		"unknown flag --nodeid: did you mean --node-id?",
		"unknown flag -x",
		`--trace-ratio: "three" is not a number`,
		"--data-dir: a value is required",
		`HOLDFAST_MAX_CONNS: "many" is not a whole number`,
		"config " + path + `, line 1: unknown key "node-idd": did you mean node-id?`,
		"idle-timeout in " + path + `: "5" has no unit: write 5s for seconds, 5m for minutes or 5h for hours`,
		"role in " + path + ": has no value",
		"join in " + path + ": must be a value or a list, not a map",
		"config " + path + `, line 5: unknown key "help"`,
		"config " + path + `, line 6: unknown key "config"`,
		"config " + path + `, line 8: unknown key "jwt": did you mean jwt-user-prefix?`,
	}
	if diff := cmp.Diff(want, faults); diff != "" {
		t.Error(diff)
	}
}

func TestParse_ReportsOneMessagePerCause(t *testing.T) {
	complaints := errors.Join(errors.New(`node-id "": must be 1 to 64 letters`), errors.New("data-dir is required"), errors.New("role: is odd"))
	for name, c := range map[string]struct {
		environ, args, want []string
	}{
		"nothing else explains them": {nil, nil, []string{`node-id "": must be 1 to 64 letters`, "data-dir is required", "role: is odd"}},
		"a flag's name is wrong": {
			nil,
			[]string{"--node_id", "n1"},
			[]string{"unknown flag --node_id: did you mean --node-id?", "data-dir is required", "role: is odd"},
		},
		"a variable's name is wrong": {
			[]string{"HOLDFAST_DATADIR=/d", "HOLDFAST_NODE_ID=a b"},
			nil,
			[]string{`node-id "": must be 1 to 64 letters`, "HOLDFAST_DATADIR is not a setting: did you mean HOLDFAST_DATA_DIR?", "role: is odd"},
		},
		"a variable is not a setting": {
			[]string{"HOLDFAST_IDLE_TIMOUT=5m", "HOLDFAST_NODE_ID=a b", "HOLDFAST_DATA_DIR=/d", "HOLDFAST_FROBNICATE=1"},
			nil,
			[]string{
				`node-id "": must be 1 to 64 letters`, "data-dir is required", "role: is odd",
				"HOLDFAST_IDLE_TIMOUT is not a setting: did you mean HOLDFAST_IDLE_TIMEOUT?",
			},
		},
		"the file is not named":    {nil, []string{"--config"}, []string{"--config: a value is required"}},
		"the file's flag is wrong": {nil, []string{"--confg=n1.yaml"}, []string{"unknown flag --confg: did you mean --config?"}},
		"the file cannot be read":  {nil, []string{"--config", "none.yaml"}, []string{"config none.yaml: open none.yaml: no such file or directory"}},
	} {
		var s sample
		got := texts(s.flags().Parse(c.args, c.environ, nil).Faults(complaints))
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func TestNearest_SuggestsOnlySimilarNames(t *testing.T) {
	names := []string{"key", "keys-file", "role", "idle-timeout", "absolute-timeout", "max-sessions-per-user", "bootstrap-expect", "join", "hosts"}
	for written, want := range map[string]string{
		"kye": "key", "rol": "role", "idleTimeout": "idle-timeout", "idle_timeuot": "idle-timeout", "max-session-per-user": "max-sessions-per-user",
		"bootstrap": "bootstrap-expect", "timeout": "", "x": "", "frobnicate": "", "": "", "jion": "join", "host": "hosts", "ports": "",
	} {
		if got := settings.Nearest(written, names); got != want {
			t.Errorf("%q is near to %q, want %q", written, got, want)
		}
	}
}

func TestParse_SeparatesArgumentsFromFlags(t *testing.T) {
	s, r, faults := read(t, "", nil, "a", "-r", "Reader", "-", "--idle-timeout", "-1s", "-5", "--insecure-cookies", "no", "--", "--b", "-r")
	if diff := cmp.Diff([]string{"a", "-", "-5", "no", "--b", "-r"}, r.Args); diff != "" || faults != nil {
		t.Error(faults, diff)
	}
	if s.Role != "reader" || s.IdleTimeout != -time.Second || !s.Insecure {
		t.Errorf("%+v", s)
	}
	if got := r.Unexpected(3).Error(); got != `unexpected argument "no": write --insecure-cookies=no` {
		t.Error(got)
	}
	if got := r.Unexpected(0).Error(); got != `unexpected argument "a"` {
		t.Error(got)
	}
	if _, _, faults := read(t, "", nil, "—node-id", "n1"); len(faults) != 1 || faults[0] != "unknown flag —node-id: did you mean --node-id?" {
		t.Errorf("a long dash: %q", faults)
	}
}

func TestEnvironment_WarnsOfUnknownVariables(t *testing.T) {
	_, r, faults := read(t, "", []string{
		"HOLDFAST_IDLE_TIMOUT=5m", "HOLDFAST_JWT_USER_PREFIXES=a", "holdfast_node_id=n1", "HOLDFAST_ADDRS=x", "HOLDFAST_FROBNICATE=1",
		"export HOLDFAST_ROLE=reader", "holdfast.protected-keys=a", "HOLDFAST-ROLE=reader",
		"HOLDFAST_ADDR=x", "HOLDFAST_KEY=x", "HOLDFAST_NODEID=", "HOLDFAST_HELP=1", "HOLDFASTER=1",
		// These variables belong to Kubernetes services named holdfast and holdfast-nodes, and to a linked Docker
		// container.
		"HOLDFAST_SERVICE_HOST=192.0.2.1", "HOLDFAST_SERVICE_PORT=8080", "HOLDFAST_SERVICE_PORT_HTTP=8080", "HOLDFAST_PORT=tcp://192.0.2.1:8080",
		"HOLDFAST_PORT_8080_TCP=tcp://192.0.2.1:8080", "HOLDFAST_PORT_8080_TCP_PROTO=tcp", "HOLDFAST_PORT_8080_TCP_PORT=8080",
		"HOLDFAST_PORT_8080_TCP_ADDR=192.0.2.1", "HOLDFAST_NODES_SERVICE_HOST=192.0.2.1", "HOLDFAST_NODES_PORT=udp://192.0.2.1:7101",
		"HOLDFAST_NODES_PORT_7101_UDP_ADDR=192.0.2.1", "HOLDFAST_HTTP_PORT=8080",
	})
	var got []string
	for _, note := range r.UnknownVariables {
		got = append(got, note.Text)
	}
	want := []string{
		"HOLDFAST_IDLE_TIMOUT is not a setting: did you mean HOLDFAST_IDLE_TIMEOUT?",
		"HOLDFAST_JWT_USER_PREFIXES is not a setting: did you mean HOLDFAST_JWT_USER_PREFIX?",
		"holdfast_node_id is not a setting: did you mean HOLDFAST_NODE_ID?",
		"HOLDFAST_ADDRS is not a setting: did you mean HOLDFAST_ADDR?",
		"HOLDFAST_FROBNICATE is not a setting",
		"export HOLDFAST_ROLE is not a setting: did you mean HOLDFAST_ROLE?",
		"holdfast.protected-keys is not a setting: did you mean HOLDFAST_PROTECTED_KEYS?",
		"HOLDFAST-ROLE is not a setting: did you mean HOLDFAST_ROLE?",
		"HOLDFAST_HELP is not a setting",
		"HOLDFAST_HTTP_PORT is not a setting",
	}
	if diff := cmp.Diff(want, got); diff != "" || faults != nil {
		t.Error(faults, diff)
	}
}

func TestEnvironment_IgnoresByteOrderMark(t *testing.T) {
	if s, _, faults := read(t, "", []string{"\uFEFFHOLDFAST_PROTECTED_KEYS=a"}); !cmp.Equal(s.Keys, []string{"a"}) || faults != nil {
		t.Errorf("%+v %q", s, faults)
	}
}
