package boltfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/needed"
)

// writeFile returns a file that has a tree of several levels, an inline bucket, overflow
// pages and free pages.
func writeFile(t *testing.T) string { return writeFileWith(t, true) }

// writeFileWith stores the list of free pages unless noList is set.
func writeFileWith(t *testing.T, noList bool) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "some.db")
	db := must.Get(bbolt.Open(path, 0o600, &bbolt.Options{NoFreelistSync: noList, FreelistType: bbolt.FreelistMapType}))(t)
	put := func(from, to, size int) {
		must.Do(t, db.Update(func(tx *bbolt.Tx) error {
			big, err := tx.CreateBucketIfNotExists([]byte("big"))
			if err != nil {
				return err
			}
			small, err := tx.CreateBucketIfNotExists([]byte("small"))
			if err != nil {
				return err
			}
			for i := from; i < to; i++ {
				value := bytes.Repeat([]byte{byte(i)}, size+i%700)
				if i%500 == 0 {
					value = bytes.Repeat([]byte{1}, 20_000)
				}
				if err := big.Put(binary.BigEndian.AppendUint64(nil, uint64(i)), value); err != nil {
					return err
				}
			}
			return small.Put([]byte("last"), []byte{byte(to)})
		}))
	}
	for i := range 20 {
		put(i*150, (i+1)*150, 10)
	}
	put(0, 1500, 300)
	must.Do(t, db.Update(func(tx *bbolt.Tx) error {
		for i := range 700 {
			if err := tx.Bucket([]byte("big")).Delete(binary.BigEndian.AppendUint64(nil, uint64(i))); err != nil {
				return err
			}
		}
		return nil
	}))
	must.Do(t, db.Close())
	return path
}

func TestCheck_VisitsEveryPair(t *testing.T) {
	path := writeFile(t)
	var small, big, sum atomic.Int64
	figures, err := Check(path, func(bucket string, key, _ []byte) error {
		if bucket == "small" {
			small.Add(1)
			return nil
		}
		big.Add(1)
		sum.Add(int64(binary.BigEndian.Uint64(key)))
		return nil
	})
	if err != nil || small.Load() != 1 || big.Load() != 2300 || sum.Load() != 2300*(700+2999)/2 {
		t.Errorf("%d pairs, %d small, %v", big.Load(), small.Load(), err)
	}
	if figures.WholeMetas != 2 || figures.Used >= figures.Pages {
		t.Errorf("%+v", figures)
	}
	rejected := errors.New("refused")
	if _, err := Check(path, func(string, []byte, []byte) error { return rejected }); !errors.Is(err, rejected) {
		t.Error(err)
	}
}

// The test changes one bit of the file and then calls Check. It accepts these results: Check
// returns an error; Check reports that one meta page is damaged, or a bucket with another
// name, which its callers do not know; or all pairs are
// read, and at most one key or value is wrong. Check cannot detect a wrong key or value,
// because bbolt has no checksums for them.
func TestCheck_DetectsFlippedStructureBits(t *testing.T) {
	path := writeFile(t)
	whole := must.Get(os.ReadFile(path))(t)
	read := func() (pairs map[string]string, figures Figures, err error) {
		var mu sync.Mutex
		pairs = make(map[string]string)
		figures, err = Check(path, func(bucket string, key, value []byte) error {
			mu.Lock()
			defer mu.Unlock()
			pairs[bucket+string(key)] = string(value)
			return nil
		})
		return pairs, figures, err
	}
	want, intact, err := read()
	if err != nil {
		t.Fatal(err)
	}
	seed := needed.Seed()
	random := rand.New(rand.NewPCG(seed, 0))
	pageSize := os.Getpagesize()
	file := must.Get(os.OpenFile(path, os.O_RDWR, 0))(t)
	defer file.Close()
	used := usedPages(t, path)
	found, harmless := 0, 0
	for n := range 300 {
		at := random.IntN(len(whole))
		if n%2 == 0 { // half of the changes hit page headers and elements, which are only a small part of the file
			at = used[random.IntN(len(used))]*pageSize + random.IntN(200)
		}
		flipped := whole[at] ^ 1<<random.IntN(8)
		must.Get(file.WriteAt([]byte{flipped}, int64(at)))(t)
		got, figures, err := read()
		switch {
		case errors.Is(err, ErrDamaged), figures.WholeMetas == 1, !slices.Equal(figures.Buckets, intact.Buckets):
			found++
		case err != nil:
			t.Fatal(err)
		case !sameButForOnePair(got, want):
			t.Errorf("seed %d: byte %d of page %d: unseen", seed, at%pageSize, at/pageSize)
		default:
			harmless++
		}
		must.Get(file.WriteAt(whole[at:at+1], int64(at)))(t)
	}
	if found < 25 || harmless < 25 {
		t.Errorf("%d found and %d harmless: the test tests nothing", found, harmless)
	}
}

