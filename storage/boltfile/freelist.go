package boltfile

import (
	"fmt"
	"math"
	"os"
)

// freeList verifies the stored list of free pages, if there is one. bbolt would overwrite a
// page that is in the list and in use.
func (w *walker) freeList() error {
	at := w.meta.freelist
	if at == noFreelist {
		return nil
	}
	if at < firstPage || at >= uint64(w.meta.pages) {
		return fmt.Errorf("the list of free pages is at page %d of %d: %w", at, w.meta.pages, ErrDamaged)
	}
	head := make([]byte, w.meta.pageBytes)
	if err := w.readAt(head, at); err != nil {
		return err
	}
	p, err := w.page(at, head, freeListPage)
	if err != nil {
		return err
	}
	ids, count := p.raw[pageHeaderBytes:], uint64(p.count)
	if count == math.MaxUint16 { // too many for the page's header, so the first number is the count
		count, ids = order.Uint64(ids), ids[8:]
	}
	if count > uint64(len(ids)/8) {
		return fmt.Errorf("page %d: %d free pages are too many for a list of its size: %w", p.id, count, ErrDamaged)
	}
	last := uint64(firstPage - 1)
	for i := range count {
		id := order.Uint64(ids[8*i:])
		if id <= last || id >= uint64(w.meta.pages) || w.seen[id/64].Load()&(1<<(id%64)) != 0 {
			return fmt.Errorf("page %d: page %d cannot be free: %w", p.id, id, ErrDamaged)
		}
		last = id
	}
	return nil
}

// StoreFreeList stores the list of free pages in a file that lacks it. Without the list,
// bbolt.Open would read all pages again, one by one in the order of the keys. The argument is
// the result of the Check before it.
//
// Like a transaction of bbolt, StoreFreeList writes only free pages, and then the older meta
// page. So after a crash the file is valid, with or without the list.
func (f *Figures) StoreFreeList(path string) error {
	if f.WholeMetas != 2 || f.meta.freelist != noFreelist {
		return nil
	}
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer unlockAndClose(file)
	if !lock(file) {
		return nil // another process has the file open, and bbolt.Open will report it
	}
	if newest, _ := readMetas(file); newest.txid != f.meta.txid {
		return nil // another process has changed the file since the Check
	}
	list, m := f.withFreeList()
	if _, err := file.WriteAt(list, int64(m.freelist)*m.pageBytes); err != nil {
		return nil // The disk may be full. bbolt can open the file without the list.
	}
	if err := file.Sync(); err != nil {
		return err
	}
	if _, err := file.WriteAt(m.encode(), int64(m.txid%2)*m.pageBytes+pageHeaderBytes); err != nil {
		return err
	}
	if err := file.Sync(); err != nil {
		return err
	}
	f.meta, f.Transaction = m, int(m.txid)
	return nil
}

// withFreeList returns the list of free pages, and the meta page of a transaction that adds it.
func (f *Figures) withFreeList() (list []byte, m meta) {
	isUsed := func(id uint64) bool { return id < uint64(f.Pages) && f.used[id/64].Load()&(1<<(id%64)) != 0 }
	pages := uint64((pageHeaderBytes+8+8*(f.Pages-f.Used))/f.PageBytes) + 1

	// The list takes the first free pages that are side by side. All pages after the end of the
	// file are free.
	end := uint64(firstPage)
	for free := uint64(0); free < pages; end++ {
		free++
		if isUsed(end) {
			free = 0
		}
	}
	m = f.meta
	m.freelist, m.pages, m.txid = end-pages, max(m.pages, int64(end)), m.txid+1

	var ids []byte
	for id := uint64(firstPage); id < uint64(m.pages); id++ {
		if !isUsed(id) && (id < m.freelist || id >= end) {
			ids = order.AppendUint64(ids, id)
		}
	}
	count := len(ids) / 8
	list = order.AppendUint64(make([]byte, 0, int64(pages)*f.PageBytes), m.freelist)
	list = order.AppendUint16(list, freeListPage)
	list = order.AppendUint16(list, uint16(min(count, math.MaxUint16)))
	list = order.AppendUint32(list, uint32(pages-1))
	if count >= math.MaxUint16 { // too many for the page's header
		list = order.AppendUint64(list, uint64(count))
	}
	return append(list, ids...)[:cap(list)], m
}
