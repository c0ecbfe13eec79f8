package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/server/health"
	"github.com/holdfastdb/holdfast/service/webhooks"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/snapshot/encryption"
	"github.com/holdfastdb/holdfast/storage/durable"
)

// Restore holds the options of `holdfast snapshot restore`.
type Restore struct {
	remote.Remote
	Want       session.Restore
	Identities encryption.Identities
	Yes        bool   // do not ask the operator for a confirmation
	TempDir    string // where to keep a backup from a pipe; "" for the system's directory
	// IsFinal says that the caller ends the node after the restore, so the operator can't repeat it with other flags.
	IsFinal bool
}

// errInterrupted is returned if the operator interrupts the command before the restore has ended.
var errInterrupted = errors.New("interrupted: if a node had received the whole backup, it continues, and logs when the restore has ended; " +
	"after that, the same command would restore the backup again, and overwrite newer writes")

// Run restores the backup at path, and prints the result.
func (r *Restore) Run(ctx context.Context, c output.Console, path string) (done operator.RestoreResponse, err error) {
	file, err := openSeekable(path, cmp.Or(r.TempDir, os.TempDir()))
	if err != nil {
		return done, fmt.Errorf("nothing was changed: %w", err)
	}
	defer file.Close()
	info, err := inspect(ctx, c.Err, path, file, r.Identities)
	if err != nil {
		return done, fmt.Errorf("nothing was changed: %w", err)
	}
	if err := info.CheckFor(r.Want); err != nil {
		return done, fmt.Errorf("nothing was changed: %w", err)
	}
	said := c.Err
	if r.Output == output.Table {
		said = c.Out
		info.Print(said)
		fmt.Fprintln(said)
	}
	if r.Want.Keys {
		info.printKeys(said)
	}
	if !r.Yes {
		if err := c.Confirm(ctx, "Restore this backup into the cluster? Newer changes to its data will be lost. [yes/no] "); err != nil {
			return done, err
		}
	}
	err = r.Transfer(ctx, func(addr string) error { return r.upload(ctx, c.Err, addr, file, info.Bytes, &done) })
	switch {
	case err != nil && ctx.Err() != nil:
		return done, errInterrupted
	case err != nil:
		return done, inFlags(err)
	}
	if r.Output == output.Table {
		r.printOutcome(said, info, done)
	} else {
		err = output.WriteJSON(c.Out, done)
	}
	r.advise(ctx, said, info)
	return done, errors.Join(err, r.reportIfFruitless(c.Err, done))
}

// CheckFor returns an error if the backup lacks something that the restore wants.
func (v *Info) CheckFor(want session.Restore) error {
	if err := v.held.CheckKeys(); want.Keys && err != nil {
		return fmt.Errorf("%w: leave out --keys all, and create new keys", err)
	}
	return nil
}

// openSeekable opens an archive that is to be read twice, to check and to send it. It copies a pipe into a temporary file without a name.
func openSeekable(path, tempDir string) (*os.File, error) {
	file, err := open(path)
	if err != nil {
		return nil, err
	}
	if stat, err := file.Stat(); err == nil && (stat.Mode().IsRegular() || stat.IsDir()) {
		return file, nil
	}
	defer file.Close()
	spool, err := durable.TempFile(tempDir)
	if err != nil {
		return nil, fmt.Errorf("a backup from a pipe needs a temporary file, so set TMPDIR to a folder with enough space: %w", err)
	}
	if _, err = io.Copy(spool, file); err == nil {
		_, err = spool.Seek(0, io.SeekStart)
	}
	if err != nil {
		return nil, errors.Join(err, spool.Close())
	}
	return spool, nil
}

// advise names what the restore may have undone.
func (r *Restore) advise(ctx context.Context, w io.Writer, info *Info) {
	since := info.Time.UTC().Format(time.RFC3339)
	outdated := fmt.Sprintf("Restored data is as of %s: if a role or a plan in it has changed since, write it again.", since)
	switch r.Want.Sessions {
	case "":
		fmt.Fprintf(w, "\nLogouts and revoked keys stay in force. %s\n", outdated)
	case "revert":
		fmt.Fprintf(w, "\n%s\nA Redis value or an item without an owner may now hold a login that has ended. "+
			"To log those users out again, see docs/backups.md#revert-redis-values-and-items-without-an-owner\n", outdated)
	default:
		fmt.Fprintf(w, "\n%s\n", health.DecideAgain(since))
	}
	var list struct{ Webhooks []webhooks.Webhook }
	if err := r.Ask(ctx, http.MethodGet, "/cluster/webhooks/", &list); err != nil {
		fmt.Fprintf(w, "Deleted webhooks come back disabled. To see them, run holdfast webhooks list; it has just failed: %v\n", err)
	}
	for _, hook := range list.Webhooks {
		if hook.DisabledReason == webhooks.RestoredReason {
			fmt.Fprintf(w, "The webhook %s to %s has come back, disabled. Delete it again, or rotate its secret and enable it.\n", output.Printable(hook.ID), output.Printable(hook.URL))
		}
	}
}

// inFlags replaces the parameter names of the HTTP API in an error message with the flags of `holdfast snapshot restore`.
func inFlags(err error) error {
	if rejected, ok := errors.AsType[*remote.Rejection](err); ok {
		rejected.Detail = strings.NewReplacer(
			"say sessions=", "add --sessions ", "sessions=", "--sessions ", "the parameter sessions", "--sessions",
			"keys=", "--keys ",
		).Replace(rejected.Detail)
	}
	return err
}

// upload sends the archive to one node.
func (r *Restore) upload(ctx context.Context, stderr io.Writer, addr string, file *os.File, size int64, out *operator.RestoreResponse) error {
	archive, _, err := r.Identities.Decrypt(io.NewSectionReader(file, 0, math.MaxInt64))
	if err != nil {
		return err
	}
	target := "/cluster/snapshot"
	if r.Want.Sessions != "" {
		target += "?sessions=" + r.Want.Sessions
	}
	if r.Want.Keys {
		target += "&keys=all"
	}
	bar := output.NewByteBar(stderr, "restore", size)
	defer bar.Close()
	request, err := r.NewRequest(ctx, addr, http.MethodPut, target, io.TeeReader(archive, bar))
	if err != nil {
		return err
	}
	request.ContentLength = size
	request.Header.Set("Content-Type", "application/octet-stream")
	request.Header.Set("Expect", "100-continue") // a node can reject the request before the whole archive is sent
	response, err := remote.Do(remote.TransferClient, addr, request)
	if err != nil {
		return err
	}
	return remote.Decode(addr, response, out)
}
