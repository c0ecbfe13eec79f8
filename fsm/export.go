package fsm

import (
	"errors"
	"io"
	"slices"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/snapshot"
	"github.com/holdfastdb/holdfast/storage"
)

// Export writes the durable state to w as an archive for another member. It returns the
// index and term of the last log entry in that state, and the Raft configuration.
func (m *Machine) Export(w io.Writer) (index, term uint64, configuration []byte, configurationIndex uint64, err error) {
	defer func() { err = m.table.Report(err) }() // Raft would only log the damage, and try again
	state, err := m.table.Export()
	if err != nil {
		return 0, 0, nil, 0, err
	}
	defer func() { err = errors.Join(err, state.Close()) }()
	a := exporter{to: w, point: state.Point}
	if err := state.Each(storage.Steady, a.put); err != nil {
		return 0, 0, nil, 0, err
	}
	if err := a.finish(); err != nil {
		return 0, 0, nil, 0, err
	}
	p := state.Point
	return p.Index, p.Term, p.Configuration, p.ConfigurationIndex, nil
}

// exporter writes the key-value pairs of one export. Those about the whole cluster come
// first, and the archive's header is made from them.
type exporter struct {
	to    io.Writer
	point storage.Point
	first []pair           // the meta pairs
	out   *snapshot.Writer // nil until the header is written
}

func (a *exporter) put(key, value []byte) error {
	if a.out == nil && key[0] == format.PrefixMeta {
		a.first = append(a.first, pair{slices.Clone(key), slices.Clone(value)})
		return nil
	}
	if err := a.begin(); err != nil {
		return err
	}
	return a.out.Put(key, value)
}

func (a *exporter) begin() error {
	if a.out != nil {
		return nil
	}
	h := snapshot.Header{
		Index: a.point.Index, Term: a.point.Term, Kind: snapshot.Member,
		Configuration: a.point.Configuration, ConfigurationIndex: a.point.ConfigurationIndex,
	}
	for _, p := range a.first {
		switch string(p.key) {
		case string(format.MetaStateKey):
			kept, err := format.DecodeMeta(p.value)
			if err != nil {
				return err
			}
			h.Cluster, h.Stamp = kept.Cluster, int64(kept.Stamp)
		case string(format.MetaHashKey):
			var err error
			if _, h.Hash, err = format.DecodeHash(p.value); err != nil {
				return err
			}
		}
	}
	var err error
	if a.out, err = snapshot.NewWriter(a.to, h); err != nil {
		return err
	}
	for _, p := range a.first {
		if err := a.out.Put(p.key, p.value); err != nil {
			return err
		}
	}
	return nil
}

func (a *exporter) finish() error {
	if err := a.begin(); err != nil {
		return err
	}
	return a.out.Close()
}
