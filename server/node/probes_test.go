package node

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/server/config"
)

func TestSyncDisk_LeavesNoFile(t *testing.T) {
	var cfg config.Config
	cfg.DataDir = t.TempDir()
	spool := filepath.Join(cfg.DataDir, "spool")
	must.Do(t, os.Mkdir(spool, 0o700))
	(&Server{cfg: cfg}).syncDisk()
	if files := must.Get(os.ReadDir(spool))(t); len(files) > 0 {
		t.Errorf("it left %v", files)
	}
}

func TestCPUShare_EndsOnceItHasUsedItsTime(t *testing.T) {
	before, known := cpuTime()
	share := cpuShare(time.Hour)
	if after, _ := cpuTime(); share <= 0 || known && after-before < cpuProbe {
		t.Errorf("the share is %v after %s of CPU time", share, after-before)
	}
}
