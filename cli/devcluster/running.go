package devcluster

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/server/datadir"
)

// addrs names the file that lists the balancer and the nodes while `holdfast dev` runs.
func (d Files) addrs() string { return filepath.Join(d.Dir, "addresses") }

// announce lets Running find the cluster.
func (c *localCluster) announce() error {
	addrs := append([]string{loopback(c.flags.Port)}, c.addrs(DefaultPort)...)
	return os.WriteFile(c.files.addrs(), []byte(strings.Join(addrs, "\n")+"\n"), 0o600)
}

// Access says how to reach a running development cluster.
type Access struct {
	Balancer string
	Nodes    []string
	Key      string // an operator's
}

// Running returns the cluster that this user runs with a directory, and reports whether there is one.
func Running(dir string) (Access, bool) {
	files := Files{Dir: dir}
	text, _ := os.ReadFile(files.addrs()) // without the file, there are no addresses
	addrs := strings.Fields(string(text))
	isElsewhere := func(addr string) bool { return !strings.HasPrefix(addr, "127.0.0.1:") || strings.Contains(addr, "@") }
	if len(addrs) < 2 || slices.ContainsFunc(addrs, isElsewhere) || !datadir.LockedByThisUser(dir) {
		return Access{}, false
	}
	key, err := files.ReadKey(auth.RoleOperator)
	return Access{Balancer: addrs[0], Nodes: addrs[1:], Key: key}, err == nil
}

// Has reports whether all of the addresses, which may be URLs, belong to the cluster.
func (a Access) Has(addrs []string) bool {
	plain := strings.NewReplacer("http://", "", "localhost:", "127.0.0.1:")
	return !slices.ContainsFunc(addrs, func(addr string) bool {
		addr = strings.TrimSuffix(plain.Replace(addr), "/")
		return addr != a.Balancer && !slices.Contains(a.Nodes, addr)
	})
}
