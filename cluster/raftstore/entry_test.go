package raftstore

import (
	"bytes"
	"encoding/hex"
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestEntry_EncodingIsStable(t *testing.T) {
	for _, c := range []struct {
		entry entry
		want  string
	}{
		{entry{Kind: KindOpening, Stamp: 1, Cluster: 2}, "01018cadb5ef00000000000000010000000000000002"},
		{entry{Kind: KindBatch, Stamp: 3, Commands: [][]byte{[]byte("ab"), []byte("c")}}, "0102c57657200000000000000003020261620163"},
		{entry{Kind: KindBatch, Stamp: -5, Commands: [][]byte{{}}}, ""},
		{entry{Kind: KindBatch, Commands: [][]byte{}}, ""},
		{entry{Kind: KindBatch, Commands: [][]byte{bytes.Repeat([]byte("x"), 70000)}}, ""},
	} {
		encoded := EncodeBatch(c.entry.Stamp, c.entry.Commands)
		if c.entry.Kind == KindOpening {
			encoded = EncodeOpening(c.entry.Stamp, c.entry.Cluster)
		}
		if got := hex.EncodeToString(encoded); c.want != "" && got != c.want {
			t.Errorf("%s, want %s", got, c.want)
		}
		if back, err := DecodeEntry(encoded); err != nil || cmp.Diff(c.entry, back, cmp.AllowUnexported(entry{})) != "" {
			t.Errorf("%+v came back as %+v, %v", c.entry, back, err)
		}
	}
}

func TestEntry_DetectsEveryFlippedBit(t *testing.T) {
	whole := EncodeBatch(7, [][]byte{[]byte("first"), []byte("second")})
	for i := range len(whole) * 8 {
		spoilt := bytes.Clone(whole)
		spoilt[i/8] ^= 1 << (i % 8)
		if _, err := DecodeEntry(spoilt); err == nil {
			t.Errorf("bit %d went unnoticed", i)
		}
	}
	for n := range whole {
		if _, err := DecodeEntry(whole[:n]); err == nil {
			t.Errorf("cut to %d bytes it went unnoticed", n)
		}
	}
}

func TestEntry_RejectsNewerVersion(t *testing.T) {
	b := EncodeBatch(7, nil)
	b[0] = 2
	if _, err := DecodeEntry(setChecksum(b)); !errors.Is(err, ErrEntryVersion) {
		t.Error(err)
	}
	b[0], b[1] = 1, 9
	if _, err := DecodeEntry(setChecksum(b)); !errors.Is(err, ErrEntryVersion) {
		t.Error(err)
	}
}

func FuzzDecodeEntry(f *testing.F) {
	f.Add(EncodeOpening(1, 2))
	f.Add(EncodeBatch(3, [][]byte{[]byte("ab"), []byte("c")}))
	f.Fuzz(func(t *testing.T, b []byte) {
		if len(b) >= entryHeaderSize {
			// Correct the checksum of the random input. Otherwise the decoder would reject
			// almost all inputs because of their checksum.
			b = setChecksum(bytes.Clone(b))
		}
		e, err := DecodeEntry(b)
		if err != nil {
			return
		}
		again := EncodeOpening(e.Stamp, e.Cluster)
		if e.Kind == KindBatch {
			again = EncodeBatch(e.Stamp, e.Commands)
		}
		back, err := DecodeEntry(again)
		if err != nil || cmp.Diff(e, back, cmp.AllowUnexported(entry{})) != "" {
			t.Errorf("%v: %v", err, cmp.Diff(e, back, cmp.AllowUnexported(entry{})))
		}
	})
}
