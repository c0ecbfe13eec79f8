# Unit tests for alerts.yaml: promtool test rules alerts_test.yaml. Each alert has a case in which it fires and one in which
# it does not.
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - name: HoldfastTargetDown fires
    interval: 1m
    input_series:
      - series: 'up{job="holdfast", instance="n1"}'
        values: '1 1 0x10'
      - series: 'up{job="holdfast", instance="n2"}'
        values: '1x12'
      - series: 'up{job="other", instance="x"}'
        values: '0x12'
    alert_rule_test:
      - eval_time: 4m
        alertname: HoldfastTargetDown
        exp_alerts:
          - exp_labels: {severity: warning, instance: n1, job: holdfast}
            exp_annotations:
              summary: "Prometheus can't scrape n1"
              description: "The node is down, hung, or unreachable."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfasttargetdown
  - name: HoldfastTargetDown stays silent
    interval: 1m
    input_series:
      - series: 'up{job="holdfast", instance="n1"}'
        values: '1 0 1x10'
    alert_rule_test:
      - eval_time: 4m
        alertname: HoldfastTargetDown
        exp_alerts: []
  - name: HoldfastNoLeader fires
    interval: 1m
    input_series:
      - series: 'holdfast_cluster_leading{job="holdfast", instance="n1"}'
        values: '1 0x10'
      - series: 'holdfast_cluster_leading{job="holdfast", instance="n2"}'
        values: '0x11'
      - series: 'holdfast_cluster_freshness_age_seconds{job="holdfast", instance="n1"}'
        values: '0.1+60x10'
      - series: 'holdfast_cluster_freshness_age_seconds{job="holdfast", instance="n2"}'
        values: '-1x10'
    alert_rule_test:
      - eval_time: 3m
        alertname: HoldfastNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, job: holdfast}
            exp_annotations:
              summary: "holdfast has no leader"
              description: "Writes fail, and after --max-staleness, reads fail too."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfastnoleader
  - name: HoldfastNoLeader stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_cluster_leading{job="holdfast", instance="n1"}'
        values: '1 0x10'
      - series: 'holdfast_cluster_leading{job="holdfast", instance="n2"}'
        values: '0 1x10'
      - series: 'holdfast_cluster_leading{job="holdfast-leader-not-scraped", instance="n1"}'
        values: '0x10'
      - series: 'holdfast_cluster_freshness_age_seconds{job="holdfast-leader-not-scraped", instance="n1"}'
        values: '0.1x10'
    alert_rule_test:
      - eval_time: 3m
        alertname: HoldfastNoLeader
        exp_alerts: []
  - name: HoldfastLeaderFlapping fires
    interval: 1m
    input_series:
      - series: 'holdfast_cluster_leader_changes_total{job="holdfast", instance="n1"}'
        values: '0+1x30'
    alert_rule_test:
      - eval_time: 20m
        alertname: HoldfastLeaderFlapping
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast}
            exp_annotations:
              summary: "the leader of holdfast keeps changing"
              description: "It changed more than eight times in 15 minutes. A rolling restart of three nodes causes about four changes."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfastleaderflapping
  - name: HoldfastLeaderFlapping stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_cluster_leader_changes_total{job="holdfast", instance="n1"}'
        values: '1x8 2 3 4 5x20'
    alert_rule_test:
      - eval_time: 20m
        alertname: HoldfastLeaderFlapping
        exp_alerts: []
  - name: HoldfastMemberDown fires
    interval: 1m
    input_series:
      - series: 'holdfast_cluster_member_up{job="holdfast", instance="n1", node="n2"}'
        values: '1 0x10'
      - series: 'holdfast_cluster_member_up{job="holdfast", instance="n1", node="n1"}'
        values: '1x10'
    alert_rule_test:
      - eval_time: 4m
        alertname: HoldfastMemberDown
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast, node: n2}
            exp_annotations:
              summary: "the leader of holdfast can't reach n2"
              description: "The leader hasn't heard from this member for a minute."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfastmemberdown
  - name: HoldfastMemberDown stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_cluster_member_up{job="holdfast", instance="n1", node="n2"}'
        values: '1 0 1x10'
    alert_rule_test:
      - eval_time: 4m
        alertname: HoldfastMemberDown
        exp_alerts: []
  - name: HoldfastNoFailureTolerance fires
    interval: 1m
    input_series:
      - series: 'holdfast_cluster_failure_tolerance{job="holdfast", instance="n1"}'
        values: '1 0x10'
      - series: 'holdfast_cluster_voters{job="holdfast", instance="n1"}'
        values: '3x10'
    alert_rule_test:
      - eval_time: 5m
        alertname: HoldfastNoFailureTolerance
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast}
            exp_annotations:
              summary: "holdfast can't survive the loss of another node"
              description: "Losing one more voter would stop all writes."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfastnofailuretolerance
  - name: HoldfastNoFailureTolerance stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_cluster_failure_tolerance{job="holdfast", instance="n1"}'
        values: '0x10'
      - series: 'holdfast_cluster_voters{job="holdfast", instance="n1"}'
        values: '1x10'
    alert_rule_test:
      - eval_time: 5m
        alertname: HoldfastNoFailureTolerance
        exp_alerts: []
  - name: HoldfastWritePause fires
    interval: 1m
    input_series:
      - series: 'holdfast_cluster_write_pause_seconds_total{job="holdfast", instance="n1"}'
        values: '0x5 8x10'
    alert_rule_test:
      - eval_time: 7m
        alertname: HoldfastWritePause
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast, instance: n1}
            exp_annotations:
              summary: "n1 couldn't write for more than 5 seconds in the last 5 minutes"
              description: "Writes had to wait for a leader for longer than a normal failover takes."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfastwritepause
  - name: HoldfastWritePause stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_cluster_write_pause_seconds_total{job="holdfast", instance="n1"}'
        values: '0x5 1.2x10'
    alert_rule_test:
      - eval_time: 7m
        alertname: HoldfastWritePause
        exp_alerts: []
  - name: HoldfastCommitSlow fires
    interval: 1m
    input_series:
      - series: 'holdfast_cluster_commit_duration_seconds_bucket{job="holdfast", instance="n1", le="0.25"}'
        values: '0+50x30'
      - series: 'holdfast_cluster_commit_duration_seconds_bucket{job="holdfast", instance="n1", le="1"}'
        values: '0+100x30'
      - series: 'holdfast_cluster_commit_duration_seconds_bucket{job="holdfast", instance="n1", le="+Inf"}'
        values: '0+100x30'
    alert_rule_test:
      - eval_time: 25m
        alertname: HoldfastCommitSlow
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast}
            exp_annotations:
              summary: "over 1% of writes to holdfast take more than 250 ms"
              description: "This is the time from proposal to reply, across all nodes."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfastcommitslow
  - name: HoldfastCommitSlow stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_cluster_commit_duration_seconds_bucket{job="holdfast", instance="n1", le="0.25"}'
        values: '0+100x30'
      - series: 'holdfast_cluster_commit_duration_seconds_bucket{job="holdfast", instance="n1", le="1"}'
        values: '0+100x30'
      - series: 'holdfast_cluster_commit_duration_seconds_bucket{job="holdfast", instance="n1", le="+Inf"}'
        values: '0+100x30'
      - series: 'holdfast_cluster_commit_duration_seconds_bucket{job="holdfast-quiet", instance="n1", le="0.25"}'
        values: '0+0.6x30'
      - series: 'holdfast_cluster_commit_duration_seconds_bucket{job="holdfast-quiet", instance="n1", le="1"}'
        values: '0+1x30'
      - series: 'holdfast_cluster_commit_duration_seconds_bucket{job="holdfast-quiet", instance="n1", le="+Inf"}'
        values: '0+1x30'
    alert_rule_test:
      - eval_time: 25m
        alertname: HoldfastCommitSlow
        exp_alerts: []
  - name: HoldfastLogAppendSlow fires
    interval: 1m
    input_series:
      - series: 'holdfast_cluster_log_append_duration_seconds_bucket{job="holdfast", instance="n1", le="0.1"}'
        values: '0+50x30'
      - series: 'holdfast_cluster_log_append_duration_seconds_bucket{job="holdfast", instance="n1", le="0.5"}'
        values: '0+100x30'
      - series: 'holdfast_cluster_log_append_duration_seconds_bucket{job="holdfast", instance="n1", le="+Inf"}'
        values: '0+100x30'
    alert_rule_test:
      - eval_time: 25m
        alertname: HoldfastLogAppendSlow
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast, instance: n1}
            exp_annotations:
              summary: "over 1% of log appends on n1 take more than 100 ms"
              description: "The disk is slow. Every write waits for an fsync on a majority of the nodes, and replacing a lost leader takes about 20 of them."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfastlogappendslow
  - name: HoldfastLogAppendSlow stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_cluster_log_append_duration_seconds_bucket{job="holdfast", instance="n1", le="0.1"}'
        values: '0+100x30'
      - series: 'holdfast_cluster_log_append_duration_seconds_bucket{job="holdfast", instance="n1", le="0.5"}'
        values: '0+100x30'
      - series: 'holdfast_cluster_log_append_duration_seconds_bucket{job="holdfast", instance="n1", le="+Inf"}'
        values: '0+100x30'
      - series: 'holdfast_cluster_log_append_duration_seconds_bucket{job="holdfast-quiet", instance="n1", le="0.1"}'
        values: '0+0.6x30'
      - series: 'holdfast_cluster_log_append_duration_seconds_bucket{job="holdfast-quiet", instance="n1", le="1"}'
        values: '0+1x30'
      - series: 'holdfast_cluster_log_append_duration_seconds_bucket{job="holdfast-quiet", instance="n1", le="+Inf"}'
        values: '0+1x30'
    alert_rule_test:
      - eval_time: 25m
        alertname: HoldfastLogAppendSlow
        exp_alerts: []
  - name: HoldfastDiskLow fires
    interval: 1m
    input_series:
      - series: 'holdfast_disk_low{job="holdfast", instance="n1"}'
        values: '0 1x5'
      - series: 'holdfast_disk_low{job="holdfast", instance="n2"}'
        values: '0x6'
    alert_rule_test:
      - eval_time: 3m
        alertname: HoldfastDiskLow
        exp_alerts:
          - exp_labels: {severity: critical, job: holdfast, instance: n1}
            exp_annotations:
              summary: "the disk of n1 is nearly full"
              description: "Below --disk-low-bytes, the node rejects logins and updates. Logouts and deletes still work."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfastdisklow
  - name: HoldfastDiskLow stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_disk_low{job="holdfast", instance="n1"}'
        values: '0x6'
    alert_rule_test:
      - eval_time: 3m
        alertname: HoldfastDiskLow
        exp_alerts: []
  - name: HoldfastStorageLost fires
    interval: 1m
    input_series:
      - series: 'holdfast_storage_lost{job="holdfast", instance="n1"}'
        values: '0 1 1'
      - series: 'holdfast_storage_lost{job="holdfast", instance="n2"}'
        values: '0x2'
    alert_rule_test:
      - eval_time: 1m
        alertname: HoldfastStorageLost
        exp_alerts:
          - exp_labels: {severity: critical, job: holdfast, instance: n1}
            exp_annotations:
              summary: "the data directory of n1 is gone or read-only: don't restart the node"
              description: "The node keeps working. If its directory is gone, save a backup first: restarting several such nodes loses all sessions."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfaststoragelost
  - name: HoldfastStorageLost stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_storage_lost{job="holdfast", instance="n1"}'
        values: '0x4'
    alert_rule_test:
      - eval_time: 1m
        alertname: HoldfastStorageLost
        exp_alerts: []
  - name: HoldfastDiskFillsSoon fires
    interval: 1m
    input_series:
      - series: 'holdfast_disk_free_bytes{job="holdfast", instance="n1"}'
        values: '4e10-5e7x480'
      - series: 'holdfast_disk_low_mark_bytes{job="holdfast", instance="n1"}'
        values: '268435456x480'
      - series: 'holdfast_disk_size_bytes{job="holdfast", instance="n1"}'
        values: '1e11x480'
    alert_rule_test:
      - eval_time: 7h30m
        alertname: HoldfastDiskFillsSoon
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast, instance: n1}
            exp_annotations:
              summary: "the disk of n1 will be nearly full within a day"
              description: "This assumes that it keeps filling at the rate of the last six hours."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfastdiskfillssoon
  - name: HoldfastDiskFillsSoon stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_disk_free_bytes{job="holdfast", instance="n1"}'
        values: '4e10-1e5x480'
      - series: 'holdfast_disk_low_mark_bytes{job="holdfast", instance="n1"}'
        values: '268435456x480'
      - series: 'holdfast_disk_size_bytes{job="holdfast", instance="n1"}'
        values: '1e11x480'
    alert_rule_test:
      - eval_time: 7h30m
        alertname: HoldfastDiskFillsSoon
        exp_alerts: []
  - name: HoldfastDiskTooSmall fires
    interval: 1m
    input_series:
      - series: 'holdfast_disk_free_bytes{job="holdfast", instance="n1"}'
        values: '5e9x30'
      - series: 'holdfast_disk_needed_bytes{job="holdfast", instance="n1"}'
        values: '9e9x30'
      - series: 'holdfast_disk_size_bytes{job="holdfast", instance="n1"}'
        values: '1e10x30'
    alert_rule_test:
      - eval_time: 20m
        alertname: HoldfastDiskTooSmall
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast, instance: n1}
            exp_annotations:
              summary: "the disk of n1 is too small for its table"
              description: "Logins still work, but the node may have no room to catch up, back up, or compact."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfastdisktoosmall
  - name: HoldfastDiskTooSmall stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_disk_free_bytes{job="holdfast", instance="n1"}'
        values: '8e9x30'
      - series: 'holdfast_disk_needed_bytes{job="holdfast", instance="n1"}'
        values: '4e9x30'
      - series: 'holdfast_disk_size_bytes{job="holdfast", instance="n1"}'
        values: '1e10x30'
      - series: 'holdfast_disk_free_bytes{job="holdfast", instance="n2"}'
        values: '0x30'
      - series: 'holdfast_disk_needed_bytes{job="holdfast", instance="n2"}'
        values: '4e9x30'
      - series: 'holdfast_disk_size_bytes{job="holdfast", instance="n2"}'
        values: '0x30'
    alert_rule_test:
      - eval_time: 20m
        alertname: HoldfastDiskTooSmall
        exp_alerts: []
  - name: HoldfastNotFresh fires
    interval: 1m
    input_series:
      - series: 'holdfast_cluster_freshness_age_seconds{job="holdfast", instance="n1"}'
        values: '0.1 40 100 160 220'
      - series: 'holdfast_cluster_freshness_age_seconds{job="holdfast", instance="n2"}'
        values: '-1x5'
      - series: 'holdfast_cluster_freshness_age_seconds{job="holdfast", instance="n3"}'
        values: '0.1x5'
    alert_rule_test:
      - eval_time: 3m
        alertname: HoldfastNotFresh
        exp_alerts:
          - exp_labels: {severity: critical, job: holdfast, instance: n1}
            exp_annotations:
              summary: "n1 can't confirm that its data is current"
              description: "After --max-staleness (5 seconds), it rejects reads."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfastnotfresh
  - name: HoldfastNotFresh stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_cluster_freshness_age_seconds{job="holdfast", instance="n1"}'
        values: '0.1 4.9 4.9 4.9 0.1'
    alert_rule_test:
      - eval_time: 3m
        alertname: HoldfastNotFresh
        exp_alerts: []
  - name: HoldfastNotReady fires
    interval: 1m
    input_series:
      - series: 'holdfast_ready{job="holdfast", instance="n1"}'
        values: '1 0x6'
    alert_rule_test:
      - eval_time: 5m
        alertname: HoldfastNotReady
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast, instance: n1}
            exp_annotations:
              summary: "n1 is not ready"
              description: "Load balancers skip it. holdfast_ready_check shows which check is failing."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfastnotready
  - name: HoldfastNotReady stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_ready{job="holdfast", instance="n1"}'
        values: '1 0 1x6'
    alert_rule_test:
      - eval_time: 5m
        alertname: HoldfastNotReady
        exp_alerts: []
  - name: HoldfastMemberLagging fires
    interval: 1m
    input_series:
      - series: 'holdfast_cluster_member_lag_entries{job="holdfast", instance="n1", node="n2"}'
        values: '0 5000x6'
      - series: 'holdfast_cluster_member_up{job="holdfast", instance="n1", node="n2"}'
        values: '1x6'
    alert_rule_test:
      - eval_time: 5m
        alertname: HoldfastMemberLagging
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast, node: n2}
            exp_annotations:
              summary: "n2 of holdfast is more than 1,000 entries behind the leader"
              description: "Until it catches up, the cluster tolerates one failure fewer."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfastmemberlagging
  - name: HoldfastMemberLagging stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_cluster_member_lag_entries{job="holdfast", instance="n1", node="n2"}'
        values: '0 5000x6'
      - series: 'holdfast_cluster_member_up{job="holdfast", instance="n1", node="n2"}'
        values: '0x6'
    alert_rule_test:
      - eval_time: 5m
        alertname: HoldfastMemberLagging
        exp_alerts: []
  - name: HoldfastSweepBacklog fires
    interval: 1m
    input_series:
      - series: 'holdfast_sweeper_oldest_due_seconds{job="holdfast", instance="n1"}'
        values: '0+30x20'
      - series: 'holdfast_cluster_leading{job="holdfast", instance="n1"}'
        values: '1x20'
    alert_rule_test:
      - eval_time: 12m
        alertname: HoldfastSweepBacklog
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast}
            exp_annotations:
              summary: "holdfast is over a minute late deleting expired sessions"
              description: "The sessions are still rejected, but they use disk space and their events are delayed."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfastsweepbacklog
  - name: HoldfastSweepBacklog stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_sweeper_oldest_due_seconds{job="holdfast", instance="n1"}'
        values: '0+30x20'
      - series: 'holdfast_cluster_leading{job="holdfast", instance="n1"}'
        values: '0x20'
    alert_rule_test:
      - eval_time: 12m
        alertname: HoldfastSweepBacklog
        exp_alerts: []
  - name: HoldfastStateDiffers fires
    interval: 1m
    input_series:
      - series: 'holdfast_cluster_member_state_hash_differs{job="holdfast", instance="n1", node="n2"}'
        values: '0 1x5'
    alert_rule_test:
      - eval_time: 2m
        alertname: HoldfastStateDiffers
        exp_alerts:
          - exp_labels: {severity: critical, job: holdfast, node: n2}
            exp_annotations:
              summary: "the data on n2 differs from the leader's in holdfast"
              description: "The cause is a faulty disk, faulty memory, or a bug."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfaststatediffers
  - name: HoldfastStateDiffers stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_cluster_member_state_hash_differs{job="holdfast", instance="n1", node="n2"}'
        values: '0x5'
    alert_rule_test:
      - eval_time: 2m
        alertname: HoldfastStateDiffers
        exp_alerts: []
  - name: HoldfastStateDiffered fires
    interval: 1m
    input_series:
      - series: 'holdfast_cluster_state_hash_mismatches_total{job="holdfast", instance="n1"}'
        values: '0x5 1x10'
    alert_rule_test:
      - eval_time: 8m
        alertname: HoldfastStateDiffered
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast}
            exp_annotations:
              summary: "a member of holdfast had different data than the leader"
              description: "This happened within the last hour. The member stops itself if a majority disagrees with it."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfaststatediffered
  - name: HoldfastStateDiffered stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_cluster_state_hash_mismatches_total{job="holdfast", instance="n1"}'
        values: '1x15'
    alert_rule_test:
      - eval_time: 8m
        alertname: HoldfastStateDiffered
        exp_alerts: []
  - name: HoldfastRestarting fires
    interval: 1m
    input_series:
      - series: 'process_start_time_seconds{job="holdfast", instance="n1"}'
        values: '0 0 100 160 220 220x5'
    alert_rule_test:
      - eval_time: 8m
        alertname: HoldfastRestarting
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast, instance: n1}
            exp_annotations:
              summary: "n1 keeps restarting"
              description: "It restarted more than twice in 15 minutes."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfastrestarting
  - name: HoldfastRestarting stays silent at one restart
    interval: 1m
    input_series:
      - series: 'process_start_time_seconds{job="holdfast", instance="n1"}'
        values: '0 0 100x8'
    alert_rule_test:
      - eval_time: 8m
        alertname: HoldfastRestarting
        exp_alerts: []
  - name: HoldfastScrubFailed fires
    interval: 1m
    input_series:
      # n1 finds damage in its data and stops. The leader n2 reports this, and later n3, the next leader.
      - series: 'holdfast_cluster_member_damaged{job="holdfast", instance="n2", node="n1"}'
        values: '0 1 _x5'
      - series: 'holdfast_cluster_member_damaged{job="holdfast", instance="n3", node="n1"}'
        values: '_ _ 1x5'
    alert_rule_test:
      - eval_time: 2m
        alertname: HoldfastScrubFailed
        exp_alerts:
          - exp_labels: {severity: critical, job: holdfast, node: n1}
            exp_annotations:
              summary: "n1 of holdfast found corrupt data"
              description: "It has stopped and won't start until you heal it. The other nodes have all the data."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfastscrubfailed
  - name: HoldfastScrubFailed stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_cluster_member_damaged{job="holdfast", instance="n2", node="n1"}'
        values: '0x5'
    alert_rule_test:
      - eval_time: 2m
        alertname: HoldfastScrubFailed
        exp_alerts: []
  - name: HoldfastScrubMissing fires
    interval: 1m
    input_series:
      - series: 'holdfast_scrub_last_success_timestamp_seconds{job="holdfast", instance="n1"}'
        values: '-172000x100'
      - series: 'process_start_time_seconds{job="holdfast", instance="n1"}'
        values: '-200000x100'
    alert_rule_test:
      - eval_time: 90m
        alertname: HoldfastScrubMissing
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast, instance: n1}
            exp_annotations:
              summary: "n1 hasn't checked its data for two days"
              description: "By default, it does so every six hours. Corruption could go unnoticed."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfastscrubmissing
  - name: HoldfastScrubMissing stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_scrub_last_success_timestamp_seconds{job="holdfast", instance="n1"}'
        values: '0x100'
      - series: 'process_start_time_seconds{job="holdfast", instance="n1"}'
        values: '-200000x100'
    alert_rule_test:
      - eval_time: 90m
        alertname: HoldfastScrubMissing
        exp_alerts: []
  - name: HoldfastCertificateExpires fires
    interval: 1m
    input_series:
      - series: 'holdfast_http_certificate_not_after_timestamp_seconds{job="holdfast", instance="n1"}'
        values: '864000x100'
    alert_rule_test:
      - eval_time: 90m
        alertname: HoldfastCertificateExpires
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast, instance: n1}
            exp_annotations:
              summary: "the HTTPS certificate of n1 expires within 14 days"
              description: "After that, clients can't connect."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfastcertificateexpires
  - name: HoldfastCertificateExpires stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_http_certificate_not_after_timestamp_seconds{job="holdfast", instance="n1"}'
        values: '2592000x100'
    alert_rule_test:
      - eval_time: 90m
        alertname: HoldfastCertificateExpires
        exp_alerts: []
  - name: HoldfastNodeCertificateExpires fires
    interval: 1m
    input_series:
      - series: 'holdfast_cluster_certificate_not_after_timestamp_seconds{job="holdfast", instance="n1"}'
        values: '400000x100'
    alert_rule_test:
      - eval_time: 90m
        alertname: HoldfastNodeCertificateExpires
        exp_alerts:
          - exp_labels: {severity: critical, job: holdfast, instance: n1}
            exp_annotations:
              summary: "the cluster certificate of n1 expires within 5 days"
              description: "Without --cluster-cert, nodes renew it ten days before it expires. Either the renewal failed or the node's clock is wrong."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfastnodecertificateexpires
  - name: HoldfastNodeCertificateExpires stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_cluster_certificate_not_after_timestamp_seconds{job="holdfast", instance="n1"}'
        values: '2592000x100'
    alert_rule_test:
      - eval_time: 90m
        alertname: HoldfastNodeCertificateExpires
        exp_alerts: []
  - name: HoldfastVersionsMixed fires
    interval: 1m
    input_series:
      - series: 'holdfast_build_info{job="holdfast", instance="n1", version="v1.0.0"}'
        values: '1x500'
      - series: 'holdfast_build_info{job="holdfast", instance="n2", version="v1.1.0"}'
        values: '1x500'
    alert_rule_test:
      - eval_time: 7h
        alertname: HoldfastVersionsMixed
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast}
            exp_annotations:
              summary: "holdfast has run more than one release for six hours"
              description: "A rolling upgrade is unfinished."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfastversionsmixed
  - name: HoldfastVersionsMixed stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_build_info{job="holdfast", instance="n1", version="v1.0.0"}'
        values: '1x500'
      - series: 'holdfast_build_info{job="holdfast", instance="n2", version="v1.0.0"}'
        values: '1x500'
    alert_rule_test:
      - eval_time: 7h
        alertname: HoldfastVersionsMixed
        exp_alerts: []
  - name: HoldfastFeatureLevelHeld fires
    interval: 1m
    input_series:
      - series: 'holdfast_cluster_feature_level{job="holdfast", instance="n1"}'
        values: '1x3000'
      - series: 'holdfast_cluster_feature_level_known{job="holdfast", instance="n1"}'
        values: '2x3000'
    alert_rule_test:
      - eval_time: 49h
        alertname: HoldfastFeatureLevelHeld
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast}
            exp_annotations:
              summary: "holdfast has been below the feature level of its newest release for two days"
              description: "A member is down, runs an older release, or restarts every day."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfastfeaturelevelheld
  - name: HoldfastFeatureLevelHeld stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_cluster_feature_level{job="holdfast", instance="n1"}'
        values: '1x1800 2x1200'
      - series: 'holdfast_cluster_feature_level_known{job="holdfast", instance="n1"}'
        values: '2x3000'
    alert_rule_test:
      - eval_time: 29h
        alertname: HoldfastFeatureLevelHeld
        exp_alerts: []
      - eval_time: 49h
        alertname: HoldfastFeatureLevelHeld
        exp_alerts: []
  - name: HoldfastKeysDiffer fires
    interval: 1m
    input_series:
      - series: 'holdfast_http_keys_info{job="holdfast", instance="n1", digest="a"}'
        values: '1x20'
      - series: 'holdfast_http_keys_info{job="holdfast", instance="n2", digest="b"}'
        values: '1x20'
    alert_rule_test:
      - eval_time: 15m
        alertname: HoldfastKeysDiffer
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast}
            exp_annotations:
              summary: "the nodes of holdfast have different keys files"
              description: "Some keys work only on some nodes."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfastkeysdiffer
  - name: HoldfastKeysDiffer stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_http_keys_info{job="holdfast", instance="n1", digest="a"}'
        values: '1x20'
      - series: 'holdfast_http_keys_info{job="holdfast", instance="n2", digest="a"}'
        values: '1x20'
    alert_rule_test:
      - eval_time: 15m
        alertname: HoldfastKeysDiffer
        exp_alerts: []
  - name: HoldfastClusterKeysDiffer fires
    interval: 1m
    input_series:
      - series: 'holdfast_cluster_key_info{job="holdfast", instance="n1", key="a", use="sign"}'
        values: '1x60'
      - series: 'holdfast_cluster_key_info{job="holdfast", instance="n1", key="b", use="verify"}'
        values: '1x60'
    alert_rule_test:
      - eval_time: 45m
        alertname: HoldfastClusterKeysDiffer
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast}
            exp_annotations:
              summary: "a cluster key rotation in holdfast is unfinished"
              description: "For half an hour, nodes have accepted more than one key or used different ones."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfastclusterkeysdiffer
  - name: HoldfastClusterKeysDiffer stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_cluster_key_info{job="holdfast", instance="n1", key="a", use="sign"}'
        values: '1x60'
      - series: 'holdfast_cluster_key_info{job="holdfast", instance="n2", key="a", use="sign"}'
        values: '1x60'
    alert_rule_test:
      - eval_time: 45m
        alertname: HoldfastClusterKeysDiffer
        exp_alerts: []
  - name: HoldfastFileDescriptors fires
    interval: 1m
    input_series:
      - series: 'process_open_fds{job="holdfast", instance="n1"}'
        values: '900x10'
      - series: 'process_max_fds{job="holdfast", instance="n1"}'
        values: '1024x10'
    alert_rule_test:
      - eval_time: 8m
        alertname: HoldfastFileDescriptors
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast, instance: n1}
            exp_annotations:
              summary: "n1 has used 80% of its file descriptors"
              description: "At 100%, it stops accepting connections."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfastfiledescriptors
  - name: HoldfastFileDescriptors stays silent
    interval: 1m
    input_series:
      - series: 'process_open_fds{job="holdfast", instance="n1"}'
        values: '100x10'
      - series: 'process_max_fds{job="holdfast", instance="n1"}'
        values: '1024x10'
    alert_rule_test:
      - eval_time: 8m
        alertname: HoldfastFileDescriptors
        exp_alerts: []
  - name: HoldfastRateLimiting fires
    interval: 1m
    input_series:
      - series: 'holdfast_http_rate_limited_total{job="holdfast", instance="n1", limit="bad_tokens"}'
        values: '0+600x20'
    alert_rule_test:
      - eval_time: 15m
        alertname: HoldfastRateLimiting
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast, limit: bad_tokens}
            exp_annotations:
              summary: "the bad_tokens rate limit of holdfast rejects more than 5 requests per second"
              description: "A client is guessing tokens, or a proxy is missing from --trusted-proxies, so all clients appear to share its address."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfastratelimiting
  - name: HoldfastRateLimiting stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_http_rate_limited_total{job="holdfast", instance="n1", limit="bad_tokens"}'
        values: '0+6x20'
    alert_rule_test:
      - eval_time: 15m
        alertname: HoldfastRateLimiting
        exp_alerts: []
  - name: HoldfastStreamsRejected fires
    interval: 1m
    input_series:
      - series: 'holdfast_http_event_streams_rejected_total{job="holdfast", instance="n1"}'
        values: '0+12x30'
    alert_rule_test:
      - eval_time: 25m
        alertname: HoldfastStreamsRejected
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast}
            exp_annotations:
              summary: "nodes of holdfast keep rejecting event streams at --max-streams"
              description: "If no node has room, tabs poll, and show a logout up to 90 seconds late."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfaststreamsrejected
  - name: HoldfastStreamsRejected stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_http_event_streams_rejected_total{job="holdfast", instance="n1"}'
        values: '0x10 5000x20' # a failover
      - series: 'holdfast_http_event_streams_rejected_total{job="holdfast-roomy", instance="n1"}'
        values: '0+3x30'
    alert_rule_test:
      - eval_time: 14m
        alertname: HoldfastStreamsRejected
        exp_alerts: []
      - eval_time: 28m
        alertname: HoldfastStreamsRejected
        exp_alerts: []
  - name: HoldfastErrors fires
    interval: 1m
    input_series:
      - series: 'holdfast_http_requests_total{job="holdfast", instance="n1", code="200", route="/api/sessions/current/"}'
        values: '0+600x20'
      - series: 'holdfast_http_requests_total{job="holdfast", instance="n1", code="503", route="/api/sessions/current/"}'
        values: '0+60x20'
      - series: 'holdfast_http_rate_limited_total{job="holdfast", instance="n1", limit="key_downloads"}'
        values: '0x20'
      - series: 'holdfast_http_event_streams_rejected_total{job="holdfast", instance="n1"}'
        values: '0x20'
    alert_rule_test:
      - eval_time: 15m
        alertname: HoldfastErrors
        exp_alerts:
          - exp_labels: {severity: critical, job: holdfast}
            exp_annotations:
              summary: "over 1% of responses from holdfast are errors"
              description: "This counts 5xx responses, except for health checks. holdfast_http_problems_total breaks them down by error code."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfasterrors
  - name: HoldfastErrors fires next to rejected streams
    interval: 1m
    input_series:
      - series: 'holdfast_http_requests_total{job="holdfast", instance="n1", code="200", route="/api/sessions/current/"}'
        values: '0+600x20'
      - series: 'holdfast_http_requests_total{job="holdfast", instance="n1", code="503", route="/api/sessions/current/"}'
        values: '0+60x20'
      - series: 'holdfast_http_requests_total{job="holdfast", instance="n1", code="503", route="/api/sessions/current/events/"}'
        values: '0+60000x20'
      - series: 'holdfast_http_event_streams_rejected_total{job="holdfast", instance="n1"}'
        values: '0+60000x20'
      - series: 'holdfast_http_rate_limited_total{job="holdfast", instance="n1", limit="key_downloads"}'
        values: '0x20'
    alert_rule_test:
      - eval_time: 15m
        alertname: HoldfastErrors
        exp_alerts:
          - exp_labels: {severity: critical, job: holdfast}
            exp_annotations:
              summary: "over 1% of responses from holdfast are errors"
              description: "This counts 5xx responses, except for health checks. holdfast_http_problems_total breaks them down by error code."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfasterrors
  - name: HoldfastErrors stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_http_requests_total{job="holdfast", instance="n1", code="200", route="/api/sessions/current/"}'
        values: '0+600x20'
      - series: 'holdfast_http_requests_total{job="holdfast", instance="n1", code="503", route="/leaderz/"}'
        values: '0+600x20'
      - series: 'holdfast_http_requests_total{job="holdfast", instance="n1", code="503", route="/api/sessions/create/"}'
        values: '0+60x20'
      - series: 'holdfast_http_rate_limited_total{job="holdfast", instance="n1", limit="key_downloads"}'
        values: '0+60x20'
      - series: 'holdfast_http_requests_total{job="holdfast", instance="n1", code="503", route="/api/sessions/current/events/"}'
        values: '0+90x20'
      - series: 'holdfast_http_event_streams_rejected_total{job="holdfast", instance="n1"}'
        values: '0+90x20'
      - series: 'holdfast_http_requests_total{job="holdfast-quiet", instance="n1", code="503", route="/api/sessions/current/"}'
        values: '0+0.4x20'
      - series: 'holdfast_http_rate_limited_total{job="holdfast-quiet", instance="n1", limit="key_downloads"}'
        values: '0x20'
      - series: 'holdfast_http_event_streams_rejected_total{job="holdfast-quiet", instance="n1"}'
        values: '0x20'
    alert_rule_test:
      - eval_time: 15m
        alertname: HoldfastErrors
        exp_alerts: []
  - name: HoldfastRedisErrors fires
    interval: 1m
    input_series:
      - series: 'holdfast_redis_commands_total{job="holdfast", instance="n1", command="get", result="ok"}'
        values: '0+600x30'
      - series: 'holdfast_redis_commands_total{job="holdfast", instance="n2", command="unknown", result="error"}'
        values: '0+60x30'
    alert_rule_test:
      - eval_time: 25m
        alertname: HoldfastRedisErrors
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast}
            exp_annotations:
              summary: "over 5% of Redis commands sent to holdfast fail"
              description: "An application may be using unsupported commands or a wrong key. holdfast_redis_commands_total breaks them down by command."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfastrediserrors
  - name: HoldfastRedisErrors stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_redis_commands_total{job="holdfast", instance="n1", command="get", result="ok"}'
        values: '0+600x30'
      - series: 'holdfast_redis_commands_total{job="holdfast", instance="n1", command="unknown", result="error"}'
        values: '0+6x30'
      - series: 'holdfast_redis_commands_total{job="holdfast", instance="n1", command="probe", result="error"}'
        values: '0+60x30'
      - series: 'holdfast_redis_commands_total{job="holdfast", instance="n1", command="client", result="error"}'
        values: '0+60x30'
      - series: 'holdfast_redis_commands_total{job="holdfast-quiet", instance="n1", command="get", result="error"}'
        values: '0+0.4x30'
    alert_rule_test:
      - eval_time: 25m
        alertname: HoldfastRedisErrors
        exp_alerts: []
  - name: HoldfastWebhookDown fires
    interval: 1m
    input_series:
      - series: 'holdfast_webhooks_down{job="holdfast", instance="n1"}'
        values: '2x10 0x30'
      - series: 'holdfast_webhooks_down{job="holdfast", instance="n2"}'
        values: '0x10 2x30'
    alert_rule_test:
      - eval_time: 20m
        alertname: HoldfastWebhookDown
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast}
            exp_annotations:
              summary: "2 webhook receivers of holdfast are failing"
              description: "Their events are queued, and are deleted after --event-retention (30 days by default)."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfastwebhookdown
  - name: HoldfastWebhookDown stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_webhooks_down{job="holdfast", instance="n1"}'
        values: '1x10 0x30'
    alert_rule_test:
      - eval_time: 20m
        alertname: HoldfastWebhookDown
        exp_alerts: []
  - name: HoldfastArchiveTooOld fires
    interval: 1m
    input_series:
      - series: 'holdfast_archive_last_success_timestamp_seconds{job="holdfast", instance="n1"}'
        values: '-200000x100'
      - series: 'holdfast_archive_last_success_timestamp_seconds{job="holdfast", instance="n2"}'
        values: '-180000x100'
    alert_rule_test:
      - eval_time: 90m
        alertname: HoldfastArchiveTooOld
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast}
            exp_annotations:
              summary: "the newest scheduled backup of holdfast is more than two days old"
              description: "This covers all nodes with --snapshot-schedule. The alert also fires if they have never written a backup."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfastarchivetooold
  - name: HoldfastArchiveTooOld stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_archive_last_success_timestamp_seconds{job="holdfast", instance="n1"}'
        values: '-200000x100'
      - series: 'holdfast_archive_last_success_timestamp_seconds{job="holdfast", instance="n2"}'
        values: '0x100'
    alert_rule_test:
      - eval_time: 90m
        alertname: HoldfastArchiveTooOld
        exp_alerts: []
  - name: HoldfastArchiveFailed fires
    interval: 1m
    input_series:
      - series: 'holdfast_archive_failures_total{job="holdfast", instance="n1"}'
        values: '0x5 1x20'
    alert_rule_test:
      - eval_time: 8m
        alertname: HoldfastArchiveFailed
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast, instance: n1}
            exp_annotations:
              summary: "a scheduled backup on n1 failed"
              description: "The node retries every minute, and holdfast doctor shows the reason. If space is short, delete old backups, or move --snapshot-dir to a larger, separate disk."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfastarchivefailed
  - name: HoldfastArchiveFailed stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_archive_failures_total{job="holdfast", instance="n1"}'
        values: '1x25'
    alert_rule_test:
      - eval_time: 8m
        alertname: HoldfastArchiveFailed
        exp_alerts: []
  - name: HoldfastStateNotCompared fires
    interval: 1m
    input_series:
      - series: 'holdfast_cluster_state_hash_age_seconds{job="holdfast", instance="n1"}'
        values: '1000x30'
      - series: 'holdfast_cluster_member_up{job="holdfast", instance="n1", node="n2"}'
        values: '1x30'
    alert_rule_test:
      - eval_time: 15m
        alertname: HoldfastStateNotCompared
        exp_alerts:
          - exp_labels: {severity: warning, job: holdfast}
            exp_annotations:
              summary: "the leader of holdfast hasn't compared every member's data for 15 minutes"
              description: "Differences between the nodes could go unnoticed."
              runbook_url: https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfaststatenotcompared
  - name: HoldfastStateNotCompared stays silent
    interval: 1m
    input_series:
      - series: 'holdfast_cluster_state_hash_age_seconds{job="holdfast", instance="n1"}'
        values: '1000x30'
      - series: 'holdfast_cluster_member_up{job="holdfast", instance="n1", node="n2"}'
        values: '0x30'
    alert_rule_test:
      - eval_time: 15m
        alertname: HoldfastStateNotCompared
        exp_alerts: []
