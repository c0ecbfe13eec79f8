package settings_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/pflag"

	"github.com/holdfastdb/holdfast/internal/settings"
)

func TestParseDuration_AcceptsCommonSpellings(t *testing.T) {
	const day = 24 * time.Hour
	for text, want := range map[string]time.Duration{
		"1h30m": 90 * time.Minute, "30 min": 30 * time.Minute, "30min": 30 * time.Minute, "1 hour": time.Hour, "2 Hours": 2 * time.Hour,
		"1d": day, "7 days": 7 * day, "1 day, 12 hours": 36 * time.Hour, "2w": 14 * day, "1.5 hours": 90 * time.Minute, "400 days": 400 * day,
		"500 ms": 500 * time.Millisecond, "10 sec": 10 * time.Second, "90s": 90 * time.Second, "-1s": -time.Second, "-2 days": -2 * day,
		"30\u00A0min": 30 * time.Minute,
		"0":           0, "0.0": 0, "00": 0, " 5m\r\n": 5 * time.Minute, `"5m"`: 5 * time.Minute,
	} {
		if got, err := settings.ParseDuration(text); got != want || err != nil {
			t.Errorf("%q is read as %s, %v", text, got, err)
		}
	}
}

func TestParseDuration_RejectsAmbiguousInput(t *testing.T) {
	for text, want := range map[string]string{
		"30":          `"30" has no unit: write 30s for seconds, 30m for minutes or 30h for hours`,
		"-1":          "write 1s for seconds",
		"1h30":        "write 30s for seconds",
		"0 5m":        "is not a duration",
		"1M":          "minutes or months",
		"1 month":     `the unknown unit "month"`,
		"5 apples":    `the unknown unit "apples"`,
		"1,5h":        "is not a duration",
		"1:30":        "write it as 90s, 30m, 1h30m or 7d",
		"never":       "is not a duration",
		"":            "is not a duration",
		"1000000000d": "too long",
	} {
		if got, err := settings.ParseDuration(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q is read as %s, %v; want %q", text, got, err, want)
		}
	}
}

func TestParseSize_AcceptsCommonSpellings(t *testing.T) {
	for text, want := range map[string]int64{
		"67108864": 64 << 20, "64MiB": 64 << 20, "64 mib": 64 << 20, "64Mi": 64 << 20, "1 GiB": 1 << 30, "1.5GiB": 3 << 29,
		"256 MB": 256e6, "256mb": 256e6, "1G": 1e9, "10k": 10e3, "1 TB": 1e12, "512 bytes": 512, "512B": 512, "64\u00A0MiB": 64 << 20,
		"67_108_864": 64 << 20, "0x4000000": 64 << 20, "1e8": 1e8, "0": 0, "-1": -1, "9223372036854775807": 1<<63 - 1,
	} {
		if got, err := settings.ParseSize(text); got != want || err != nil {
			t.Errorf("%q is read as %d, %v", text, got, err)
		}
	}
	for text, want := range map[string]string{
		"1,5 GB": "is not a size: write it as 67108864, 64MiB or 64MB", "64 apples": "is not a size", "": "is not a size", "MB": "is not a size",
		"64i": "is not a size", "9223372036854775808": "too large", "99999999 TB": "too large",
	} {
		if got, err := settings.ParseSize(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q is read as %d, %v; want %q", text, got, err, want)
		}
	}
}

