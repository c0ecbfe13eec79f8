package admin_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func TestPutDocument_ChecksRevision(t *testing.T) {
	l := NewLog(t, 2)
	n1, n2 := l.Members[0], l.Members[1]
	first := n1.MustPutDocument("webhooks/1", "a", 0)
	for _, wrong := range []uint64{0, first - 1, first + 1} {
		_, err := n2.PutDocument(t.Context(), session.PutDocument{Name: "webhooks/1", Value: []byte("b"), IfRevision: wrong})
		WantCode(t, err, session.CodeVersionConflict)
	}
	second := n2.MustPutDocument("webhooks/1", "", first)
	d, err := n1.Document(t.Context(), "webhooks/1", session.Consistency{Strong: true})
	if diff := cmp.Diff(session.Document{Name: "webhooks/1", Value: []byte{}, Revision: second}, d); diff != "" || err != nil {
		t.Error(diff, err)
	}
	gone, err := n1.PutDocument(t.Context(), session.PutDocument{Name: "webhooks/1", IfRevision: second})
	if gone != 0 || err != nil {
		t.Errorf("the deletion gives the revision %d, %v", gone, err)
	}
	d, err = n2.Document(t.Context(), "webhooks/1", session.Consistency{Strong: true})
	if diff := cmp.Diff(session.Document{Name: "webhooks/1"}, d); diff != "" || err != nil {
		t.Error(diff, err)
	}
	if third := n1.MustPutDocument("webhooks/1", "c", 0); third <= second {
		t.Errorf("the new document has revision %d, an earlier one had %d", third, second)
	}
}

func TestDocuments_ListsByPrefix(t *testing.T) {
	m := NewLog(t, 1).Members[0]
	for _, name := range []string{"webhooks/2", "tokens/keys", "webhooks/1", "webhooksx"} {
		m.MustPutDocument(name, name, 0)
	}
	for prefix, want := range map[string][]string{
		"webhooks/": {"webhooks/1", "webhooks/2"}, "": {"tokens/keys", "webhooks/1", "webhooks/2", "webhooksx"}, "x": nil,
	} {
		all, err := m.Documents(t.Context(), prefix, session.Consistency{})
		var got []string
		for _, d := range all {
			if string(d.Value) != d.Name {
				t.Errorf("%s has the value %q", d.Name, d.Value)
			}
			got = append(got, d.Name)
		}
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Errorf("documents that begin with %q: %s, %v", prefix, diff, err)
		}
	}
}

func TestPutDocument_Limits(t *testing.T) {
	l := NewLog(t, 1)
	m := l.Members[0]
	put := func(name string, bytes int) error {
		_, err := m.PutDocument(t.Context(), session.PutDocument{Name: name, Value: make([]byte, bytes)})
		return err
	}
	WantCode(t, put("", 1), session.CodeInvalidRequest)
	WantCode(t, put("line\nbreak", 1), session.CodeInvalidRequest)
	WantCode(t, put(string(bytes.Repeat([]byte("a"), session.MaxDocumentNameBytes+1)), 1), session.CodeInvalidRequest)
	WantCode(t, put("large", session.MaxDocumentBytes+1), session.CodePayloadTooLarge)
	WantCode(t, put("largest", session.MaxDocumentBytes), "")
	var all [][]byte
	for i := range session.MaxDocuments - 1 {
		all = append(all, format.EncodeCommand(format.Envelope{Type: format.CmdPutDocument}, &format.PutDocumentBody{Name: fmt.Sprint(i)}))
	}
	l.Entry(all...)
	WantCode(t, put("one too many", 1), session.CodeInvalidRequest)
	d := must.Get(m.Document(t.Context(), "0", session.Consistency{}))(t)
	must.Get(m.PutDocument(t.Context(), session.PutDocument{Name: "0", IfRevision: d.Revision}))(t)
	WantCode(t, put("another", 1), "")
}

func TestRestore_AddsMissingDocuments(t *testing.T) {
	source := NewLog(t, 1)
	source.Members[0].Login("alice", `{}`)
	source.Members[0].MustPutDocument("tokens/keys", "archived", 0)
	source.Members[0].MustPutDocument("webhooks/1", "archived", 0)
	archive := source.Members[0].Saved()
	if got := ContentsOf(t, archive).Documents; got != 2 {
		t.Fatalf("the archive has %d documents", got)
	}

	l := NewLog(t, 2)
	m := l.Members[0]
	own := m.MustPutDocument("tokens/keys", "own", 0)
	index := m.Index().Index
	m.MustRestore(archive, "none")
	all, err := l.Members[1].Documents(t.Context(), "", session.Consistency{Strong: true})
	if err != nil || len(all) != 2 || all[1].Revision <= index {
		t.Fatalf("%+v, %v", all, err)
	}
	want := []session.Document{
		{Name: "tokens/keys", Value: []byte("own"), Revision: own},
		{Name: "webhooks/1", Value: []byte("archived"), Revision: all[1].Revision},
	}
	if diff := cmp.Diff(want, all); diff != "" {
		t.Error(diff)
	}
	m.MustPutDocument("webhooks/1", "changed", all[1].Revision)
}
