package checks

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/server/health"
)

// asRoot says where to run a command that gives files to the server's user.
func (c *localChecks) asRoot(command string) string {
	switch c.runtime {
	case clusterstatus.RuntimeKubernetes:
		return fmt.Sprintf("set fsGroup: %d in the securityContext of the pod", os.Getegid())
	case clusterstatus.RuntimeContainer:
		return "run as root on the host, with the paths that are mounted there: " + command
	}
	return "run as root: " + command
}

// setFile is a file that a setting names.
type setFile struct{ setting, path string }

// unusable reports that the server cannot use its files because of an error. The remedy is for all errors except one: that the
// server's user may not read them. Outside of the server's own folder, the files may belong to another program, so they are then
// copied. certbot must do that after each renewal.
func (c *localChecks) unusable(subject, remedy string, err error, files ...setFile) []health.Finding {
	if !errors.Is(err, fs.ErrPermission) {
		return []health.Finding{health.Failure(subject, remedy, "%v", err)}
	}
	own := "/etc/holdfast"
	if key := c.cfg.ClusterKeyFile; key != "" && c.access(filepath.Dir(key), mayEnter) == nil {
		own = filepath.Dir(key)
	}
	var paths, copies []string
	foreign, renewed := false, false
	for _, f := range files {
		if f.path == "" {
			continue
		}
		paths = append(paths, output.ShellQuote(f.path))
		copies = append(copies, settings.Variable(f.setting)+"="+filepath.Join(own, filepath.Base(f.path)))
		foreign = foreign || filepath.Dir(f.path) != own
		renewed = renewed || strings.HasPrefix(f.path, "/etc/letsencrypt/")
	}
	if !foreign && errors.Is(c.access(own, mayEnter), fs.ErrPermission) {
		paths = append(paths, output.ShellQuote(own))
	}
	remedy = c.asRoot(fmt.Sprintf("chown %s:%s %s", c.user, c.group, strings.Join(paths, " ")))
	if foreign {
		command := fmt.Sprintf("install -o %s -g %s -m 600 %s %s", c.user, c.group, strings.Join(paths, " "), output.ShellQuote(own))
		if renewed {
			const hook = "/etc/letsencrypt/renewal-hooks/deploy/holdfast"
			command = fmt.Sprintf("(echo '#!/bin/sh'; echo '%s') >%s; chmod 755 %[2]s; %[2]s", command, hook)
		}
		// The comment lets people paste the whole remedy.
		remedy = c.asRoot(command) + " # then set " + strings.Join(copies, " and ") + ", and restart the server"
	}
	return []health.Finding{health.Failure(subject, remedy, "this server runs as user %s, which may not read its files: %v", c.user, err)}
}