// A page stores the number of its pairs. If this is a power of two, one changed bit can
// turn it into 0. Check must notice this, because all pairs of the page would be missing.
func TestCheck_DetectsZeroedPairCount(t *testing.T) {
	for _, pairs := range []int{1, 2, 4, 32} {
		path := filepath.Join(t.TempDir(), "some.db")
		db := must.Get(bbolt.Open(path, 0o600, &bbolt.Options{NoFreelistSync: true}))(t)
		err := db.Update(func(tx *bbolt.Tx) error {
			bucket, err := tx.CreateBucket([]byte("some"))
			for i := 0; i < pairs && err == nil; i++ {
				err = bucket.Put([]byte{byte(i)}, make([]byte, 2000/pairs)) // so much that the bucket gets a page
			}
			return err
		})
		must.Do(t, errors.Join(err, db.Close()))
		whole := must.Get(os.ReadFile(path))(t)
		for _, page := range usedPages(t, path) { // the page with the bucket's name, and the page with its pairs
			damaged := bytes.Clone(whole)
			order.PutUint16(damaged[page*os.Getpagesize()+10:], 0)
			must.Do(t, os.WriteFile(path, damaged, 0o600))
			if _, err := Check(path, nil); !errors.Is(err, ErrDamaged) {
				t.Errorf("%d pairs, page %d says that it has none: %v", pairs, page, err)
			}
		}
	}
}

// bbolt overwrites the pages that its list calls free, so no changed number may name a page
// that is in use.
func TestCheck_DetectsUsedPageInFreeList(t *testing.T) {
	path := writeFileWith(t, false)
	whole := must.Get(os.ReadFile(path))(t)
	newest, _ := readMetas(bytes.NewReader(whole))
	if _, err := Check(path, nil); err != nil || newest.freelist == noFreelist {
		t.Fatalf("%v, a list at page %d", err, newest.freelist)
	}
	list := int(newest.freelist)*os.Getpagesize() + pageHeaderBytes
	used := make(map[uint64]bool)
	for _, page := range usedPages(t, path) {
		used[uint64(page)] = true
	}
	found := 0
	for bit := range min(200, 8*8*int(order.Uint16(whole[list-pageHeaderBytes+10:]))) {
		damaged := bytes.Clone(whole)
		damaged[list+bit/8] ^= 1 << (bit % 8)
		named := order.Uint64(damaged[list+bit/64*8:])
		must.Do(t, os.WriteFile(path, damaged, 0o600))
		_, err := Check(path, nil)
		if used[named] && !errors.Is(err, ErrDamaged) {
			t.Errorf("page %d is in use and counts as free: %v", named, err)
		}
		if err != nil {
			found++
		}
	}
	if found == 0 {
		t.Error("no damage was found: the test tests nothing")
	}
}

