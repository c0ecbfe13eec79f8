package service_test

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/storage"
)

func TestExport_ContainsWholeState(t *testing.T) {
	l := NewLog(t, 1)
	m := l.Members[0]
	m.Machine.Configure(1, []byte("who is a member"))
	token := m.Login("alice", `{"n":1}`).Token
	must.Get(m.Refresh(t.Context(), session.Refresh{Actor: Holder(token), Idempotency: Idem(1, 1)}))(t)
	must.Get(m.RevokeUser(t.Context(), session.RevokeUser{Actor: Service(), UserID: "bob"}))(t)
	archive := m.Exported()

	other := NewTestMachine(t)
	must.Do(t, other.Import(bytes.NewReader(archive)))
	index, term, configuration, configurationIndex := other.Durable()
	if index != 5 || term != 1 || string(configuration) != "who is a member" || configurationIndex != 1 || other.Cluster() != Cluster {
		t.Errorf("imported %d of term %d, configuration %q of %d, cluster %x", index, term, configuration, configurationIndex, other.Cluster())
	}
	if i, h := other.Hash(); func() bool { i1, h1 := m.Machine.Hash(); return i != i1 || h != h1 }() {
		t.Errorf("hash %x at %d", h, i)
	}
	if err := other.Scrub(t.Context(), storage.Full); err != nil {
		t.Error(err)
	}
}

func TestExport_ReportsWriteError(t *testing.T) {
	m := NewMember(t)
	m.Login("alice", "")
	m.Flush()
	if _, _, _, _, err := m.Machine.Export(failing{}); !errors.Is(err, io.ErrShortWrite) {
		t.Errorf("got %v", err)
	}
}

type failing struct{}

func (failing) Write([]byte) (int, error) { return 0, io.ErrShortWrite }

// The last entries before a flush may have no commands. The index that clients get
// ignores such entries, and it must be the same after an import.
func TestExport_PreservesClientIndex(t *testing.T) {
	from, to := NewTestMachine(t), NewTestMachine(t)
	from.Begin(5, 1, 1000, 7)
	must.Do(t, from.Flush(8, 1))
	var archive bytes.Buffer
	if _, _, _, _, err := from.Export(&archive); err != nil {
		t.Fatal(err)
	}
	must.Do(t, to.Import(&archive))
	want := session.Index{Cluster: 7, Index: 5}
	if at, _, _ := to.Applied(); at != 8 || from.Index() != want || to.Index() != want {
		t.Errorf("applied is %d; one tells %v, the other %v, want %v", at, from.Index(), to.Index(), want)
	}
}
