package documents

import (
	"errors"
	"sync"
	"testing"

	"github.com/holdfastdb/holdfast/service/documents/documentstest"
	"github.com/holdfastdb/holdfast/session"
)

type counter struct{ N int }

func TestUpdate_LosesNoConcurrentWrites(t *testing.T) {
	var store documentstest.Store
	put := session.PutDocument{Name: "counter"}
	var running sync.WaitGroup
	for range 50 {
		running.Go(func() {
			if _, err := Update(t.Context(), &store, put, func(c *counter) error { c.N++; return nil }); err != nil {
				t.Error(err)
			}
		})
	}
	running.Wait()
	rejection := errors.New("refused")
	if _, err := Update(t.Context(), &store, put, func(c *counter) error { c.N++; return rejection }); !errors.Is(err, rejection) {
		t.Error(err)
	}
	unchanged, err := Update(t.Context(), &store, put, func(*counter) error { return nil })
	if writes, _ := store.Written(); unchanged.N != 50 || writes != 50 || err != nil {
		t.Errorf("%d after %d writes, %v", unchanged.N, writes, err)
	}
}

func TestDelete_ResetsDocument(t *testing.T) {
	var store documentstest.Store
	put := session.PutDocument{Name: "counter"}
	for range 2 {
		if c, err := Update(t.Context(), &store, put, func(c *counter) error { c.N++; return nil }); c.N != 1 || err != nil {
			t.Error(c, err)
		}
		for range 2 { // deleting it again is no error
			if err := Delete(t.Context(), &store, put.Name); err != nil {
				t.Error(err)
			}
		}
	}
}
