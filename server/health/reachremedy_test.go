package health

import (
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
)

func TestReachRemedy_RestoresOnlyLoneNode(t *testing.T) {
	for reason, alone := range map[string]bool{
		clusterstatus.ReasonAlone: true,
		clusterstatus.ReasonAlone + "; n2:7101: " + clusterstatus.ReasonRefused: true,
		"found no cluster to join": false,
	} {
		got := reachRemedy(reason)
		if strings.Contains(got, RestoreSingle) != alone || strings.Contains(got, "bootstrap-expect") == alone {
			t.Errorf("%s: %s", reason, got)
		}
	}
}
