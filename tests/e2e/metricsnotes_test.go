package e2e

// metricNotes adds to the help texts of metrics what neither they nor a runbook say.
var metricNotes = map[string]string{
	"holdfast_cluster_write_pause_seconds":   "An idle node may miss pauses under 250 ms.",
	"holdfast_cluster_freshness_age_seconds": "Normally about 0.1.",
	"holdfast_cluster_batch_commands":        "Values near the limit of 512 mean the disks can't keep up.",
	"holdfast_touches_lost_total":            "Each may have logged an active user out.",
	"holdfast_scrub_failures_total":          "Alert on `holdfast_cluster_member_damaged` instead.",
}
