package main

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
)

const statusResponse = `{"cluster":"00000000000000aa","leader":"n1","term":7,"healthy":true,"failure_tolerance":1,"members":[

{"id":"n1","http_addr":"h1","cluster_addr":"c1","version":"v1","role":"voter","voter":true,"state":"leader","last_contact_ms":12,"applied_index":99,"state_hash":"99:ab","keys_digest":"k","healthy":true},
{"id":"n2\u001b[2J","http_addr":"h2","cluster_addr":"c2","version":"v1","role":"voter","voter":true,"state":"down","last_contact_ms":-1,"healthy":false,"detail":"does not respond"}]}`

// largeStatus has the longest values that nodes report, and a node name as in Kubernetes.
const largeStatus = `{"cluster":"5b267ca64fa5e50a","leader":"holdfast-0","term":70000,"healthy":false,"failure_tolerance":1,"feature_level":3,"members":[

{"id":"holdfast-0","http_addr":"holdfast-0.holdfast.default.svc.cluster.local:8080","cluster_addr":"holdfast-0.holdfast.default.svc.cluster.local:7000","version":"v1.22.333","role":"voter","zone":"eu-central-1a","voter":true,"state":"leader","last_contact_ms":12,"applied_index":99000000,"lag":0,"disk_free_bytes":1099511627776,"disk_size_bytes":1099511627776,"state_hash":"99000000:0123456789abcdef","cluster_keys":["aa"],"keys_digest":"k","healthy":true,"healthy_since":"2026-07-01T10:00:00.000Z"},
{"id":"holdfast-1","cluster_addr":"holdfast-1.holdfast.default.svc.cluster.local:7000","voter":true,"state":"down","last_contact_ms":-1,"healthy":false,"detail":"does not respond"},
{"id":"holdfast-2","http_addr":"h","cluster_addr":"c","version":"v1.22.334","role":"voter","voter":false,"demoted":true,"state":"candidate","last_contact_ms":28356,"applied_index":98000000,"lag":1000000,"lag_ms":3600000,"disk_free_bytes":1,"disk_size_bytes":2,"state_hash":"1:1","cluster_keys":["bb"],"keys_digest":"l","healthy":false,"detail":"last proof of freshness is 28.356s old"}]}`

func TestClusterStatus_FitsIn80Columns(t *testing.T) {
	code, out, errs := verbAgainst(t, responding(200, largeStatus), "cluster", "status")
	if code != exitDone {
		t.Fatal(code, errs)
	}
	for line := range strings.Lines(out) {
		if columns := utf8.RuneCountInString(strings.TrimSuffix(line, "\n")); columns > 80 {
			t.Errorf("%d columns: %s", columns, line)
		}
	}
	flat := strings.Join(strings.Fields(out), " ")
	for _, want := range []string{
		"NODE STATE VOTER LAG FRESH DISK FREE HEALTHY", "holdfast-0 leader yes 0 12ms 100% yes", "holdfast-2 candidate demoted 1000000 28.4s 50% NO",
		"holdfast-2: last proof of freshness is 28.356s old", "run different releases", "run holdfast cluster-key rotate",
	} {
		if !strings.Contains(flat, want) {
			t.Errorf("%q is missing in:\n%s", want, out)
		}
	}
}

func TestClusterStatus_ShowsDashesForDeadNode(t *testing.T) {
	for _, test := range []struct {
		want []string
		args []string
	}{
		{[]string{"holdfast-1", "down", "yes", "-", "-", "-", "NO"}, nil},
		{[]string{
			"holdfast-1", "down", "yes", "-", "-", "holdfast-1.holdfast.default.svc.cluster.local:7000", "-", "-", "-", "-", "-", "-",
			"no:", "does", "not", "respond",
		}, []string{"--wide"}},
	} {
		_, out, _ := verbAgainst(t, responding(200, largeStatus), append([]string{"cluster", "status"}, test.args...)...)
		_, row, _ := strings.Cut(out, "\n holdfast-1 ")
		row, _, _ = strings.Cut(row, "\n")
		if diff := cmp.Diff(test.want, strings.Fields("holdfast-1 "+row)); diff != "" {
			t.Errorf("%v: %s", test.args, diff)
		}
	}
}
