package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/cli/archive"
	"github.com/holdfastdb/holdfast/cli/checks"
	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/cli/setup"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/server/config"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/snapshot/encryption"
)

// initFlags are the flags of `holdfast init`.
type initFlags struct {
	config.Config
	backup     string
	want       session.Restore
	apiKeys    keysToRestore
	identities identityFlag
	keys       encryption.Identities // read from identities
}

func (p *program) initVerb() *cobra.Command {
	i := &initFlags{}
	return p.command(verb{
		use: "init", short: "set up a single node, and print an API key for your application",
		long: "Writes a node's settings, its cluster key, and its first data. Then start the node with holdfast server, or with\n" +
			"systemctl if you installed the package. Other commands find this node without flags.\n\n" +
			"With the package or the image, the files go to /etc/holdfast and /var/lib/holdfast. Otherwise they go to\n" +
			"~/.config/holdfast and ~/.local/share/holdfast. Standard output has only the variables for your application.\n" +
			"The command never replaces a node's data or its cluster key. After an error, it undoes its changes.",
		flags: func(f *settings.Flags) {
			f.StringVar(&i.NodeID, "node-id", "", "unique name of this node; default: n1")
			f.PathVar(&i.DataDir, "data-dir", "", "directory for all data of this node")
			f.PathVar(&i.ClusterKeyFile, "cluster-key-file", "", "file for the cluster key; default: cluster.key beside the settings")
			f.StringVar(&i.HTTPAddr, "http-addr", "", "HOST:PORT to listen on for HTTP requests; default: 127.0.0.1:8080")
			f.StringVar(&i.ClusterAddr, "cluster-addr", "", "HOST:PORT to listen on for other nodes; default: 127.0.0.1:7001")
			f.StringVar(&i.GossipAddr, "gossip-addr", "", "HOST:PORT to listen on for gossip; default: 127.0.0.1:7101")
			f.PathVar(&i.backup, "restore", "", "backup from which to set up a node that has lost its data; - for standard input")
			f.RejectEmpty("restore", "name the backup")
			f.WordVar(&i.want.Sessions, "sessions", "", "all or none: which sessions to restore; all includes those logged out after the backup")
			i.apiKeys.declare(f)
			i.identities.declare(f)
		},
		check: func() error {
			if i.backup == "" {
				return errors.Join(settings.Check(i.want.Sessions == "", "restore is required with sessions"),
					settings.Check(i.apiKeys.word == "", "restore is required with keys"))
			}
			if err := settings.OneOf("sessions", i.want.Sessions, "all", "none"); err != nil {
				return err
			}
			return i.apiKeys.addTo(&i.want)
		},
		interruptible: true,
		run:           func(ctx context.Context, _ []string) error { return p.initNode(ctx, i) },
	})
}

func (p *program) initNode(ctx context.Context, i *initFlags) error {
	given := map[string]string{"node-id": i.NodeID, "http-addr": i.HTTPAddr, "cluster-addr": i.ClusterAddr, "gossip-addr": i.GossipAddr}
	for name, path := range map[string]string{"data-dir": i.DataDir, "cluster-key-file": i.ClusterKeyFile} {
		if whole, err := filepath.Abs(path); path != "" && err == nil {
			given[name] = whole
		}
	}
	n, err := setup.Plan(given, p.environ, i.backup != "")
	if err != nil {
		return err
	}
	n.Version = versionText()
	for _, note := range n.Warnings {
		fmt.Fprintf(p.stderr, "Warning: %s: %s.\n", note.Text, note.Remedy)
	}
	key := ""
	fill := func(ctx context.Context, addr string) (err error) {
		k := &keysFlags{Remote: remote.Remote{Addrs: []string{addr}, Key: remote.ClusterKey(n.ClusterKeyFile)}}
		var restored []session.RestoredKey
		if i.backup != "" {
			if restored, err = p.restoreFirst(ctx, i, k, n.DataDir); err != nil {
				return err
			}
		}
		key, err = addAppKey(ctx, k, restored)
		return err
	}
	return n.Create(ctx, func() error { return p.checkBackup(ctx, i) }, fill, func() error {
		if n.Leftovers != "" {
			fmt.Fprintf(p.stderr, "The files from an earlier start or setup are now in %s\n\n", n.Leftovers)
		}
		advice := "Give these variables to your application. Its key is shown only once."
		if key == "" {
			advice = "Your application's old key works again, so no new one was created."
		}
		fmt.Fprintf(p.stderr, "Settings:    %s\nData:        %s\nCluster key: %s\n\n"+
			"Keep a copy of the cluster key on another machine. The node can't start without it, and backups don't include it.\n"+
			"%s\n%s\n\n", n.SettingsFile, n.DataDir, n.ClusterKeyFile, n.NextStep(), advice)
		return p.printVariables(checks.OwnURL(n.Config), key)
	})
}

