package holdfast_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"syscall"
	"testing"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/must"
)

// The name of a headless service in Kubernetes has the addresses of all nodes. The machine of the first one is dead here.
func TestTransport_SkipsDeadAddressOfHost(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Holdfast-Index", "aaaaaaaaaaaaaaaa.7")
		fmt.Fprint(w, "{}")
	}))
	defer node.Close()
	port := node.Listener.Addr().(*net.TCPAddr).Port
	listenSilently(t, [4]byte{127, 0, 0, 2}, port)
	resolve(t, []byte{127, 0, 0, 2}, []byte{127, 0, 0, 1}, []byte{127, 0, 0, 1})

	hf := must.Get(holdfast.New(holdfast.Config{Addresses: []string{fmt.Sprintf("nodes.example.com:%d", port)}, Key: someKey}))(t)
	defer hf.Close()
	must.Get(hf.Stats(t.Context()))(t)
}

// listenSilently makes connections to an address hang, as if its machine were dead. Linux ignores new connections while the
// queue of a listener is full.
func listenSilently(t *testing.T, ip [4]byte, port int) {
	t.Helper()
	listener := must.Get(syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0))(t)
	t.Cleanup(func() { _ = syscall.Close(listener) })
	must.Do(t, syscall.Bind(listener, &syscall.SockaddrInet4{Addr: ip, Port: port}))
	must.Do(t, syscall.Listen(listener, 0))
	for {
		waiting, err := net.DialTimeout("tcp", fmt.Sprintf("%s:%d", net.IP(ip[:]), port), 100*time.Millisecond)
		if err != nil {
			return
		}
		t.Cleanup(func() { _ = waiting.Close() })
	}
}

// resolve gives all names these IPv4 addresses.
func resolve(t *testing.T, addresses ...[]byte) {
	t.Helper()
	server := must.Get(net.ListenPacket("udp", "127.0.0.1:0"))(t)
	t.Cleanup(func() { _ = server.Close() })
	go func() {
		query := make([]byte, 512)
		for {
			n, from, err := server.ReadFrom(query)
			if err != nil {
				return
			}
			end := 12 // the header is followed by the name, its type and its class
			for end < n && query[end] != 0 {
				end += 1 + int(query[end])
			}
			answer := append([]byte{query[0], query[1], 0x81, 0x80, 0, 1, 0, 0, 0, 0, 0, 0}, query[12:end+5]...)
			if query[end+2] == 1 { // type A
				answer[7] = byte(len(addresses))
				for _, address := range addresses {
					answer = append(append(answer, 0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4), address...)
				}
			}
			_, _ = server.WriteTo(answer, from)
		}
	}()
	usual := net.DefaultResolver
	t.Cleanup(func() { net.DefaultResolver = usual })
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "udp", server.LocalAddr().String())
	}}
}
