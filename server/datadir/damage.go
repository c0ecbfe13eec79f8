package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/storage"
	"github.com/holdfastdb/holdfast/storage/durable"
)

// A node whose data are damaged, or differ from those of the other nodes, must not serve again after a restart: systemd
// would restart it, and it would serve until it reads the damaged part again. The node therefore writes a marker to its data
// directory. A server doesn't start while the marker exists, and `holdfast heal` removes it.

const (
	markerFile   = "damaged.json"
	markerFormat = 1
)

// Marker is the content of the marker file. It says why no node may start with this data directory.
type Marker struct {
	Format int       `json:"format"`
	Time   time.Time `json:"time"`
	NodeID string    `json:"node_id"`
	Reason string    `json:"reason"`
	// Intact is set if the data isn't damaged, but has writes that the cluster has lost.
	Intact bool `json:"intact,omitempty"`
}

// diverged reports whether the node stopped because its state differs from the leader's. A rollback can look like that, so the
// data may have the only copy of some logouts.
func (m *Marker) diverged() bool { return strings.Contains(m.Reason, cluster.ErrDiverged.Error()) }

// IsDamage reports whether an error means that stored data are damaged, or differ from those of the cluster. A full or
// failing disk and the removal of a node are no damage: the stored data are intact.
func IsDamage(err error) bool {
	for _, reason := range []error{
		storage.ErrCorrupt, fsm.ErrStateHash, cluster.ErrCorrupt, cluster.ErrIdentity, cluster.ErrDiverged,
	} {
		if errors.Is(err, reason) {
			return true
		}
	}
	return false
}

// HealCommand returns the command that heals a damaged directory. The caller quotes the directory for the shell.
func HealCommand(dir string) string { return "holdfast heal --yes --data-dir " + dir }

// RejectDamaged returns an error if the directory is marked as damaged, even if the marker cannot be read.
func RejectDamaged(dir string) error {
	m, err := ReadMarker(dir)
	if err != nil || m == nil {
		return err
	}
	return fmt.Errorf("this node stopped itself at %s: %s; %s", m.Time.UTC().Format(time.RFC3339), m.Reason, m.Remedy(dir))
}

// Remedy says what to do about a directory with this marker.
func (m *Marker) Remedy(dir string) string {
	if !m.Intact && m.diverged() && CopiesOf(dir).Majority {
		return "to continue with the leader's data, run " + HealCommand(output.ShellQuote(dir)) + " --keep and start the node again; " +
			"the old files stay in a folder damaged-TIME"
	}
	if !m.Intact {
		return Remedy(dir)
	}
	return "the other nodes were probably rolled back to older disks, and " + output.ShellQuote(dir) + " may have the only copy of some logouts, " +
		"so delete nothing: follow https://github.com/holdfastdb/holdfast/blob/main/docs/recovery.md#only-disk-snapshots-are-left"
}

// ReadMarker returns the marker that says why the directory counts as damaged, or nil if there is none.
func ReadMarker(dir string) (*Marker, error) {
	raw, err := os.ReadFile(filepath.Join(dir, markerFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", markerFile, err)
	}
	m := &Marker{}
	if err := json.Unmarshal(raw, m); err != nil || m.Reason == "" {
		return &Marker{Reason: "unknown, because " + markerFile + " cannot be read"}, nil
	}
	return m, nil
}

// WriteMarker marks the directory as damaged. It keeps an existing marker, because the first reason is usually the cause of
// the later ones.
func WriteMarker(dir string, m Marker) error {
	path := filepath.Join(dir, markerFile)
	if _, err := os.Stat(path); err == nil {
		return nil
	}
	m.Format, m.Time = markerFormat, time.Now().UTC().Truncate(time.Millisecond)
	raw, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return err
	}
	return durable.Replace(path, append(raw, '\n'))
}
