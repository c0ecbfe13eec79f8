package budget

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

// fill takes all slots for a kind and a size.
func fill(b *Budget, kind Kind, bytes int) (shares []*Share) {
	for range 1000 {
		share := &Share{Budget: b, Kind: kind}
		if !share.Fits(bytes) {
			break
		}
		shares = append(shares, share)
	}
	return shares
}

func TestShare_WaitsOnlyForItsOwnKindAndSize(t *testing.T) {
	for _, c := range []struct {
		kind         Kind
		bytes, total int
	}{
		{Saves, 64 << 10, 8 << 20},
		{Saves, 256 << 10, 8 << 20},
		{Saves, 1 << 20, 8 << 20},
		{Others, 64 << 20, 64 << 20},
		{Results, 256 << 10, 16 << 20},
		{Results, 4 << 20, 16 << 20},
		{Results, 64 << 20, 64 << 20},
	} {
		b := New()
		if held := len(fill(b, c.kind, c.bytes)) * c.bytes; held != c.total {
			t.Errorf("%+v: the requests hold %d bytes", c, held)
		}
		for _, other := range []struct {
			kind  Kind
			bytes int
		}{{c.kind, c.bytes / 4}, {c.kind, FreeInput}, {Public, c.bytes}} {
			if share := (Share{Budget: b, Kind: other.kind}); !share.Fits(other.bytes) {
				t.Errorf("%+v: %+v has to wait", c, other)
			}
		}
	}
}

func TestShare_AwaitLeavesItsSlotToSmallerReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New()
		large, reader := fill(b, Results, 1<<20), fill(b, Results, 100<<10)[0]
		if err := reader.Hold(1 << 20); err != session.ErrMustWait {
			t.Fatalf("got %v", err)
		}
		time.AfterFunc(time.Second, large[0].Release)
		if err := reader.Await(t.Context()); err != nil || reader.Hold(1<<20) != nil || len(fill(b, Results, 100<<10)) != 1 {
			t.Errorf("got %v, or the smaller slot isn't free", err)
		}
	})
}