func TestCheck_AcceptsEmptyBucket(t *testing.T) {
	path := writeFile(t)
	db := must.Get(bbolt.Open(path, 0o600, &bbolt.Options{NoFreelistSync: true}))(t)
	for _, name := range []string{"big", "small"} {
		must.Do(t, db.Update(func(tx *bbolt.Tx) error {
			c := tx.Bucket([]byte(name)).Cursor()
			for key, _ := c.First(); key != nil; key, _ = c.First() {
				if err := c.Delete(); err != nil {
					return err
				}
			}
			return nil
		}))
	}
	must.Do(t, db.Close())
	must.Get(Check(path, func(_ string, key, _ []byte) error { return fmt.Errorf("a pair %x", key) }))(t)
}

// usedPages returns the numbers of all pages that are in use.
func usedPages(t *testing.T, path string) (pages []int) {
	t.Helper()
	data := must.Get(os.ReadFile(path))(t)
	newest, _ := readMetas(bytes.NewReader(data))
	w := newWalker(bytes.NewReader(data), newest, func(string, []byte, []byte) error { return nil })
	must.Do(t, w.walk())
	for i := range int(newest.pages) {
		if w.seen[i/64].Load()&(1<<(i%64)) != 0 {
			pages = append(pages, i)
		}
	}
	return pages
}

// sameButForOnePair reports whether the two maps are equal, or differ only in one key or
// value.
func sameButForOnePair(got, want map[string]string) bool {
	differ := 0
	for key, value := range want {
		if other, ok := got[key]; !ok || len(other) != len(value) || other != value {
			differ++
		}
	}
	return differ <= 1 && len(got) == len(want)
}

func TestCheck_DetectsTruncatedFile(t *testing.T) {
	path := writeFile(t)
	whole := must.Get(os.ReadFile(path))(t)
	for _, n := range []int{0, 1, 4096, 8192, 16384, len(whole) / 2} {
		must.Do(t, os.WriteFile(path, whole[:n], 0o600))
		if _, err := Check(path, nil); !errors.Is(err, ErrDamaged) {
			t.Errorf("cut at %d of %d: %v", n, len(whole), err)
		}
	}
}

func TestCompact_KeepsContentAndShrinksFile(t *testing.T) {
	path := writeFile(t)
	before, _, err := digestOf(path)
	if err != nil {
		t.Fatal(err)
	}
	must.Do(t, os.WriteFile(path+Suffix, []byte("left by a crash"), 0o600))
	r := must.Get(Compact(path, func(string) (int64, error) { return 1 << 40, nil }))(t)
	after, figures, err := digestOf(path)
	if err != nil || after != before {
		t.Errorf("%v, %v, %v", after, before, err)
	}
	if r.After >= r.Before*3/4 || r.After != figures.FileBytes || r.Took <= 0 {
		t.Errorf("%+v", r)
	}
	if _, err := os.Stat(path + Suffix); !errors.Is(err, os.ErrNotExist) {
		t.Error(err)
	}
}

func TestCompact_FailureLeavesFileUnchanged(t *testing.T) {
	plenty := func(string) (int64, error) { return 1 << 40, nil }
	for name, c := range map[string]struct {
		harm func(t *testing.T, path string)
		free func(string) (int64, error)
		want error
	}{
		"no room": {func(*testing.T, string) {}, func(string) (int64, error) { return headroom, nil }, ErrNoRoom},
		"in use": {func(t *testing.T, path string) {
			db := must.Get(bbolt.Open(path, 0o600, nil))(t)
			t.Cleanup(func() { _ = db.Close() })
		}, plenty, ErrInUse},
		"damaged": {func(t *testing.T, path string) {
			used := usedPages(t, path)
			flip(t, path, int64(used[len(used)-1]*os.Getpagesize())+10)
		}, plenty, ErrDamaged},
		"one meta page": {func(t *testing.T, path string) { flip(t, path, pageHeaderBytes+48) }, plenty, ErrDamaged},
		"not there": {func(t *testing.T, path string) {
			must.Do(t, os.Rename(path, path+".away"))
		}, plenty, os.ErrNotExist},
	} {
		t.Run(name, func(t *testing.T) {
			path := writeFile(t)
			c.harm(t, path)
			before, _ := os.ReadFile(path)
			if _, err := Compact(path, c.free); !errors.Is(err, c.want) {
				t.Errorf("%v, want %v", err, c.want)
			}
			if after, _ := os.ReadFile(path); !bytes.Equal(before, after) {
				t.Error("the file has changed")
			}
			if _, err := os.Stat(path + Suffix); !errors.Is(err, os.ErrNotExist) {
				t.Error(err)
			}
		})
	}
}

