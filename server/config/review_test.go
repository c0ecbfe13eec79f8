package config

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/pflag"

	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestReview_WarnsAboutLikelyMistakes(t *testing.T) {
	for name, c := range map[string]struct {
		variable, want string
	}{
		"keys with a space between them":    {"HOLDFAST_PROTECTED_KEYS=role plan", `protected-keys "role plan" is a single entry`},
		"a pattern":                         {"HOLDFAST_JWT_WRITABLE_KEYS=theme, cart*", `jwt-writable-keys "cart*" is a single entry`},
		"all fields":                        {"HOLDFAST_WRITABLE_KEYS=*", ""},
		"fields with a space between them":  {"HOLDFAST_WRITABLE_KEYS=theme cart", `writable-keys "theme cart" is a single entry`},
		"another separator":                 {"HOLDFAST_PROTECTED_KEYS=role|plan", `protected-keys "role|plan" is a single entry`},
		"a comma of another script":         {"HOLDFAST_PROTECTED_KEYS=role，plan", `protected-keys "role，plan" is a single entry`},
		"a bracket":                         {"HOLDFAST_PROTECTED_KEYS=role,plan)", `protected-keys "plan)" is a single entry`},
		"keys with a comma between them":    {"HOLDFAST_PROTECTED_KEYS=role, plan", ""},
		"audiences with a space in between": {"HOLDFAST_JWT_AUDIENCE=shop admin", `jwt-audience "shop admin" is a single entry`},
		"an internal address for nobody":    {"HOLDFAST_PROVIDER_INTERNAL_URL=https://a=http://b", `provider-internal-url https://a=http://b has no effect`},
	} {
		var cfg Config
		flags := settings.Of(pflag.NewFlagSet("server", pflag.ContinueOnError))
		cfg.Flags(flags)
		read := flags.Parse(nil, []string{c.variable}, nil)
		cfg.Review(read)
		var got []string
		for _, warning := range read.Warnings {
			got = append(got, warning.Text)
		}
		if c.want == "" && got != nil || c.want != "" && !slices.ContainsFunc(got, func(text string) bool { return strings.HasPrefix(text, c.want) }) {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestProtectedKeys_CoverEveryReading(t *testing.T) {
	for _, text := range []string{"role plan", "role,plan # comment", "role plan #comment", "role;plan", "role|plan", "role，plan", "(role, plan)", "role\tplan", "ro*,plan", "“role”,“plan”"} {
		for place, read := range map[string]func() (Config, []string){
			"flag":     func() (Config, []string) { return parsed(t, "", nil, "--protected-keys", text) },
			"variable": func() (Config, []string) { return parsed(t, "", []string{"HOLDFAST_PROTECTED_KEYS=" + text}) },
			"list":     func() (Config, []string) { return parsed(t, "protected-keys: ['"+text+"']", nil) },
		} {
			cfg, faults := read()
			if p := cfg.Policy(); faults != nil || !p.Protects("role") || !p.Protects("plan") || p.Protects("comment") {
				t.Errorf("%q as a %s protects %q, %v", text, place, p.ProtectedKeys, faults)
			}
		}
	}
	if cfg, _ := parsed(t, "", nil, "--protected-keys", "first name"); !cfg.Policy().Protects("first name") {
		t.Error("the literal reading is not protected")
	}
}

func TestJWTWritableKeys_EmptyDiffersFromUnset(t *testing.T) {
	for _, c := range []struct {
		file          string
		environ, args []string
		want          []string
	}{
		{want: nil},
		{args: []string{"--jwt-writable-keys", ""}, want: []string{}},
		{args: []string{"--jwt-writable-keys=[]"}, want: []string{}},
		{environ: []string{"HOLDFAST_JWT_WRITABLE_KEYS=[]"}, want: []string{}},
		{file: "jwt-writable-keys: []", want: []string{}},
		{file: "jwt-writable-keys: theme, cart", want: []string{"cart", "theme"}},
	} {
		cfg, faults := parsed(t, c.file, c.environ, c.args...)
		if diff := cmp.Diff(c.want, cfg.Policy().LoginWritable); diff != "" || faults != nil {
			t.Errorf("%+v: %v %s", c, faults, diff)
		}
	}
}

func TestParse_ListSpellings(t *testing.T) {
	cfg, faults := parsed(t, "protected-keys: role, plan\njwt-audience: |\n  a\n  b\n", []string{"HOLDFAST_TRUSTED_PROXIES=192.0.2.1 192.0.2.2"}, "--join", "a:1, b:2",
		"--jwt-issuer", "https://a/, https://b/", "--jwt-user-prefix", "a|, b|", "--jwt-jwks-url", ", https://b/keys", "--jwt-jwks-file", "a.json,")
	if faults != nil {
		t.Fatal(faults)
	}
	logins, err := cfg.Logins()
	if err != nil || logins.Validate() != nil {
		t.Fatal(err, logins.Validate())
	}
	got := [][]string{
		cfg.Policy().ProtectedKeys, cfg.JWTAudience, cfg.TrustedProxies, cfg.Join,
		{logins.Issuers[0].JWKSFile, logins.Issuers[0].JWKSURL, logins.Issuers[1].JWKSFile, logins.Issuers[1].JWKSURL, logins.Issuers[1].UserPrefix},
	}
	want := [][]string{{"role", "plan"}, {"a", "b"}, {"192.0.2.1", "192.0.2.2"}, {"a:1", "b:2"}, {"a.json", "", "", "https://b/keys", "b|"}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestReview_HostNameResolvesToLoopback(t *testing.T) {
	// As on Debian, where /etc/hosts has the line "127.0.1.1 n1" on the machine n1.
	hosts := map[string]string{"localhost": "127.0.0.1", "n1": "127.0.1.1", "n2": "192.0.2.2"}
	lookup := func(_ context.Context, _, host string) ([]netip.Addr, error) {
		if found := hosts[host]; found != "" {
			host = found
		}
		addr, err := netip.ParseAddr(host)
		return []netip.Addr{addr}, err
	}
	for _, c := range []struct{ name, flags, want, warnings string }{
		{"the machine's own name", "--cluster-addr n1:7001 --gossip-addr n1:7101 --join n1:7101,n2:7101", "n1:7001 :7001 :7101", "cluster-addr gossip-addr"},
		{"a name server that does not respond", "--advertise-addr n1:1 --cluster-addr :1 --gossip-addr n1:2 --join n3", "n1:1 :1 :2", "gossip-addr"},
		{"users could connect to more than before", "--http-addr n1:8080 --join n2:7101", "  ", "http-addr"},
		{"all nodes on one machine", "--cluster-addr n1:7001 --gossip-addr n1:7101 --join n1:7102,localhost:7103", " n1:7001 n1:7101", ""},
		{"a loopback address", "--cluster-addr 127.0.0.1:7001 --gossip-addr localhost:7101 --join n2:7101 --http-addr localhost:8080", " 127.0.0.1:7001 localhost:7101", "cluster-addr gossip-addr"},
		{"an announced loopback address", "--advertise-addr [::1]:7001 --cluster-addr :7001 --gossip-addr :7101 --join n2", "[::1]:7001 :7001 :7101", "advertise-addr"},
	} {
		var cfg Config
		flags := settings.Of(pflag.NewFlagSet("server", pflag.ContinueOnError))
		cfg.Flags(flags)
		read := flags.Parse(strings.Fields(c.flags), nil, nil)
		cfg.listenForOthers(read, lookup)
		var warned []string
		for _, warning := range read.Warnings {
			warned = append(warned, warning.Setting)
		}
		if got := cfg.AdvertiseAddr + " " + cfg.ClusterAddr + " " + cfg.GossipAddr; got != c.want || strings.Join(warned, " ") != c.warnings {
			t.Errorf("%s: %q with warnings about %q", c.name, got, warned)
		}
	}
}

func TestParse_LinkLocalGossipAddress(t *testing.T) {
	cfg, faults := parsed(t, "", nil, "--node-id", "n1", "--data-dir", "d", "--cluster-key-file", "k", "--cluster-addr", "[fe80::1%eth0]:7001", "--gossip-addr", "[fe80::1%eth0]:7101",
		"--join", "fe80::2%eth0,[fe80::2%eth0],[fe80::2%eth0]:7101,n2:7101")
	if faults != nil || !slices.Equal(cfg.Join, []string{"n2:7101"}) {
		t.Errorf("joins %q, %q", cfg.Join, faults)
	}
	if err := cfg.Validate(); err == nil || !strings.HasPrefix(err.Error(), `gossip-addr "[fe80::1%eth0]:7101": must not be a link-local address`) {
		t.Error(err)
	}
}

func TestFitDisk_LowersOnlyDefaults(t *testing.T) {
	for _, c := range []struct {
		size int64
		args []string
		want [4]int64 // in MiB
	}{
		{size: 20 << 30, want: [4]int64{256, 64, 64, 64}},
		{size: 1 << 30, want: [4]int64{256, 64, 64, 64}},
		{size: 160 << 20, want: [4]int64{40, 10, 10, 10}},
		{size: 160 << 20, args: []string{"--disk-low-bytes", "256MiB", "--snapshot-bytes=64MiB"}, want: [4]int64{256, 10, 64, 10}},
	} {
		var cfg Config
		flags := settings.Of(pflag.NewFlagSet("server", pflag.ContinueOnError))
		cfg.Flags(flags)
		cfg.fitDisk(flags.Parse(c.args, nil, nil), c.size)
		got := [4]int64{cfg.DiskLowBytes >> 20, cfg.DiskReserveBytes >> 20, cfg.SnapshotBytes >> 20, cfg.TrailingBytes >> 20}
		if got != c.want {
			t.Errorf("%d bytes, %v: %v MiB, want %v", c.size, c.args, got, c.want)
		}
	}
}

func TestReview_WarnsAboutAllowEntriesThatMatchNobody(t *testing.T) {
	const google = "--auth-oidc-issuer=https://accounts.google.com"
	for _, c := range []struct{ entries, flag, want string }{
		{entries: "*,@example.com,ada@example.com,staff,team.backend,Domain Admins,/eng/ops"},
		{entries: "CN=Web Staff@example.com"},
		{entries: "@example.com,ada@example.com", flag: google},
		{entries: "example.com", want: "matches only a group"},
		{entries: "*@example.com", want: "works only on its own"},
		{entries: "@*.example.com", want: "works only on its own"},
		{entries: "@.example.com", want: "isn't one domain"},
		{entries: "@example.com @example.org", want: "isn't one domain"},
		{entries: "ada@example.com;bob@example.com", want: "is a single entry"},
		{entries: "@example.com", flag: "--auth-oidc-scopes=profile", want: "the scope email"},
		{entries: "staff", flag: google, want: "no groups"},
	} {
		var cfg Config
		flags := settings.Of(pflag.NewFlagSet("server", pflag.ContinueOnError))
		cfg.Flags(flags)
		read := flags.Parse(append(strings.Fields(c.flag), "--auth-allow", c.entries), nil, nil)
		cfg.Review(read)
		if got := read.Warnings; c.want == "" && len(got) > 0 || c.want != "" && (len(got) != 1 || !strings.Contains(got[0].Text, c.want)) {
			t.Errorf("%s %s: %v", c.entries, c.flag, got)
		}
	}
}

func TestReview_WarnsOfEmptyProtections(t *testing.T) {
	for _, p := range protections {
		_, read := Read(nil, []string{settings.Variable(p.setting) + "="})
		if want := settings.Variable(p.setting) + " is empty, so " + p.consequence; len(read.Warnings) != 1 || read.Warnings[0].Text != want || read.Faults(nil) != nil {
			t.Errorf("%s: %+v, %v", p.setting, read.Warnings, read.Faults(nil))
		}
	}
	blank := filepath.Join(t.TempDir(), "blank.yaml")
	must.Do(t, os.WriteFile(blank, nil, 0o600))
	for _, c := range []struct{ file, variable, flag, want string }{
		{flag: "--snapshot-encrypt-to=", want: "--snapshot-encrypt-to is empty"},
		{flag: "--protected-keys= , ", want: "--protected-keys is empty"},
		{file: `tls-cert: ""`, want: "holdfast.yaml is empty"},
		{file: `protected-keys: [""]`, want: "holdfast.yaml is empty"},
		{flag: "--config=" + blank, want: blank + " is empty"},
		{file: "protected-keys: role", flag: "--protected-keys=", want: "--protected-keys is empty"},
		{variable: "HOLDFAST_PROTECTED_KEYS=\"\"\r", want: "HOLDFAST_PROTECTED_KEYS is empty"},
		{variable: "HOLDFAST_JWT_WRITABLE_KEYS="},
		{variable: "HOLDFAST_JWT_WRITABLE_KEYS=", flag: "--writable-keys=theme", want: "for none, write []"},
		{variable: "HOLDFAST_PROTECTED_KEYS=", file: "protected-keys: role"},
		{variable: "HOLDFAST_SNAPSHOT_SCHEDULE=", flag: "--snapshot-schedule=0"},
		{variable: "HOLDFAST_ZONE="},
		{flag: "--jwt-writable-keys="},
	} {
		args := []string{c.flag}
		if c.file != "" {
			path := filepath.Join(t.TempDir(), "holdfast.yaml")
			must.Do(t, os.WriteFile(path, []byte(c.file), 0o600))
			args = append(args, "--config", path)
		}
		_, read := Read(args, []string{c.variable})
		if said := fmt.Sprint(read.Warnings); !strings.Contains(said, c.want) || c.want == "" && read.Warnings != nil || read.Faults(nil) != nil {
			t.Errorf("%+v: %s, %v", c, said, read.Faults(nil))
		}
	}
}

func TestParse_RemovesCommentsAfterNames(t *testing.T) {
	for _, c := range []struct{ settings, plain, commented string }{
		{"node-id", "n1", `"n1"	#first`},
		{"zone leader-zone", "east", "east #note"},
		{"zone leader-zone", "rack #1", "rack #1 # note"},
		{"token-issuer auth-oidc-client-id console-oidc-client-id", "shop", "shop # note"},
		{"jwt-tenant-claim jwt-auth-time-claim jwt-acr-claim jwt-amr-claim", "https://a.example/#b", "https://a.example/#b # note"},
		{"auth-groups-claim auth-name-claim console-groups-claim", "roles", "roles # note"},
		{"writable-keys jwt-writable-keys jwt-audience jwt-logout-audience", "a,b", `a,b # not "c", d`},
	} {
		for setting := range strings.FieldsSeq(c.settings) {
			want, _ := Parse(nil, []string{settings.Variable(setting) + "=" + c.plain})
			got, faults := Parse(nil, []string{settings.Variable(setting) + "=" + c.commented})
			if !reflect.DeepEqual(got, want) || faults != nil {
				t.Errorf("%s: %s differs from %s: %v", setting, c.commented, c.plain, faults)
			}
		}
	}
	c, read := Read([]string{"--zone=rack #1", "--auth-user-prefix=a| # note", `--writable-keys=a,"b #c"`}, nil)
	if c.Zone != "rack #1" || c.AuthUserPrefix != "a| # note" || !slices.Equal(c.WritableKeys, []string{"a", "b #c"}) {
		t.Errorf("got the zone %q, the prefix %q, and the keys %q", c.Zone, c.AuthUserPrefix, c.WritableKeys)
	}
	if said := fmt.Sprint(read.Warnings); !strings.Contains(said, "auth-user-prefix") {
		t.Errorf("no warning about the prefix: %s", said)
	}
}