func TestParse_AcceptsBooleanWordAndNumberSpellings(t *testing.T) {
	for text, want := range map[string]bool{
		"yes": true, "on": true, "True": true, "1": true, "Y": true, "no": false, "OFF": false, "false": false, "0": false, "disabled": false,
	} {
		if s, _, faults := read(t, "insecure-cookies: "+text, nil); s.Insecure != want || faults != nil {
			t.Errorf("%s: %t %q", text, s.Insecure, faults)
		}
	}
	for text, want := range map[string]string{
		"Voter": "voter", "READER\r": "reader", "INFO": "info", "warning": "warn", "Err": "error", "False": "off", `"x"`: "x",
	} {
		if s, _, faults := read(t, "", []string{"HOLDFAST_ROLE=" + text}); s.Role != want || faults != nil {
			t.Errorf("%q: %q %q", text, s.Role, faults)
		}
	}
	for text, want := range map[string]int{"8192": 8192, "8_192": 8192, "1e4": 10000, "0x10": 16, "010": 10, "08": 8, "000": 0, "+3": 3} {
		if s, _, faults := read(t, "max-conns: "+text, nil); s.MaxConns != want || faults != nil {
			t.Errorf("%s: %d %q", text, s.MaxConns, faults)
		}
	}
	for text, want := range map[string]float64{"0.01": 0.01, ".5": 0.5, "7": 7} {
		if s, _, faults := read(t, "trace-ratio: "+text, nil); s.Ratio != want || faults != nil {
			t.Errorf("%s: %g %q", text, s.Ratio, faults)
		}
	}
	_, _, faults := read(t, "", nil, "--insecure-cookies=maybe", "--max-conns=1.5", "--trace-ratio=1%")
	want := []string{
		`--insecure-cookies: "maybe" is not a boolean: write yes or no`, `--max-conns: "1.5" is not a whole number`, `--trace-ratio: "1%" is not a number`,
	}
	if diff := cmp.Diff(want, faults); diff != "" {
		t.Error(diff)
	}
}

func TestList_AcceptsCommonSpellings(t *testing.T) {
	want := []string{"a:1", "b:2"}
	for name, c := range map[string]struct {
		file    string
		environ []string
		args    []string
	}{
		"flag":                    {args: []string{"--join", "a:1,b:2"}},
		"a space":                 {args: []string{"--join", "a:1, b:2"}},
		"spaces alone":            {args: []string{"--join", "a:1  b:2"}},
		"two flags":               {args: []string{"--join", "a:1", "--join=b:2 "}},
		"environment":             {environ: []string{"HOLDFAST_JOIN=a:1 , b:2,"}},
		"quotes around all":       {environ: []string{`HOLDFAST_JOIN="a:1, b:2"`}},
		"quotes around each":      {environ: []string{`HOLDFAST_JOIN="a:1", 'b:2'`}},
		"typographic quotes":      {environ: []string{"HOLDFAST_JOIN=“a:1, b:2”"}},
		"JSON":                    {environ: []string{`HOLDFAST_JOIN=["a:1", "b:2"]`}},
		"line breaks":             {environ: []string{"HOLDFAST_JOIN=\r\na:1\r\nb:2\r\n"}},
		"commas and line breaks":  {environ: []string{"HOLDFAST_JOIN=a:1,\n  b:2,\n"}},
		"a comment":               {environ: []string{"HOLDFAST_JOIN=a:1, b:2 # both, c:3"}},
		"lines with comments":     {environ: []string{"HOLDFAST_JOIN=# old\na:1 # one\n# c:3\nb:2\n"}},
		"file, a text":            {file: "join: a:1, b:2\n"},
		"file, a list":            {file: "join:\n  - a:1\n  -\n  - b:2\n"},
		"file, lines":             {file: "join: |\n  a:1\n  b:2\n"},
		"a YAML list as text":     {environ: []string{"HOLDFAST_JOIN=- a:1\n- b:2\n"}},
		"typographic, each":       {environ: []string{"HOLDFAST_JOIN=“a:1”, “b:2”"}},
		"file, a text in a list":  {file: "join:\n  - a:1, b:2\n"},
		"file, lines in a list":   {file: "join:\n  - |\n    a:1\n  - b:2\n"},
		"file, quotes in a quote": {file: `join: '"a:1", "b:2"'`},
	} {
		if s, _, faults := read(t, c.file, c.environ, c.args...); !cmp.Equal(want, s.Join) || faults != nil {
			t.Errorf("%s: %q %q", name, s.Join, faults)
		}
	}
	for text, want := range map[string][]string{
		`"a, b", c`: {"a, b", "c"}, "“a, b”": {"a", "b"}, `"a", "b"`: {"a", "b"}, `'"a", "b"'`: {"a", "b"}, "[::1]:1,[::2]:2": {"[::1]:1", "[::2]:2"}, "[::1]": {"[::1]"}, "a b": {"a b"}, "#seats,a#b": {"#seats", "a#b"}, ",": {}, "": {},
	} {
		if s, _, faults := read(t, "", nil, "--protected-keys", text); !cmp.Equal(want, s.Keys) || faults != nil {
			t.Errorf("%q: %q %q", text, s.Keys, faults)
		}
	}
	for text, want := range map[string]string{
		`"a:1, b:2`: "a closing quote is missing", `"a"b`: "a closing quote is missing",
	} {
		if _, _, faults := read(t, "", []string{"HOLDFAST_JOIN=" + text}); len(faults) != 1 || !strings.Contains(faults[0], want) {
			t.Errorf("%q: %q, want %q", text, faults, want)
		}
	}
}

