package devcluster

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/cli/clusterops"
	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/needed"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
)

func TestRun_FinishesTheUpgradeOfOlderData(t *testing.T) {
	t.Parallel()
	older, dir, port := needed.LastRelease(t), t.TempDir(), freeDevPort(t, 3)
	bin := filepath.Join(dir, "bin")
	must.Do(t, os.Rename(filepath.Dir(older), bin))
	t.Run("the last release writes the data", func(t *testing.T) { startDev(t, dir, "--port", fmt.Sprint(port)) })

	must.Do(t, os.Remove(filepath.Join(bin, "holdfast")))
	must.Get(harness.Build(t.Context(), bin))(t)
	startDev(t, dir, "--port", fmt.Sprint(port))
	key := must.Get(Files{Dir: filepath.Join(dir, DefaultDir)}.ReadKey(auth.RoleOperator))(t)
	testkit.Eventually(t, "the cluster has the newest level", func() bool {
		status, _ := clusterops.Status(t.Context(), &remote.Remote{Addrs: []string{loopback(port)}, Key: key})
		return status.FeatureLevel == format.KnownLevel
	})
}
