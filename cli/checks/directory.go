package checks

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/server/datadir"
	"github.com/holdfastdb/holdfast/server/health"
	"github.com/holdfastdb/holdfast/storage/boltfile"
	"github.com/holdfastdb/holdfast/storage/room"
)

// dataDir checks the data directory, its owner and its disk.
func (c *localChecks) dataDir() []health.Finding {
	dir := c.cfg.DataDir
	if dir == "" {
		return nil
	}
	existing := filepath.Clean(dir)
	for _, err := os.Stat(existing); errors.Is(err, fs.ErrNotExist) && existing != filepath.Dir(existing); _, err = os.Stat(existing) {
		existing = filepath.Dir(existing)
	}
	if existing != filepath.Clean(dir) {
		return c.newDataDir(existing)
	}
	if err := datadir.PrivateDir(dir); err != nil {
		return []health.Finding{health.Failure("data-dir", "set --data-dir to a directory that user "+c.user+" can reach and no other program uses", "%v", err)}
	}
	for _, name := range []string{
		"", cluster.IdentityFile, cluster.PeersFile, cluster.LogFile, cluster.JournalFile, cluster.SpoolDir, datadir.TableFile, datadir.ReserveFile,
	} {
		path := filepath.Join(dir, name)
		err := c.access(path, mayRead|mayWrite)
		if errors.Is(err, fs.ErrPermission) {
			return []health.Finding{c.denied(path)}
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return []health.Finding{c.readOnly(dir, err)}
		}
	}
	found := []health.Finding{health.Well("data-dir", "the server can use %s", dir), c.identity()}
	if m, err := datadir.ReadMarker(dir); err == nil && m != nil {
		found = append(found, health.Failure("damage", m.Remedy(dir), "this node stopped itself: %s", m.Reason))
	}
	return append(found, c.disk(dir)...)
}

// denied returns the finding about a path in the data directory that the server's user may not use.
func (c *localChecks) denied(path string) health.Finding {
	dir := output.ShellQuote(c.cfg.DataDir)
	chown := fmt.Sprintf("chown -R %s:%s %s", c.user, c.group, dir)
	if stat, err := os.Stat(path); err == nil && stat.Mode().Perm()&0o600 != 0o600 { // for example, a copy of a read-only backup
		return health.Failure("data-dir", c.asRoot(chown+"; chmod -R u+rwX "+dir), "%s has mode %04o, so even its owner can't read and write it", path, stat.Mode().Perm())
	}
	return health.Failure("data-dir", c.asRoot(chown), "%s doesn't belong to %s, the user who runs this server", path, c.user)
}

// readOnly returns the finding about a folder in which nobody can create files.
func (c *localChecks) readOnly(dir string, err error) health.Finding {
	remedy := datadir.AllowWriting(c.cfg.DataDir)
	if c.runtime != "" && c.runtime != clusterstatus.RuntimeSystemd {
		remedy = "mount a volume at " + c.cfg.DataDir
	}
	return health.Failure("data-dir", remedy, "the server cannot write to %s: %v", dir, err)
}

// newDataDir checks the folder in which the server would create the data directory.
func (c *localChecks) newDataDir(parent string) []health.Finding {
	dir := c.cfg.DataDir
	err := c.access(parent, mayWrite|mayEnter)
	if errors.Is(err, fs.ErrPermission) {
		return []health.Finding{health.Failure("data-dir", c.asRoot(fmt.Sprintf("install -d -o %s -g %s -m 700 %s", c.user, c.group, output.ShellQuote(dir))),
			"%s does not exist, and user %s cannot create it in %s", dir, c.user, parent)}
	}
	if err != nil {
		return []health.Finding{c.readOnly(parent, err)}
	}
	return append(c.disk(parent), health.Well("data-dir", "%s does not exist yet: the server creates it", dir))
}

// identity reports which node and which cluster key the directory belongs to.
func (c *localChecks) identity() health.Finding {
	seen, err := cluster.Examine(c.cfg.DataDir, c.cfg.NodeID, c.keys)
	remedy := "install the release that wrote it"
	switch {
	case err == nil:
		c.used = true
		return health.Well("identity", "the directory belongs to node %s, cluster key %s", seen.NodeID, seen.Key)
	case errors.Is(err, fs.ErrNotExist):
		return health.Well("identity", "the directory does not belong to a node yet")
	case seen.NodeID != "" && (c.cfg.NodeID == "" || seen.NodeID == c.cfg.NodeID):
		remedy = fmt.Sprintf("copy the cluster key file of another node, or your saved copy, to %s, and start the server again", c.cfg.ClusterKeyFile)
		remedy = c.keyRemedy(remedy)
	case seen.NodeID != "":
		remedy = fmt.Sprintf("set %s=%s, or choose the data directory of node %s", settings.Variable("node-id"), seen.NodeID, c.cfg.NodeID)
	case errors.Is(err, cluster.ErrIdentity):
		remedy = datadir.Remedy(c.cfg.DataDir)
	}
	if seen.NodeID != "" && len(c.cfg.Join) > 0 && datadir.CopiesOf(c.cfg.DataDir).Others == 0 {
		remedy = fmt.Sprintf("if you ran holdfast init here, but this node should join another one, copy that node's cluster key to %s, "+
			"and move this data away: %s; otherwise %s", c.cfg.ClusterKeyFile, datadir.MoveAwayCommand(c.cfg.DataDir), remedy)
	}
	return health.Failure("identity", remedy, "%s: %v", c.cfg.DataDir, err)
}

