// Package setup prepares a single node for `holdfast init`: its settings, its cluster key, and a data directory in which the
// cluster has already formed. The settings therefore need no bootstrap-expect, and a node that loses its data never forms another cluster.
//
// It knows nothing about API keys or backups: the caller adds them through the node's API. It deletes only what the same run has created.
package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfastdb/holdfast/cli/checks"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/server/config"
	"github.com/holdfastdb/holdfast/server/datadir"
	"github.com/holdfastdb/holdfast/server/node"
	"github.com/holdfastdb/holdfast/storage/durable"
)

const (
	header = "# The settings of this node, from holdfast init. Each flag of `holdfast server` can be set here: HOLDFAST_NODE_ID sets --node-id.\n" +
		"# Don't add HOLDFAST_BOOTSTRAP_EXPECT: with it, a node that has lost its data would start a new, empty cluster.\n"
	// sampleLine marks the package's sample settings. No real node has this address, which is reserved for documentation.
	sampleLine = "HOLDFAST_ADVERTISE_ADDR=192.0.2.11:7001"

	newCommand      = "holdfast init"
	leftoversPrefix = "leftovers-"

	formTimeout = time.Minute
)

// Node is a node that is about to be set up.
type Node struct {
	config.Config
	SettingsFile string
	Warnings     []settings.Note // about the existing lines of SettingsFile
	Leftovers    string          // where Create has moved the node files that it found; may be ""

	planned config.EnvFile // the future content of SettingsFile
	sample  []byte         // the package's sample, if planned replaces it
	former  config.Config  // what SettingsFile says now
	restore bool
	undo    undoLog
}

// Plan returns the node with the given settings, which map flag names to values. An empty value leaves the choice to an existing
// settings file, and then to a default. Plan changes no file.
func Plan(given map[string]string, environ []string, restore bool) (*Node, error) {
	file, dataDir := config.OwnFiles(environ)
	old, err := config.ReadEnvFile(environ)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, advise(err)
	}
	n := &Node{SettingsFile: file, Warnings: old.Warnings(old.Variables()), restore: restore}
	if old.Text != "" {
		others := slices.DeleteFunc(slices.Clone(environ), func(pair string) bool { return strings.HasPrefix(pair, settings.EnvPrefix) })
		n.former, _ = config.Parse(nil, append(others, old.Variables()...))
		n.former.DataDir = cmp.Or(n.former.DataDir, dataDir) // the systemd unit sets it
	}
	if slices.Contains(old.Variables(), sampleLine) {
		n.sample, old.Text = []byte(old.Text), ""
	}
	old.Text = strings.TrimPrefix(old.Text, "\uFEFF") // systemd would ignore the first line
	n.planned.Text = strings.TrimSuffix(cmp.Or(old.Text, header), "\n") + "\n"
	for _, setting := range [][2]string{
		{"node-id", "n1"},
		{"data-dir", dataDir},
		{"cluster-key-file", filepath.Join(filepath.Dir(file), "cluster.key")},
		{"http-addr", "127.0.0.1:8080"},
		{"cluster-addr", "127.0.0.1:7001"},
		{"gossip-addr", "127.0.0.1:7101"},
	} {
		value, last := given[setting[0]], old.LastLine(setting[0])
		line := settings.Variable(setting[0]) + "=" + output.ShellQuote(cmp.Or(value, setting[1]))
		if last == "" || value != "" && last != line {
			n.planned.Text += line + "\n"
		}
	}
	var faults []error
	n.Config, faults = config.Parse(nil, slices.Concat(environ, n.planned.Variables()))
	return n, errors.Join(append(faults, n.Validate(), n.checkPaths())...)
}

