package gossip

import (
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/hashicorp/memberlist"

	"github.com/holdfastdb/holdfast/cluster/testlog"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// Without its check, the transport passes on a packet that decrypts, and whose last byte claims 255 bytes of padding.
func TestTransport_SurvivesFlippedVersion(t *testing.T) {
	c := config("n1")
	c.tune = func(s *memberlist.Config) { quick(s); s.EnableCompression = false }
	a := open(t, c)
	tap := must.Get(net.ListenPacket("udp", "127.0.0.1:0"))(t)
	defer tap.Close()
	to := memberlist.Address{Addr: tap.LocalAddr().String(), Name: "n2"}
	must.Do(t, a.list.SendToAddress(to, []byte(strings.Repeat("\xff", 32))))
	packet := make([]byte, 1500)
	n, from, err := tap.ReadFrom(packet)
	must.Do(t, err)
	if !strings.HasPrefix(string(packet), labelHeader+"\x01") {
		t.Fatalf("the packet begins with %q", packet[:len(labelHeader)+1])
	}
	packet[len(labelHeader)] = 0
	must.Get(tap.WriteTo(packet[:n], from))(t)
	until(t, "a later packet gets its response", func() bool {
		_, err := a.list.Ping("n1", from)
		return err == nil
	})
}

func TestStream_RejectsOtherVersion(t *testing.T) {
	const request, reply = "\xf4\x0aholdfast/1\x0a\x00\x00\x00\x20", "\x0a\x00\x00\x00\x20"
	pool := open(t, config("n1"))
	for _, c := range []struct {
		name, sent string
		inbound    bool
		want       error
	}{
		{"a request", request + "\x01\x00\x00", true, nil},
		{"a flipped request", request + "\x00\x01\x01", true, errOtherVersion},
		{"a reply", reply + "\x01" + strings.Repeat("\x00", 20), false, nil},
		{"a flipped reply", reply + "\x00" + strings.Repeat("\x01", 20), false, errOtherVersion},
		{"a request with another label", "\xf4\x0esomething else\x0a\x00\x00\x00\x20\x01", true, nil},
		{"a request that breaks off", request, true, nil},
	} {
		for name, reader := range map[string]func(io.Reader) io.Reader{"whole": iotest.DataErrReader, "by bytes": iotest.OneByteReader} {
			near, far := net.Pipe()
			go func() {
				_, _ = io.WriteString(far, c.sent) // the reader may close the pipe first
				_ = far.Close()
			}()
			s := pool.transport.adopt(near, c.inbound)
			got, err := io.ReadAll(reader(s))
			must.Do(t, s.Close())
			if err != c.want || (string(got) == c.sent) != (c.want == nil) {
				t.Errorf("%s, read %s: %q, %v", c.name, name, got, err)
			}
		}
	}
}

func TestTransport_WarnsAboutOtherLabel(t *testing.T) {
	var log testlog.Log
	c := config("n1")
	c.Logger = slog.New(slog.NewTextHandler(&log, nil))
	a := open(t, c)
	for network, kind := range map[string]string{"udp": "packet", "tcp": "stream"} {
		conn := must.Get(net.Dial(network, a.Addr()))(t)
		defer conn.Close()
		must.Get(io.WriteString(conn, "\xf4\x0esomething else\x0a\x00\x00\x00\x20\x01"))(t)
		until(t, "the log has the label of the "+kind, func() bool { return log.Count("level=WARN", kind, "something else") == 1 })
	}
}
