package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/cli/archive"
	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/session/duration"
	"github.com/holdfastdb/holdfast/snapshot/encryption"
)

func (p *program) snapshotGroup() *cobra.Command {
	cmd := p.group("snapshot", "save, list, inspect, and restore backups")
	cmd.AddCommand(p.snapshotSaveVerb(), p.snapshotListVerb(), p.snapshotDownloadVerb(), p.snapshotInspectVerb(), p.snapshotRestoreVerb())
	return cmd
}

func (p *program) snapshotSaveVerb() *cobra.Command {
	return p.downloadingVerb(verb{
		use: "save FILE", short: "download a new backup from a node (backup or operator key)", args: 1,
		long: "Downloads a consistent backup of the cluster. It contains every write that was acknowledged before the\n" +
			"call.",
	})
}

func (p *program) snapshotDownloadVerb() *cobra.Command {
	return p.downloadingVerb(verb{
		use: "download NAME FILE", short: "download a backup that a node has written to its --snapshot-dir (backup or operator key)", args: 2,
		long: "NAME is a name from holdfast snapshot list, or the word newest. Any node can stream the backup from the node that has it.\n" +
			"An encrypted backup stays encrypted.",
	})
}

// downloadingVerb completes a verb whose last argument is the file for an archive. An argument before it names a stored archive.
func (p *program) downloadingVerb(v verb) *cobra.Command {
	r, overwrite := &remote.Remote{}, false
	var publicKeys []string
	var to encryption.Recipients
	cmd := p.command(verb{
		use: v.use, short: v.short, args: v.args,
		long: v.long + "\n\nThe command verifies the download as it writes FILE.….part, then syncs it, reads it back, and renames it, so FILE is\n" +
			"always complete. With - as FILE, the backup goes to standard output, and the summary to standard error if\n" +
			"that's a terminal, or with -o json. If the exit code isn't 0, the backup is incomplete, so use set -o pipefail in a pipeline.",
		flags: func(f *settings.Flags) {
			r.Flags(f)
			f.BoolVar(&overwrite, "overwrite", false, "replace FILE if it exists")
			f.NamesOrFilesVar(&publicKeys, "encrypt-to", "encrypt the backup to these age public keys (age1…), or to those in these files")
			f.RejectEmpty("encrypt-to", "omit it if you want a backup in plain text")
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
				// Behind ssh or docker exec, nothing shows whether the two streams end in one file.
				said = io.Discard
				if r.Output == output.JSON || output.IsTerminal(p.stderr) {
					said = p.stderr
				}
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
			fmt.Fprintf(said, "\nsaved in %s\n", duration.Format(time.Since(began).Round(time.Millisecond)))
			return nil
		},
	})
	cmd.RunE = p.keepingBackupClean(cmd.RunE)
	return cmd
}

// keepingBackupClean silences a command whose messages would end up in its backup, as after "- >FILE 2>&1". That includes the
// warnings about its settings. An error is still printed, because that backup is useless anyway.
func (p *program) keepingBackupClean(run func(*cobra.Command, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		stderr := p.stderr
		if slices.Contains(args, "-") && os.SameFile(fileInfo(p.stdout), fileInfo(stderr)) {
			p.stderr = io.Discard
			defer func() { p.stderr = stderr }()
		}
		return run(cmd, args)
	}
}

// fileInfo describes the file or pipe that w writes to. It returns nil if there is none.
func fileInfo(w io.Writer) os.FileInfo {
	file, ok := output.FileOf(w)
	if !ok {
		return nil
	}
	info, _ := file.Stat()
	return info
}

func (p *program) snapshotListVerb() *cobra.Command {
	r := &remote.Remote{}
	return p.command(verb{
		use: "list", short: "list the backups that the nodes have written to their --snapshot-dir (backup or operator key)",
		flags: r.Flags, check: r.Check,
		run: func(ctx context.Context, _ []string) error { return archive.List(ctx, r, p.console()) },
	})
}