func TestList_KeepsEmptyEntriesInPosition(t *testing.T) {
	for name, c := range map[string]struct {
		file string
		args []string
		want []string
	}{
		"the first":             {args: []string{"--jwt-user-prefix", ", b|"}, want: []string{"", "b|"}},
		"the last":              {args: []string{"--jwt-user-prefix", "a|,"}, want: []string{"a|", ""}},
		"in the middle":         {args: []string{"--jwt-user-prefix", "a|, ,c|"}, want: []string{"a|", "", "c|"}},
		"a flag each":           {args: []string{"--jwt-user-prefix", "", "--jwt-user-prefix", "b|"}, want: []string{"", "b|"}},
		"a flag each, the last": {args: []string{"--jwt-user-prefix=a|", "--jwt-user-prefix="}, want: []string{"a|", ""}},
		"a list":                {file: "jwt-user-prefix: ['', b|]\n", want: []string{"", "b|"}},
		"a list with nothing":   {file: "jwt-user-prefix:\n  - a|\n  -\n", want: []string{"a|", ""}},
		"lines":                 {file: "jwt-user-prefix: |\n  a|\n\n  c|\n", want: []string{"a|", "", "c|"}},
		"none":                  {args: []string{"--jwt-user-prefix", ""}, want: []string{}},
	} {
		if s, _, faults := read(t, c.file, nil, c.args...); !cmp.Equal(c.want, s.Prefixes) || faults != nil {
			t.Errorf("%s: %q %q", name, s.Prefixes, faults)
		}
	}
}

func TestList_WarnsOfTrailingComma(t *testing.T) {
	for variable, want := range map[string]int{"PROTECTED_KEYS=role,": 1, "JOIN=a:1,b:2": 0, "JOIN=a:1,\nb:2,\n": 0, "JWT_JWKS_FILE=a.json,": 0} {
		_, r, faults := read(t, "", []string{"HOLDFAST_" + variable})
		if len(r.Warnings) != want || want == 1 && !strings.Contains(r.Warnings[0].Text, "protected-keys ends with a comma") || faults != nil {
			t.Errorf("%q: %+v %q", variable, r.Warnings, faults)
		}
	}
	if s, r, _ := read(t, "", nil, "--protected-keys", "role,", "plan"); len(r.Warnings) != 1 || len(r.Args) != 1 {
		t.Errorf("%+v %+v", s, r.Warnings)
	}
}

func TestNumber_WarnsIfAmbiguous(t *testing.T) {
	for file, want := range map[string]string{
		"idle-timeout: 604.800 s\n": `idle-timeout "604.800 s" is read as 10m4.8s, and not as 7d`,
		"idle-timeout: 604.800s\n":  `idle-timeout "604.800s" is read as 10m4.8s, and not as 7d`,
		"trace-ratio: 1.000\n":      `trace-ratio "1.000" is read as 1, and not as 1000`,
		"log-bytes: 1.024 KiB\n":    `log-bytes "1.024 KiB" is read as 1048, and not as 1048576`,
		"idle-timeout: 1.5h\n":      "",
		"trace-ratio: 0.125\n":      "",
		"max-conns: 1_000\n":        "",
	} {
		_, r, faults := read(t, file, nil)
		got := ""
		for _, warning := range r.Warnings {
			got += warning.Text
		}
		if got != want || faults != nil {
			t.Errorf("%q: %q %q, want %q", file, got, faults, want)
		}
	}
	s, _, _ := read(t, "idle-timeout: 604.800 s\n", nil)
	if s.IdleTimeout != 604800*time.Millisecond {
		t.Errorf("%s", s.IdleTimeout)
	}
}

