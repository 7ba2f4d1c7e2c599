# For `promtool test rules`: the fault that fires each alert of
# cli/packaging/monitoring/alerts.yml. The last test is a healthy day, on which no alert may fire.
# monitoring.sh runs this file beside a copy of the rules whose only annotation is the summary.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: nobody leads
    interval: 15s
    input_series:
      - { series: 'tidelock_has_leader{job="tidelock", instance="a"}', values: "1x4 0x40" }
      - { series: 'tidelock_has_leader{job="tidelock", instance="b"}', values: "1x4 0x40" }
    alert_rule_test:
      - eval_time: 1m
        alertname: TidelockHasNoLeader
      - eval_time: 3m
        alertname: TidelockHasNoLeader
        exp_alerts:
          - exp_labels: { severity: page, job: tidelock }
            exp_annotations: { summary: "Cluster tidelock has no leader; writes and linearizable reads block or fail." }

  - name: two of three are left, and one server alone is as it should be
    interval: 15s
    input_series:
      - { series: 'tidelock_failures_tolerated{job="tidelock", instance="a"}', values: "0x40" }
      - { series: 'tidelock_voters{job="tidelock", instance="a"}', values: "3x40" }
      - { series: 'tidelock_failures_tolerated{job="alone", instance="c"}', values: "0x40" }
      - { series: 'tidelock_voters{job="alone", instance="c"}', values: "1x40" }
    alert_rule_test:
      - eval_time: 4m
        alertname: TidelockNextFailureIsAnOutage
      - eval_time: 6m
        alertname: TidelockNextFailureIsAnOutage
        exp_alerts:
          - exp_labels: { severity: page, job: tidelock }
            exp_annotations: { summary: "One more server failure in tidelock will block all writes." }

  - name: two voters are left after a removal
    interval: 15s
    input_series:
      - { series: 'tidelock_failures_tolerated{job="tidelock", instance="a"}', values: "0x40" }
      - { series: 'tidelock_voters{job="tidelock", instance="a"}', values: "2x40" }
    alert_rule_test:
      - eval_time: 6m
        alertname: TidelockNextFailureIsAnOutage
        exp_alerts:
          - exp_labels: { severity: page, job: tidelock }
            exp_annotations: { summary: "One more server failure in tidelock will block all writes." }

  - name: two servers lead under one cluster name, and a third under another
    interval: 15s
    input_series:
      - { series: 'tidelock_is_leader{job="tidelock", instance="a"}', values: "1x40" }
      - { series: 'tidelock_is_leader{job="tidelock", instance="b"}', values: "0x8 1x32" }
      - { series: 'tidelock_is_leader{job="tidelock", instance="c"}', values: "1x40" }
      - { series: 'tidelock_cluster_info{job="tidelock", instance="a", name="prod"}', values: "1x40" }
      - { series: 'tidelock_cluster_info{job="tidelock", instance="b", name="prod"}', values: "1x40" }
      - { series: 'tidelock_cluster_info{job="tidelock", instance="c", name="test"}', values: "1x40" }
    alert_rule_test:
      - eval_time: 2m
        alertname: TidelockHasSeveralLeaders
      - eval_time: 6m
        alertname: TidelockHasSeveralLeaders
        exp_alerts:
          - exp_labels: { severity: page, job: tidelock, tidelock_cluster: prod }
            exp_annotations: { summary: "2 servers lead a cluster named prod; separate clusters may grant the same locks." }

  - name: a disk that was filled, and is slow
    interval: 15s
    input_series:
      - { series: 'tidelock_disk_full{instance="a"}', values: "0x4 1x40" }
      - { series: 'tidelock_log_sync_recent_seconds{instance="a"}', values: "0.2x60" }
      - { series: 'tidelock_log_sync_recent_seconds{instance="b"}', values: "0.2x20 0.001x40" }
    alert_rule_test:
      - eval_time: 3m
        alertname: TidelockDiskIsFull
        exp_alerts:
          - exp_labels: { severity: page, instance: a }
            exp_annotations: { summary: "a has a full disk and rejects writes that add data." }
      - eval_time: 12m
        alertname: TidelockDiskIsSlow
        exp_alerts:
          - exp_labels: { severity: ticket, instance: a }
            exp_annotations: { summary: "The disk of a takes more than 50 ms per write." }

  - name: a disk that will be full in two days
    interval: 10m
    input_series:
      - { series: 'tidelock_disk_free_bytes{instance="a"}', values: "10000000000-30000000x72" }
    alert_rule_test:
      - eval_time: 8h
        alertname: TidelockDiskFillsUp
        exp_alerts:
          - exp_labels: { severity: ticket, instance: a }
            exp_annotations: { summary: "The disk of a is nearly full, or will be full within four days at the current rate." }

  - name: leaders change, and a loop stalls
    interval: 1m
    input_series:
      - { series: 'tidelock_leader_changes_total{job="tidelock", instance="a"}', values: "0+1x30" }
      - { series: 'tidelock_loop_stalls_total{instance="a"}', values: "0+1x30" }
    alert_rule_test:
      - eval_time: 20m
        alertname: TidelockLeadersChange
        exp_alerts:
          - exp_labels: { severity: ticket, job: tidelock }
            exp_annotations: { summary: "tidelock had more than three leader changes in 15 minutes." }
      - eval_time: 20m
        alertname: TidelockStalls
        exp_alerts:
          - exp_labels: { severity: ticket, instance: a }
            exp_annotations: { summary: "a has repeated event-loop stalls; the server or its machine is overloaded." }

  - name: a server that is away, one with another state, and one with another time
    interval: 1m
    input_series:
      - { series: 'up{job="tidelock", instance="a"}', values: "0x30" }
      - { series: 'up{job="web", instance="w"}', values: "0x30" }
      - { series: 'tidelock_state_corrupt{instance="b"}', values: "1x30" }
      - { series: 'tidelock_clock_offset_seconds{instance="c"}', values: "-30x30" }
    alert_rule_test:
      - eval_time: 20m
        alertname: TidelockServerIsAway
        exp_alerts:
          - exp_labels: { severity: ticket, job: tidelock, instance: a }
            exp_annotations: { summary: "a has been unreachable for five minutes." }
      - eval_time: 20m
        alertname: TidelockStateDiffers
        exp_alerts:
          - exp_labels: { severity: page, instance: b }
            exp_annotations: { summary: "The on-disk state of b is corrupt." }
      - eval_time: 20m
        alertname: TidelockClockIsOff
        exp_alerts:
          - exp_labels: { severity: ticket, instance: c }
            exp_annotations: { summary: "The clock of c differs from the other servers' clocks by 30s." }

  - name: a quota
    interval: 1m
    input_series:
      - { series: 'tidelock_quota_nodes{path="/a"}', values: "90x30" }
      - { series: 'tidelock_quota_nodes_limit{path="/a"}', values: "100x30" }
      - { series: 'tidelock_quota_nodes{path="/b"}', values: "9x30" }
      - { series: 'tidelock_quota_nodes_limit{path="/b"}', values: "100x30" }
    alert_rule_test:
      - eval_time: 20m
        alertname: TidelockQuotaIsNearlyUsedUp
        exp_alerts:
          - exp_labels: { severity: ticket, path: /a }
            exp_annotations: { summary: "/a has used 90% of its quota." }

  - name: queues
    interval: 1m
    input_series:
      - { series: 'tidelock_queue_oldest_item_seconds{path="/old"}', values: "1000x10" }
      - { series: 'tidelock_queue_items{path="/dead", state="dead"}', values: "1x10" }
      - { series: 'tidelock_queue_oldest_item_seconds{path="/busy"}', values: "60x10" }
      - { series: 'tidelock_queue_items{path="/busy", state="ready"}', values: "5000x10" }
    alert_rule_test:
      - eval_time: 8m
        alertname: TidelockQueueIsStuck
        exp_alerts:
          - exp_labels: { severity: ticket, path: /old }
            exp_annotations: { summary: "The queue /old has dead letters, or items that no worker takes." }
          - exp_labels: { severity: ticket, path: /dead }
            exp_annotations: { summary: "The queue /dead has dead letters, or items that no worker takes." }

  - name: a backup that becomes too old, and a job that scrapes no voters
    interval: 1m
    input_series:
      - { series: 'tidelock_backup_time_seconds{job="tidelock", instance="a"}', values: "-90000x130" }
      - { series: 'tidelock_nodes{job="other", instance="b"}', values: "1x130" }
    alert_rule_test:
      - eval_time: 1h
        alertname: TidelockHasNoFreshBackup
      - eval_time: 2h
        alertname: TidelockHasNoFreshBackup
        exp_alerts:
          - exp_labels: { severity: ticket, job: tidelock }
            exp_annotations: { summary: "The newest scheduled backup of tidelock is 1d 3h 0m 0s old." }

  - name: two missed or failed backups, but not one
    interval: 1m
    input_series:
      - { series: 'tidelock_backup_time_seconds{job="missed", instance="a"}', values: "0x140" }
      - { series: 'tidelock_backup_period_seconds{job="missed", instance="a"}', values: "3600x140" }
      - { series: 'tidelock_backup_failures{job="failed", instance="b"}', values: "1x119 2x20" }
    alert_rule_test:
      - eval_time: 125m
        alertname: TidelockBackupsAreFailing
      - eval_time: 135m
        alertname: TidelockBackupsAreFailing
        exp_alerts:
          - exp_labels: { severity: ticket, job: missed }
            exp_annotations: { summary: "The last 2 scheduled backups of missed have failed or did not run." }
          - exp_labels: { severity: ticket, job: failed }
            exp_annotations: { summary: "The last 2 scheduled backups of failed have failed or did not run." }

  - name: a failed rehearsal, failing uploads and a nearly full disk
    interval: 1m
    input_series:
      - { series: 'tidelock_backup_rehearsal_failed{job="failed", instance="a"}', values: "1x100" }
      - { series: 'tidelock_backup_rehearsal_failed{job="repaired", instance="b"}', values: "1x60 0x40" }
      - { series: 'tidelock_archive_upload_failing{job="failed", instance="a"}', values: "1x100" }
      - { series: 'tidelock_disk_low{job="failed", instance="a"}', values: "1x100" }
    alert_rule_test:
      - eval_time: 95m
        alertname: TidelockRehearsalFails
        exp_alerts:
          - exp_labels: { severity: ticket, job: failed }
            exp_annotations: { summary: "The off-site copy of failed cannot be restored." }
      - eval_time: 95m
        alertname: TidelockArchiveIsNotUploaded
        exp_alerts:
          - exp_labels: { severity: ticket, job: failed, instance: a }
            exp_annotations: { summary: "The archive of a does not reach the off-site location." }
      - eval_time: 95m
        alertname: TidelockDiskFillsUp
        exp_alerts:
          - exp_labels: { severity: ticket, job: failed, instance: a }
            exp_annotations: { summary: "The disk of a is nearly full, or will be full within four days at the current rate." }

  - name: an archive that nobody could write to, and one that a single server cannot reach
    interval: 1m
    input_series:
      - { series: 'tidelock_archive_delay_seconds{job="tidelock", instance="a"}', values: "0+60x30" }
      - { series: 'tidelock_archive_delay_seconds{job="tidelock", instance="b"}', values: "0+60x30" }
      - { series: 'tidelock_archive_delay_seconds{job="other", instance="c"}', values: "0+60x30" }
      - { series: 'tidelock_archive_delay_seconds{job="other", instance="d"}', values: "30x30" }
    alert_rule_test:
      - eval_time: 20m
        alertname: TidelockArchiveIsBehind
        exp_alerts:
          - exp_labels: { severity: ticket, job: tidelock }
            exp_annotations: { summary: "No server of tidelock could write to the archive for 20m 0s." }

  - name: all servers are down, and their cluster's name is unknown
    interval: 1m
    input_series:
      - { series: 'up{job="tidelock", instance="a"}', values: "0x10" }
      - { series: 'up{job="pods", instance="b"}', values: "1 0x10" }
      - { series: 'tidelock_build_info{job="pods", instance="b", version="0.1.0", level="2"}', values: "1 stale" }
      - { series: 'up{job="pods", instance="web"}', values: "1x10" }
    alert_rule_test:
      - eval_time: 5m
        alertname: TidelockIsDown
        exp_alerts:
          - exp_labels: { severity: page, job: tidelock }
            exp_annotations: { summary: "No server of tidelock responds; the cluster is down, or Prometheus cannot reach it." }
          - exp_labels: { severity: page, job: pods }
            exp_annotations: { summary: "No server of pods responds; the cluster is down, or Prometheus cannot reach it." }

  - name: clusters that share a job do not hide each other's failures
    interval: 1m
    input_series:
      - { series: 'up{job="pods", instance="a"}', values: "1x30" }
      - { series: 'tidelock_cluster_info{job="pods", instance="a", name="good"}', values: "1x30" }
      - { series: 'tidelock_voters{job="pods", instance="a"}', values: "3x30" }
      - { series: 'tidelock_has_leader{job="pods", instance="a"}', values: "1x30" }
      - { series: 'tidelock_backup_time_seconds{job="pods", instance="a"}', values: "1x30" }
      - { series: 'tidelock_cluster_info{job="pods", instance="b", name="stuck"}', values: "1x30" }
      - { series: 'tidelock_voters{job="pods", instance="b"}', values: "3x30" }
      - { series: 'tidelock_has_leader{job="pods", instance="b"}', values: "0x30" }
      - { series: 'up{job="pods", instance="c"}', values: "1 0x30" }
      - { series: 'tidelock_build_info{job="pods", instance="c", version="0.3.0", level="3"}', values: "1 stale" }
      - { series: 'tidelock_cluster_info{job="pods", instance="c", name="down"}', values: "1 stale" }
      - { series: 'up{job="pods", instance="d"}', values: "1 stale" }
      - { series: 'tidelock_cluster_info{job="pods", instance="d", name="deleted"}', values: "1 stale" }
      - { series: 'up{job="pods", instance="web"}', values: "0x30" }
    alert_rule_test:
      - eval_time: 20m
        alertname: TidelockHasNoLeader
        exp_alerts:
          - exp_labels: { severity: page, job: pods, tidelock_cluster: stuck }
            exp_annotations: { summary: "Cluster stuck has no leader; writes and linearizable reads block or fail." }
      - eval_time: 20m
        alertname: TidelockHasNoFreshBackup
        exp_alerts:
          - exp_labels: { severity: ticket, job: pods, tidelock_cluster: stuck }
            exp_annotations: { summary: "No scheduled backup of stuck has ever succeeded." }
      - eval_time: 20m
        alertname: TidelockIsDown
        exp_alerts:
          - exp_labels: { severity: page, job: pods, tidelock_cluster: down }
            exp_annotations: { summary: "No server of down responds; the cluster is down, or Prometheus cannot reach it." }
          - exp_labels: { severity: page, job: pods, tidelock_cluster: deleted }
            exp_annotations: { summary: "No server of deleted responds; the cluster is down, or Prometheus cannot reach it." }
      - eval_time: 20m
        alertname: TidelockServerIsAway
        exp_alerts:
          - exp_labels: { severity: ticket, job: pods, instance: c }
            exp_annotations: { summary: "c has been unreachable for five minutes." }

  - name: requests fail and are slow, keys are refused, and sessions expire
    interval: 1m
    input_series:
      - { series: 'tidelock_requests_total{job="tidelock", instance="a", result="ok"}', values: "0+500x30" }
      - { series: 'tidelock_requests_total{job="tidelock", instance="a", result="no_node"}', values: "0+445x30" }
      - { series: 'tidelock_requests_total{job="tidelock", instance="a", result="too_large"}', values: "0+5x30" }
      - { series: 'tidelock_requests_total{job="tidelock", instance="b", result="busy"}', values: "0+50x30" }
      - { series: 'tidelock_request_seconds_bucket{instance="a", class="write", le="0.5"}', values: "0+90x30" }
      - { series: 'tidelock_request_seconds_bucket{instance="a", class="write", le="1"}', values: "0+100x30" }
      - { series: 'tidelock_request_seconds_bucket{instance="a", class="write", le="+Inf"}', values: "0+100x30" }
      - { series: 'tidelock_request_seconds_bucket{instance="a", class="call", le="10"}', values: "0x30" }
      - { series: 'tidelock_request_seconds_bucket{instance="a", class="call", le="+Inf"}', values: "0+100x30" }
      - { series: 'tidelock_keys_refused_total{job="tidelock", instance="a"}', values: "0+1x30" }
      - { series: 'tidelock_keys_refused_total{job="typo", instance="c"}', values: "0x10 1x20" }
      - { series: 'tidelock_sessions_expired_total{job="tidelock", instance="a"}', values: "0+1x30" }
      - { series: 'tidelock_sessions_expired_total{job="crash", instance="c"}', values: "0x10 1x20" }
    alert_rule_test:
      - eval_time: 20m
        alertname: TidelockRequestsFail
        exp_alerts:
          - exp_labels: { severity: ticket, job: tidelock, result: busy }
            exp_annotations: { summary: "5% of the requests to tidelock fail with busy." }
      - eval_time: 20m
        alertname: TidelockRequestsAreSlow
        exp_alerts:
          - exp_labels: { severity: ticket, instance: a, class: write }
            exp_annotations: { summary: "One write in a hundred on a takes more than half a second." }
      - eval_time: 20m
        alertname: TidelockKeysAreRefused
        exp_alerts:
          - exp_labels: { severity: ticket, job: tidelock }
            exp_annotations: { summary: "Clients of tidelock keep connecting with an unknown, revoked or expired key." }
      - eval_time: 20m
        alertname: TidelockSessionsExpire
        exp_alerts:
          - exp_labels: { severity: ticket, job: tidelock }
            exp_annotations: { summary: "More than five sessions of tidelock expired in 15 minutes, and lost their locks." }

  - name: one server's archive hangs, and another server could not start again
    interval: 1m
    input_series:
      - { series: 'tidelock_archive_failing{instance="a"}', values: "0x40" }
      - { series: 'tidelock_archive_delay_seconds{instance="a"}', values: "0+60x40" }
      - { series: 'tidelock_archive_delay_seconds{instance="b"}', values: "30x40" }
      - { series: 'tidelock_reboot_unsafe{instance="b"}', values: "1x40" }
    alert_rule_test:
      - eval_time: 20m
        alertname: TidelockArchiveIsFailing
        exp_alerts:
          - exp_labels: { severity: ticket, instance: a }
            exp_annotations: { summary: "a cannot write to its archive directory." }
      - eval_time: 35m
        alertname: TidelockWouldNotSurviveReboot
        exp_alerts:
          - exp_labels: { severity: ticket, instance: b }
            exp_annotations: { summary: "A reboot would not bring back b and its backups as they run now." }

  - name: an archive with a gap, a request that crashed a server, and rules that are not enforced
    interval: 1m
    input_series:
      - { series: 'tidelock_permissions_unenforced{instance="a"}', values: "1x40" }
      - { series: 'tidelock_archive_gap{instance="a"}', values: "1x10" }
      - { series: 'tidelock_quarantined_requests{instance="a"}', values: "1x10" }
      - { series: 'tidelock_background_skipped{instance="a"}', values: "1x10" }
      - { series: 'tidelock_background_suspended{instance="a"}', values: "0x10" }
    alert_rule_test:
      - eval_time: 6m
        alertname: TidelockArchiveHasGap
        exp_alerts:
          - exp_labels: { severity: ticket, instance: a }
            exp_annotations: { summary: "The archive of a has a gap." }
      - eval_time: 31m
        alertname: TidelockPermissionsAreNotEnforced
        exp_alerts:
          - exp_labels: { severity: ticket, instance: a }
            exp_annotations: { summary: "a has users and rules, but does not enforce them." }
      - eval_time: 6m
        alertname: TidelockBackgroundWorkIsNotDone
        exp_alerts:
          - exp_labels: { severity: ticket, instance: a }
            exp_annotations: { summary: "a skips or has suspended expiries, timers or migrations." }
      - eval_time: 1m
        alertname: TidelockRequestIsQuarantined
        exp_alerts:
          - exp_labels: { severity: ticket, instance: a }
            exp_annotations: { summary: "a has quarantined a request that crashed a server." }

  - name: an ordinary day
    interval: 1m
    input_series:
      - { series: 'up{job="tidelock", instance="a"}', values: "1x600" }
      - { series: 'tidelock_has_leader{job="tidelock", instance="a"}', values: "1x100 0 1x500" }
      - { series: 'tidelock_failures_tolerated{job="tidelock", instance="a"}', values: "1x100 0x2 1x500" }
      - { series: 'tidelock_voters{job="tidelock", instance="a"}', values: "3x600" }
      - { series: 'tidelock_backup_time_seconds{job="tidelock", instance="a"}', values: "0+60x600" }
      - { series: 'tidelock_tls_days{instance="a"}', values: "31x600" }
      - { series: 'tidelock_disk_full{instance="a"}', values: "0x600" }
      - { series: 'tidelock_disk_free_bytes{instance="a"}', values: "10000000000-1000x600" }
      - { series: 'tidelock_log_sync_recent_seconds{instance="a"}', values: "0.001x100 0.2 0.001x500" }
      - { series: 'tidelock_leader_changes_total{job="tidelock", instance="a"}', values: "1x100 2x500" }
      - { series: 'tidelock_loop_stalls_total{instance="a"}', values: "0x600" }
      - { series: 'tidelock_state_corrupt{instance="a"}', values: "0x600" }
      - { series: 'tidelock_clock_offset_seconds{instance="a"}', values: "0.1x600" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 1h45m, exp_samples: [] }
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 5h, exp_samples: [] }
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 9h, exp_samples: [] }
