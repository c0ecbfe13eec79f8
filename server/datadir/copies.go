package datadir

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/storage"
	"github.com/holdfastdb/holdfast/storage/durable"
)

// Copies says which nodes have the data of a directory, too. Its data may only be deleted if they are a majority without this
// node: otherwise data could be lost, and the cluster could not let the node join again.
type Copies struct {
	Voters   []string // includes this node if its id is unknown
	Others   int      // the number of voters without this node
	Majority bool
	// Unsure is set if Voters comes from the peers file, which also lists non-voters and nodes that are gone.
	Unsure bool
}

// CopiesOf reads the voters from the cluster configuration in the table's file or, if that file is too damaged, from the peers
// file. If the node's id is unknown because identity.json is damaged, CopiesOf assumes that this node is one of the voters.
func CopiesOf(dir string) Copies {
	point, _ := storage.PointOf(filepath.Join(dir, TableFile)) // after an error, the configuration is empty
	voters, err := cluster.Voters(point.Configuration)
	if err != nil || len(voters) == 0 {
		peers := readPeers(dir) // without this node
		return Copies{Voters: peers, Others: len(peers), Majority: len(peers) >= 2, Unsure: len(peers) > 0}
	}
	all, others := len(voters), len(voters)-1
	if own, err := cluster.Examine(dir, "", nil); err == nil {
		voters = slices.DeleteFunc(voters, func(id string) bool { return id == own.NodeID })
		others = len(voters)
	}
	return Copies{Voters: voters, Others: others, Majority: 2*others > all}
}

// readPeers returns the ids of the nodes in the peers file.
func readPeers(dir string) (ids []string) {
	var file struct {
		Peers []struct {
			ID string `json:"id"`
		} `json:"peers"`
	}
	if raw, err := os.ReadFile(filepath.Join(dir, cluster.PeersFile)); err == nil {
		_ = json.Unmarshal(raw, &file)
	}
	for _, peer := range file.Peers {
		ids = append(ids, peer.ID)
	}
	return ids
}

// Remedy says what to do about the damaged data in a directory. It advises the operator to delete them only if the other nodes
// have a copy.
func Remedy(dir string) string {
	copies := CopiesOf(dir)
	heal := "the other nodes have a copy: run " + HealCommand(output.ShellQuote(dir)) + " and start it again"
	switch {
	case !copies.Majority:
		return SaveOnlyCopy(dir)
	case copies.Unsure:
		return "if the cluster has a leader without this node, " + heal + "; otherwise " + SaveOnlyCopy(dir)
	}
	return heal
}

// SaveOnlyCopy says how to save damaged data of which no other node may have a copy.
func SaveOnlyCopy(dir string) string {
	return "this may be the only copy of the data, so delete nothing: copy " + output.ShellQuote(dir) + " to another disk, and follow " +
		"https://github.com/holdfastdb/holdfast/blob/main/docs/recovery.md#the-only-copy-is-damaged"
}

// SetIdentityAside renames a damaged identity.json and returns its new path. The node then writes a new file, and its data are
// kept. SetIdentityAside does nothing if the file is whole, or if the other nodes are a majority: their leader may reject a
// node whose identity has changed, and `holdfast heal` lets it join again.
func SetIdentityAside(dir string) (aside string, err error) {
	if _, err := cluster.Examine(dir, "", nil); !errors.Is(err, cluster.ErrIdentity) || CopiesOf(dir).Majority {
		return "", nil
	}
	path := filepath.Join(dir, cluster.IdentityFile)
	aside = path + ".damaged"
	return aside, durable.Rename(path, aside)
}
