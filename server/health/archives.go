package health

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/session/duration"
)

// BackupDue is the age at which the newest backup is too old, unless a schedule says otherwise.
const BackupDue = 48 * time.Hour

const backupRemedy = "set --snapshot-schedule and --snapshot-dir on a node, or run holdfast snapshot save regularly; if a node has a schedule, read the logs"

const failedBackupRemedy = "if its --snapshot-dir lacks space, delete old backups or use a larger, separate disk; " +
	"otherwise, check the directory's owner, and read its log: "

const damagedBackupRemedy = "check the disk of its --snapshot-dir; then press Save now on the console's Backups page, " +
	"wait for the next scheduled backup, or delete the file that holdfast snapshot list shows as damaged"

// WithSavedBackup revises the findings of Report if `holdfast snapshot save` has run recently, which the status doesn't show. Such a
// backup doesn't make up for a schedule that is late, or for a node whose last backup failed or is damaged.
func WithSavedBackup(found []Finding, s clusterstatus.Status, saved, now time.Time) []Finding {
	at := slices.IndexFunc(found, func(f Finding) bool { return f.Remedy == backupRemedy })
	scheduled := slices.ContainsFunc(s.Members, func(m clusterstatus.Member) bool { return m.Archive != nil && m.Archive.ScheduleSeconds > 0 })
	if age := max(0, now.Sub(saved)); at >= 0 && !scheduled && age <= BackupDue {
		// The nodes see only the download, and not whether its receiver has kept it.
		found[at] = Well("archives", "the newest backup is %s old, from holdfast snapshot save, if that command succeeded",
			duration.Format(age.Round(time.Second)))
	}
	return found
}

// archivesFound checks the archives that the members write to their --snapshot-dir: whether there are any, how old the newest is,
// whether it's damaged, and whether the last attempt failed.
func archivesFound(s clusterstatus.Status, now time.Time) []Finding {
	var newest time.Time
	var damaged bool
	who, schedule, pending := "", int64(0), false // schedule is the shortest interval in seconds
	for _, m := range s.Members {
		a := m.Archive
		pending = pending || m.State == clusterstatus.StateDown || a != nil && a.Running
		if a == nil {
			continue
		}
		if a.Failing {
			return []Finding{Warning("archives", failedBackupRemedy+CommandsFor(m.Runtime, m.ID).Log, "the last backup of %s failed", m.ID)}
		}
		if a.ScheduleSeconds > 0 && (schedule == 0 || a.ScheduleSeconds < schedule) {
			schedule = a.ScheduleSeconds
		}
		if at, err := time.Parse(time.RFC3339Nano, a.At); err == nil && (at.After(newest) || at.Equal(newest) && a.Damaged) {
			newest, who, damaged = at, m.ID, a.Damaged
		}
	}
	due := BackupDue
	if schedule > 0 {
		due = 2 * time.Duration(schedule) * time.Second
	}
	age := now.Sub(newest)
	switch {
	case newest.IsZero() && pending:
		return nil
	case newest.IsZero():
		return []Finding{Warning("archives", backupRemedy, "no node has a backup of the current cluster in its --snapshot-dir")}
	case damaged:
		return []Finding{Warning("archives", damagedBackupRemedy, "the newest backup, on %s, is damaged", who)}
	case age > due:
		return []Finding{Warning("archives", backupRemedy, "the newest backup is %s old, on %s", output.Days(age), who)}
	}
	return []Finding{Well("archives", "the newest backup is %s old, on %s", duration.Format(age.Round(time.Second)), who)}
}
