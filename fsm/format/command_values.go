package format

import "github.com/holdfastdb/holdfast/session"

// ChangeValuesBody is the body of the command that changes values of the Redis port. The
// namespace is that of the items.
type ChangeValuesBody struct {
	Namespace string
	Guards    []ValueGuard
	Ops       []ValueOp
}

// ValueGuard is a session.ValueGuard.
type ValueGuard struct {
	Key      session.BlindedKey
	Revision uint64
}

// ValueOp is a session.ValueOp.
type ValueOp struct {
	Kind       uint8
	Key        session.BlindedKey
	Sealed     []byte // the encrypted key; only in operations that can create a value
	Data       []byte
	Fields     []byte // see EncodeValueFields
	By         int64
	ExpiryMode uint8
	Expiry     int64 // milliseconds: a duration or a time
	If         uint8
	Final      bool
	Guarded    bool // version 3
}

func (b *ChangeValuesBody) fields(f *form) {
	f.always().text(1, &b.Namespace)
	if n, ok := f.array(2, len(b.Guards)); ok {
		if f.reads {
			b.Guards = make([]ValueGuard, n)
		}
		for i := range b.Guards {
			b.Guards[i].element(f)
		}
		f.closeArray()
	}
	if n, ok := f.array(3, len(b.Ops)); ok {
		if f.reads {
			b.Ops = make([]ValueOp, n)
		}
		for i := range b.Ops {
			op := f.element()
			b.Ops[i].fields(&op)
			f.closeElement(&op)
		}
		f.closeArray()
	}
}

// element is an array with the key and the revision.
func (g *ValueGuard) element(f *form) {
	if f.reads {
		f.reject(f.readArray() != 2)
		f.readFixed(g.Key[:])
		g.Revision = f.readUint()
		return
	}
	f.buf = appendHead(f.buf, majorArray, 2)
	f.buf = append(appendHead(f.buf, majorBytes, uint64(len(g.Key))), g.Key[:]...)
	f.buf = appendHead(f.buf, majorUint, g.Revision)
}

func (o *ValueOp) fields(f *form) {
	small(f.always(), 1, &o.Kind)
	f.fixed(2, o.Key[:])
	f.bytes(3, &o.Sealed)
	f.bytes(4, &o.Data)
	f.bytes(5, &o.Fields)
	f.int(6, &o.By)
	small(f, 7, &o.ExpiryMode)
	f.int(8, &o.Expiry)
	small(f, 9, &o.If)
	f.bool(10, &o.Final)
	f.bool(11, &o.Guarded)
}

// BlindingBody is the body of the command that stores the encrypted blinding key. It takes
// effect only if the stored one equals Old. If Old is empty, there must be none.
type BlindingBody struct {
	Sealed []byte
	Old    []byte
}

func (b *BlindingBody) fields(f *form) {
	f.bytes(1, &b.Sealed)
	f.bytes(2, &b.Old)
}

// FlushValuesBody is the body of the command that deletes all values of a namespace.
type FlushValuesBody struct {
	Namespace string // of the items
}

func (b *FlushValuesBody) fields(f *form) { f.always().text(1, &b.Namespace) }