// disk checks the free space. If there's enough for logins, it also measures the speed of the disk.
func (c *localChecks) disk(dir string) []health.Finding {
	where := "df -h " + output.ShellQuote(dir) + " shows the disk"
	if c.runtime == clusterstatus.RuntimeContainer {
		where = "docker inspect CONTAINER shows which folder of the host is mounted at " + dir
	}
	remedy := health.FreeDisk + "; " + where
	free, size, err := c.space(dir)
	if err != nil {
		return []health.Finding{health.Warning("disk", "", "the free space is unknown: %v", err)}
	}
	const mib = 1 << 20
	mark := c.cfg.DiskLowBytes
	low, needed := c.judgeRoom(free)
	if low {
		return []health.Finding{health.Failure("disk", remedy, "%d MiB are free, below --disk-low-bytes (%d MiB): logins are rejected", free/mib, mark/mib)}
	}
	found := health.Well("disk", "%d of %d MiB are free", free/mib, size/mib)
	if free < needed {
		found = health.LittleRoom(free, needed)
	} else if free < size/10 {
		found = health.Warning("disk", remedy, "%d of %d MiB are free; below %d MiB logins are rejected", free/mib, size/mib, mark/mib)
	}
	return []health.Finding{found, c.syncTime(dir)}
}

// judgeRoom reports whether the node rejects logins, and how much free space it needs. It asks a running node, because only
// that node knows its temporary files.
func (c *localChecks) judgeRoom(free int64) (low bool, needed int64) {
	if own := c.probeOwn(); own.metric(seriesDiskNeeded) >= 0 {
		return own.metric(seriesDiskLow) > 0, int64(own.metric(seriesDiskNeeded))
	}
	f, path := room.Figures{Mark: c.cfg.DiskLowBytes, Free: free}, datadir.TablePath(c.cfg.DataDir)
	if stat, err := os.Stat(path); err == nil {
		f.TableUsed = stat.Size()
	}
	if free < f.Needed() { // only then is it worth reading the whole table
		if table, err := boltfile.Check(path, nil); err == nil {
			f.TableUsed, f.TableUnused = table.Used*table.PageBytes, (table.Pages-table.Used)*table.PageBytes
		}
	}
	return f.Short(false), f.Needed()
}

const (
	// syncTime writes and syncs one block after the other. It stops after syncRounds blocks, or once syncBudget has passed.
	syncRounds = 64
	syncBudget = 5 * time.Second
	// doctor warns if half of the writes take slowSync to become durable, and reports a failure from badSync on. With such a disk,
	// nodes may even start needless elections, which begin after 400 ms without a heartbeat.
	slowSync, badSync = 10 * time.Millisecond, 100 * time.Millisecond
)

// syncTime measures how long a small write takes to become durable. Every write to the cluster waits for this.
func (c *localChecks) syncTime(dir string) health.Finding {
	var times []time.Duration
	file, err := os.CreateTemp(dir, ".doctor-*")
	for began := c.now(); err == nil && len(times) < syncRounds && c.now().Sub(began) < syncBudget; {
		before := c.now()
		_, err = file.Write(make([]byte, 4<<10))
		err = cmp.Or(err, c.syncData(file))
		times = append(times, c.now().Sub(before))
	}
	if file != nil {
		err = errors.Join(err, file.Close(), os.Remove(file.Name()))
	}
	if err != nil {
		return health.Failure("fsync", "check the disk (dmesg) and its free inodes (df -i): the server could not store data here", "%v", err)
	}
	slices.Sort(times)
	median := times[len(times)/2].Round(time.Microsecond)
	found := health.Well("fsync", "a write of 4 KiB is durable after %s (median of %d)", median, len(times))
	if median >= slowSync {
		found.Level = health.Warn
		found.Remedy = "use a local SSD with power-loss protection that no other busy program uses; on a network disk raise --disk-timeout and --raft-multiplier"
	}
	if median >= badSync {
		found.Level = health.Bad
	}
	return found
}
