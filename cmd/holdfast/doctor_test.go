package main

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/datadir"
)

func TestDoctor_SetsExitCodeAndHidesSecrets(t *testing.T) {
	node := httptest.NewServer(testkit.Pages{Leads: true, Status: statusWith(wellMember)})
	defer node.Close()
	code, out, errs := holdfast(t, nil, "doctor", "--addr", node.URL, "--key", "hfo_secret")
	if code != exitDone || !strings.Contains(out, "\n0 FAIL") && !strings.Contains(out, " 0 FAIL\n") {
		t.Error(code, out, errs)
	}
	code, out, errs = holdfast(t, nil, "doctor", "--addr", node.URL+","+testkit.DeadAddr(t), "--key", "hfo_secret", "-o", "json")
	var response struct {
		OK       bool
		Findings []findingView
	}
	if err := json.Unmarshal([]byte(out), &response); err != nil || response.OK || len(response.Findings) == 0 || code != exitFailed || errs != "" {
		t.Error(code, err, out, errs)
	}
	if strings.Contains(out, "hfo_secret") {
		t.Error("the key is printed")
	}
	code, out, _ = holdfast(t, nil, "doctor", "--addr", node.URL, "--key", "hfo_wrong")
	if code != exitFailed || !strings.Contains(out, "FAIL  status") {
		t.Error(code, out)
	}
	keyFile := filepath.Join(t.TempDir(), "cluster.key")
	must.Do(t, datadir.CreateClusterKey(keyFile))
	if _, out, _ = holdfast(t, nil, "doctor", "--cluster-key-file", keyFile); !strings.Contains(out, keyFile+" contains key ") {
		t.Error(out)
	}
	must.Do(t, os.WriteFile(keyFile, []byte(strings.Repeat("5", 63)+"\n"), 0o600))
	code, out, _ = holdfast(t, nil, "doctor", "--cluster-key-file", keyFile)
	if code != exitFailed || strings.Contains(out, "55555") {
		t.Error(code, out)
	}
	if code, _, errs = holdfast(t, nil, "doctor"); code != exitUsage || !strings.Contains(errs, "or --addr to check") {
		t.Error(code, errs)
	}
}

func TestDoctor_ExplainsUnreadyNode(t *testing.T) {
	for _, c := range []struct {
		name, path string // of the page that differs from that of a healthy node
		status     int
		body       string
		code       int
		want       string
	}{
		{
			"a full disk", "/readyz", 507, `{"code":"disk_low","checks":[{"name":"disk","ok":false,"detail":"nearly full"}]}`,
			exitFailed, "(disk: nearly full); to do: ",
		},
		{"an --admin-addr", "/cluster/status", 404, `{"code":"not_found"}`, exitDone, "the state of the cluster is not served at an --admin-addr"},
	} {
		well := testkit.Pages{Leads: true, Status: statusWith(wellMember)}
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != c.path {
				well.ServeHTTP(w, r)
				return
			}
			w.WriteHeader(c.status)
			_, _ = io.WriteString(w, c.body)
		}))
		code, out, errs := holdfast(t, nil, "doctor", "--addr", node.URL, "--key", "hfo_secret")
		node.Close()
		if code != c.code || !strings.Contains(out, c.want) {
			t.Errorf("%s: %d\n%s%s", c.name, code, out, errs)
		}
	}
}
