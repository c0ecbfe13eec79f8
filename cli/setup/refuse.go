package setup

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/cli/checks"
	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/server/datadir"
	"github.com/holdfastdb/holdfast/storage"
)

// page has the steps for the image, which has no shell.
const page = "https://github.com/holdfastdb/holdfast/blob/main/docs/one-server.md"

// mayForm returns an error if a new cluster could take the place of one that exists, or of one that should be restored.
func (n *Node) mayForm() error {
	unfinished, _ := os.ReadFile(filepath.Join(n.DataDir, datadir.UnfinishedFile))
	hasKey := !isMissing(n.ClusterKeyFile)
	const member = "this node belongs to a cluster with other nodes: start it, and it gets the data from them. If they are gone for good, "
	switch {
	case n.former.DataDir != "" && !isSame(n.former.DataDir, n.DataDir) && hasData(n.former.DataDir):
		return fmt.Errorf("%s is for the node with the data in %s.\n%s", n.SettingsFile, n.former.DataDir, n.adviseReplacing(n.former.DataDir))
	case len(unfinished) == 0 && hasData(n.DataDir):
		return fmt.Errorf("%s already has a node's data.\n%s", n.DataDir, n.adviseExisting())
	case len(n.Join) > 0:
		return fmt.Errorf(member+"remove %s from %s and from the environment", settings.Variable("join"), n.SettingsFile)
	case !isMissing(filepath.Join(n.DataDir, cluster.RejoinFile)):
		return errors.New(member + "run: rm " + output.ShellQuote(filepath.Join(n.DataDir, cluster.RejoinFile)))
	case len(unfinished) == 0 && isForeign(n.DataDir):
		return fmt.Errorf("%s has other files: choose a directory for the node alone, such as %s", n.DataDir, filepath.Join(n.DataDir, "holdfast"))
	case n.BootstrapExpect != 0:
		return fmt.Errorf("remove %s from %s and from the environment", settings.Variable("bootstrap-expect"), n.SettingsFile)
	case n.restore && !hasKey && InImage():
		return fmt.Errorf("copy the lost node's cluster key to %s first: see %s#restore-with-compose", n.ClusterKeyFile, page)
	case n.restore && !hasKey:
		return fmt.Errorf("copy the lost node's cluster key to %s first. If that is lost too, run holdfast cluster-key create --out %[1]s", n.ClusterKeyFile)
	case !n.restore && hasKey && string(unfinished) != newCommand && hasData(n.DataDir):
		return datadir.RejectUnfinished(n.DataDir)
	case !n.restore && hasKey && string(unfinished) != newCommand:
		return fmt.Errorf("%s exists, but %s has no data. Mount the data's disk, or run %s. To start over without any sessions, move the key away",
			n.ClusterKeyFile, n.DataDir, datadir.RestoreCommand)
	}
	return nil
}

// adviseExisting says how to go on with the node whose data is in the data directory.
func (n *Node) adviseExisting() string {
	switch {
	case n.restore:
		return n.adviseReplacing(n.DataDir)
	case isMissing(n.ClusterKeyFile):
		return "If the node is running, don't restart it: SIGUSR2 makes it write its key back.\n" +
			"Otherwise, put your copy of its cluster key at " + n.ClusterKeyFile
	case n.sample == nil && n.former.DataDir != "":
		return fmt.Sprintf("For another key for the same app, run this while the node is up:\n  holdfast keys create --addr %s --role service --name NAME --same-app-as app", checks.OwnURL(n.former))
	}
	seen, _ := cluster.Examine(n.DataDir, "", nil) // without an identity, any ID works
	id := settings.Variable("node-id") + "=" + cmp.Or(seen.NodeID, n.NodeID)
	if InImage() {
		return "Start the node's container with the variable " + id
	}
	lines := id
	for _, line := range n.planned.Variables()[1:] { // the first is the ID
		lines += " " + output.ShellQuote(line)
	}
	return fmt.Sprintf("Its settings are missing from %s. For a single node, write them again, add any that you had for backups, and restart it:\n"+
		"  printf '%%s\\n' %s > %[1]s", output.ShellQuote(n.SettingsFile), lines)
}

// adviseReplacing says how to restore a backup beside the data in dir, or in its place.
func (n *Node) adviseReplacing(dir string) string {
	if InImage() {
		return "To rehearse a restore, see " + page + "#rehearse-a-restore\nTo move damaged data away, see " + page + "#restore-with-compose"
	}
	return fmt.Sprintf(`To rehearse a restore, use another home directory:
  mkdir -p ~/holdfast-trial/.config/holdfast
  cp %s ~/holdfast-trial/.config/holdfast/cluster.key
  HOME=~/holdfast-trial holdfast init --restore FILE --sessions all --http-addr 127.0.0.1:18080 --cluster-addr 127.0.0.1:17001 --gossip-addr 127.0.0.1:17101
To replace damaged data, stop the node, move the data away in a shell of its owner or root, and try again:
  %s`, output.ShellQuote(n.ClusterKeyFile), datadir.MoveAwayCommand(dir))
}

// isSame reports whether two paths lead to the same directory.
func isSame(a, b string) bool {
	first, _ := os.Stat(a)
	second, _ := os.Stat(b)
	return os.SameFile(first, second)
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
	unused := isMissing(datadir.TablePath(dir)) && isMissing(filepath.Join(dir, cluster.IdentityFile))
	return unused && slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		expected := []string{"lost+found", "." + datadir.UnfinishedFile, "damaged", leftoversPrefix}
		return !slices.ContainsFunc(expected, func(prefix string) bool { return strings.HasPrefix(e.Name(), prefix) })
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
