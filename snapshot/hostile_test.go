package snapshot

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"
	"runtime"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// forged returns an archive with the given body and a valid checksum.
func forged(t testing.TB, body []byte) []byte {
	t.Helper()
	out := must.Get(header.encode())(t)
	out = append(out, body...)
	sum := sha256.Sum256(out)
	return append(out, sum[:]...)
}

// packed compresses data into one zstd frame with the given window size.
func packed(t testing.TB, plain []byte, window int) []byte {
	t.Helper()
	z := must.Get(zstd.NewWriter(nil, zstd.WithWindowSize(window), zstd.WithSingleSegment(false)))(t)
	defer z.Close()
	return z.EncodeAll(plain, nil)
}

func uvarints(numbers ...uint64) (out []byte) {
	for _, n := range numbers {
		out = binary.AppendUvarint(out, n)
	}
	return out
}

// drain reads an archive and discards its pairs.
func drain(in io.Reader) error {
	r, err := NewReader(in)
	if err != nil {
		return err
	}
	defer r.Close()
	for {
		if _, _, err := r.Next(); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
	}
}

func TestReader_RejectsHostileBodyCheaply(t *testing.T) {
	const huge = 1 << 62
	zeros := make([]byte, 40<<20)
	bomb := append(uvarints(1, MaxValueBytes, 'k'), zeros...)
	for name, body := range map[string][]byte{
		"nothing":                  nil,
		"no frame":                 []byte("plain text, and a good deal of it"),
		"an empty frame":           packed(t, nil, windowBytes),
		"a huge key":               packed(t, uvarints(huge, 1), windowBytes),
		"a huge value":             packed(t, uvarints(1, huge), windowBytes),
		"a value over its limit":   packed(t, uvarints(1, MaxValueBytes+1), windowBytes),
		"a length without end":     packed(t, bytes.Repeat([]byte{0xff}, 100), windowBytes),
		"a wrong count":            packed(t, uvarints(1, 1, 'k', 'v', 0, 2), windowBytes),
		"a count of none":          packed(t, uvarints(1, 1, 'k', 'v', 0), windowBytes),
		"a pair cut short":         packed(t, uvarints(9, 1, 'k'), windowBytes),
		"something behind the end": packed(t, uvarints(0, 0, 1), windowBytes),
		"zeros behind the end":     packed(t, append(uvarints(0, 0), zeros...), windowBytes),
		"a frame behind the end":   append(packed(t, uvarints(0, 0), windowBytes), packed(t, []byte("x"), windowBytes)...),
		"zeros for pairs":          packed(t, bomb, windowBytes),
		"a window of 64 MiB":       packed(t, bomb, 64<<20),
		"a frame cut short":        packed(t, uvarints(1, 1, 'k', 'v', 0, 1), windowBytes)[:8],
	} {
		archive := forged(t, body)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		err := drain(bytes.NewReader(archive))
		runtime.ReadMemStats(&after)
		if !errors.Is(err, ErrDamaged) {
			t.Errorf("%s: %v", name, err)
		}
		if grown := after.TotalAlloc - before.TotalAlloc; grown > 16<<20 {
			t.Errorf("%s took %d MiB", name, grown>>20)
		}
	}
	good := forged(t, packed(t, uvarints(1, 1, 'k', 'v', 0, 1), windowBytes))
	if err := drain(bytes.NewReader(good)); err != nil {
		t.Errorf("a forged archive that is right: %v", err)
	}
}

func TestReader_ClassifiesEveryDamagedByte(t *testing.T) {
	archive := write(t, some(200))
	for n := range archive {
		broken := bytes.Clone(archive)
		broken[n] ^= 1 << (n % 8)
		err := drain(bytes.NewReader(broken))
		if !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrForeign) && !errors.Is(err, ErrNewer) {
			t.Fatalf("byte %d of %d: %v", n, len(archive), err)
		}
	}
}

func TestArchive_StreamsInBoundedMemory(t *testing.T) {
	in, out := io.Pipe()
	written := make(chan error, 1)
	go func() {
		w, err := NewWriter(out, header)
		if err == nil {
			value := make([]byte, 1<<20)
			for i := range uint32(64) {
				err = errors.Join(err, w.Put(binary.BigEndian.AppendUint32(nil, i), value))
			}
			err = errors.Join(err, w.Close(), out.Close())
		}
		written <- err
	}()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	must.Do(t, errors.Join(drain(in), <-written))
	runtime.ReadMemStats(&after)
	if grown := int64(after.TotalAlloc - before.TotalAlloc); grown > 24<<20 {
		t.Errorf("64 MiB of pairs took %d MiB", grown>>20)
	}
}
