package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestParse_StartsWithUnusualValues(t *testing.T) {
	for line, warning := range map[string]string{
		"trusted-origins: capacitor://localhost":    "",
		"trusted-origins: [chrome-extension://abc]": "",
		"trusted-origins: HTTPS://App.Example.com":  "",
		"absolute-timeout: 1h0.500s":                "",
		"max-conns: 0x10":                           "",
		"max-conns: 9.0":                            "",
		"rate-per-address: 0x1p4":                   "",
		"insecure-cookies: T":                       "",
		"snapshot-bytes: 67_108_864":                "",
		"trusted-proxies: '::ffff:192.0.2.1/120'":   "",
		"rate-per-address: 1.000":                   `rate-per-address "1.000" is read as 1, and not as 1000`,
		"absolute-timeout: 604.800m":                `absolute-timeout "604.800m" is read as 10h4m48s, and not as 420d`,
		"protected-keys: 'a # b'":                   `protected-keys "a # b" is one entry`,
		"jwt-issuer: https://id.example\njwt-audience: shop\njwt-tenant-claim: org, team": `jwt-tenant-claim "org, team" is compared literally`,
		"jwt-issuer: 'https://id.example/ # main'\njwt-audience: shop":                    "",
		"snapshot-dir: $BACKUPS/holdfast":                                                 `snapshot-dir "$BACKUPS/holdfast" is used as it is`,
		"join: [a:http, b:1]":                                                             `join "a:http": must be HOST:PORT`,
	} {
		path := filepath.Join(t.TempDir(), "n1.yaml")
		must.Do(t, os.WriteFile(path, []byte(line), 0o600))
		args := []string{"--config", path, "--node-id=n1", "--data-dir", t.TempDir(), "--cluster-key-file=cluster.key", "--cluster-addr=127.0.0.1:7001", "--gossip-addr=127.0.0.1:7101"}
		var cfg Config
		flags := settings.Of(pflag.NewFlagSet("server", pflag.ContinueOnError))
		cfg.Flags(flags)
		read := flags.Parse(args, nil, nil)
		cfg.Review(read)
		if faults := read.Faults(cfg.Validate()); faults != nil {
			t.Errorf("%s: the node does not start: %q", line, faults)
		}
		named := slices.ContainsFunc(read.Warnings, func(n settings.Note) bool { return strings.HasPrefix(n.Text, warning) })
		if warning == "" && read.Warnings != nil || warning != "" && !named {
			t.Errorf("%s: warnings %+v, want %q", line, read.Warnings, warning)
		}
	}
}
