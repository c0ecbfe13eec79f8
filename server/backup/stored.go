package backup

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/server/peers"
	"github.com/holdfastdb/holdfast/session"
)

// listTimeout is how long a member may take to list its archives.
const listTimeout = 2 * time.Second

// Stored implements operator.StoredArchives: it asks the members, also this node, for what each of them has.
type Stored struct {
	Cluster peers.Cluster
	NodeID  string       // of this node
	Table   *fsm.Machine // read locally, because backups must be listed without a leader
}

// Handle lets members ask this node about its archives. The schedule may be nil.
func Handle(mux *peers.Mux, nodeID string, s *Schedule) {
	peers.Handle(mux, peers.Archives, func(ctx context.Context, _ peers.Nothing) (nodeArchives, error) { return s.report(ctx), nil })
	peers.Handle(mux, peers.Archive, s.contents)
	peers.Handle(mux, peers.ArchivePart, s.readPart)
	peers.Handle(mux, peers.ArchiveNow, func(ctx context.Context, _ peers.Nothing) (peers.Nothing, error) {
		if s == nil {
			return nil, session.ErrChangeRefused.With("%s has no directory for backups: set --snapshot-dir and restart it, or choose another node", nodeID)
		}
		return nil, s.begin(ctx)
	})
}

// List implements operator.StoredArchives.
func (a Stored) List(ctx context.Context) (operator.ArchiveList, error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	var reports []nodeArchives
	for _, response := range peers.AskAll[nodeArchives](ctx, a.Cluster, peers.Archives) {
		report := response.Value
		report.Node = response.Member
		if response.Err != nil {
			report.Error = reasonOf(response.Err)
		}
		reports = append(reports, report)
	}
	list := mergeArchives(reports)
	err := a.Table.View(func(v *fsm.View) error {
		list.Unused = v.Meta.Created == 0 && v.Meta.ItemVersion == 0
		return nil
	})
	return list, err
}

// reasonOf returns an error's text for people, without its code.
func reasonOf(err error) string {
	if known, ok := errors.AsType[*session.Error](err); ok {
		return known.Detail
	}
	return err.Error()
}

// mergeArchives makes one list of the archives of several members, the newest first.
func mergeArchives(reports []nodeArchives) operator.ArchiveList {
	list := operator.ArchiveList{Archives: []operator.StoredArchive{}, Nodes: []operator.ArchivingNode{}}
	for _, r := range reports {
		list.Nodes = append(list.Nodes, r.ArchivingNode)
		for _, archive := range r.Archives {
			archive.Node = r.Node
			list.Archives = append(list.Archives, archive)
			if !archive.Former && !archive.Damaged {
				list.Newest = max(list.Newest, archive.At) // all times are in UTC and have the same length
			}
		}
	}
	slices.SortStableFunc(list.Archives, func(a, b operator.StoredArchive) int {
		return cmp.Or(strings.Compare(b.At, a.At), strings.Compare(a.Node, b.Node))
	})
	return list
}

// Begin implements operator.StoredArchives.
func (a Stored) Begin(ctx context.Context, member string) (string, error) {
	if member == "" {
		list, err := a.List(ctx)
		if err != nil {
			return "", err
		}
		if member = chooseArchiver(list.Nodes, a.NodeID); member == "" {
			return "", session.ErrChangeRefused.With("no running member has a directory for backups: " +
				"set --snapshot-dir on a node and restart it, or download a backup with holdfast snapshot save")
		}
	}
	_, err := peers.Ask[peers.Nothing](ctx, a.Cluster, member, peers.ArchiveNow, nil)
	return member, peers.ForClient(err, session.ErrChangeRefused.With("%s does not respond: start it, or choose another node", member))
}

// chooseArchiver returns the member that writes an archive if the caller does not name one: this node if it has a directory,
// otherwise another one. It prefers members that are not writing one already.
func chooseArchiver(members []operator.ArchivingNode, own string) string {
	able := slices.DeleteFunc(slices.Clone(members), func(n operator.ArchivingNode) bool { return n.Dir == "" })
	if len(able) == 0 {
		return ""
	}
	rank := func(n operator.ArchivingNode) int {
		switch {
		case n.Running:
			return 2
		case n.Node != own:
			return 1
		}
		return 0
	}
	return slices.MinFunc(able, func(a, b operator.ArchivingNode) int { return cmp.Compare(rank(a), rank(b)) }).Node
}

// Contents implements operator.StoredArchives.
func (a Stored) Contents(ctx context.Context, member, name string) (operator.ArchiveContents, error) {
	contents, err := peers.Ask[operator.ArchiveContents](ctx, a.Cluster, member, peers.Archive, name)
	return contents, peers.ForClient(err, session.ErrNotFound.With("%s does not respond: start it to read its backups", member))
}
