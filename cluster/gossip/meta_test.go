package gossip

import (
	"encoding/hex"
	"net"
	"strings"
	"testing"

	"github.com/hashicorp/memberlist"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestMeta_EncodingIsStable(t *testing.T) {
	raw := must.Get(encodeMeta("n1", "h:1"))(t)
	if got, want := hex.EncodeToString(raw), "01"+"00000000000000000000"+"02"+"6e31"+"03"+"683a31"; got != want {
		t.Errorf("metadata are %s, were %s", got, want)
	}
	// Earlier releases write two numbers before the id, and later ones may announce more fields.
	copy(raw[1:], "any number")
	if id, addr, err := decodeMeta(append(raw, "more"...)); err != nil || id != "n1" || addr != "h:1" {
		t.Errorf("read back %q at %q, %v", id, addr, err)
	}
}

func TestMeta_RejectsInvalidLengths(t *testing.T) {
	for name, length := range map[string]struct{ id, addr int }{
		"no id": {0, 0}, "long id": {256, 0}, "long address": {1, 256}, "both long": {255, 255},
	} {
		if _, err := encodeMeta(strings.Repeat("x", length.id), strings.Repeat("x", length.addr)); err == nil {
			t.Errorf("%s was taken", name)
		}
	}
	raw, err := encodeMeta(strings.Repeat("x", 64), strings.Repeat("x", 255))
	if err != nil || len(raw) > memberlist.MetaMaxSize {
		t.Errorf("%d bytes, %v", len(raw), err)
	}
}

func TestCompleteAddr_DefaultsToGossipHost(t *testing.T) {
	for addr, want := range map[string]string{
		":7421": "192.0.2.3:7421", "0.0.0.0:7421": "192.0.2.3:7421", "[::]:7421": "192.0.2.3:7421",
		"192.0.2.9:1": "192.0.2.9:1", "node.example:1": "node.example:1", "": "",
	} {
		if got, err := completeAddr(addr, net.IPv4(192, 0, 2, 3)); err != nil || got != want {
			t.Errorf("%q became %q, %v", addr, got, err)
		}
	}
	if _, err := completeAddr("nonsense", net.IPv4(192, 0, 2, 3)); err == nil {
		t.Error("nonsense was taken")
	}
}

func FuzzDecodeMeta(f *testing.F) {
	raw := must.Get(encodeMeta("n1", "127.0.0.1:7421"))(f)
	f.Add(raw)
	f.Add([]byte{})
	f.Add(raw[:12])
	f.Fuzz(func(t *testing.T, raw []byte) {
		id, addr, err := decodeMeta(raw)
		if err != nil {
			return
		}
		again, err := encodeMeta(id, addr)
		if err != nil {
			if len(raw) <= memberlist.MetaMaxSize {
				t.Fatalf("%q at %q was read and cannot be written: %v", id, addr, err)
			}
			return
		}
		if backID, back, err := decodeMeta(again); err != nil || backID != id || back != addr {
			t.Fatalf("%q at %q became %q at %q, %v", id, addr, backID, back, err)
		}
		// Metadata that another node announces must never cause a panic.
		_, _ = memberOf(&memberlist.Node{Name: id, Addr: net.IPv4(127, 0, 0, 1), Port: 1, Meta: raw})
	})
}
