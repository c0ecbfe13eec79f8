package service_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/storage"
)

func TestScrub_DetectsMissingOrExtraPair(t *testing.T) {
	for name, change := range map[string]func(b *storage.Batch){
		"gone":      func(b *storage.Batch) { b.Delete(format.AccountKey("alice")) },
		"come back": func(b *storage.Batch) { b.Put(format.AccountKey("bob"), format.EncodeAccount(format.Account{Live: 1})) },
	} {
		t.Run(name, func(t *testing.T) {
			m := NewMember(t)
			m.Login("alice", "")
			m.Flush()
			account, _, _ := m.Machine.Account("alice")
			must.Do(t, m.Machine.Scrub(t.Context(), storage.Full))
			hurt := func(change func(*storage.Batch)) {
				var b storage.Batch
				change(&b)
				m.Table.Write(&b)
				at, term, _ := m.Machine.Applied()
				m.Table.Advance(at, term)
				must.Do(t, m.Machine.Flush(at+1, term))
			}
			hurt(change)
			if err := m.Machine.Scrub(t.Context(), storage.Full); !errors.Is(err, fsm.ErrStateHash) || !strings.Contains(err.Error(), m.Path) {
				t.Errorf("got %v", err)
			}
			hurt(func(b *storage.Batch) { // repairs the table, which is checked at the end of the test
				b.Put(format.AccountKey("alice"), format.EncodeAccount(account))
				b.Delete(format.AccountKey("bob"))
			})
		})
	}
}
