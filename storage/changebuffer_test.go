package storage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// buffering returns options with which the table buffers all keys that begin with "s".
func buffering(bytes int) Options {
	o := quiet()
	o.Scattered, o.BufferBytes = func(key []byte) bool { return key[0] == 's' }, bytes
	return o
}

// openBuffering opens a table that buffers the changes of all keys that begin with "s".
func openBuffering(path string, bytes int) (*Table, error) {
	table, err := Open(path, buffering(bytes))
	if err == nil {
		table.BufferScattered()
	}
	return table, err
}

// flushPairs writes the pairs as one log entry and flushes them.
func flushPairs(t *testing.T, table *Table, index uint64, pairs map[string]string) {
	t.Helper()
	put(table, pairs)
	table.Advance(index, 1)
	must.Do(t, table.Flush(t.Context(), 0, 0))
}

// fileOf returns the format of a closed table's file, its buckets, and the number of keys in the bucket "data".
func fileOf(t *testing.T, path string) (format uint16, buckets []string, keys int) {
	t.Helper()
	db := must.Get(bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true}))(t)
	defer db.Close()
	must.Do(t, db.View(func(tx *bbolt.Tx) error {
		format = binary.BigEndian.Uint16(tx.Bucket(metaBucket).Get(formatKey))
		keys = tx.Bucket(dataBucket).Stats().KeyN
		return tx.ForEach(func(name []byte, _ *bbolt.Bucket) error { buckets = append(buckets, string(name)); return nil })
	}))
	return format, buckets, keys
}

func TestChangeBuffer_CollectsAndMovesScatteredKeys(t *testing.T) {
	path := filepath.Join(t.TempDir(), "state.db")
	table := must.Get(openBuffering(path, 1000))(t)
	want := map[string]string{}
	for entry := range uint64(5) {
		pairs := map[string]string{fmt.Sprint("ordered", entry): "v"}
		for i := range 10 {
			pairs[fmt.Sprintf("s%03d", uint64(i*7)+entry)] = fmt.Sprint("value ", entry)
		}
		maps.Copy(want, pairs)
		flushPairs(t, table, entry+1, pairs)
	}
	must.Do(t, table.Close())
	if format, buckets, keys := fileOf(t, path); format != formatWithChanges || len(buckets) != 3 || keys != 5 {
		t.Errorf("format %d, buckets %q, %d keys in their places", format, buckets, keys)
	}

	// With a smaller buffer, the next flushes move what it contains.
	table = must.Get(openBuffering(path, 100))(t)
	if got := contents(t, table); !maps.Equal(got, want) {
		t.Errorf("after a restart the table holds %v, want %v", got, want)
	}
	for entry := range uint64(40) {
		if entry == 2 { // a restart while a part is moved
			must.Do(t, table.Close())
			table = must.Get(openBuffering(path, 100))(t)
		}
		flushPairs(t, table, entry+10, map[string]string{"s": fmt.Sprint(entry)})
	}
	want["s"] = "39"
	if got := contents(t, table); !maps.Equal(got, want) {
		t.Errorf("after the moves the table holds %v, want %v", got, want)
	}
	must.Do(t, table.Close())
	if _, buckets, keys := fileOf(t, path); keys < len(want)-1 || len(buckets) > 4 {
		t.Errorf("%d of %d keys are in their places, buckets %q", keys, len(want), buckets)
	}

	// Without buffered keys, the file gets the format that older releases read.
	table = must.Get(Open(path, quiet()))(t)
	if got := contents(t, table); !maps.Equal(got, want) {
		t.Errorf("without a buffer the table holds %v, want %v", got, want)
	}
	must.Do(t, table.Close())
	if format, buckets, keys := fileOf(t, path); format != formatPlain || len(buckets) != 2 || keys != len(want) {
		t.Errorf("format %d, buckets %q, %d keys", format, buckets, keys)
	}
}

func TestChangeBuffer_UnusedUntilAllowed(t *testing.T) {
	path := filepath.Join(t.TempDir(), "state.db")
	table := must.Get(Open(path, buffering(1000)))(t)
	flushPairs(t, table, 1, map[string]string{"s1": "1"})
	must.Do(t, table.Close())
	if format, buckets, keys := fileOf(t, path); format != formatPlain || len(buckets) != 2 || keys != 1 {
		t.Errorf("format %d, buckets %q, %d keys", format, buckets, keys)
	}
}

// A node allows buffering a moment after its start, when it knows the cluster's feature level.
func TestChangeBuffer_KeyChangesRightAfterRestart(t *testing.T) {
	path := filepath.Join(t.TempDir(), "state.db")
	table := must.Get(openBuffering(path, 1<<20))(t)
	flushPairs(t, table, 1, map[string]string{"s1": "old"})
	must.Do(t, table.Close())
	table = must.Get(Open(path, buffering(1<<20)))(t)
	defer table.Close()
	flushPairs(t, table, 2, map[string]string{"s1": "new"})
	if value, ok, err := table.Get([]byte("s1")); string(value) != "new" || !ok || err != nil {
		t.Errorf("%q, %v, %v", value, ok, err)
	}
}

