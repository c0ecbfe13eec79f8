package boltfile

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"io"
	"math"
)

// The layout of a bbolt file, in the byte order of the machine. It has not changed
// since the first release of bolt. The numbers are lengths in bytes.
//
//	page    id 8, flags 2, count 2, overflow 4; then the elements, 16 bytes each;
//	        then the keys and values of the elements without gaps
//	meta    in pages 0 and 1, after the page header: magic 4, version 4, page
//	        size 4, flags 4, root 8, sequence 8, freelist 8, pages 8, txid 8,
//	        FNV-1a of the fields before it 8
//	leaf    an element is flags 4, position 4, key size 4, value size 4
//	branch  an element is position 4, key size 4, page 8
//	bucket  the value of an element with flag 1: root 8, sequence 8; if root
//	        is 0, a leaf page follows
const (
	pageHeaderBytes   = 16
	elementBytes      = 16
	metaBytes         = 64
	bucketHeaderBytes = 16

	magic      = 0xED0CDAED
	boltFormat = 2
	branchPage = 0x01
	leafPage   = 0x02
	// freeListPage is a page with the numbers of all free pages in ascending order, 8 bytes each.
	freeListPage = 0x10
	bucketFlag   = 0x01
	firstPage    = 2 // 0 and 1 are meta pages

	noFreelist = math.MaxUint64 // value of the field "freelist" if the file does not store a list of free pages
)

var order = binary.NativeEndian

// meta is the content of a meta page.
type meta struct {
	pageBytes int64
	root      uint64
	freelist  uint64
	pages     int64
	txid      uint64
	stored    []byte // the bytes from which the fields were read
}

// encode returns the stored form of a meta page. The field "root" must not have changed.
func (m meta) encode() []byte {
	b := bytes.Clone(m.stored)
	order.PutUint64(b[32:], m.freelist)
	order.PutUint64(b[40:], uint64(m.pages))
	order.PutUint64(b[48:], m.txid)
	order.PutUint64(b[56:], metaSum(b))
	return b
}

// metaSum returns the checksum of a stored meta page.
func metaSum(b []byte) uint64 {
	sum := fnv.New64a()
	_, _ = sum.Write(b[:56])
	return sum.Sum64()
}

// readMetas returns the newest undamaged meta page, and the number of undamaged
// ones.
func readMetas(file io.ReaderAt) (newest meta, whole int) {
	// The offset of the second meta page is the page size. The page size is stored only in
	// the meta pages, and the first one may be damaged. The file may also come from a machine
	// with another page size. So try each size, as bbolt does.
	for size := int64(1 << 10); size <= 16<<20 && whole == 0; size *= 2 {
		for _, offset := range []int64{0, size} {
			m, ok := readMeta(file, offset)
			if !ok || m.pageBytes != size {
				continue
			}
			whole++
			if whole == 1 || m.txid > newest.txid {
				newest = m
			}
		}
	}
	return newest, whole
}

func readMeta(file io.ReaderAt, offset int64) (meta, bool) {
	b := make([]byte, metaBytes)
	if _, err := file.ReadAt(b, offset+pageHeaderBytes); err != nil {
		return meta{}, false
	}
	m := meta{
		stored:    b,
		pageBytes: int64(order.Uint32(b[8:])), root: order.Uint64(b[16:]), freelist: order.Uint64(b[32:]),
		pages: int64(order.Uint64(b[40:])), txid: order.Uint64(b[48:]),
	}
	ok := order.Uint32(b) == magic && order.Uint32(b[4:]) == boltFormat && order.Uint64(b[56:]) == metaSum(b) &&
		m.pages > firstPage
	return m, ok
}

// page is the content of one page of the file, together with its overflow pages.
type page struct {
	raw      []byte
	id       uint64
	flags    uint16
	count    int
	overflow uint32
}

func parsePage(raw []byte) (page, error) {
	if len(raw) < pageHeaderBytes {
		return page{}, fmt.Errorf("a page of %d bytes: %w", len(raw), ErrDamaged)
	}
	return page{
		raw: raw, id: order.Uint64(raw), flags: order.Uint16(raw[8:]), count: int(order.Uint16(raw[10:])), overflow: order.Uint32(raw[12:]),
	}, nil
}

