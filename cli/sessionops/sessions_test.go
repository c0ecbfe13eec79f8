package sessionops

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestTable_ShowsImpersonatorAndTimeZone(t *testing.T) {
	var out strings.Builder
	table := newTable(&out, false)
	must.Do(t, table.write([]json.RawMessage{
		[]byte(`{"id":"a","user_id":"alice","created_at":"2026-03-01T12:00:00.000Z"}`),
		[]byte(`{"id":"b","user_id":"alice","act":{"sub":"agent","reason":"case 7"}}`),
	}))
	if text := out.String(); strings.Count(text, "alice") != 2 || strings.Count(text, "alice (used by agent)") != 1 || !strings.Contains(text, " 2026-03-01 12:00:00Z ") {
		t.Errorf("the table is\n%s", text)
	}
}
