package checks

import (
	"testing"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
)

func TestStoppedAmong_ExplainsNoMoreThanStopped(t *testing.T) {
	status := &clusterstatus.Status{Members: []clusterstatus.Member{{ID: "n1"}, {ID: "n2"}, {ID: "n3", Detail: clusterstatus.DetailStopped}}}
	up, silent := probed{addr: "h1", alive: true}, probed{addr: "h3", problem: "does not respond"}
	for _, c := range []struct {
		name  string
		nodes []probed
		want  string
	}{
		{"one is silent", []probed{up, silent}, "h3"},
		{"all respond", []probed{up}, ""},
		{"another one is silent", []probed{up, {addr: "h2", problem: "does not respond"}, silent}, ""},
		{"another one is not ready", []probed{{addr: "h1", alive: true, problem: "is not ready"}, silent}, ""},
	} {
		if got := stoppedAmong(c.nodes, status); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
