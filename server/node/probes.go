package node

import (
	"os"
	"path/filepath"
	"time"
)

// syncDisk implements cluster.Config.SyncDisk. It ignores errors, because the node's other checks report a disk that is full or broken.
func (s *Server) syncDisk() {
	file, err := os.CreateTemp(filepath.Join(s.cfg.DataDir, "spool"), "probe")
	if err != nil {
		return
	}
	defer file.Close()
	_ = os.Remove(file.Name())
	_, _ = file.Write([]byte{0})
	_ = file.Sync()
}

// cpuProbe is how much CPU time cpuShare uses at most. Containers are throttled in periods of 100 ms, so much less would fit into
// one period's quota.
const cpuProbe = 50 * time.Millisecond

// cpuShare implements cluster.Config.CPUShare. It counts all threads, so a busy process has a large share, and only a starved
// one has a small one. It misses time that a hypervisor steals if the kernel charges that time to the process.
func cpuShare(limit time.Duration) float64 {
	began := time.Now()
	before, ok := cpuTime()
	if !ok {
		return 1
	}
	for {
		now, _ := cpuTime()
		if took := time.Since(began); now-before >= cpuProbe || took >= limit {
			return float64(now-before) / float64(max(took, time.Millisecond))
		}
	}
}
