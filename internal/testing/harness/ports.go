package harness

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
)

// FreeAddrs returns loopback addresses with free TCP and UDP ports. It chooses ports that are free on all local addresses,
// because some of the started programs listen on all of them. On Linux the host is a random address in 127.0.0.0/8, which
// other programs hardly use. On other systems another program may take a port before a node does; the node then fails to
// start with a clear error.
func FreeAddrs(n int) ([]string, error) {
	host := "127.0.0.1"
	if runtime.GOOS == "linux" {
		host = fmt.Sprintf("127.%d.%d.%d", 1+rand.IntN(254), rand.IntN(256), 1+rand.IntN(254))
	}
	var addrs []string
	for tries := 0; len(addrs) < n && tries < 20*n; tries++ {
		tcp, err := net.Listen("tcp", ":0")
		if err != nil {
			return nil, err
		}
		defer tcp.Close() // keep the ports in use until the end, so that none is returned twice
		udp, err := net.ListenPacket("udp", tcp.Addr().String())
		if err != nil {
			continue
		}
		defer udp.Close()
		addrs = append(addrs, fmt.Sprintf("%s:%d", host, tcp.Addr().(*net.TCPAddr).Port))
	}
	if len(addrs) < n {
		return nil, errors.New("no free ports on loopback")
	}
	return addrs, nil
}