func (p *program) snapshotInspectVerb() *cobra.Command {
	format := output.Table
	var identities identityFlag
	return p.command(verb{
		use: "inspect FILE", short: "verify a backup and show what it contains", args: 1,
		long: "Reads the whole backup and verifies its checksum, state hash, records, and counts. It needs no node, and no\n" +
			"key unless the backup is encrypted. If the backup can't be restored, it prints why and exits with code 1. With - as FILE, it reads\n" +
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
	var keys keysToRestore
	return p.command(verb{
		use: "restore FILE", short: "restore a backup into the cluster (operator key)", args: 1,
		long: "In a cluster that has had sessions, each live session that is also in the backup reverts to the backup's data.\n" +
			"Revoked sessions stay revoked, newer sessions don't change, and tokens stay valid. Redis values and items without\n" +
			"an owner revert only with --sessions revert, because that can undo logouts. If there's nothing to revert,\n" +
			"the exit code is 1.\n\n" +
			"A cluster that has never had a session needs --sessions. With all, every unexpired session is restored,\n" +
			"including those logged out after the backup. With none, no session is restored, only the logout times\n" +
			"that block earlier logins. With --keys all, the backup's API keys return too, after the sessions. You can add that\n" +
			"flag later, by repeating the command.\n\n" +
			"The whole backup is verified before anything changes. An interrupted restore may still finish, and\n" +
			"repeating a finished one overwrites newer writes. If the node stops or logs \"restore failed\", run the same command\n" +
			"again; any node continues it. With - as FILE, it reads standard input.",
		flags: func(f *settings.Flags) {
			r.Flags(f)
			f.WordVar(&r.Want.Sessions, "sessions", "", "all or none: which sessions to restore into a cluster that has never had one; "+
				"revert: in any other cluster, also revert Redis values and items without an owner, which can undo logouts")
			keys.declare(f)
			identities.declare(f)
			f.BoolVarP(&r.Yes, "yes", "y", false, "don't ask for confirmation")
		},
		check: func() error {
			err := errors.Join(r.Check(), r.NeedsAPIKey(auth.RoleOperator), keys.addTo(&r.Want))
			if r.Want.Sessions == "" {
				return err
			}
			return errors.Join(err, settings.OneOf("sessions", r.Want.Sessions, "all", "none", "revert"))
		},
		interruptible: true,
		run: func(ctx context.Context, args []string) (err error) {
			if r.Identities, err = identities.read(args[0]); err != nil {
				return fmt.Errorf("nothing was changed: %w", err)
			}
			_, err = r.Run(ctx, p.console(), args[0])
			return err
		},
	})
}

// keysToRestore is the flag --keys of a restore.
type keysToRestore struct{ word string }

func (k *keysToRestore) declare(f *settings.Flags) {
	f.WordVar(&k.word, "keys", "", "all: also bring back a lost cluster's API keys, including those revoked after the backup")
}

// addTo checks the flag, and sets want.Keys.
func (k *keysToRestore) addTo(want *session.Restore) error {
	if k.word == "" {
		return nil
	}
	want.Keys = true
	return errors.Join(settings.OneOf("keys", k.word, "all"), settings.Check(want.IsOfLostCluster(),
		"keys: is only for the restore of a lost cluster into empty nodes: see docs/backups.md#restore-a-lost-cluster"))
}

// identityFlag holds the files with the private keys for an encrypted archive.
type identityFlag struct{ paths []string }

func (i *identityFlag) declare(f *settings.Flags) {
	f.PositionalPathsVar(&i.paths, "identity", "files with the age private keys for an encrypted backup; - for standard input")
}

func (i *identityFlag) read(archivePath string) (encryption.Identities, error) {
	if archivePath == "-" && slices.Contains(i.paths, "-") {
		return nil, errors.New("the backup and --identity can't both come from standard input")
	}
	keys, err := encryption.ReadIdentities(i.paths)
	if err != nil {
		return nil, fmt.Errorf("identity: %w", err)
	}
	return keys, nil
}
