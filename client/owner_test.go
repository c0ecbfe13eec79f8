package holdfast_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"slices"
	"testing"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/must"
)

// ownerCase has an item's owner, and the header and the query in which a request must send it. The tests of the
// JavaScript and Django clients use the same cases.
type ownerCase struct{ Owner, Header, Query string }

func ownerCases(t *testing.T) []ownerCase {
	t.Helper()
	var table struct{ Owners []ownerCase }
	must.Do(t, json.Unmarshal(must.Get(os.ReadFile("testdata/owners.json"))(t), &table))
	return table.Owners
}

func TestItems_SendOwner(t *testing.T) {
	for _, c := range ownerCases(t) {
		s := &script{answers: []func() (*http.Response, error){says(200, "application/json", `{"value":1}`, "Holdfast-Index", "ea789481e28ce284.5")}}
		items := must.Get(holdfast.New(holdfast.Config{Key: someKey, Transport: s}))(t).Items("sessions")
		must.Get(items.Set(t.Context(), "a", nil, time.Minute, holdfast.Owner(c.Owner)))(t)
		must.Get(items.Increment(t.Context(), "a", 1, time.Minute, holdfast.Owner(c.Owner)))(t)
		for _, r := range s.sent {
			got := ownerCase{c.Owner, r.Header.Get("Holdfast-Owner"), r.URL.Query().Get("owner")}
			if got != c || r.URL.Query().Has("owner") != (c.Query != "") {
				t.Errorf("%s: got %q, want %q", r.URL.Path, got, c)
			}
		}
		if len(s.sent) != 2 {
			t.Errorf("%d requests were sent", len(s.sent))
		}
	}
}

func ownerContract(t *testing.T, hf *holdfast.Client) {
	items, cases := newItems(hf), ownerCases(t)
	for i, c := range cases {
		must.Get(items.Set(t.Context(), fmt.Sprintf("set-%02d", i), nil, time.Minute, holdfast.Owner(c.Owner)))(t)
		must.Get(items.Increment(t.Context(), fmt.Sprintf("counted-%02d", i), 1, time.Minute, holdfast.Owner(c.Owner)))(t)
		must.Get(items.SetMany(t.Context(), []holdfast.NewItem{{Key: fmt.Sprintf("made-%02d", i), TTL: time.Minute, Owner: c.Owner}}))(t)
	}
	for i, c := range cases {
		want := []string{fmt.Sprintf("counted-%02d", i), fmt.Sprintf("made-%02d", i), fmt.Sprintf("set-%02d", i)}
		if page := must.Get(items.Keys(t.Context(), holdfast.Owner(c.Owner)))(t); !slices.Equal(page.Keys, want) {
			t.Errorf("%q owns %q, want %q", c.Owner, page.Keys, want)
		}
		if n := must.Get(items.DeleteOwned(t.Context(), c.Owner))(t); n != len(want) {
			t.Errorf("%d items of %q were deleted, want %d", n, c.Owner, len(want))
		}
	}
}
