package checks

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/server/datadir"
	"github.com/holdfastdb/holdfast/server/health"
)

// serving returns the checks of a server that runs as a user without a name, and may not use the given paths.
func serving(t *testing.T, denied ...string) *localChecks {
	t.Helper()
	c := healthy(t)
	c.user, c.group, c.runtime = "54321", "54322", clusterstatus.RuntimeSystemd
	c.access = func(path string, _ uint32) error {
		if slices.Contains(denied, path) {
			return fs.ErrPermission
		}
		return nil
	}
	return c
}

func TestDoctor_SuggestsChownForDataDir(t *testing.T) {
	dir := healthy(t).cfg.DataDir
	for _, denied := range []string{dir, filepath.Join(dir, datadir.TableFile)} {
		c := serving(t, denied)
		c.cfg.DataDir = dir
		found := c.dataDir()
		if len(found) != 1 || found[0].Level != health.Bad || found[0].Remedy != "run as root: chown -R 54321:54322 "+dir {
			t.Errorf("%s: %+v", denied, found)
		}
	}
}

func TestDoctor_SuggestsChmodForReadOnlyFiles(t *testing.T) {
	dir := t.TempDir()
	table := filepath.Join(dir, datadir.TableFile)
	must.Do(t, os.Chmod(dir, 0o700))
	must.Do(t, os.WriteFile(table, nil, 0o400))
	c := serving(t, table)
	c.cfg.DataDir = dir
	if found := c.dataDir(); len(found) != 1 || !strings.HasSuffix(found[0].Remedy, "; chmod -R u+rwX "+output.ShellQuote(dir)) {
		t.Errorf("%+v", found)
	}
}

func TestDoctor_GivesFullRemedyForUnreadableFile(t *testing.T) {
	for _, c := range []struct {
		name, file, closed string
		want               []string
	}{
		{"its owner is wrong", "/etc/holdfast/tls.pem", "", []string{"run as root: chown 54321:54322 /etc/holdfast/tls.pem"}},
		{"its folder is closed", "/etc/holdfast/tls.pem", "/etc/holdfast", []string{"run as root: chown 54321:54322 /etc/holdfast/tls.pem /etc/holdfast"}},
		{"it may belong to another program", "/etc/ssl/private/tls.pem", "/etc/ssl/private", []string{
			"run as root: install -o 54321 -g 54322 -m 600 /etc/ssl/private/tls.pem /etc/holdfast # then set HOLDFAST_TLS_CERT=/etc/holdfast/tls.pem, and restart the server",
		}},
		{"certbot renews it", "/etc/letsencrypt/live/x/privkey.pem", "/etc/letsencrypt/live", []string{
			"(echo '#!/bin/sh'; echo 'install -o 54321 -g 54322 -m 600 /etc/letsencrypt/live/x/privkey.pem /etc/holdfast') >/etc/letsencrypt/renewal-hooks/deploy/holdfast; chmod 755 ",
			"HOLDFAST_TLS_CERT=/etc/holdfast/privkey.pem",
		}},
	} {
		checks := serving(t, c.closed)
		checks.cfg.ClusterKeyFile = "/etc/holdfast/cluster.key"
		found := checks.unusable("tls", "", fs.ErrPermission, setFile{"tls-cert", c.file})
		for _, want := range c.want {
			if len(found) != 1 || !strings.Contains(found[0].Remedy, want) {
				t.Errorf("%s: %+v, want %s", c.name, found, want)
			}
		}
		// The log is JSON. A command with these characters could not be copied from it.
		if strings.ContainsAny(found[0].Remedy, "\"\\\n") {
			t.Errorf("%s: %s", c.name, found[0].Remedy)
		}
	}
}

func TestExplain_ReportsOnlyProblems(t *testing.T) {
	c := healthy(t)
	if found := Explain(t.Context(), c.cfg, false); len(found) > 0 {
		t.Errorf("%+v", found)
	}
	c.cfg.KeysFile += ".lost"
	if found := Explain(t.Context(), c.cfg, false); len(found) != 1 || found[0].Subject != "keys-file" || found[0].Remedy == "" {
		t.Errorf("%+v", found)
	}
}