func TestExport_IncludesBufferedChanges(t *testing.T) {
	table := newTestTable(t, buffering(1<<20))
	table.BufferScattered()
	flushPairs(t, table, 1, map[string]string{"a": "1", "s1": "old", "s2": "deleted later", "z": "1"})
	var b Batch
	b.Put([]byte("s1"), []byte("new"))
	b.Delete([]byte("s2"))
	table.Write(&b)
	table.Advance(2, 1)
	must.Do(t, table.Flush(t.Context(), 0, 0))
	if value, ok, err := table.Get([]byte("s2")); value != nil || ok || err != nil {
		t.Errorf("a deleted key has the value %q, %v, %v", value, ok, err)
	}
	export := must.Get(table.Export())(t)
	defer export.Close()
	var got []string
	must.Do(t, export.Each(Steady, func(key, value []byte) error {
		got = append(got, string(key)+"="+string(value))
		return nil
	}))
	if all := strings.Join(got, " "); all != "a=1 s1=new z=1" || export.Point.Index != 2 {
		t.Errorf("%s at %d", all, export.Point.Index)
	}
}

func TestChangeBuffer_OpenRejectsDamage(t *testing.T) {
	for name, damage := range map[string]func(bucket *bbolt.Bucket, key, value []byte) error{
		"a flipped bit": func(bucket *bbolt.Bucket, key, value []byte) error {
			value[len(value)-1] ^= 1
			return bucket.Put(key, value)
		},
		"keys out of order": func(bucket *bbolt.Bucket, key, _ []byte) error {
			run := appendChange(appendChange(nil, change{key: []byte("s2")}), change{key: []byte("s1")})
			return bucket.Put(key, withChecksum(key, run))
		},
		"a change that is cut off": func(bucket *bbolt.Bucket, key, _ []byte) error {
			run := appendChange(nil, change{key: []byte("s2"), value: []byte("value")})
			return bucket.Put(key, withChecksum(key, run[:len(run)-1]))
		},
		"no changes": func(bucket *bbolt.Bucket, key, _ []byte) error { return bucket.Delete(key) },
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "state.db")
			table := must.Get(openBuffering(path, 1<<20))(t)
			flushPairs(t, table, 1, map[string]string{"s1": "1", "s2": "2"})
			must.Do(t, table.Close())
			db := must.Get(bbolt.Open(path, 0o600, nil))(t)
			must.Do(t, errors.Join(db.Update(func(tx *bbolt.Tx) error {
				bucket := tx.Bucket(changesBucket(0))
				key, value := bucket.Cursor().First()
				return damage(bucket, append([]byte(nil), key...), append([]byte(nil), value...))
			}), db.Close()))
			if table, err := openBuffering(path, 1<<20); !errors.Is(err, ErrCorrupt) {
				t.Errorf("%v", err)
				if err == nil {
					table.Close()
				}
			}
		})
	}
}

func TestChangeBuffer_CheckFindsDamage(t *testing.T) {
	path := filepath.Join(t.TempDir(), "state.db")
	table := must.Get(openBuffering(path, 1<<20))(t)
	defer table.Close()
	pairs := map[string]string{}
	for i := range 200 {
		pairs[fmt.Sprintf("s%03d", i)] = fmt.Sprintf("value %03d of many", i)
	}
	flushPairs(t, table, 1, pairs)
	state := must.Get(table.Export())(t)
	defer state.Close()
	must.Do(t, state.CheckChanges(Full))
	raw := must.Get(os.ReadFile(path))(t)
	file := must.Get(os.OpenFile(path, os.O_WRONLY, 0))(t)
	defer file.Close()
	must.Get(file.WriteAt([]byte("V"), int64(bytes.Index(raw, []byte("value 199 of many")))))(t)
	if err := state.CheckChanges(Full); !errors.Is(err, ErrCorrupt) {
		t.Errorf("%v", err)
	}
}

// In memory, a key's changes merge into one, but the file has them all.
func TestChangeBuffer_RewrittenKeysDoNotPileUp(t *testing.T) {
	const limit = 20_000
	path := filepath.Join(t.TempDir(), "state.db")
	for restart := range uint64(10) {
		table := must.Get(openBuffering(path, limit))(t)
		for i := range uint64(10) {
			flushPairs(t, table, 1+10*restart+i, map[string]string{"s": strings.Repeat("v", 1000)})
		}
		must.Do(t, table.Close())
	}
	db := must.Get(bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true}))(t)
	defer db.Close()
	stored := 0
	must.Do(t, db.View(func(tx *bbolt.Tx) error {
		return tx.ForEach(func(_ []byte, b *bbolt.Bucket) error { stored += b.Stats().LeafInuse; return nil })
	}))
	if stored > 2*limit {
		t.Errorf("the file stores %d bytes for one key, with a buffer of %d", stored, limit)
	}
}
