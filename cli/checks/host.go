package checks

import (
	"context"
	"os"
	"os/user"
	"slices"
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/cluster/pki"
	"github.com/holdfastdb/holdfast/server/config"
	"github.com/holdfastdb/holdfast/server/datadir"
	"github.com/holdfastdb/holdfast/server/health"
	"github.com/holdfastdb/holdfast/storage/durable"
)

// localChecks checks whether a server with the given configuration can run on this machine. Tests replace the functions
// that ask the operating system.
type localChecks struct {
	cfg    config.Config
	failed bool // a server with this configuration has just failed to start

	now         func() time.Time
	user, group string // for whom the files are judged: names, or ids without a name
	runtime     string // what starts the server, as health.Runtime returns it
	access      func(path string, use uint32) error
	syncData    func(*os.File) error
	space       func(dir string) (free, size int64, err error)

	// running reports whether the server is up, and so has its cluster key in memory.
	running func() bool
	// probeOwn asks the running server for its metrics. The result is empty if there is none.
	probeOwn func() probed
	// used reports whether the data directory belongs to a node that has run. localChecks.identity sets it.
	used bool
	// keys are the names of the cluster keys. localChecks.clusterKey sets them; they are empty if the key file cannot be
	// read.
	keys []string
}

func NewLocalChecks(cfg config.Config) *localChecks {
	group := strconv.Itoa(os.Getegid())
	if known, err := user.LookupGroupId(group); err == nil {
		group = known.Name
	}
	return &localChecks{
		cfg: cfg, now: time.Now, user: accountOf(os.Geteuid()).Username, group: group, runtime: health.Runtime(),
		access: access, syncData: durable.SyncData, space: datadir.DiskSpace, running: func() bool { return false },
		probeOwn: func() probed { return probed{} },
	}
}

// Explain returns what keeps a server on this machine from starting or, if it has started, from becoming ready. Only a server
// that has failed calls it: it has the same user, settings, sandbox and mounts as the failure, but some checks take seconds.
func Explain(ctx context.Context, cfg config.Config, started bool) []health.Finding {
	c := NewLocalChecks(cfg)
	c.failed = !started
	c.running = func() bool { return started }
	if !started { // a slow disk does not keep it from starting
		c.syncData = func(*os.File) error { return nil }
	}
	found := slices.Concat(c.clusterKey(), c.dataDir())
	if !started {
		found = slices.Concat(found, c.configuration(), c.clusterCertificate(), c.keysFile(), c.certificate(), c.ports(ctx))
	}
	return slices.DeleteFunc(found, func(f health.Finding) bool { return f.Level != health.Bad })
}

// Examine runs all checks of this machine and of the server's configuration.
func (c *localChecks) Examine(ctx context.Context) []health.Finding {
	c.running = func() bool {
		id, _ := c.servingNode(ctx)
		return id != "" && id == c.cfg.NodeID
	}
	c.probeOwn = func() probed {
		if !c.running() {
			return probed{}
		}
		ctx, cancel := context.WithTimeout(ctx, doctorTimeout)
		defer cancel()
		if c.cfg.AdminAddr != "" {
			return probeOne(ctx, OwnURL(config.Config{HTTPAddr: c.cfg.AdminAddr}))
		}
		trustOwn(c.cfg)
		return probeOne(ctx, OwnURL(c.cfg))
	}
	return slices.Concat(
		c.configuration(), c.clusterKey(), c.clusterCertificate(), c.dataDir(), c.keysFile(), c.certificate(), c.logins(ctx), c.singleSignOn(ctx),
		c.ports(ctx), c.joins(ctx),
	)
}

// configuration validates all flags if --config or --node-id is given. If neither is given, the operator wants to check
// only some settings, so a missing flag is no fault.
func (c *localChecks) configuration() []health.Finding {
	if c.cfg.Config == "" && c.cfg.NodeID == "" {
		return nil
	}
	err := c.cfg.Validate()
	if err == nil {
		return []health.Finding{health.Well("config", "the flags are valid")}
	}
	var found []health.Finding
	for _, fault := range config.FaultsOf(err) {
		found = append(found, health.Failure("config", "correct this flag: the server does not start with it", "%s", fault))
	}
	return found
}

// clusterKey checks the cluster key file and stores the names of its keys in c.keys.
func (c *localChecks) clusterKey() []health.Finding {
	if c.cfg.ClusterKeyFile == "" {
		return nil
	}
	keys, err := pki.ParseKeyFile(c.cfg.ClusterKeyFile)
	if err != nil {
		remedy := c.keyRemedy("copy the file from another node, or put your saved copy back; " +
			"for the first node of a new cluster, create it with holdfast cluster-key create")
		return c.unusable("cluster-key", remedy, err, setFile{"cluster-key-file", c.cfg.ClusterKeyFile})
	}
	for _, key := range keys {
		c.keys = append(c.keys, key.Name())
	}
	if len(keys) > 1 {
		return []health.Finding{health.Warning("cluster-key", "unless a rotation is in progress, remove the old keys: anyone who has one of them can join as a node",
			"%s contains %d keys, all of them valid; the first is %s", c.cfg.ClusterKeyFile, len(keys), c.keys[0])}
	}
	return []health.Finding{health.Well("cluster-key", "%s contains key %s", c.cfg.ClusterKeyFile, c.keys[0])}
}

// keyRemedy returns what to do if the key file lacks the node's cluster key.
func (c *localChecks) keyRemedy(ifStopped string) string {
	if !c.running() {
		return ifStopped
	}
	return "don't restart the node, which may have the only copy of its key; SIGUSR2 makes it write the key back, " +
		"and log where: run kill -USR2 PID, or " + health.CommandsFor(c.runtime, c.cfg.NodeID).WriteKey
}

// clusterCertificate checks the operator's own certificates for the cluster port.
func (c *localChecks) clusterCertificate() []health.Finding {
	files := c.cfg.ClusterCertificates()
	if files == (pki.Files{}) || files.Validate() != nil || c.cfg.NodeID == "" {
		return nil // c.configuration reports faults of the flags
	}
	cert, err := files.Load(c.cfg.NodeID, c.now())
	switch {
	case err != nil:
		return c.unusable("cluster-cert", "correct the file: the server does not start with it", err,
			setFile{"cluster-cert", files.Cert}, setFile{"cluster-cert-key", files.Key}, setFile{"cluster-ca", files.CA})
	case cert == nil:
		return []health.Finding{health.Well("cluster-cert", "%s is valid, and this node shows a certificate made from the cluster key", files.CA)}
	}
	return []health.Finding{c.validity("cluster-cert", files.Cert, cert)}
}