// checkPaths returns an error if the cluster key would be lost with the container, or copied with the data.
func (n *Node) checkPaths() error {
	if isInside(n.DataDir, n.ClusterKeyFile) {
		return errors.New("cluster-key-file: must be outside data-dir, so that a copy of the data doesn't include its key")
	}
	mounts, _ := os.ReadFile("/proc/self/mountinfo")
	lost := InImage() && filepath.Dir(n.ClusterKeyFile) == config.SystemDir && !strings.Contains(string(mounts), " "+config.SystemDir+" ")
	return settings.Check(!lost, "the cluster key would be lost with this container: mount a volume at %s", config.SystemDir)
}

// InImage reports whether this program runs in a container of Holdfast's image.
func InImage() bool {
	program, _ := os.Executable()
	return program == "/holdfast"
}

// NextStep says how to start the node.
func (n *Node) NextStep() string {
	switch {
	case InImage():
		return "Start the node's container with the same volumes."
	case checks.OwnerOf(n.DataDir) != os.Geteuid():
		return unitAdvice(n.DataDir) + "Start the node with: systemctl enable --now holdfast"
	}
	return "Start the node with: holdfast server\nA supervisor must run it as this user, and with the same HOME."
}

// unitAdvice says how to let the systemd unit write to a data directory. It returns "" if the unit already can.
func unitAdvice(dir string) string {
	if isInside(config.SystemDataDir, dir) {
		return ""
	}
	lines := fmt.Sprintf("ReadWritePaths=%q", dir)
	if slices.ContainsFunc([]string{"/home", "/root", "/tmp", "/var/tmp"}, func(hidden string) bool { return isInside(hidden, dir) }) {
		lines = fmt.Sprintf("ProtectHome=tmpfs\n  BindPaths=%q", dir)
	}
	return "The systemd unit can't write to this data directory yet. Run systemctl edit holdfast, and add:\n  [Service]\n  " + lines + "\n"
}

// isInside reports whether a path is dir, or below it.
func isInside(dir, path string) bool {
	rest, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(rest)
}

// Create writes the node's files and forms its cluster, unless check returns an error. The node then runs on a port that no
// application knows, while fill sends it requests. Create calls report last. After an error, it undoes its changes. After a
// crash, no server starts with the data, and the next Create moves it aside.
func (n *Node) Create(ctx context.Context, check func() error, fill func(ctx context.Context, addr string) error, report func() error) error {
	newDirs := slices.Concat(missingDirs(n.DataDir), missingDirs(filepath.Dir(n.SettingsFile)))
	defer func() {
		for _, dir := range newDirs {
			_ = os.Remove(dir) // fails unless the directory is empty
		}
	}()
	for _, dir := range []string{filepath.Dir(n.SettingsFile), n.DataDir} {
		if err := datadir.PrivateDir(dir); err != nil {
			return advise(err)
		}
	}
	lock, err := datadir.LockDir(filepath.Dir(n.SettingsFile))
	if errors.Is(err, datadir.ErrDirInUse) {
		return errors.New("nothing was changed: another holdfast init is running")
	} else if err != nil {
		return err
	}
	defer lock.Close()
	err = advise(n.prepare(check))
	if err == nil {
		err = n.form(ctx, fill)
	}
	if err == nil {
		err = n.handOver(newDirs)
	}
	if err == nil {
		err = report()
	}
	if err == nil {
		return errors.Join(os.Remove(filepath.Join(n.DataDir, datadir.UnfinishedFile)), durable.SyncDir(n.DataDir))
	}
	if len(n.undo) == 0 {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	return errors.Join(err, n.undo.run(), errors.New("the setup didn't finish, and you can run it again"))
}

// advise adds the usual remedy to an error about permissions.
func advise(err error) error {
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w: run this as root, or as the owner of that directory", err)
	}
	return err
}

