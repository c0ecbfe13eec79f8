package checks

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/server/config"
)

// doctorTimeout limits each check that uses the network.
const doctorTimeout = 3 * time.Second

// ErrNothingToCheck means that the flags of `holdfast doctor` name no machine, cluster, or page.
var ErrNothingToCheck = errors.New("add a server's flags or --config to check this machine, or --addr to check a running cluster. With the systemd unit, run as root: set -a; . /etc/holdfast/holdfast.env; holdfast doctor")

// Doctor holds the flags of `holdfast doctor`: those of a server, for checks on this machine, and those of a client, for
// checks of a running cluster.
type Doctor struct {
	remote.Remote
	URL     string // a page behind forward authentication
	Server  config.Config
	Notes   []settings.Note
	Environ []string

	noServerFlags bool // Server comes from variables or from a running server, not from the command line
}

func (d *Doctor) Flags(f *settings.Flags) {
	f.NamesVar(&d.Addrs, "addr", nil, "nodes of a running cluster, HOST:PORT or a URL, separated by commas")
	f.StringVar(&d.Key, "key", "", "operator key, to check the whole cluster by /cluster/status; prefer setting "+settings.Variable("key"))
	f.StringVar(&d.URL, "url", "", "a page behind forward authentication, to check its proxy as a visitor without a login")
	f.WordVarP(&d.Output, "output", "o", output.Table, "table or json")
	d.Server.Flags(f)
}

// Local reports whether flags were given that describe a server on this machine.
func (d *Doctor) Local() bool {
	c := &d.Server
	return c.Config != "" || c.DataDir != "" || c.NodeID != "" || c.ClusterKeyFile != "" || c.KeysFile != "" || c.TLSCert != ""
}

func (d *Doctor) Check() error {
	_, setUpKey := UseSetUpNode(d.Environ)
	d.Key = cmp.Or(d.Key, remote.ClusterKey(cmp.Or(d.Server.ClusterKeyFile, setUpKey)))
	var target error
	if d.URL != "" {
		_, target = parseSite(d.URL)
	} else if !d.Local() && len(d.Addrs) == 0 {
		target = ErrNothingToCheck
		if _, err := config.ReadOwnSettings(d.Environ); !errors.Is(err, os.ErrNotExist) {
			target = errors.Join(err, target)
		}
	}
	return errors.Join(target,
		settings.OneOf("output", d.Output, output.Table, output.JSON),
		remote.CheckAddrs(d.Addrs),
	)
}

func (d *Doctor) Review(read *settings.Reading) {
	d.Server.Review(read)
	d.Notes = slices.Concat(read.Warnings, read.UnknownVariables)
	environ := d.completeSettings(context.Background())
	if d.Local() {
		d.Notes = append(d.Notes, config.IgnoredLines(environ, d.Server.NodeID)...)
	}
}
