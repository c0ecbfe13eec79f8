package snapshot

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	"strings"

	"github.com/klauspost/compress/zstd"

	"github.com/holdfastdb/holdfast/storage/crashpoint"
)

// Reader reads one archive.
type Reader struct {
	header Header
	body   *checksumReader
	zstd   *zstd.Decoder
	plain  *bufio.Reader
	pairs  uint64
	err    error // error of the last call of Next: io.EOF or a failure
	key    []byte
	value  []byte
}

// IsEncrypted reports whether data begins like a file that age has encrypted, in binary or in ASCII.
func IsEncrypted(data []byte) bool {
	return bytes.HasPrefix(data, []byte("age-encr")) || bytes.HasPrefix(data, []byte("-----BEG"))
}

// NewReader reads the header of an archive. If the archive cannot be used, the error wraps
// ErrForeign, ErrNewer or ErrDamaged.
func NewReader(r io.Reader) (*Reader, error) {
	sum := sha256.New()
	in := bufio.NewReaderSize(r, 64<<10)
	head := make([]byte, preambleBytes)
	if err := fill(in, head, "preamble"); err != nil {
		return nil, err
	}
	if IsEncrypted(head) {
		return nil, fmt.Errorf("backup: %w: it's encrypted, so decrypt it with age -d, or use holdfast snapshot restore --identity", ErrForeign)
	}
	size, err := headerSize(head)
	if err != nil {
		return nil, fmt.Errorf("backup: %w", err)
	}
	head = append(head, make([]byte, size)...)
	if err := fill(in, head[preambleBytes:], "header"); err != nil {
		return nil, err
	}
	// A conversion to UTF-8 or CRLF shifts the header, whose kind would then seem to come from a later release.
	if next, _ := in.Peek(min(len(zstdMagic), in.Buffered())); !strings.HasPrefix(zstdMagic, string(next)) {
		return nil, fmt.Errorf("backup: %w", ErrDamaged)
	}
	sum.Write(head)
	body := &checksumReader{in: in, sum: sum}
	z, err := zstd.NewReader(body, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(windowBytes), zstd.WithDecoderLowmem(true))
	if err != nil {
		return nil, fmt.Errorf("backup: %w", err)
	}
	return &Reader{header: decodeHeader(head[preambleBytes:]), body: body, zstd: z, plain: bufio.NewReaderSize(z, 64<<10)}, nil
}

func fill(in io.Reader, dst []byte, where string) error {
	_, err := io.ReadFull(in, dst)
	if err == nil || (!errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF)) {
		return err
	}
	return damage(where, err)
}

// Header returns the archive's header. Do not rely on it before Next has returned io.EOF,
// because the checksum is verified only then.
func (r *Reader) Header() Header { return r.header }

// Checksum returns the SHA-256 at the end of the archive, or nil if Next has not
// yet returned io.EOF.
func (r *Reader) Checksum() []byte {
	if !errors.Is(r.err, io.EOF) {
		return nil
	}
	return r.body.held
}

// Close releases the decoder's memory. It does not close the io.Reader from which the
// archive is read.
func (r *Reader) Close() { r.zstd.Close() }

// Next returns the next pair, which is valid until the next call. It returns io.EOF
// after the last pair if the checksum matches. Every call after an error returns
// the same error.
func (r *Reader) Next() (key, value []byte, err error) {
	if r.err == nil {
		r.err = r.next()
	}
	if r.err != nil {
		return nil, nil, r.err
	}
	return r.key, r.value, nil
}

func (r *Reader) next() error {
	size, err := binary.ReadUvarint(r.plain)
	if err != nil {
		return r.readError("pair", err)
	}
	if size == 0 {
		return r.end()
	}
	valueSize, err := binary.ReadUvarint(r.plain)
	if err != nil {
		return r.readError("pair", err)
	}
	if size > MaxKeyBytes || valueSize > MaxValueBytes {
		return fmt.Errorf("backup: a pair of %d and %d bytes: %w", size, valueSize, ErrDamaged)
	}
	r.key, r.value = sized(r.key, size), sized(r.value, valueSize)
	if _, err := io.ReadFull(r.plain, r.key); err != nil {
		return r.readError("key", err)
	}
	if _, err := io.ReadFull(r.plain, r.value); err != nil {
		return r.readError("value", err)
	}
	r.pairs++
	return nil
}

// end checks the number of pairs, the end of the stream and the checksum.
func (r *Reader) end() error {
	pairs, err := binary.ReadUvarint(r.plain)
	if err != nil {
		return r.readError("count", err)
	}
	if pairs != r.pairs {
		return fmt.Errorf("backup: %d pairs, its end says %d: %w", r.pairs, pairs, ErrDamaged)
	}
	if _, err := r.plain.ReadByte(); err == nil {
		return fmt.Errorf("backup: there is more data after the pairs: %w", ErrDamaged)
	} else if !errors.Is(err, io.EOF) {
		return r.readError("end", err)
	}
	if !bytes.Equal(r.body.held, r.body.sum.Sum(nil)) {
		return fmt.Errorf("backup: the checksum does not match: %w", ErrDamaged)
	}
	crashpoint.Pass("snapshot/read")
	return io.EOF
}

func sized(b []byte, n uint64) []byte {
	if uint64(cap(b)) < n {
		return make([]byte, n)
	}
	return b[:n]
}

// readError is called after the decoder has failed. If the archive could not be read,
// readError returns the error of that read. Otherwise the archive's data is damaged, and it
// returns ErrDamaged. The decoder's error does not distinguish the two.
func (r *Reader) readError(where string, err error) error {
	if r.body.failed != nil {
		return fmt.Errorf("backup: %s: %w", where, r.body.failed)
	}
	return damage(where, err)
}

// damage returns an error that wraps ErrDamaged but never io.EOF, because io.EOF would mean
// that the archive is complete.
func damage(where string, err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("backup: %s: %w: it is cut short", where, ErrDamaged)
	}
	return fmt.Errorf("backup: %s: %w: %w", where, ErrDamaged, err)
}

// checksumReader reads an archive's body and computes its SHA-256. The last 32 bytes are
// the archive's own SHA-256. They are not passed on, but stored in the field "held".
type checksumReader struct {
	in     *bufio.Reader
	sum    hash.Hash
	held   []byte
	failed error // the error of reading the archive, or nil
}

func (w *checksumReader) Read(p []byte) (int, error) {
	ahead, err := w.in.Peek(min(len(p)+sha256.Size, w.in.Size()))
	if err != nil && !errors.Is(err, io.EOF) {
		w.failed = err
		return 0, err
	}
	n := len(ahead) - sha256.Size
	if n <= 0 {
		w.held = bytes.Clone(ahead)
		return 0, io.EOF
	}
	n = copy(p, ahead[:n])
	w.sum.Write(p[:n])
	_, _ = w.in.Discard(n) // cannot fail after Peek
	return n, nil
}
