# Prometheus alerting rules. Add this file to rule_files. docs/operations/monitoring.md describes
# how to respond to each alert.
groups:
  - name: tidelock
    rules:
      - alert: TidelockHasNoLeader
        expr: max by (job) (tidelock_has_leader) == 0
        for: 10s
        labels: { severity: page }
        annotations:
          summary: Cluster {{ $labels.job }} has no leader; writes and linearizable reads block or fail.
      - alert: TidelockNextFailureIsAnOutage
        expr: max by (job) (tidelock_failures_tolerated) < 1 and max by (job) (tidelock_voters) > 2
        for: 5m
        labels: { severity: page }
        annotations:
          summary: One more server failure in {{ $labels.job }} will block all writes.
      - alert: TidelockServerIsAway
        expr: up{job=~".*tidelock.*"} == 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has been unreachable for five minutes."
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
        expr: max by (job) (increase(tidelock_leader_changes_total[15m])) > 3
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.job }} had more than three leader changes in 15 minutes; check the network and the disks."
      - alert: TidelockStalls
        expr: increase(tidelock_loop_stalls_total[5m]) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has repeated event-loop stalls; the server or its machine is overloaded."
      - alert: TidelockStateDiffers
        expr: tidelock_state_differs == 1
        for: 15m
        labels: { severity: page }
        annotations:
          summary: The on-disk state of {{ $labels.instance }} is corrupt; check its disk.
      - alert: TidelockClockIsOff
        expr: abs(tidelock_clock_off_seconds) > 5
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
      - alert: TidelockHasNoFreshBackup
        expr: time() - max by (job) (tidelock_backup_time_seconds) > 26 * 3600
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: The newest scheduled backup of {{ $labels.job }} is {{ $value | humanizeDuration }} old.
      - alert: TidelockArchiveIsBehind
        expr: min by (job) (tidelock_archive_delay_seconds) > 300
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: No server of {{ $labels.job }} could write to the archive for {{ $value | humanizeDuration }}.
