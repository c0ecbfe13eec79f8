package checks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/settings"
)

// Rescue holds the flags of one invocation of `holdfast rescue`.
type Rescue struct {
	addrs     []string
	key       string
	keyFile   string
	dirs      []string
	survivors []string
}

func (r *Rescue) Flags(f *settings.Flags) {
	f.NamesVar(&r.addrs, "addr", nil, "nodes of the cluster, including those that may be down, HOST:PORT or a URL, separated by commas")
	f.StringVar(&r.key, "key", "", "operator key; prefer setting "+settings.Variable("key"))
	remote.ClusterKeyFlag(f, &r.keyFile)
	f.PositionalPathsVar(&r.dirs, "data-dir", "data directories of stopped nodes on this machine, separated by commas")
	f.NamesVar(&r.survivors, "survivor", nil, "NODE:TERM:INDEX of stopped nodes on other machines, as holdfast rescue --data-dir prints it there")
}

func (r *Rescue) Check() error {
	r.key = cmp.Or(r.key, remote.ClusterKey(r.keyFile))
	faults := []error{remote.CheckAddrs(r.addrs)}
	for _, text := range r.survivors {
		_, err := parseSurvivor(text)
		faults = append(faults, err)
	}
	if len(r.addrs) > 0 && r.key == "" {
		faults = append(faults, fmt.Errorf("%w with --addr (or %s)", remote.ErrNoKey, settings.Variable("key")))
	}
	return errors.Join(append(faults, settings.Check(len(r.addrs)+len(r.dirs) > 0, "add --addr for running nodes, or --data-dir for a stopped node on this machine"))...)
}

// Run looks at the nodes and prints the next steps. It reports whether nothing is left to do.
func (r *Rescue) Run(ctx context.Context, out io.Writer) (done bool, err error) {
	found, err := r.look(ctx)
	if err != nil {
		return false, err
	}
	if ctx.Err() != nil {
		return false, errors.New("interrupted")
	}
	g := &guide{rescueState: found, addrs: r.addrs}
	done = g.write()
	_, err = io.WriteString(out, g.text.String())
	return done, err
}

// parseSurvivor parses a value of --survivor, in the format that survivor.confirmation prints.
func parseSurvivor(text string) (survivor, error) {
	one := survivor{voter: true}
	_, err := fmt.Sscan(strings.ReplaceAll(text, ":", " "), &one.id, &one.term, &one.index)
	if err != nil || one.confirmation() != text {
		return one, fmt.Errorf("survivor %q: must be NODE:TERM:INDEX, as holdfast rescue --data-dir prints it", text)
	}
	one.label = one.id
	return one, nil
}
