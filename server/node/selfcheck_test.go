package node

import (
	"math"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestVitals_Findings(t *testing.T) {
	now := time.Unix(1_700_000_000, 0)
	for _, c := range []struct {
		vitals        vitals
		subject, says string
	}{
		{vitals{}, "", ""},
		{vitals{Vitals: cluster.Vitals{MeanAppend: time.Millisecond}, httpCertificate: now.AddDate(1, 0, 0), openFiles: 9, maxFiles: math.MaxUint64}, "", ""},
		{vitals{openFiles: 900, maxFiles: 1024}, "open-files", "900 files are open; the limit is 1024"},
		{vitals{httpCertificate: now.Add(-time.Hour)}, "certificate", "the HTTP certificate expired"},
		{vitals{Vitals: cluster.Vitals{MeanAppend: 50 * time.Millisecond}}, "fsync", "takes 50ms on average"},
		{vitals{Vitals: cluster.Vitals{CertificateExpiry: now.Add(24 * time.Hour)}}, "certificate", "the cluster certificate expires in 24h"},
		{vitals{Vitals: cluster.Vitals{Uncertified: []string{"n3"}}}, "certificate", "from n3"},
	} {
		found := c.vitals.judge(now)
		if c.subject == "" && len(found) == 0 {
			continue
		}
		if len(found) != 1 || found[0].Subject != c.subject || !strings.Contains(found[0].Text, c.says) || found[0].Remedy == "" {
			t.Errorf("%+v: %+v", c.vitals, found)
		}
	}
}

func TestCountFiles_SeesOpenFiles(t *testing.T) {
	for range 100 {
		file := must.Get(os.Open(os.DevNull))(t)
		defer file.Close()
	}
	if open, limit := countFiles(); open < 100 || limit <= open {
		t.Errorf("%d files are open, and the limit is %d", open, limit)
	}
}
