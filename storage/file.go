package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"path/filepath"
	"runtime/debug"
	"time"

	"go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"github.com/holdfastdb/holdfast/storage/durable"
)

// The formats of the file. A file has the second one while it contains buffered changes, so
// that a release without a changeBuffer does not open it.
const (
	formatPlain       = 1
	formatWithChanges = 2
	// FormatVersion is the latest format that this release can read.
	FormatVersion = formatWithChanges
)

// ErrNewerFormat means that a later release has written the file.
var ErrNewerFormat = errors.New("the file has a newer format: start the release that wrote it, or a later one")

// ErrLocked means that another process has the file open.
var ErrLocked = errors.New("another process has the file open")

// ErrCorrupt means that a value does not match its CRC, or that the structure of
// the file is damaged.
var ErrCorrupt = errors.New("the file is damaged: a checksum does not match")

var (
	dataBucket = []byte("data")
	metaBucket = []byte("meta")
	formatKey  = []byte("format")
	pointKey   = []byte("point")
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

const crcLen = 4

// openFile opens or creates the bbolt file at path. It also returns the log position up to
// which the file is complete. The argument "transaction" is the number of the transaction that
// was checked, or 0 for a new file.
func openFile(path string, initialMmapSize, transaction int) (*bbolt.DB, Point, error) {
	db, p, err := openBolt(path, initialMmapSize, transaction)
	if err != nil {
		return nil, Point{}, fmt.Errorf("open %s: %w", path, err)
	}
	return db, p, nil
}

func openBolt(path string, initialMmapSize, transaction int) (db *bbolt.DB, p Point, err error) {
	defer recoverDamage(&err, debug.SetPanicOnFault(true)) // bbolt panics if the file is damaged
	db, err = bbolt.Open(path, 0o600, &bbolt.Options{
		Timeout:         time.Second,
		FreelistType:    bbolt.FreelistMapType,
		InitialMmapSize: initialMmapSize,
		// A stored list of free pages needs adjacent pages. In a fragmented file, each commit would append the list, and thereby
		// make the next one longer. Open rebuilds the list from its check of the file.
		NoFreelistSync: true,
	})
	switch {
	case errors.Is(err, berrors.ErrTimeout):
		return nil, Point{}, ErrLocked
	case errors.Is(err, berrors.ErrInvalid), errors.Is(err, berrors.ErrChecksum):
		return nil, Point{}, fmt.Errorf("%w (%w)", ErrCorrupt, err)
	case err != nil:
		return nil, Point{}, err
	}
	fresh := false
	err = db.View(func(tx *bbolt.Tx) error {
		if transaction != 0 && transaction != tx.ID() {
			return ErrLocked // another process has written the file after the check
		}
		// A file without buckets is new. Its size does not show this: the file is not empty
		// if a process was killed before it created the buckets.
		bucket, _ := tx.Cursor().First()
		fresh = bucket == nil
		return nil
	})
	if err == nil && fresh {
		err = errors.Join(db.Update(prepare), durable.SyncDir(filepath.Dir(path)))
	}
	if err == nil {
		err = db.View(func(tx *bbolt.Tx) (err error) {
			p, err = readFormat(tx)
			return err
		})
	}
	if err != nil {
		return nil, Point{}, errors.Join(err, db.Close())
	}
	return db, p, nil
}

// update is like db.Update, but lets the caller recover from a damaged page. After a panic, db.Update searches the file for free
// pages in another goroutine, where the same damage would crash the process.
func update(db *bbolt.DB, write func(*bbolt.Tx) error) error {
	tx, err := db.Begin(true)
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }() // does nothing after Commit
	if err := write(tx); err != nil {
		return err
	}
	return tx.Commit()
}

// prepare creates the buckets of a new file.
func prepare(tx *bbolt.Tx) error {
	if _, err := tx.CreateBucketIfNotExists(dataBucket); err != nil {
		return err
	}
	if _, err := tx.CreateBucketIfNotExists(metaBucket); err != nil {
		return err
	}
	return writeFormat(tx, formatPlain)
}

func writeFormat(tx *bbolt.Tx, version uint16) error {
	return tx.Bucket(metaBucket).Put(formatKey, binary.BigEndian.AppendUint16(nil, version))
}