// prepare marks the data directory as unfinished, makes room in it, and writes the settings and the cluster key.
func (n *Node) prepare(check func() error) error {
	lock, err := datadir.LockDir(n.DataDir)
	if errors.Is(err, datadir.ErrDirInUse) {
		return fmt.Errorf("a node is already running with the data in %s. If it has lost its data, stop it first.\n%s", n.DataDir, n.adviseExisting())
	} else if err != nil {
		return err
	}
	defer lock.Close()
	command := newCommand
	if n.restore {
		command = datadir.RestoreCommand
	}
	mark := func() error { return n.undo.write(filepath.Join(n.DataDir, datadir.UnfinishedFile), []byte(command)) }
	for _, step := range []func() error{n.mayForm, n.checkPorts, check, mark, n.makeRoom} {
		if err := step(); err != nil {
			return err
		}
	}
	if n.sample != nil {
		if err := n.undo.write(n.SettingsFile+".sample", n.sample); err != nil {
			return err
		}
	}
	if err := n.undo.write(n.SettingsFile, []byte(n.planned.Text)); err != nil || !isMissing(n.ClusterKeyFile) {
		return err
	}
	n.undo.willCreate(n.ClusterKeyFile)
	return datadir.CreateClusterKey(n.ClusterKeyFile)
}

// makeRoom moves a node's files into a subdirectory. It can't delete them: someone may have copied real data next to the marker.
func (n *Node) makeRoom() error {
	aside, err := os.MkdirTemp(n.DataDir, leftoversPrefix)
	if err != nil {
		return err
	}
	defer os.Remove(aside) // fails unless the directory is empty
	n.undo.add(func() error { return datadir.RemoveIfThere(aside) })
	for _, name := range datadir.NodeFiles {
		path, moved := filepath.Join(n.DataDir, name), filepath.Join(aside, name)
		if !isMissing(path) {
			if err := os.Rename(path, moved); err != nil {
				return err
			}
			n.undo.add(func() error { return os.Rename(moved, path) })
			n.Leftovers = aside
		}
		n.undo.willCreate(path)
	}
	n.undo.willCreate(filepath.Join(n.DataDir, datadir.ReserveFile))
	return durable.SyncDir(aside)
}

// form runs the node until fill returns. It leaves out the other settings, so that the node opens no known port and writes no
// backup of its empty state.
func (n *Node) form(ctx context.Context, fill func(ctx context.Context, addr string) error) error {
	const anyPort = "127.0.0.1:0"
	cfg, faults := config.Parse([]string{
		"--node-id", n.NodeID, "--data-dir", n.DataDir, "--cluster-key-file", n.ClusterKeyFile, "--bootstrap-expect", "1",
		"--http-addr", anyPort, "--cluster-addr", anyPort, "--gossip-addr", anyPort, "--drain-wait", "0s",
	}, nil)
	if faults != nil {
		return errors.Join(faults...)
	}
	cfg.Version, cfg.EventRetention, cfg.DiskTimeout = n.Version, n.EventRetention, n.DiskTimeout
	cfg.DiskLowBytes, cfg.DiskReserveBytes = n.DiskLowBytes, n.DiskReserveBytes
	server, err := node.Open(cfg, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	stopped := make(chan error, 1)
	go func() {
		stopped <- server.Run(ctx)
		stop()
	}()
	forming, cancel := context.WithTimeout(ctx, formTimeout)
	defer cancel()
	if server.AwaitReady(forming) {
		err = fill(ctx, server.Addr())
	} else {
		err = fmt.Errorf("the node didn't become ready: %w", context.Cause(forming))
	}
	stop()
	return errors.Join(err, <-stopped, server.Close())
}

// handOver gives the data and the directories that root has created to the user who owns the settings, and will run the server.
func (n *Node) handOver(newDirs []string) error {
	owner := checks.OwnerOf(filepath.Dir(n.SettingsFile))
	if os.Geteuid() != 0 || owner == 0 {
		return nil
	}
	for _, dir := range newDirs {
		if err := os.Lchown(dir, owner, -1); err != nil {
			return err
		}
	}
	dir, err := os.OpenRoot(n.DataDir)
	if err != nil {
		return err
	}
	defer dir.Close()
	return fs.WalkDir(dir.FS(), ".", func(path string, _ fs.DirEntry, err error) error {
		return cmp.Or(err, dir.Lchown(path, owner, -1))
	})
}
