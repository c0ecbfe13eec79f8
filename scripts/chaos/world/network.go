package world

import (
	"fmt"
	"strings"

	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

// The ports that every node listens on.
const (
	httpPort    = 8080
	redisPort   = 6379
	ClusterPort = 7000
	GossipPort  = 7100
)

// clientAddr is the address of this program, in which the clients run, in the front network.
const clientAddr = "192.0.2.254"

func frontAddr(node int) string { return fmt.Sprintf("192.0.2.%d", node+1) }
func backAddr(node int) string  { return fmt.Sprintf("198.51.100.%d", node+1) }

// name returns the name of a node, which is also the name of its network namespace.
func name(node int) string { return fmt.Sprintf("n%d", node+1) }

// makeNetwork creates the two bridges and the links of all nodes.
func makeNetwork(nodes int) error {
	var hub strings.Builder
	for _, bridge := range []string{"front", "back"} {
		fmt.Fprintf(&hub, "link add %s type bridge\nlink set %s up\n", bridge, bridge)
	}
	fmt.Fprintf(&hub, "addr add %s/24 dev front\n", clientAddr)
	for i := range nodes {
		fmt.Fprintf(&hub, "netns add %s\n", name(i))
		for _, bridge := range []string{"front", "back"} {
			fmt.Fprintf(&hub, "link add %s-%s type veth peer name %s netns %s\n", bridge, name(i), bridge, name(i))
			fmt.Fprintf(&hub, "link set %s-%s master %s up\n", bridge, name(i), bridge)
		}
	}
	if err := run(hub.String(), "ip", "-batch", "-"); err != nil {
		return err
	}
	for i := range nodes {
		own := fmt.Sprintf("link set lo up\naddr add %s/24 dev front\naddr add %s/24 dev back\nlink set front up\nlink set back up\n",
			frontAddr(i), backAddr(i))
		if err := run(own, "ip", "-n", name(i), "-batch", "-"); err != nil {
			return err
		}
	}
	return nil
}

// removeNetwork removes the bridges, links and namespaces, so that the next run in this process can create them again.
func removeNetwork(nodes int) error {
	var hub strings.Builder
	for i := range nodes {
		// Delete the links explicitly: the kernel deletes them with their namespace, but only some time later.
		fmt.Fprintf(&hub, "link del front-%[1]s\nlink del back-%[1]s\nnetns del %[1]s\n", name(i))
	}
	fmt.Fprintf(&hub, "link del front\nlink del back\n")
	return run(hub.String(), "ip", "-force", "-batch", "-")
}

// site returns the addresses of a node in its network.
func site(node int, dir string) harness.Site {
	return harness.Site{
		HTTPAddr:    fmt.Sprintf("%s:%d", frontAddr(node), httpPort),
		RedisAddr:   fmt.Sprintf("%s:%d", frontAddr(node), redisPort),
		ClusterAddr: fmt.Sprintf("%s:%d", backAddr(node), ClusterPort),
		GossipAddr:  fmt.Sprintf("%s:%d", backAddr(node), GossipPort),
		Dir:         dir,
		Within:      []string{"nsenter", "--net=/run/netns/" + name(node), "--"},
	}
}