func TestNumber_RejectsDotsAsThousandsSeparators(t *testing.T) {
	for _, args := range [][]string{{"--max-conns", "8.192"}, {"--log-bytes", "64.000.000"}} {
		if _, _, faults := read(t, "", nil, args...); len(faults) != 1 || !strings.Contains(faults[0], "without a point") {
			t.Errorf("%q: %q", args, faults)
		}
	}
}

func TestList_EntryMayContainCommas(t *testing.T) {
	const group = "CN=Admins,DC=example"
	for name, c := range map[string]struct {
		file    string
		environ []string
		args    []string
		want    []string
	}{
		"a YAML list":                  {file: "protected-keys: ['" + group + "', \"Platform, Berlin\"]\n", want: []string{group, "Platform, Berlin"}},
		"a YAML list with one entry":   {file: "protected-keys:\n  - " + group + "\n", want: []string{group}},
		"a YAML list with more quotes": {file: "protected-keys: ['\"" + group + "\"']\n", want: []string{group}},
		"an alias of a YAML list":      {file: "user-id: &g \"a, b\"\nprotected-keys: [[*g], c]\n", want: []string{"a, b", "c"}},
		"quotes in a variable":         {environ: []string{`HOLDFAST_PROTECTED_KEYS='"` + group + `", c'`}, want: []string{group, "c"}},
		"lines in a YAML list":         {file: "protected-keys:\n  - |\n    a\n    b\n", want: []string{"a\nb"}},
		"an issuer's prefix":           {file: "protected-keys: [x]\njwt-user-prefix: ['a,b|']\n", want: []string{"x"}},
	} {
		s, r, faults := read(t, c.file, c.environ, c.args...)
		if !cmp.Equal(c.want, s.Keys) || faults != nil || len(r.Warnings) == 0 || !strings.Contains(r.Warnings[0].Text, "is one entry") {
			t.Errorf("%s: %q %q %+v", name, s.Keys, faults, r.Warnings)
		}
	}
}

func TestEnvironment_RejectsTrailingComment(t *testing.T) {
	for _, variable := range []string{"IDLE_TIMEOUT=30m # half an hour", "MAX_CONNS=5 #five", `PROTECTED_KEYS="a","b" # both`} {
		if _, _, faults := read(t, "", []string{"HOLDFAST_" + variable}); len(faults) != 1 || !strings.Contains(faults[0], "comments are not possible here") {
			t.Errorf("%s: %q", variable, faults)
		}
	}
}

func TestText_IsTrimmedUnlessExact(t *testing.T) {
	for _, text := range []string{"n1", " n1\r", `"n1"`, `'n1' `, "\uFEFFn1", "„n1“", `'"n1"'`} {
		s, _, _ := read(t, "", nil, "--node-id", text, "--user-id", text)
		if s.NodeID != "n1" || s.User != text {
			t.Errorf("%q: %q %q", text, s.NodeID, s.User)
		}
	}
	if s, _, _ := read(t, "", nil, "--node-id", `the "old" one's`); s.NodeID != `the "old" one's` {
		t.Errorf("quotes inside: %q", s.NodeID)
	}
}

