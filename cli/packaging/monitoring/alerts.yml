# Prometheus alerting rules. Add this file to rule_files. docs/operations/monitoring.md describes
# how to respond to each alert.
groups:
  - name: tidelock
    rules:
      # One job may scrape several clusters, so alerts about a whole cluster group the servers by job, namespace and
      # cluster name. This series adds the name as a label. Servers before version 0.3 do not export it.
      - record: tidelock:server:info
        expr: >
          group by (job, instance, tidelock_cluster) (label_replace(tidelock_cluster_info, "tidelock_cluster", "$1", "name", "(.*)"))
          or on (job, instance) group by (job, instance) ({__name__=~"tidelock_.+"})
      # The scrape targets that are Tidelock servers, whatever their job is called.
      - record: tidelock:server:up
        expr: >
          up{job=~".*tidelock.*"}
          or (up and ignoring (version, level) last_over_time(tidelock_build_info[7d]))

      # The first part also covers targets that service discovery has removed. It does not apply while servers before
      # version 0.3 are running, because they may belong to the cluster.
      - alert: TidelockIsDown
        expr: >
          (
            group by (job, namespace, tidelock_cluster) (
              label_replace(last_over_time(tidelock_cluster_info[1d]), "tidelock_cluster", "$1", "name", "(.*)"))
            unless group by (job, namespace, tidelock_cluster) (tidelock_voters * on (job, instance) group_left (tidelock_cluster) tidelock:server:info)
            unless on (job, namespace) (tidelock_voters unless on (job, instance) tidelock_cluster_info)
          )
          or on (job, namespace) max by (job, namespace) (tidelock:server:up) == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: No server of {{ or $labels.tidelock_cluster $labels.job }} responds; the cluster is down, or Prometheus cannot reach it.
      - alert: TidelockHasNoLeader
        expr: max by (job, namespace, tidelock_cluster) (tidelock_has_leader * on (job, instance) group_left (tidelock_cluster) tidelock:server:info) == 0
        for: 10s
        labels: { severity: page }
        annotations:
          summary: Cluster {{ or $labels.tidelock_cluster $labels.job }} has no leader; writes and linearizable reads block or fail.
      - alert: TidelockHasSeveralLeaders
        expr: sum by (job, namespace, tidelock_cluster) (tidelock_is_leader * on (job, instance) group_left (tidelock_cluster) (tidelock:server:info{tidelock_cluster!=""})) > 1
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $value }} servers lead a cluster named {{ $labels.tidelock_cluster }}; separate clusters may grant the same locks."
      # A cluster that has always had one server does not alert.
      - alert: TidelockNextFailureIsAnOutage
        expr: >
          max by (job, namespace, tidelock_cluster) (
            (tidelock_failures_tolerated and on (job, instance) max_over_time(tidelock_voters[1d]) > 1)
            * on (job, instance) group_left (tidelock_cluster) tidelock:server:info) < 1
        for: 5m
        labels: { severity: page }
        annotations:
          summary: One more server failure in {{ or $labels.tidelock_cluster $labels.job }} will block all writes.
      - alert: TidelockServerIsAway
        expr: tidelock:server:up == 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has been unreachable for five minutes."
      - alert: TidelockMemberDoesNotRespond
        expr: >
          max by (job, namespace, tidelock_cluster, peer) (
            tidelock_peer_responding * on (job, instance) group_left (tidelock_cluster) tidelock:server:info) == 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: Server {{ $labels.peer }} of {{ or $labels.tidelock_cluster $labels.job }} has not responded to the leader for five minutes.
      - alert: TidelockDiskIsFull
        expr: tidelock_disk_full == 1
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} has a full disk and rejects writes that add data."
      - alert: TidelockDiskFillsUp
        expr: predict_linear(tidelock_disk_free_bytes[6h], 4 * 86400) < 0
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: The disk of {{ $labels.instance }} will be full within four days at the current rate.
      - alert: TidelockDiskIsSlow
        expr: min_over_time(tidelock_log_sync_recent_seconds[10m]) > 0.05
        labels: { severity: ticket }
        annotations:
          summary: The disk of {{ $labels.instance }} takes more than 50 ms per write.
      - alert: TidelockLeadersChange
        expr: >
          max by (job, namespace, tidelock_cluster) (
            increase(tidelock_leader_changes_total[15m]) * on (job, instance) group_left (tidelock_cluster) tidelock:server:info) > 3
        labels: { severity: ticket }
        annotations:
          summary: "{{ or $labels.tidelock_cluster $labels.job }} had more than three leader changes in 15 minutes; check the network and the disks."
      - alert: TidelockStalls
        expr: increase(tidelock_loop_stalls_total[5m]) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has repeated event-loop stalls; the server or its machine is overloaded."
      - alert: TidelockStateDiffers
        expr: tidelock_state_corrupt == 1
        for: 15m
        labels: { severity: page }
        annotations:
          summary: The on-disk state of {{ $labels.instance }} is corrupt; check its disk.
      - alert: TidelockClockIsOff
        expr: abs(tidelock_clock_offset_seconds) > 5
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: The clock of {{ $labels.instance }} differs from the other servers' clocks by {{ $value | humanizeDuration }}.
      - alert: TidelockQuotaIsNearlyUsedUp
        expr: >
          tidelock_quota_nodes / tidelock_quota_nodes_limit > 0.85
          or tidelock_quota_bytes / tidelock_quota_bytes_limit > 0.85
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.path }} has used {{ $value | humanizePercentage }} of its quota."
      # tidelock_backup_time_seconds is absent until the first backup. The value is then -1.
      - alert: TidelockHasNoFreshBackup
        expr: >
          time() - max by (job, namespace, tidelock_cluster) (
            tidelock_backup_time_seconds * on (job, instance) group_left (tidelock_cluster) tidelock:server:info) > 26 * 3600
          or -group by (job, namespace, tidelock_cluster) (tidelock_voters * on (job, instance) group_left (tidelock_cluster) tidelock:server:info)
          unless group by (job, namespace, tidelock_cluster) (tidelock_backup_time_seconds * on (job, instance) group_left (tidelock_cluster) tidelock:server:info)
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: >-
            {{ if lt $value 0.0 }}No scheduled backup of {{ or $labels.tidelock_cluster $labels.job }} has ever succeeded.{{ else }}The newest
            scheduled backup of {{ or $labels.tidelock_cluster $labels.job }} is {{ $value | humanizeDuration }} old.{{ end }}
      # The value is the number of runs that have failed or have not started.
      - alert: TidelockBackupsAreFailing
        expr: >
          max by (job, namespace, tidelock_cluster) ((
            tidelock_backup_failures >= 2
            or floor((time() - tidelock_backup_time_seconds) / tidelock_backup_period_seconds) >= 2
          ) * on (job, instance) group_left (tidelock_cluster) tidelock:server:info)
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: The last {{ $value }} scheduled backups of {{ or $labels.tidelock_cluster $labels.job }} have failed or did not run.
      - alert: TidelockArchiveIsBehind
        expr: >
          min by (job, namespace, tidelock_cluster) (
            tidelock_archive_delay_seconds * on (job, instance) group_left (tidelock_cluster) tidelock:server:info) > 300
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: No server of {{ or $labels.tidelock_cluster $labels.job }} could write to the archive for {{ $value | humanizeDuration }}.
      - alert: TidelockArchiveIsFailing
        expr: tidelock_archive_failing == 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} cannot write to its archive directory."
      - alert: TidelockArchiveHasGap
        expr: tidelock_archive_gap == 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: The archive of {{ $labels.instance }} has a gap; take a new backup.
      - alert: TidelockCertificateExpires
        expr: tidelock_tls_days <= 30
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: The certificate of {{ $labels.instance }} expires in {{ $value }} days.
      - alert: TidelockCertificateExpiresNow
        expr: tidelock_tls_days <= 3
        for: 15m
        labels: { severity: page }
        annotations:
          summary: The certificate of {{ $labels.instance }} expires within four days, or has expired.
      - alert: TidelockPermissionsAreNotEnforced
        expr: tidelock_permissions_unenforced == 1
        for: 30m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has users and rules, but does not enforce them; set access = closed."
      - alert: TidelockTimerIsFailing
        expr: max by (job, namespace, tidelock_cluster) (tidelock_timers_failing * on (job, instance) group_left (tidelock_cluster) tidelock:server:info) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "Failing recipe timers in {{ or $labels.tidelock_cluster $labels.job }}: {{ $value }}; tidelock doctor names them."
      - alert: TidelockBackgroundWorkIsNotDone
        expr: tidelock_background_skipped + tidelock_background_suspended > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} skips or has suspended expiries, timers or migrations; run tidelock doctor."
      - alert: TidelockRequestIsQuarantined
        expr: tidelock_quarantined_requests > 0
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has quarantined a request that crashed a server."
