package holdfast_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/must"
)

// eraseAt erases a user at a fake node.
func eraseAt(t *testing.T, respond func() (status int, body string)) error {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		status, body := respond()
		w.Header().Set("Holdfast-Index", "aaaaaaaaaaaaaaaa.7")
		if status != http.StatusOK {
			w.Header().Set("Content-Type", "application/problem+json")
		}
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}))
	defer node.Close()
	hf := must.Get(holdfast.New(holdfast.Config{Addresses: []string{node.URL}, Key: "hfk_x"}))(t)
	return hf.User("ada").Erase(t.Context())
}

func TestErase_RepeatsUntilDone(t *testing.T) {
	var calls atomic.Int32
	must.Do(t, eraseAt(t, func() (int, string) {
		if calls.Add(1) < 3 {
			return http.StatusOK, `{"done":false}`
		}
		return http.StatusOK, `{"done":true}`
	}))
	if calls.Load() != 3 {
		t.Errorf("got %d calls, want 3", calls.Load())
	}
}

func TestErase_SaysToUpgradeOldNodes(t *testing.T) {
	err := eraseAt(t, func() (int, string) { return http.StatusNotFound, `{"code":"not_found"}` })
	if err == nil || !strings.Contains(err.Error(), "upgrade them") {
		t.Errorf("got %v", err)
	}
}

func TestErase_GivesUpIfItNeverFinishes(t *testing.T) {
	err := eraseAt(t, func() (int, string) { return http.StatusOK, `{"done":false}` })
	if err == nil || !strings.Contains(err.Error(), "unfinished") {
		t.Errorf("got %v", err)
	}
}
