package boltfile

import (
	"bytes"
	"io"
	"iter"
	"os"
)

// maxHeight is more than any tree has. It ends the descent into a damaged one.
const maxHeight = 16

// Leaf says where a leaf of a tree is.
type Leaf struct {
	Key    []byte // its first key
	Offset int64  // of its first page in the file
}

// Leaves yields, in key order, the leaves of a tree that may contain keys with from ≤ key < to. A nil bound means no limit.
// Callers use it to prefetch leaves, so it reads only the branch pages and the first leaf.
//
// The caller must hold a transaction that keeps the tree from changing. Leaves yields nothing if the tree is a single page or
// if the file's page size isn't the system's, and stops at a damaged page.
func Leaves(file io.ReaderAt, root uint64, from, to []byte) iter.Seq[Leaf] {
	return func(yield func(Leaf) bool) {
		height := 0
		for id := root; height < maxHeight; height++ {
			_, children := readBranch(file, id)
			if children == nil {
				break
			}
			id = children[0]
		}
		var visit func(id uint64, height int) bool
		visit = func(id uint64, height int) bool {
			p, children := readBranch(file, id)
			for i, child := range children {
				switch {
				case to != nil && bytes.Compare(p.childKey(i), to) >= 0:
					return false
				case i+1 < len(children) && bytes.Compare(p.childKey(i+1), from) <= 0:
				case height > 1 && !visit(child, height-1), height == 1 && !yield(Leaf{p.childKey(i), offsetOf(child)}):
					return false
				}
			}
			return children != nil
		}
		if height > 0 {
			visit(root, height)
		}
	}
}

func offsetOf(page uint64) int64 { return int64(page) * int64(os.Getpagesize()) }

// PageBytes returns the size of the page at an offset, with its overflow pages. It returns 0 if there is no page.
func PageBytes(file io.ReaderAt, offset int64) int64 {
	head := make([]byte, pageHeaderBytes)
	if _, err := file.ReadAt(head, offset); err != nil {
		return 0
	}
	p, _ := parsePage(head) // it has the right length
	if offsetOf(p.id) != offset {
		return 0
	}
	return offsetOf(uint64(p.overflow) + 1)
}

// readBranch returns a branch page and its children. The children are nil for any other page, and for a damaged one.
func readBranch(file io.ReaderAt, id uint64) (page, []uint64) {
	const maxBytes = 1 << 20 // far more than the few longest keys that bbolt keeps together
	size := PageBytes(file, offsetOf(id))
	if size > maxBytes {
		return page{}, nil
	}
	raw := make([]byte, size)
	if _, err := file.ReadAt(raw, offsetOf(id)); err != nil {
		return page{}, nil
	}
	p, err := parsePage(raw)
	if err != nil || p.flags != branchPage {
		return page{}, nil
	}
	children, _ := p.branch(bounds{}) // nil after an error
	return p, children
}