// readFormat checks that the file is a table in a format that this release can read. It
// returns the log position up to which the file is complete.
func readFormat(tx *bbolt.Tx) (Point, error) {
	if err := checkFormat(tx.Bucket(metaBucket).Get(formatKey)); err != nil {
		return Point{}, err
	}
	return readPoint(tx)
}

func checkFormat(stored []byte) error {
	if len(stored) != 2 {
		return fmt.Errorf("format: %w", ErrCorrupt)
	}
	if version := binary.BigEndian.Uint16(stored); version > FormatVersion {
		return fmt.Errorf("format %d: %w", version, ErrNewerFormat)
	}
	return nil
}

// recoverDamage converts a panic of bbolt to an error that wraps ErrCorrupt. bbolt
// panics if the structure of the file is damaged. If a page of the mapped file cannot
// be read or lies outside the file, the process gets a memory fault, which
// recoverDamage also converts. Call it as follows:
//
//	defer recoverDamage(&err, debug.SetPanicOnFault(true))
func recoverDamage(err *error, faults bool) {
	debug.SetPanicOnFault(faults)
	if r := recover(); r != nil {
		*err = fmt.Errorf("%w (%v)", ErrCorrupt, r)
	}
}

// withChecksum returns the stored form of a value: the CRC-32C of key and value, followed by
// the value.
func withChecksum(key, value []byte) []byte {
	return appendWithChecksum(make([]byte, 0, crcLen+len(value)), key, value)
}

// valueArena is a buffer for the values that one transaction writes. bbolt doesn't copy values, so they must stay unchanged until
// the commit. The next transaction reuses the buffer.
type valueArena []byte

// reset frees the values of the previous transaction.
func (a *valueArena) reset() { *a = (*a)[:0] }

// withChecksum returns the stored form of a value.
func (a *valueArena) withChecksum(key, value []byte) []byte {
	const maxBytes = 8 << 20 // more than a usual flush writes
	if need := crcLen + len(value); cap(*a)-len(*a) < need {
		*a = make([]byte, 0, max(min(2*cap(*a), maxBytes), need)) // the earlier values must stay where they are
	}
	from := len(*a)
	*a = appendWithChecksum(*a, key, value)
	return (*a)[from:len(*a):len(*a)]
}

func appendWithChecksum(b, key, value []byte) []byte {
	return append(binary.BigEndian.AppendUint32(b, checksum(key, value)), value...)
}

// checkedValue verifies a stored value and returns the value without its CRC.
func checkedValue(key, stored []byte) ([]byte, error) {
	if len(stored) < crcLen || binary.BigEndian.Uint32(stored) != checksum(key, stored[crcLen:]) {
		return nil, fmt.Errorf("key %x: %w", key, ErrCorrupt)
	}
	return stored[crcLen:], nil
}

func checksum(key, value []byte) uint32 {
	return crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, value)
}

func writePoint(tx *bbolt.Tx, p Point) error {
	return tx.Bucket(metaBucket).Put(pointKey, encodePoint(p))
}

// encodePoint returns the stored form of a log position: index, term, configuration index
// and configuration, with a CRC.
func encodePoint(p Point) []byte {
	b := binary.BigEndian.AppendUint64(nil, p.Index)
	b = binary.BigEndian.AppendUint64(b, p.Term)
	b = binary.BigEndian.AppendUint64(b, p.ConfigurationIndex)
	return withChecksum(pointKey, append(b, p.Configuration...))
}

func readPoint(tx *bbolt.Tx) (Point, error) {
	stored := tx.Bucket(metaBucket).Get(pointKey)
	if stored == nil {
		return Point{}, nil
	}
	return decodePoint(stored)
}

func decodePoint(stored []byte) (Point, error) {
	b, err := checkedValue(pointKey, stored)
	if err != nil || len(b) < 24 {
		return Point{}, fmt.Errorf("durable point: %w", ErrCorrupt)
	}
	p := Point{
		Index:              binary.BigEndian.Uint64(b),
		Term:               binary.BigEndian.Uint64(b[8:]),
		ConfigurationIndex: binary.BigEndian.Uint64(b[16:]),
	}
	if len(b) > 24 {
		p.Configuration = append([]byte(nil), b[24:]...)
	}
	return p, nil
}
