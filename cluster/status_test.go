package cluster

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// Clients parse this JSON: names, order, formats and omitted fields must stay as they are.
func TestStatus_JSONIsStable(t *testing.T) {
	const full = `{"id":"n1","http_addr":"h1:8080","cluster_addr":"h1:7000","version":"v1","role":"voter","zone":"a",` +
		`"keys_digest":"kd","policy_digest":"pd","cluster_keys":["k1","k2"],"state":"leader","applied":2000,"last_index":2001,` +
		`"last_term":3,"hash_index":2000,"hash":171,"fresh_age_ms":40,"wall_ms":1772366400123,"well_since_ms":1772366300000,` +
		`"stamp_ms":1772366400500,"started_ms":1772366200000,"level":2,"disk_free":5,"disk_size":9,"data_dir":"/d",` +
		`"details":{"disk_low":true,"archive":{"at":"2026-03-01T11:00:00Z","bytes":7,"failures":1,"failing":true,"running":false,"schedule_seconds":60},"counters":{"errors":1}}}`
	const behind = `{"id":"n2","state":"follower","applied":1990,"fresh_age_ms":9000,"wall_ms":1772366400000,` +
		`"stamp_ms":1772366400000,"well_since_ms":1772366300000,"non_voter":true}`
	voter := raft.Server{ID: "n", Suffrage: raft.Voter}
	member := func(text string, server raft.Server) clusterstatus.Member {
		var r report
		must.Do(t, json.Unmarshal([]byte(text), &r))
		return r.member(server, report{Applied: 2000, StampMS: 1772366400500}, "n1", 5*time.Second)
	}
	for _, c := range []struct {
		name string
		got  any
		want string
	}{
		{"a healthy member", member(full, voter), `{"id":"n1","http_addr":"h1:8080","cluster_addr":"h1:7000","version":"v1",` +
			`"role":"voter","zone":"a","voter":true,"demoted":false,"state":"leader","last_contact_ms":40,"applied_index":2000,` +
			`"applied_at":"2026-03-01T12:00:00.500Z","last_log_index":2001,"last_log_term":3,"data_dir":"/d","lag":0,"lag_ms":0,` +
			`"feature_level":2,"disk_free_bytes":5,"disk_size_bytes":9,"disk_low":true,"state_hash":"2000:00000000000000ab","keys_digest":"kd",` +
			`"policy_digest":"pd","cluster_keys":["k1","k2"],"healthy":true,"healthy_since":"2026-03-01T11:58:20.000Z",` +
			`"clock":"2026-03-01T12:00:00.123Z","started":"2026-03-01T11:56:40.000Z",` +
			`"archive":{"at":"2026-03-01T11:00:00Z","bytes":7,"failures":1,"failing":true,"running":false,"schedule_seconds":60}}`},
		{"a member that is behind", member(behind, voter), `{"id":"n2","http_addr":"","cluster_addr":"","version":"","role":"",` +
			`"zone":"","voter":true,"demoted":true,"state":"follower","last_contact_ms":9000,"applied_index":1990,` +
			`"applied_at":"2026-03-01T12:00:00.000Z","lag":10,"lag_ms":500,"feature_level":0,"disk_free_bytes":0,` +
			`"disk_size_bytes":0,"disk_low":false,"state_hash":"0:0000000000000000","keys_digest":"","healthy":false,` +
			`"clock":"2026-03-01T12:00:00.000Z","detail":"10 entries behind"}`},
		{"a member that does not respond", downMember(raft.Server{ID: "n9"}, "h9:7000", context.DeadlineExceeded), `{"id":"n9","http_addr":"",` +
			`"cluster_addr":"h9:7000","version":"","role":"","zone":"","voter":true,"demoted":false,"state":"down",` +
			`"last_contact_ms":-1,"applied_index":0,"lag":0,"lag_ms":0,"feature_level":0,"disk_free_bytes":0,"disk_size_bytes":0,` +
			`"disk_low":false,"state_hash":"","keys_digest":"","healthy":false,"detail":"does not respond"}`},
		{"the cluster", clusterstatus.Status{Members: []clusterstatus.Member{}}, `{"cluster":"","leader":"","term":0,` +
			`"healthy":false,"failure_tolerance":0,"feature_level":0,"members":[]}`},
	} {
		if got, err := json.Marshal(c.got); err != nil || string(got) != c.want {
			t.Errorf("%s: %v\n got %s\nwant %s", c.name, err, got, c.want)
		}
	}
}

func TestStatus_UnhealthyMemberHasReason(t *testing.T) {
	for _, c := range []struct {
		name       string
		report     report
		configured bool
		leader     string
		want       string
	}{
		{"never fresh", report{Applied: 2000, FreshAgeMS: -1}, true, "n1", "was never fresh"},
		{"no leader", report{Applied: 2000, FreshAgeMS: 7000}, true, "", "there is no leader"},
		{"draining", report{Applied: 2000, Draining: true}, true, "n1", "is draining"},
		{"found by gossip", report{}, false, "n1", "is not in the cluster's configuration"},
		{"removed and restarted", report{Applied: 1990, FreshAgeMS: -1}, false, "n1", clusterstatus.DetailRemoved},
		{"added, which the observer has yet to learn", report{Applied: 2000}, false, "n1", "is not in the cluster's configuration"},
		{"without storage", report{Applied: 2000, Details: clusterstatus.Details{StorageLost: "raft.db is gone"}}, true, "n1", "has lost its storage: raft.db is gone"},
		{"behind", report{Applied: 1}, true, "n1", "1999 entries behind"},
		{"not fresh", report{Applied: 2000, FreshAgeMS: 9000}, true, "n1", "last proof of freshness is 9s old"},
		{"healthy", report{Applied: 2000, FreshAgeMS: 7}, true, "n1", ""},
	} {
		var server raft.Server
		if c.configured {
			server.ID = "n2"
		}
		m := c.report.member(server, report{Applied: 2000}, c.leader, 5*time.Second)
		if m.Detail != c.want || m.Healthy != (c.want == "") {
			t.Errorf("%s: %q, healthy %v", c.name, m.Detail, m.Healthy)
		}
	}
}