// printVariables prints the application's variables. They are usually appended to a file, whose last line may lack its newline.
func (p *program) printVariables(addr, key string) error {
	appends := setup.InImage() // a container sees only a pipe
	if file, ok := output.FileOf(p.stdout); ok {
		if stat, err := file.Stat(); err == nil && stat.Mode().IsRegular() {
			appends = appends || stat.Size() > 0
			if key != "" && stat.Mode()&0o044 != 0 {
				path, _ := os.Readlink("/proc/self/fd/1") // only Linux has it
				fmt.Fprintf(p.stderr, "Warning: other users can read the file with this key. Run: chmod 600 %s\n", output.ShellQuote(cmp.Or(path, "FILE")))
			}
		}
	}
	text := settings.Variable("addr") + "=" + addr + "\n"
	if key != "" {
		text += settings.Variable("key") + "=" + key + "\n"
	}
	if appends {
		text = "\n" + text
	}
	_, err := io.WriteString(p.stdout, text)
	return err
}

// checkBackup reads the identities, and verifies the backup. A pipe can be read only once, so the restore verifies it later.
func (p *program) checkBackup(ctx context.Context, i *initFlags) (err error) {
	if i.backup == "" {
		return nil
	}
	if i.keys, err = i.identities.read(i.backup); err != nil || i.backup == "-" {
		return err
	}
	if stat, err := os.Stat(i.backup); err != nil || !stat.Mode().IsRegular() {
		return err
	}
	info, err := archive.Inspect(ctx, p.stderr, i.backup, i.keys)
	if err != nil {
		return err
	}
	return info.CheckFor(i.want)
}

// addAppKey creates the application's key. It returns "" if the restore has brought back a service key, because a new
// one would replace that key in the application's .env.
func addAppKey(ctx context.Context, k *keysFlags, restored []session.RestoredKey) (string, error) {
	var taken []string
	for _, each := range restored {
		if each.State != session.KeyValid {
			continue
		}
		if auth.Role(each.Role) == auth.RoleService {
			return "", nil
		}
		taken = append(taken, each.Name)
	}
	return addKey(ctx, k, auth.RoleService, session.UnusedKeyName("app", taken))
}

// addKey adds a new API key to a node that has just formed its cluster, and returns it.
func addKey(ctx context.Context, k *keysFlags, role auth.Role, name string) (string, error) {
	key, err := auth.NewKeyText(role)
	if err != nil {
		return "", err
	}
	// The first attempts may come before the node has raised its feature level, which is no news to the user.
	quiet := &program{stderr: io.Discard}
	return key, quiet.changeKeys(ctx, k, http.MethodPost, keysPath, map[string]any{"name": name, "role": role, "sha256": hashIn(key)})
}

// restoreFirst restores the backup, and returns what has become of its keys. That requires an operator key, which it
// creates and revokes.
func (p *program) restoreFirst(ctx context.Context, i *initFlags, k *keysFlags, dataDir string) ([]session.RestoredKey, error) {
	key, err := addKey(ctx, k, auth.RoleOperator, "init")
	if err != nil {
		return nil, err
	}
	restore := archive.Restore{
		Remote: remote.Remote{Addrs: k.Addrs, Key: key, Output: output.Table},
		Want:   i.want, Identities: i.keys, Yes: true, IsFinal: true,
		TempDir: dataDir, // the image has no other place
	}
	done, err := restore.Run(ctx, output.Console{Out: p.stderr, Err: p.stderr}, i.backup)
	if ctx.Err() != nil {
		return nil, errors.New("interrupted")
	} else if err != nil {
		return nil, err
	}
	return done.Keys, p.changeKeys(ctx, k, http.MethodDelete, keysPath+hashIn(key)+"/?force=true", nil)
}