// element is a pair on a leaf page, or a child of a branch page.
type element struct {
	key, value []byte
	bucket     bool
	page       uint64
}

// leaf calls the given function for every key-value pair on a leaf page.
func (p page) leaf(in bounds, each func(element) error) error {
	if p.count == 0 && !p.isEmpty() {
		return fmt.Errorf("page %d: it has elements and says that it has none: %w", p.id, ErrDamaged)
	}
	at := pageHeaderBytes + p.count*elementBytes
	var before []byte
	for i := range p.count {
		e, next, err := p.element(i, at)
		if err == nil {
			err = p.inOrder(before, e.key, in)
		}
		if err == nil {
			err = each(e)
		}
		if err != nil {
			return err
		}
		at, before = next, e.key
	}
	return nil
}

// isEmpty is called for a page whose stored number of elements is 0. It reports whether
// that number is right. bbolt fills new pages with zeros, so the position of the first element
// contains only zeros if the page is empty. Otherwise, a changed bit has turned a number
// such as 1, 2 or 4 into 0.
func (p page) isEmpty() bool {
	first := p.raw[pageHeaderBytes:min(len(p.raw), pageHeaderBytes+elementBytes)]
	return len(bytes.Trim(first, "\x00")) == 0
}

// branch returns the numbers of the pages below a branch page.
func (p page) branch(in bounds) ([]uint64, error) {
	if p.count == 0 {
		return nil, fmt.Errorf("page %d: a branch without a leaf: %w", p.id, ErrDamaged)
	}
	children := make([]uint64, p.count)
	at := pageHeaderBytes + p.count*elementBytes
	var before []byte
	for i := range children {
		e, next, err := p.element(i, at)
		if err == nil {
			err = p.inOrder(before, e.key, in)
		}
		if err != nil {
			return nil, err
		}
		children[i], at, before = e.page, next, e.key
	}
	return children, nil
}

// childKey returns the i-th key of a branch page. The method "branch" must have verified the
// page.
func (p page) childKey(i int) []byte {
	head := pageHeaderBytes + i*elementBytes
	at := head + int(order.Uint32(p.raw[head:]))
	return p.raw[at:][:order.Uint32(p.raw[head+4:])]
}

// element returns the i-th element of a page, and the offset at which the key of the next
// element must start. The second argument is the offset at which the key of this element
// must start. bbolt leaves no gaps between elements, so a wrong count, position or size is
// always noticed.
func (p page) element(i, at int) (e element, next int, err error) {
	damage := func() (element, int, error) {
		return element{}, 0, fmt.Errorf("page %d, element %d of %d: %w", p.id, i, p.count, ErrDamaged)
	}
	head := pageHeaderBytes + i*elementBytes
	if at > len(p.raw) {
		return damage()
	}
	b := p.raw[head : head+elementBytes]
	var position, keySize, valueSize uint32
	if p.flags == leafPage {
		flags := order.Uint32(b)
		if flags > bucketFlag {
			return damage()
		}
		e.bucket = flags == bucketFlag
		position, keySize, valueSize = order.Uint32(b[4:]), order.Uint32(b[8:]), order.Uint32(b[12:])
	} else {
		position, keySize, e.page = order.Uint32(b), order.Uint32(b[4:]), order.Uint64(b[8:])
	}
	left := int64(len(p.raw) - at)
	if int64(head)+int64(position) != int64(at) || keySize == 0 || int64(keySize)+int64(valueSize) > left {
		return damage()
	}
	value := at + int(keySize)
	next = value + int(valueSize)
	e.key, e.value = p.raw[at:value:value], p.raw[value:next:next]
	return e, next, nil
}

// inOrder returns an error if a key is not greater than the key before it, or if it does
// not belong on this page according to the branch page above.
func (p page) inOrder(before, key []byte, in bounds) error {
	if before != nil && bytes.Compare(before, key) >= 0 || in.from != nil && bytes.Compare(key, in.from) < 0 ||
		in.to != nil && bytes.Compare(key, in.to) >= 0 {
		return fmt.Errorf("page %d: keys are not in order: %w", p.id, ErrDamaged)
	}
	return nil
}