func TestHelp_MatchesPflag(t *testing.T) {
	var text, word, path string
	var size int64
	var wait, never time.Duration
	var count, none int
	var ratio float64
	var list, empty []string
	var yes bool
	theirs, set := pflag.NewFlagSet("", pflag.ContinueOnError), pflag.NewFlagSet("", pflag.ContinueOnError)
	ours := settings.Of(set)
	theirs.StringVar(&text, "text", "a", "x")
	ours.StringVar(&text, "text", "a", "x")
	theirs.StringVarP(&word, "word", "w", "b", "x")
	ours.WordVarP(&word, "word", "w", "b", "x")
	theirs.StringVar(&path, "path", "", "x")
	ours.PathVar(&path, "path", "", "x")
	theirs.Int64Var(&size, "size", 64<<20, "x")
	ours.SizeVar(&size, "size", 64<<20, "x")
	theirs.DurationVar(&wait, "wait", time.Hour, "x")
	ours.DurationVar(&wait, "wait", time.Hour, "x")
	theirs.DurationVar(&never, "never", 0, "x")
	ours.DurationVar(&never, "never", 0, "x")
	theirs.IntVar(&count, "count", 7, "x")
	ours.IntVar(&count, "count", 7, "x")
	theirs.IntVar(&none, "none", 0, "x")
	ours.IntVar(&none, "none", 0, "x")
	theirs.Float64Var(&ratio, "ratio", 0.01, "x")
	ours.Float64Var(&ratio, "ratio", 0.01, "x")
	theirs.StringSliceVar(&list, "list", []string{"a", "b"}, "x")
	ours.StringSliceVar(&list, "list", []string{"a", "b"}, "x")
	theirs.StringSliceVar(&empty, "empty", nil, "x")
	ours.PositionalVar(&empty, "empty", "x")
	theirs.BoolVarP(&yes, "yes", "y", false, "x")
	ours.BoolVarP(&yes, "yes", "y", false, "x")
	if diff := cmp.Diff(theirs.FlagUsages(), set.FlagUsages()); diff != "" {
		t.Error(diff)
	}
}

// `docker run --env-file` passes on the quotes around a value, and the carriage returns of a file from Windows.
func TestEnvironment_IgnoresQuotesAndLineEndings(t *testing.T) {
	inDirectories(t, "data/identity.json")
	values := map[string]string{
		"NODE_ID": "n1", "DATA_DIR": "data", "ROLE": "reader", "USER_ID": "ada", "JOIN": "a:1, b:2", "PROTECTED_KEYS": "role, plan",
		"PROFILE": "a", "JWT_USER_PREFIX": ",b|", "JWT_JWKS_FILE": "a.json", "IDLE_TIMEOUT": "30 min", "LOG_BYTES": "64 MiB", "MAX_CONNS": "5",
		"TRACE_RATIO": "0.5", "INSECURE_COOKIES": "yes",
	}
	parsed := func(form string) sample {
		t.Helper()
		var environ []string
		for name, value := range values {
			environ = append(environ, "HOLDFAST_"+name+"="+strings.Replace(form, "VALUE", value, 1))
		}
		s, r, faults := read(t, "", environ)
		if faults != nil || r.Warnings != nil {
			t.Errorf("%q: %q %+v", form, faults, r.Warnings)
		}
		return s
	}
	want := parsed("VALUE")
	for _, form := range []string{`"VALUE"`, "'VALUE'", "VALUE\r", "\"VALUE\"\r\n", " VALUE \t"} {
		if diff := cmp.Diff(want, parsed(form)); diff != "" {
			t.Errorf("%q: %s", form, diff)
		}
	}
}

func TestGroups_QuotesMeanListOrOneName(t *testing.T) {
	for text, want := range map[string][]string{
		`"platform-team,ops"`:          {"platform-team", "ops", "platform-team,ops"},
		`"Sales, EMEA"`:                {"Sales, EMEA"},
		`"CN=Admins,DC=example"`:       {"CN=Admins,DC=example"},
		`"CN=Ops\, Berlin,DC=example"`: {`CN=Ops\, Berlin,DC=example`},
		`'"Platform, Berlin"'`:         {"Platform, Berlin"},
		`'"Platform, Berlin", ops'`:    {"Platform, Berlin", "ops"},
		`"Platform, Berlin", ops`:      {"Platform, Berlin", "ops"},
		`"ops"`:                        {"ops"},
		"platform-team,ops\r":          {"platform-team", "ops"},
	} {
		var groups []string
		f := settings.Of(pflag.NewFlagSet("server", pflag.ContinueOnError))
		f.GroupsVar(&groups, "groups", "")
		f.Parse(nil, []string{"HOLDFAST_GROUPS=" + text}, nil)
		if !cmp.Equal(groups, want) {
			t.Errorf("%s: %q", text, groups)
		}
	}
}
