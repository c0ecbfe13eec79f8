package holdfast_test

import (
	"cmp"
	"encoding/json"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/must"
)

// pastedTable has addresses, keys and session ids in the forms in which people enter them. The tests of the nodes and
// of the other clients use the same cases.
type pastedTable struct {
	Addresses []struct {
		Text      string
		Addresses []string
	}
	Keys, Sessions []struct{ Text, Key, ID string }
}

func pastedCases(t *testing.T) pastedTable {
	t.Helper()
	var table pastedTable
	must.Do(t, json.Unmarshal(must.Get(os.ReadFile("testdata/pasted.json"))(t), &table))
	return table
}

func TestConfig_ParsesPastedAddresses(t *testing.T) {
	for _, c := range pastedCases(t).Addresses {
		t.Setenv("HOLDFAST_ADDR", c.Text)
		var want, asked []string
		s := &script{}
		for _, address := range c.Addresses {
			want = append(want, strings.Trim(strings.TrimPrefix(address, "https:"), "/"))
			s.answers = append(s.answers, refused)
		}
		s.answers[len(want)-1] = fine // only the last node answers, so the client tries every address
		hf := must.Get(holdfast.New(holdfast.Config{Transport: s}))(t)
		must.Get(hf.Stats(t.Context()))(t)
		hf.Close()
		for _, r := range s.sent {
			asked = append(asked, r.URL.Host)
		}
		if slices.Sort(asked); !slices.Equal(asked, want) {
			t.Errorf("%q: asked %q, want %q", c.Text, asked, want)
		}
	}
}

func TestConfig_TrimsPastedKey(t *testing.T) {
	for _, c := range pastedCases(t).Keys {
		t.Setenv("HOLDFAST_KEY", c.Text)
		for name, config := range map[string]holdfast.Config{"environment": {}, "Config": {Key: c.Text}} {
			s := &script{answers: []func() (*http.Response, error){fine}}
			config.Transport = s
			hf := must.Get(holdfast.New(config))(t)
			must.Get(hf.Stats(t.Context()))(t)
			hf.Close()
			if got := s.sent[0].Header.Get("Authorization"); got != "Bearer "+c.Key {
				t.Errorf("%q in the %s: sent %q", c.Text, name, got)
			}
		}
	}
}

func TestSessionID_AcceptsPastedText(t *testing.T) {
	for _, c := range pastedCases(t).Sessions {
		hf, s := open(t, fine)
		want := "/api/sessions/by-id/" + cmp.Or(c.ID, "none") + "/"
		must.Do(t, hf.ByID(c.Text).Revoke(t.Context()))
		must.Do(t, hf.Session(someToken).Device(c.Text).Revoke(t.Context()))
		for _, r := range s.sent {
			if r.URL.RequestURI() != want {
				t.Errorf("%q: asked for %s, want %s", c.Text, r.URL.RequestURI(), want)
			}
		}
		if c.Text == "" { // ForSession rejects it
			continue
		}
		must.Get(hf.History(t.Context(), holdfast.EventFilter{}.ForSession(c.Text)))(t)
		if got := s.sent[2].URL.Query().Get("session_id"); got != cmp.Or(c.ID, "none") {
			t.Errorf("%q: asked for the events of %q", c.Text, got)
		}
	}
}