// flip changes one bit of a file.
func flip(t *testing.T, path string, at int64) {
	t.Helper()
	file := must.Get(os.OpenFile(path, os.O_RDWR, 0))(t)
	defer file.Close()
	b := make([]byte, 1)
	must.Get(file.ReadAt(b, at))(t)
	b[0] ^= 1
	must.Get(file.WriteAt(b, at))(t)
}

// With long names, the names of the buckets take several levels of pages.
func TestCheck_HandlesManyBuckets(t *testing.T) {
	path := filepath.Join(t.TempDir(), "buckets.db")
	db := must.Get(bbolt.Open(path, 0o600, nil))(t)
	const buckets = 200
	must.Do(t, errors.Join(db.Update(func(tx *bbolt.Tx) error {
		for i := range buckets {
			b, err := tx.CreateBucket(append(bytes.Repeat([]byte("name"), 250), byte(i)))
			if err != nil {
				return err
			}
			if err := b.Put([]byte("key"), nil); err != nil {
				return err
			}
		}
		return nil
	}), db.Close()))
	var pairs atomic.Int64
	figures, err := Check(path, func(string, []byte, []byte) error { pairs.Add(1); return nil })
	if err != nil || pairs.Load() != buckets || len(figures.Buckets) != buckets {
		t.Errorf("%d pairs in %d buckets, %v; want %d", pairs.Load(), len(figures.Buckets), err, buckets)
	}
}

// A disk that is reached over a network needs about a millisecond for each read, so a start
// must not read single pages. With a small memory, pages that are read again come from the disk.
func TestCheck_ReadsOnceInLargeChunks(t *testing.T) {
	data := must.Get(os.ReadFile(writeFile(t)))(t)
	file := &countingReader{ReaderAt: bytes.NewReader(data)}
	newest, _ := readMetas(file)
	file.reads.Store(0)
	file.bytes.Store(0)
	w := newWalker(file, newest, func(string, []byte, []byte) error { return nil })
	must.Do(t, w.walk())
	if reads, used := file.reads.Load(), w.used.Load(); reads > used/10 || file.bytes.Load() > int64(len(data)) {
		t.Errorf("%d reads of %d bytes for %d pages in %d bytes", reads, file.bytes.Load(), used, len(data))
	}
}

type countingReader struct {
	io.ReaderAt
	reads, bytes atomic.Int64
}

func (r *countingReader) ReadAt(b []byte, at int64) (int, error) {
	r.reads.Add(1)
	r.bytes.Add(int64(len(b)))
	return r.ReaderAt.ReadAt(b, at)
}

// A file keeps the page size of the machine that created it.
func TestCheck_AcceptsOtherPageSizes(t *testing.T) {
	for _, size := range []int{1 << 10, 4 << 10, 16 << 10, 64 << 10} {
		path := filepath.Join(t.TempDir(), "some.db")
		db := must.Get(bbolt.Open(path, 0o600, &bbolt.Options{PageSize: size}))(t)
		must.Do(t, db.Update(func(tx *bbolt.Tx) error {
			return must.Get(tx.CreateBucket([]byte("b")))(t).Put([]byte("k"), make([]byte, 100_000))
		}))
		must.Do(t, db.Close())
		for damaged := range 3 {
			figures, err := Check(path, nil)
			if figures.WholeMetas != 2-damaged || (err != nil) != (damaged == 2) {
				t.Errorf("pages of %d bytes, %d damaged meta pages: %d are whole, %v", size, damaged, figures.WholeMetas, err)
			}
			flip(t, path, int64(damaged*size+pageHeaderBytes+8))
		}
	}
}
