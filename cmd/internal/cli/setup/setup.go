// Package setup prepares a single node for `holdfast init`: its settings, its cluster key, and a data directory in which the
// cluster has already formed. The settings therefore need no bootstrap-expect, and a node that loses its data never forms another cluster.
//
// It knows nothing about API keys or backups: the caller adds them through the node's API. It deletes only data that no server has used.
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

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/cmd/internal/cli/checks"
	"github.com/holdfastdb/holdfast/cmd/internal/output"
	"github.com/holdfastdb/holdfast/cmd/internal/server/config"
	"github.com/holdfastdb/holdfast/cmd/internal/server/datadir"
	"github.com/holdfastdb/holdfast/cmd/internal/server/node"
	"github.com/holdfastdb/holdfast/cmd/internal/settings"
	"github.com/holdfastdb/holdfast/storage"
	"github.com/holdfastdb/holdfast/storage/durable"
)

const (
	header = "# The settings of this node, from holdfast init. Each flag of `holdfast server` can be set here: HOLDFAST_NODE_ID sets --node-id.\n" +
		"# Don't add HOLDFAST_BOOTSTRAP_EXPECT: with it, a node that has lost its data would start a new, empty cluster.\n"
	// sampleLine marks the package's sample settings. No real node has this address, which is reserved for documentation.
	sampleLine = "HOLDFAST_ADVERTISE_ADDR=192.0.2.11:7001"

	newCommand     = "holdfast init"
	restoreCommand = "holdfast init --restore FILE --sessions all"

	formTimeout = time.Minute
)

// Node is a node that is about to be set up.
type Node struct {
	config.Config
	SettingsFile string

	text    string // the future content of SettingsFile
	sample  []byte // the package's sample, if text replaces it
	restore bool
}

// Plan returns the node with the given settings, which map flag names to values. An empty value leaves the choice to an existing
// settings file, and then to a default. Plan changes no file.
func Plan(given map[string]string, environ []string, restore bool) (*Node, error) {
	file, dataDir := config.OwnFiles(environ)
	old, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, advise(err)
	}
	n := &Node{SettingsFile: file, restore: restore}
	if slices.Contains(config.Variables(string(old)), sampleLine) {
		n.sample, old = old, nil
	}
	n.text = strings.TrimSuffix(cmp.Or(string(old), header), "\n") + "\n"
	existing := config.Variables(n.text)
	for _, setting := range [][2]string{
		{"node-id", "n1"},
		{"data-dir", dataDir},
		{"cluster-key-file", filepath.Join(filepath.Dir(file), "cluster.key")},
		{"http-addr", "127.0.0.1:8080"},
		{"cluster-addr", "127.0.0.1:7001"},
		{"gossip-addr", "127.0.0.1:7101"},
	} {
		name, value := settings.Variable(setting[0])+"=", given[setting[0]]
		line := name + output.ShellQuote(cmp.Or(value, setting[1]))
		isSet := slices.ContainsFunc(existing, func(pair string) bool { return strings.HasPrefix(pair, name) })
		if !isSet || value != "" && !slices.Contains(existing, line) {
			n.text += line + "\n" // the last line for a variable wins
		}
	}
	var faults []error
	n.Config, faults = config.Parse(nil, slices.Concat(environ, config.Variables(n.text)))
	return n, errors.Join(append(faults, n.Validate(), n.checkPlaces())...)
}

// checkPlaces returns an error if the cluster key would be lost with the container, or copied with the data.
func (n *Node) checkPlaces() error {
	if inside, err := filepath.Rel(n.DataDir, n.ClusterKeyFile); err == nil && filepath.IsLocal(inside) {
		return errors.New("cluster-key-file: must be outside data-dir, so that a copy of the data doesn't include its key")
	}
	mounts, _ := os.ReadFile("/proc/self/mountinfo")
	lost := inImage() && filepath.Dir(n.ClusterKeyFile) == config.SystemDir && !strings.Contains(string(mounts), " "+config.SystemDir+" ")
	return settings.Check(!lost, "the cluster key would be lost with this container: mount a volume at %s", config.SystemDir)
}

// inImage reports whether this program runs in a container of Holdfast's image.
func inImage() bool {
	program, _ := os.Executable()
	return program == "/holdfast"
}

// NextStep says how to start the node.
func (n *Node) NextStep() string {
	switch {
	case inImage():
		return "Start the node's container with the same volumes."
	case checks.OwnerOf(n.DataDir) != os.Geteuid():
		return "Start the node with: systemctl enable --now holdfast"
	}
	return "Start the node with: holdfast server"
}

// Create writes the node's files and forms its cluster. The node then runs on a port that no application knows, while fill
// sends it requests. Create calls report last. After an error or a crash, no server starts with the data, and Create starts over.
func (n *Node) Create(ctx context.Context, fill func(ctx context.Context, addr string) error, report func() error) error {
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
	if err := n.prepare(); err != nil {
		return advise(err)
	}
	if err := errors.Join(n.form(ctx, fill), n.handOver()); err != nil {
		return fmt.Errorf("%w\nthe setup didn't finish, and you can run it again", err)
	}
	if err := report(); err != nil {
		return err
	}
	return errors.Join(os.Remove(filepath.Join(n.DataDir, datadir.UnfinishedFile)), durable.SyncDir(n.DataDir))
}

