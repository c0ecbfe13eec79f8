package health

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/fsm/format"
)

// waitsFor says what operators get from the newest feature level.
var waitsFor = map[uint16]string{
	format.LevelKeyBackups: "API keys in backups, and the role backup",
}

// Upgrade returns a warning while all running members support a higher feature level than the cluster has, and otherwise nothing.
func Upgrade(s clusterstatus.Status) []Finding {
	if until, err := time.Parse(time.RFC3339, s.RollbackUntil); err == nil {
		return []Finding{Warning("upgrade",
			"check your apps, then run holdfast cluster finish-upgrade, or go back to a release with feature level "+fmt.Sprint(s.FeatureLevel)+"; "+
				"the upgrade finishes by itself only after a day in which no node restarts or is removed",
			"you can roll back the upgrade until %s, and %s waits until then", until.Format("2006-01-02 15:04 MST"), describeLevel(s.NextLevel))}
	}
	down := slices.IndexFunc(s.Members, func(m clusterstatus.Member) bool { return m.State == clusterstatus.StateDown })
	older := slices.ContainsFunc(s.Members, func(m clusterstatus.Member) bool {
		return m.State != clusterstatus.StateDown && m.FeatureLevel <= s.FeatureLevel
	})
	if down < 0 || older || !isLed(s) {
		return nil
	}
	return []Finding{Warning("upgrade", "start or remove that node, check your apps, and then run holdfast cluster finish-upgrade",
		"you can still roll back the upgrade, and %s waits, because %s is down", describeLevel(s.FeatureLevel+1), s.Members[down].ID)}
}

// alignVersions says what to do about different releases. The newer nodes can go back only to a release that supports the
// cluster's level.
func alignVersions(s clusterstatus.Status) string {
	if slices.ContainsFunc(s.Members, func(m clusterstatus.Member) bool { return m.FeatureLevel > 0 && m.FeatureLevel < s.FeatureLevel }) {
		return "upgrade the older nodes, because the cluster has finished its upgrade"
	}
	return "upgrade the other nodes, or roll back the upgraded ones"
}

func describeLevel(level uint16) string {
	return fmt.Sprintf("feature level %d (%s)", level, cmp.Or(waitsFor[level], "see the changelog"))
}
