package checks

import (
	"cmp"
	"context"
	"net/http"
	"os"
	"os/exec"
	"os/user"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/server/config"
	"github.com/holdfastdb/holdfast/server/health"
)

// unitProperty returns a property of the installed systemd unit, or "" without systemd.
func unitProperty(ctx context.Context, name string) string {
	said, err := exec.CommandContext(ctx, "systemctl", "show", "holdfast", "--property="+name, "--value").Output()
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(said))
}

// unitServer returns the arguments and the environment of the server that the systemd unit runs. It returns nil if the unit is
// stopped, or if this user may not read them.
func unitServer(ctx context.Context) (args, environ []string) {
	pid, err := strconv.Atoi(unitProperty(ctx, "MainPID"))
	if err != nil {
		return nil, nil
	}
	process := "/proc/" + strconv.Itoa(pid)
	started, environ := readWords(process+"/cmdline"), readWords(process+"/environ")
	if len(started) < 2 || started[1] != "server" || environ == nil {
		return nil, nil
	}
	return started[2:], environ
}

// completeSettings adds what this process cannot know. In a container, the server may have further settings in its arguments. On a
// machine with the systemd unit, the unit sets the data directory, and its server has all settings. After `holdfast init`,
// a file has them. It returns the server's environment.
func (d *Doctor) completeSettings(ctx context.Context) []string {
	fromVariables, _ := config.Parse(nil, d.Environ)
	d.noServerFlags = reflect.DeepEqual(d.Server, fromVariables)
	var args, environ []string
	switch {
	case d.noServerFlags && d.Local():
		args, environ = ownServer(d.Environ)
	case d.noServerFlags && len(d.Addrs) == 0 && d.URL == "":
		args, environ = unitServer(ctx)
	}
	setUp := false
	if args != nil {
		environ, _ = config.WithOwnSettings(args, environ)
	} else if d.noServerFlags && len(d.Addrs) == 0 && d.URL == "" {
		environ, setUp = config.WithOwnSettings(nil, d.Environ)
	}
	if args != nil || setUp {
		var read *settings.Reading
		d.Server, read = config.Read(args, environ) // the server runs with them, so they are valid
		// Variables that resemble no server setting may be for other commands.
		typos := slices.DeleteFunc(read.UnknownVariables, func(n settings.Note) bool { return n.Setting == "" })
		isKnown := func(n settings.Note) bool { return slices.Contains(d.Notes, n) }
		d.Notes = append(d.Notes, slices.DeleteFunc(slices.Concat(read.Warnings, typos), isKnown)...)
	} else {
		environ = d.Environ
	}
	if d.Server.NodeID == "" || d.Server.DataDir != "" {
		return environ
	}
	d.Server.DataDir = config.SystemDataDir
	if unitProperty(ctx, "User") == "" {
		d.Notes = append(d.Notes, settings.Note{
			Text: "data-dir is not set, so " + config.SystemDataDir + " is checked, which the systemd unit sets", Remedy: "set " + settings.Variable("data-dir") + " if the server runs without that unit",
		})
	}
	return environ
}

// ExamineHost checks this machine for a server. Root may do more than the server, so root first takes the rights of the server's
// user, and cannot return.
func (d *Doctor) ExamineHost(ctx context.Context) []health.Finding {
	said := health.Well("user", "checked for user %s", accountOf(os.Geteuid()).Username)
	if os.Geteuid() == 0 {
		said = health.Well("user", "checked for root; if another user runs the server, run this as that user")
		if account := serviceUser(ctx, d.Server.DataDir); account.Uid != "0" {
			said = health.Well("user", "checked for user %s, who runs the server", account.Username)
			if err := actAs(account); err != nil {
				said = health.Warning("user", "run this as user "+account.Username, "checked for root, because root cannot act as the server's user: %v", err)
			}
		}
	}
	return append([]health.Finding{said}, NewLocalChecks(d.Server).Examine(ctx)...)
}

// ExamineOwnCluster asks the node that runs on this machine what it sees, because messages about the cluster say only "run holdfast
// doctor". If the command line has a server's flags, it only warns about files that the node hasn't loaded: scripts check settings
// that way, and rely on the exit code.
func (d *Doctor) ExamineOwnCluster(ctx context.Context) []health.Finding {
	if d.Server.NodeID == "" {
		return nil
	}
	if id, _ := NewLocalChecks(d.Server).servingNode(ctx); id != d.Server.NodeID {
		return nil // ExamineHost says that it does not run
	}
	trustOwn(d.Server)
	d.Addrs = []string{OwnURL(d.Server)}
	if !d.noServerFlags {
		return d.unloadedFiles(ctx)
	}
	return d.ExamineCluster(ctx)
}

// unloadedFiles asks this machine's node which of its files have changed since it read them.
func (d *Doctor) unloadedFiles(ctx context.Context) (found []health.Finding) {
	ctx, cancel := context.WithTimeout(ctx, doctorTimeout)
	defer cancel()
	own := remote.Remote{Addrs: d.Addrs, Key: cmp.Or(remote.ClusterKey(d.Server.ClusterKeyFile), d.Key)}
	if own.Key == "" {
		return nil // ExamineHost says why the cluster key can't be read
	}
	var status clusterstatus.Status
	if err := own.Ask(ctx, http.MethodGet, "/cluster/status", &status); err != nil {
		return []health.Finding{health.Warning("reload", "if you have changed a file, reload the node", "the node doesn't say whether it has loaded its files: %v", err)}
	}
	for _, m := range status.Members {
		for _, f := range m.Findings {
			if m.ID == d.Server.NodeID && (f.Subject == "reload" || f.Subject == "restart") {
				found = append(found, health.Warning(f.Subject, f.Remedy, "%s reports that %s", m.ID, f.Text))
			}
		}
	}
	return found
}

// serviceUser returns the user of the systemd unit or, without one, the owner of the data directory.
func serviceUser(ctx context.Context, dir string) *user.User {
	if account, err := user.Lookup(unitProperty(ctx, "User")); err == nil {
		return account
	}
	return accountOf(OwnerOf(dir))
}

// accountOf returns the user with an id. A container's user has no account here, so its name is the id.
func accountOf(uid int) *user.User {
	id := strconv.Itoa(uid)
	if account, err := user.LookupId(id); err == nil {
		return account
	}
	return &user.User{Uid: id, Gid: id, Username: id}
}
