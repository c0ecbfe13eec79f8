package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/cmd/internal/archive"
	"github.com/holdfastdb/holdfast/cmd/internal/output"
	"github.com/holdfastdb/holdfast/cmd/internal/remote"
	"github.com/holdfastdb/holdfast/cmd/internal/settings"
	"github.com/holdfastdb/holdfast/snapshot/encryption"
)

func (p *program) snapshotGroup() *cobra.Command {
	cmd := p.group("snapshot", "save, list, check and restore archives of the whole state")
	cmd.AddCommand(p.snapshotSaveVerb(), p.snapshotListVerb(), p.snapshotDownloadVerb(), p.snapshotInspectVerb(), p.snapshotRestoreVerb())
	return cmd
}

func (p *program) snapshotSaveVerb() *cobra.Command {
	return p.downloadingVerb(verb{
		use: "save FILE", short: "download an archive from a node (operator key)", args: 1,
		long: "Downloads the state of the cluster at one log index. The archive holds every write that was acknowledged before the\n" +
			"call.",
	})
}

func (p *program) snapshotDownloadVerb() *cobra.Command {
	return p.downloadingVerb(verb{
		use: "download NAME FILE", short: "download an archive that a node has written to its --snapshot-dir (operator key)", args: 2,
		long: "NAME comes from holdfast snapshot list, or is the word newest. Any node streams the archive from the one that has it.\n" +
			"An encrypted archive stays encrypted.",
	})
}

// downloadingVerb completes a verb whose last argument is the file for an archive. An argument before it names a stored archive.
func (p *program) downloadingVerb(v verb) *cobra.Command {
	r, overwrite := &remote.Remote{}, false
	var publicKeys []string
	var to encryption.Recipients
	return p.command(verb{
		use: v.use, short: v.short, args: v.args,
		long: v.long + "\n\nThe download is verified on its way to FILE.….part, which is synced, read back, and only then renamed. So FILE is\n" +
			"always complete. With - as FILE, the archive goes to the standard output, and the table to the standard error. If the\n" +
			"exit code is not 0, the archive is not complete: in a pipeline, set -o pipefail.",
		flags: func(f *settings.Flags) {
			r.Flags(f)
			f.BoolVar(&overwrite, "overwrite", false, "replace FILE if it exists")
			f.NamesVar(&publicKeys, "encrypt-to", nil, "encrypt the archive to these age public keys (age1…), or to those in these files")
		},
		check: func() (err error) {
			if to, err = encryption.ParseRecipients(publicKeys); err != nil {
				err = fmt.Errorf("encrypt-to: %w", err)
			}
			return errors.Join(r.Check(), err)
		},
		interruptible: true,
		run: func(ctx context.Context, args []string) error {
			began, said := time.Now(), p.stdout
			var info *archive.Info
			var from archive.Source
			var err error
			if len(args) == 2 {
				if from, err = archive.FindStored(ctx, r, args[0], to); err != nil {
					return err
				}
			}
			if file := args[len(args)-1]; file == "-" {
				said = p.stderr
				info, err = archive.Stream(ctx, p.console(), r, from, to)
			} else {
				info, err = archive.Save(ctx, p.stderr, r, from, file, overwrite, to)
			}
			if err != nil {
				return err
			}
			if r.Output == output.JSON {
				return output.WriteJSON(said, info)
			}
			info.Print(said)
			fmt.Fprintf(said, "\nsaved in %s\n", time.Since(began).Round(time.Millisecond))
			return nil
		},
	})
}

func (p *program) snapshotListVerb() *cobra.Command {
	r := &remote.Remote{}
	return p.command(verb{
		use: "list", short: "list the archives that the nodes have written to their --snapshot-dir (operator key)",
		flags: r.Flags, check: r.Check,
		run: func(ctx context.Context, _ []string) error { return archive.List(ctx, r, p.stdout) },
	})
}

func (p *program) snapshotInspectVerb() *cobra.Command {
	format := output.Table
	var identities identityFlag
	return p.command(verb{
		use: "inspect FILE", short: "check an archive and show what it contains", args: 1,
		long: "Reads the whole archive and verifies its checksum, the state hash, each record and the counts. Needs no node, and no\n" +
			"key unless it's encrypted. Ends with exit code 1 and the reason if the archive cannot be restored. With - as FILE, it reads\n" +
			"standard input.",
		flags: func(f *settings.Flags) {
			f.WordVarP(&format, "output", "o", output.Table, "table or json")
			identities.declare(f)
		},
		check: func() error { return settings.OneOf("output", format, output.Table, output.JSON) },
		run: func(ctx context.Context, args []string) error {
			keys, err := identities.read(args[0])
			if err != nil {
				return err
			}
			info, err := archive.Inspect(ctx, p.stderr, args[0], keys)
			if info == nil {
				return err
			}
			if format == output.JSON {
				if fault := output.WriteJSON(p.stdout, info); fault != nil {
					return fault
				}
			} else {
				info.Print(p.stdout)
			}
			return err
		},
	})
}

func (p *program) snapshotRestoreVerb() *cobra.Command {
	r := &archive.Restore{}
	var identities identityFlag
	return p.command(verb{
		use: "restore FILE", short: "write the data of an archive into the cluster (operator key)", args: 1,
		long: "In a cluster that has had sessions, each session that is live and also in the archive gets the data of the archive.\n" +
			"Ended sessions stay ended, newer sessions are not changed, and tokens stay valid.\n\n" +
			"A cluster that has never had a session needs --sessions. With all, every session that has not expired is restored,\n" +
			"also those that were logged out after the archive was made. With none, no session is restored, only the logout times\n" +
			"before which logins are refused.\n\n" +
			"The whole archive is checked before anything is changed. An interrupted restore may still finish, and\n" +
			"repeating a finished one overwrites newer writes. If the node stops or logs \"restore failed\", run the same command\n" +
			"again; any node continues it. With - as FILE, it reads standard input.",
		flags: func(f *settings.Flags) {
			r.Flags(f)
			f.WordVar(&r.Sessions, "sessions", "", "all or none: which sessions to restore into a cluster that has never had one")
			identities.declare(f)
			f.BoolVarP(&r.Yes, "yes", "y", false, "do not ask for confirmation")
		},
		check: func() error {
			err := errors.Join(r.Check(), r.NeedsAPIKey(auth.RoleOperator))
			if r.Sessions == "" {
				return err
			}
			return errors.Join(err, settings.OneOf("sessions", r.Sessions, "all", "none"))
		},
		interruptible: true,
		run: func(ctx context.Context, args []string) (err error) {
			if r.Keys, err = identities.read(args[0]); err != nil {
				return fmt.Errorf("nothing was changed: %w", err)
			}
			return r.Run(ctx, p.console(), args[0])
		},
	})
}

// identityFlag holds the files with the private keys for an encrypted archive.
type identityFlag struct{ paths []string }

func (i *identityFlag) declare(f *settings.Flags) {
	f.PathPlacesVar(&i.paths, "identity", "files with the age private keys for an encrypted archive; - for standard input")
}

func (i *identityFlag) read(archivePath string) (encryption.Identities, error) {
	if archivePath == "-" && slices.Contains(i.paths, "-") {
		return nil, errors.New("the archive and --identity can't both come from standard input")
	}
	keys, err := encryption.ReadIdentities(i.paths)
	if err != nil {
		return nil, fmt.Errorf("identity: %w", err)
	}
	return keys, nil
}
