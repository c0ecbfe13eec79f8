package archive

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/server/backup"
	"github.com/holdfastdb/holdfast/snapshot/encryption"
)

// List prints the archives that the nodes have written to their --snapshot-dir, and what keeps a node from writing them.
func List(ctx context.Context, r *remote.Remote, c output.Console) error {
	var list operator.ArchiveList
	if err := r.Ask(ctx, http.MethodGet, "/cluster/archives/", &list); err != nil {
		return err
	}
	if r.Output == output.JSON {
		return output.WriteJSON(c.Out, list)
	}
	rows := make([][]any, 0, len(list.Archives))
	for _, a := range list.Archives {
		if a.Damaged {
			a.Name += " (damaged)"
		}
		rows = append(rows, []any{a.At, a.Node, a.Bytes, a.Name})
	}
	output.WriteTable(c.Out, []any{"written", "node", "bytes", "name"}, rows)
	for _, n := range list.Nodes {
		if n.Error != "" {
			fmt.Fprintf(c.Out, "%s: %s\n", output.Printable(n.Node), output.Printable(n.Error))
		}
	}
	c.SayIfNone(len(rows), "no running node has a backup in its --snapshot-dir")
	return nil
}

// Source says which archive to download. The zero value is a new one, of the present state.
type Source struct{ stored operator.StoredArchive }

func (s Source) path() string {
	if s.stored.Name == "" {
		return "/cluster/snapshot"
	}
	return s.contentsPath() + "file/"
}

func (s Source) contentsPath() string {
	return "/cluster/archives/" + url.PathEscape(s.stored.Node) + "/" + url.PathEscape(s.stored.Name) + "/"
}

// reportDamage has the node verify a stored archive that arrived damaged, so that it stops offering the file.
func (s Source) reportDamage(ctx context.Context, r *remote.Remote, fault error) {
	if s.stored.Name == "" || !backup.IsDamage(fault) {
		return
	}
	if response, _, err := r.Download(ctx, s.contentsPath()); err == nil { // Ask would give up on a large archive
		response.Body.Close()
	}
}

// Newest stands for the cluster's newest undamaged archive in place of a name.
const Newest = "newest"

// FindStored returns the stored archive with this name. If it's already encrypted, it can't have other recipients.
func FindStored(ctx context.Context, r *remote.Remote, name string, to encryption.Recipients) (Source, error) {
	var list operator.ArchiveList
	if err := r.Ask(ctx, http.MethodGet, "/cluster/archives/", &list); err != nil {
		return Source{}, err
	}
	wanted := func(a operator.StoredArchive) bool { return a.Name == path.Base(name) || name == Newest && !a.Former }
	stored := slices.ContainsFunc(list.Archives, wanted)
	list.Archives = slices.DeleteFunc(list.Archives, func(a operator.StoredArchive) bool { return a.Damaged })
	at := slices.IndexFunc(list.Archives, wanted)
	former := describeFormer(list.Archives)
	switch {
	case name == Newest && list.Unused && former != "":
		return Source{}, fmt.Errorf("this cluster has never stored a session or item, so its own backups are empty. "+
			"To restore a lost cluster, replace newest with the name of a backup from before the loss.\n"+
			"This is the last backup of each former cluster (holdfast snapshot list shows all):%s", former)
	case at < 0 && stored:
		return Source{}, errors.New("the backup is damaged: holdfast snapshot list shows the others, and holdfast snapshot save downloads a new one")
	case at < 0 && name == Newest:
		return Source{}, errors.New("no running node has a backup since the cluster's last restore: holdfast snapshot list shows older ones, and what fails")
	case at < 0:
		return Source{}, fmt.Errorf("no running node has a backup named %s: holdfast snapshot list shows the names", output.Printable(name))
	case list.Archives[at].Encrypted && len(to) > 0:
		return Source{}, errors.New("the backup is already encrypted: omit --encrypt-to")
	}
	return Source{list.Archives[at]}, nil
}

// describeFormer returns a line for the newest archive of each former cluster. The very newest may be the wrong one,
// because an abandoned replacement cluster leaves archives too.
func describeFormer(archives []operator.StoredArchive) (lines string) {
	seen := make(map[string]bool)
	for _, a := range archives {
		cluster, _, _ := strings.Cut(a.Index, ".")
		if a.Former && !seen[cluster] {
			seen[cluster] = true
			lines += fmt.Sprintf("\n  %s  %s  %d bytes", output.Printable(a.At), output.Printable(a.Name), a.Bytes)
		}
	}
	return lines
}