// advise adds the usual remedy to an error about permissions.
func advise(err error) error {
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w: run this as root, or as the owner of that directory", err)
	}
	return err
}

// prepare marks the data directory as unfinished, empties it, and writes the settings and the cluster key.
func (n *Node) prepare() error {
	lock, err := datadir.LockDir(n.DataDir)
	if errors.Is(err, datadir.ErrDirInUse) {
		return fmt.Errorf("nothing was changed: a node is already running with the data in %s", n.DataDir)
	} else if err != nil {
		return err
	}
	defer lock.Close()
	_, err = os.Stat(n.ClusterKeyFile)
	hasKey := err == nil
	if err := cmp.Or(n.mayForm(hasKey), n.checkPorts()); err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	command := newCommand
	if n.restore {
		command = restoreCommand
	}
	if err := durable.ReplaceKeepingOwner(filepath.Join(n.DataDir, datadir.UnfinishedFile), []byte(command)); err != nil {
		return err
	}
	for _, name := range []string{datadir.TableFile, cluster.LogFile, cluster.JournalFile, cluster.SpoolDir, cluster.IdentityFile} {
		if err := os.RemoveAll(filepath.Join(n.DataDir, name)); err != nil {
			return err
		}
	}
	if n.sample != nil {
		if err := durable.ReplaceKeepingOwner(n.SettingsFile+".sample", n.sample); err != nil {
			return err
		}
	}
	if err := durable.ReplaceKeepingOwner(n.SettingsFile, []byte(n.text)); err != nil || hasKey {
		return err
	}
	return datadir.CreateClusterKey(n.ClusterKeyFile)
}

// mayForm returns an error if a new cluster could take the place of one that exists, or of one that should be restored.
func (n *Node) mayForm(hasKey bool) error {
	unfinished, _ := os.ReadFile(filepath.Join(n.DataDir, datadir.UnfinishedFile))
	_, err := os.Stat(filepath.Join(n.DataDir, cluster.RejoinFile))
	switch rejoins := err == nil; {
	case len(unfinished) == 0 && hasData(n.DataDir):
		return fmt.Errorf("%s already has a node's data. For another API key, start the node and run holdfast keys create", n.DataDir)
	case rejoins || len(n.Join) > 0:
		return errors.New("this node belongs to a cluster with other nodes: start it, and it gets the data from them")
	case len(unfinished) == 0 && isForeign(n.DataDir):
		return fmt.Errorf("%s has other files: choose a directory for the node alone, such as %s", n.DataDir, filepath.Join(n.DataDir, "holdfast"))
	case n.BootstrapExpect != 0:
		return fmt.Errorf("remove %s from %s and from the environment", settings.Variable("bootstrap-expect"), n.SettingsFile)
	case n.restore && !hasKey:
		return fmt.Errorf("copy the lost node's cluster key to %s first. If that is lost too, run holdfast cluster-key create --out %[1]s", n.ClusterKeyFile)
	case !n.restore && hasKey && string(unfinished) != newCommand:
		return fmt.Errorf("%s exists, but %s has no data. Mount the data's disk, or run %s. To start over without any sessions, move the key away",
			n.ClusterKeyFile, n.DataDir, restoreCommand)
	}
	return nil
}

// hasData reports whether a directory may hold a cluster's data. A node that only waited for its cluster leaves empty files.
func hasData(dir string) bool {
	if table := datadir.TablePath(dir); !isMissing(table) {
		if point, err := storage.PointOf(table); err != nil || point.Index > 0 {
			return true
		}
	}
	if isMissing(filepath.Join(dir, cluster.LogFile)) {
		return !isMissing(filepath.Join(dir, cluster.JournalFile))
	}
	last, err := cluster.LastIndex(dir)
	return err != nil || last > 0
}

// isForeign reports whether a directory has files, although no node has used it. Create must not delete them or change their owner.
func isForeign(dir string) bool {
	entries, _ := os.ReadDir(dir) // the caller has opened it
	return isMissing(datadir.TablePath(dir)) && slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		return e.Name() != "lost+found" && !strings.HasPrefix(e.Name(), "."+datadir.UnfinishedFile)
	})
}

func isMissing(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}

// checkPorts returns an error if the server couldn't listen on its addresses.
func (n *Node) checkPorts() error {
	var faults []error
	trial := n.Config // TryPorts changes it
	for _, fault := range trial.TryPorts() {
		faults = append(faults, fmt.Errorf("%w: free the port, or choose another with --%s 127.0.0.1:PORT", fault, fault.Flag))
	}
	return errors.Join(faults...)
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

// handOver gives the data that root has written to the user who owns the settings, and will run the server.
func (n *Node) handOver() error {
	owner := checks.OwnerOf(filepath.Dir(n.SettingsFile))
	if os.Geteuid() != 0 || owner == 0 {
		return nil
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
