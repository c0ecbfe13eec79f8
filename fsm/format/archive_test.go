package format

import (
	"errors"
	"testing"

	"github.com/holdfastdb/holdfast/session"
)

func TestDecodeArchivedDocument_RejectsInvalid(t *testing.T) {
	good := session.Document{Name: "a", Value: []byte("b"), Revision: 1}
	if _, err := DecodeArchivedDocument(DocumentKey("a"), EncodeDocument(&good)); err != nil {
		t.Error(err)
	}
	none, nameless, large := good, good, good
	none.Revision, nameless.Name, large.Value = 0, "", make([]byte, session.MaxDocumentBytes+1)
	for _, d := range []session.Document{none, nameless, large} {
		if _, err := DecodeArchivedDocument(DocumentKey(d.Name), EncodeDocument(&d)); err == nil {
			t.Errorf("the document %q with revision %d and %d bytes is accepted", d.Name, d.Revision, len(d.Value))
		}
	}
	if _, err := DecodeArchivedDocument(DocumentKey("a"), []byte{1}); !errors.Is(err, errMalformed) {
		t.Error(err)
	}
}
