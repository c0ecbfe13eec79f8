package items

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"math"
	"slices"
	"sync/atomic"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/service"
	"github.com/holdfastdb/holdfast/session"
)

// ReadValues returns values of the Redis port, all from the same state.
func (s *Items) ReadValues(ctx context.Context, r session.ReadValues) (session.ValuesRead, error) {
	if err := session.ValidValueKeys(r.Namespace, r.Keys); err != nil {
		return session.ValuesRead{}, err
	}
	read := session.ValuesRead{Values: make([]session.Value, len(r.Keys))}
	namespace := format.ValueNamespace(r.Namespace)
	var keys [][]byte
	var blinder *session.Blinder
	blind := func() (err error) {
		if blinder, err = s.keys.Blinder(); blinder == nil {
			return err
		}
		keys = make([][]byte, len(r.Keys))
		for i, key := range r.Keys {
			keys[i] = format.ValueKey(namespace, blinder.Blind(r.Namespace, key))
		}
		r.Parts = storedParts(&r, blinder)
		return nil
	}
	look := func(table service.Table) (live bool, expired session.Time, err error) {
		read.Now = table.Now
		if blinder == nil {
			if err := blind(); blinder == nil {
				return false, 0, err
			}
		}
		live, expired, err = lookupValues(ctx, table, namespace, keys, &r, &read)
		for i := range read.Values {
			if v := &read.Values[i]; err == nil && v.Kind == session.MembersValue {
				v.Fields, err = blinder.OpenMembers(v.Fields)
			}
		}
		return live, expired, err
	}
	if r.Hint {
		table, err := service.Table{Reader: s.core.Background().Table(), Now: s.core.Background().Now()}, error(nil)
		if table.Now == 0 {
			table, err = s.core.Read(ctx, session.Consistency{})
		}
		if err == nil {
			_, _, err = look(table)
		}
		return read, err
	}
	_ = blind() // "look" tries again, once this node is up to date
	_, err := s.core.Lookup(ctx, s.including(s.written.index(keys), r.Strong), look)
	return read, err
}

// storedParts returns the parts of a read with their fields and members as they are stored: ordered, and members sealed.
func storedParts(r *session.ReadValues, blinder *session.Blinder) []session.ValuePart {
	if !slices.ContainsFunc(r.Parts, func(p session.ValuePart) bool { return len(p.Fields)+len(p.Members) > 0 }) {
		return r.Parts
	}
	parts := slices.Clone(r.Parts)
	for i := range parts {
		p := &parts[i]
		p.Fields = session.OrderedFields(p.Fields)
		if len(p.Members) > 0 {
			p.Members = blinder.SealMembers(blinder.Blind(r.Namespace, r.Keys[i]), p.Members)
		}
	}
	return parts
}

// lookupValues reads the values with the given keys of the table. The result is "live" only if
// all of them are.
func lookupValues(ctx context.Context, table service.Table, namespace string, keys [][]byte, r *session.ReadValues, read *session.ValuesRead) (live bool, expired session.Time, err error) {
	parts, values, now := r.Parts, read.Values, table.Now
	limit := cmp.Or(r.Limit, math.MaxInt)
	var sum struct {
		size, live int
		expired    session.Time
		noRoom     bool // the remaining values are only measured, so that the read waits once, and not if it's too large anyway
	}
	err = table.PeekAll(keys, func(i int, seen *fsm.Seen, raw []byte, borrowed bool) error {
		if i == 0 {
			sum.size, sum.live, sum.expired, sum.noRoom = 0, 0, 0, false
		}
		if values[i] = (session.Value{}); raw == nil {
			return nil
		}
		is, there, err := seen.Item(namespace, raw)
		if err != nil || !there || !format.IsValue(is.Kind) {
			return err
		}
		if !is.LiveAt(now) {
			sum.expired = max(sum.expired, is.ExpiresAt)
			return nil
		}
		var v session.Value
		switch {
		case parts == nil || parts[i].Whole.Has(is.Kind):
			sum.noRoom = sum.noRoom || session.Hold(ctx, sum.size+len(is.Value)) != nil
			if borrowed && !sum.noRoom {
				is.Value = bytes.Clone(is.Value)
			}
			v, err = is.DecodeValue()
		case is.Kind == session.MembersValue:
			v, err = is.DecodeValuePart(parts[i].Members)
		default:
			v, err = is.DecodeValuePart(parts[i].Fields)
		}
		sum.live++
		sum.size += v.ReadSize()
		if sum.size > limit {
			return session.ErrReadTooLarge
		}
		if sum.noRoom = sum.noRoom || session.Hold(ctx, sum.size) != nil; !sum.noRoom {
			values[i] = v
		}
		return err
	})
	if err == nil && sum.noRoom {
		_ = session.Hold(ctx, sum.size) // tells the meter what to wait for
		err = session.ErrMustWait
	}
	if err != nil {
		clear(values) // the caller may wait for memory
	}
	return sum.live == len(keys), sum.expired, err
}

const (
	defaultScan = 10
	maxScan     = 1000
	// maxScanDeleted limits how many deleted values one page may skip in addition.
	maxScanDeleted = 4000
)

// ScanValues returns a page of the keys of a namespace, in the order of the blinded keys. The
// cursor is the first four bytes of the next blinded key, because JavaScript rounds integers
// above 2^53.
func (s *Items) ScanValues(ctx context.Context, r session.ScanValues) (session.ValuesScanned, error) {
	if err := session.ValidNamespace(r.Namespace); err != nil {
		return session.ValuesScanned{}, err
	}
	table, err := s.core.Read(ctx, s.including(s.written.last.Load(), r.Strong))
	if err != nil {
		return session.ValuesScanned{}, err
	}
	blinder, err := s.keys.Blinder()
	if err != nil || blinder == nil {
		return session.ValuesScanned{}, err
	}
	namespace := format.ValueNamespace(r.Namespace)
	prefix := format.ValuePrefix(namespace)
	limit := min(max(cmp.Or(r.Limit, defaultScan), 1), maxScan)
	var page session.ValuesScanned
	var blinded []session.BlindedKey
	var sealed [][]byte
	var last uint64 // cursor of the previous key
	count, deleted := 0, 0
	from := binary.BigEndian.AppendUint32(prefix[:len(prefix):len(prefix)], uint32(r.Cursor))
	_, err = table.Walk(ctx, from, format.PrefixEnd(prefix), func(v *fsm.View, key, value []byte) (bool, error) {
		own := session.BlindedKey(key[len(prefix):])
		cursor := max(uint64(binary.BigEndian.Uint32(own[:])), 1) // 0 means the beginning and the end
		if (count >= limit || deleted >= maxScanDeleted) && cursor != last {
			page.Next = cursor
			return false, nil
		}
		last = cursor
		is, there, err := v.Seen.Item(namespace, value)
		if !there {
			deleted++
			return true, err
		}
		if count++; format.IsValue(is.Kind) && is.LiveAt(table.Now) {
			page.Keys = append(page.Keys, session.ScannedValue{Kind: is.Kind})
			blinded, sealed = append(blinded, own), append(sealed, slices.Clone(is.Sealed))
		}
		return true, nil
	})
	for i := range page.Keys {
		if err == nil {
			page.Keys[i].Key, err = blinder.Decrypt(r.Namespace, blinded[i], sealed[i])
		}
	}
	return page, err
}

// CountValues returns the number of values in a namespace. It includes expired values that
// were not removed yet.
func (s *Items) CountValues(ctx context.Context, namespace string) (uint64, error) {
	if err := session.ValidNamespace(namespace); err != nil {
		return 0, err
	}
	table, err := s.core.Read(ctx, session.Consistency{Strong: true})
	if err != nil {
		return 0, err
	}
	raw, ok, _, err := table.Get(format.ValueCountKey(format.ValueNamespace(namespace)))
	if err != nil || !ok {
		return 0, err
	}
	return format.DecodeValueCount(raw)
}

// writtenValues knows up to which index this node must have applied the log, so that a read
// which is not strong includes the changes of values that this node has acknowledged. Without
// it, a follower would return the old value until it learns that the change is committed.
//
// It has a fixed size: several keys share a slot. So a read sometimes waits for the change of
// another key.
type writtenValues struct {
	slots   [1024]atomic.Uint64 // index of the last change of the slot's keys
	flushed atomic.Uint64       // index of the last command that deleted a whole namespace
	last    atomic.Uint64       // index of the last change of any key
}

// slot returns the slot of a blinded key, or of a key of the table, which ends with one.
func (w *writtenValues) slot(key []byte) *atomic.Uint64 {
	return &w.slots[int(binary.LittleEndian.Uint16(key[len(key)-2:]))%len(w.slots)]
}

func (w *writtenValues) changed(ops []format.ValueOp, index uint64) {
	for i := range ops {
		raise(w.slot(ops[i].Key[:]), index)
	}
	raise(&w.last, index)
}

func (w *writtenValues) flush(index uint64) {
	raise(&w.flushed, index)
	raise(&w.last, index)
}

// index returns the index that a read of the given keys of the table must include.
func (w *writtenValues) index(keys [][]byte) uint64 {
	index := w.flushed.Load()
	for _, key := range keys {
		index = max(index, w.slot(key).Load())
	}
	return index
}

// raise sets a number that other goroutines may raise at the same time.
func raise(to *atomic.Uint64, n uint64) {
	for old := to.Load(); old < n && !to.CompareAndSwap(old, n); old = to.Load() {
	}
}

// including returns what a read of values requires that must include an entry of the log.
func (s *Items) including(index uint64, strong bool) session.Consistency {
	at := session.Consistency{Strong: strong}
	if !strong && index > 0 {
		at.AtLeast = s.core.IndexAt(index)
	}
	return at
}
