# Prometheus alerting rules. Add this file to rule_files. The summary of an alert says what
# is wrong, and the description what to do. runbook_url is a path in the manual.
groups:
  - name: tidelock
    rules:
      # One job may scrape several clusters, so alerts about a whole cluster group the servers by job, namespace and
      # cluster name. This series adds the name as a label.
      - record: tidelock:server:info
        expr: >
          group by (job, instance, tidelock_cluster) (label_replace(tidelock_cluster_info, "tidelock_cluster", "$1", "name", "(.*)"))
          or on (job, instance) group by (job, instance) ({__name__=~"tidelock_.+"})
      # The scrape targets that are Tidelock servers, whatever their job is called.
      - record: tidelock:server:up
        expr: >
          up{job=~".*tidelock.*"}
          or (up and ignoring (version, level) last_over_time(tidelock_build_info[7d]))

      # The first part also covers targets that service discovery has removed.
      - alert: TidelockIsDown
        expr: >
          (
            group by (job, namespace, tidelock_cluster) (
              label_replace(last_over_time(tidelock_cluster_info[1d]), "tidelock_cluster", "$1", "name", "(.*)"))
            unless group by (job, namespace, tidelock_cluster) (tidelock_voters * on (job, instance) group_left (tidelock_cluster) tidelock:server:info)
          )
          or on (job, namespace) max by (job, namespace) (tidelock:server:up) == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: No server of {{ or $labels.tidelock_cluster $labels.job }} responds; the cluster is down, or Prometheus cannot reach it.
          description: Run `tidelock doctor`, and start the servers.
          runbook_url: docs/operations/alerts.md#tidelockisdown
      - alert: TidelockHasNoLeader
        expr: max by (job, namespace, tidelock_cluster) (tidelock_has_leader * on (job, instance) group_left (tidelock_cluster) tidelock:server:info) == 0
        for: 10s
        labels: { severity: page }
        annotations:
          summary: Cluster {{ or $labels.tidelock_cluster $labels.job }} has no leader; writes and linearizable reads block or fail.
          description: Run `tidelock status`, and start or reconnect the missing servers.
          runbook_url: docs/operations/alerts.md#tidelockhasnoleader
      - alert: TidelockHasSeveralLeaders
        expr: sum by (job, namespace, tidelock_cluster) (tidelock_is_leader * on (job, instance) group_left (tidelock_cluster) (tidelock:server:info{tidelock_cluster!=""})) > 1
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $value }} servers lead a cluster named {{ $labels.tidelock_cluster }}; separate clusters may grant the same locks."
          description: Stop one of the clusters.
          runbook_url: docs/operations/alerts.md#tidelockhasseveralleaders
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
          description: Postpone maintenance. Run `tidelock status`, and restart or replace the unhealthy voter.
          runbook_url: docs/operations/alerts.md#tidelocknextfailureisanoutage
      - alert: TidelockServerIsAway
        expr: tidelock:server:up == 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has been unreachable for five minutes."
          description: Check the server's log, its admin address and the firewall.
          runbook_url: docs/operations/alerts.md#tidelockserverisaway
      - alert: TidelockMemberDoesNotRespond
        expr: >
          max by (job, namespace, tidelock_cluster, peer) (
            tidelock_peer_responding * on (job, instance) group_left (tidelock_cluster) tidelock:server:info) == 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: Server {{ $labels.peer }} of {{ or $labels.tidelock_cluster $labels.job }} has not responded to the leader for five minutes.
          description: Run `tidelock doctor`, and restart or replace the server.
          runbook_url: docs/operations/alerts.md#tidelockmemberdoesnotrespond
      - alert: TidelockDiskIsFull
        expr: tidelock_disk_full == 1
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} has a full disk and rejects writes that add data."
          description: Free space on the disk, or enlarge it.
          runbook_url: docs/operations/alerts.md#tidelockdiskisfull
      - alert: TidelockDiskFillsUp
        expr: predict_linear(tidelock_disk_free_bytes[6h], 4 * 86400) < 0 or tidelock_disk_low == 1
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: The disk of {{ $labels.instance }} is nearly full, or will be full within four days at the current rate.
          description: Run `tidelock top --by paths` to find what grows, or enlarge the disk.
          runbook_url: docs/operations/alerts.md#tidelockdiskfillsup
      - alert: TidelockDiskIsSlow
        expr: min_over_time(tidelock_log_sync_recent_seconds[10m]) > 0.05
        labels: { severity: ticket }
        annotations:
          summary: The disk of {{ $labels.instance }} takes more than 50 ms per write.
          description: Check the disk. If this server leads, run `tidelock transfer`.
          runbook_url: docs/operations/alerts.md#tidelockdiskisslow
      - alert: TidelockLeadersChange
        expr: >
          max by (job, namespace, tidelock_cluster) (
            increase(tidelock_leader_changes_total[15m]) * on (job, instance) group_left (tidelock_cluster) tidelock:server:info) > 3
        labels: { severity: ticket }
        annotations:
          summary: "{{ or $labels.tidelock_cluster $labels.job }} had more than three leader changes in 15 minutes."
          description: Check for packet loss, slow disks and CPU throttling.
          runbook_url: docs/operations/alerts.md#tidelockleaderschange
      - alert: TidelockStalls
        expr: increase(tidelock_loop_stalls_total[5m]) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has repeated event-loop stalls; the server or its machine is overloaded."
          description: Run `tidelock why slow`, and check for CPU contention and swapping.
          runbook_url: docs/operations/alerts.md#tidelockstalls
      - alert: TidelockStateDiffers
        expr: tidelock_state_corrupt == 1
        for: 15m
        labels: { severity: page }
        annotations:
          summary: The on-disk state of {{ $labels.instance }} is corrupt.
          description: Check that the server can reach a healthy one, and replace its disk.
          runbook_url: docs/operations/alerts.md#tidelockstatediffers
      - alert: TidelockClockIsOff
        expr: abs(tidelock_clock_offset_seconds) > 5
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: The clock of {{ $labels.instance }} differs from the other servers' clocks by {{ $value | humanizeDuration }}.
          description: Fix the machine's time synchronization.
          runbook_url: docs/operations/alerts.md#tidelockclockisoff
      - alert: TidelockQuotaIsNearlyUsedUp
        expr: >
          tidelock_quota_nodes / tidelock_quota_nodes_limit > 0.85
          or tidelock_quota_bytes / tidelock_quota_bytes_limit > 0.85
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.path }} has used {{ $value | humanizePercentage }} of its quota."
          description: Delete nodes, or raise the limit with `tidelock quota`.
          runbook_url: docs/operations/alerts.md#tidelockquotaisnearlyusedup
      - alert: TidelockQueueIsStuck
        expr: >
          group by (job, namespace, path) (
            tidelock_queue_oldest_item_seconds > 900 or tidelock_queue_items{state="dead"} > 0)
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "The queue {{ $labels.path }} has dead letters, or items that no worker takes."
          description: Run `tidelock queue status` with its path.
          runbook_url: docs/operations/alerts.md#tidelockqueueisstuck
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
          description: Check the log of tidelock-backup, and that its schedule is enabled.
          runbook_url: docs/operations/alerts.md#tidelockhasnofreshbackup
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
          description: Read the log of tidelock-backup, and fix the error.
          runbook_url: docs/operations/alerts.md#tidelockbackupsarefailing
      # The next backup repeats a failed rehearsal.
      - alert: TidelockRehearsalFails
        expr: >
          max by (job, namespace, tidelock_cluster) (
            tidelock_backup_rehearsal_failed * on (job, instance) group_left (tidelock_cluster) tidelock:server:info) == 1
        for: 90m
        labels: { severity: ticket }
        annotations:
          summary: The off-site copy of {{ or $labels.tidelock_cluster $labels.job }} cannot be restored.
          description: Run `tidelock backup rehearse` on a host, and fix the error.
          runbook_url: docs/operations/alerts.md#tidelockrehearsalfails
      - alert: TidelockArchiveIsBehind
        expr: >
          min by (job, namespace, tidelock_cluster) (
            tidelock_archive_delay_seconds * on (job, instance) group_left (tidelock_cluster) tidelock:server:info) > 300
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: No server of {{ or $labels.tidelock_cluster $labels.job }} could write to the archive for {{ $value | humanizeDuration }}.
          description: Repair the archive directory, and then take a backup.
          runbook_url: docs/operations/alerts.md#tidelockarchiveisbehind
      # A write that hangs does not fail, and shows only as a delay.
      - alert: TidelockArchiveIsFailing
        expr: tidelock_archive_failing == 1 or tidelock_archive_delay_seconds > 300
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} cannot write to its archive directory."
          description: Run `tidelock doctor`, and check the archive's mount and free space.
          runbook_url: docs/operations/alerts.md#tidelockarchiveisfailing
      - alert: TidelockArchiveIsNotUploaded
        expr: tidelock_archive_upload_failing == 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "The archive of {{ $labels.instance }} does not reach the off-site location."
          description: Read the log of tidelock-upload, and fix the error.
          runbook_url: docs/operations/alerts.md#tidelockarchiveisnotuploaded
      - alert: TidelockArchiveHasGap
        expr: tidelock_archive_gap == 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: The archive of {{ $labels.instance }} has a gap.
          description: Take a backup with `systemctl start tidelock-backup`.
          runbook_url: docs/operations/alerts.md#tidelockarchivehasgap
      - alert: TidelockCertificateExpires
        expr: tidelock_tls_days <= 30
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: The certificate of {{ $labels.instance }} expires in {{ $value }} days.
          description: Replace the certificate.
          runbook_url: docs/operations/alerts.md#tidelockcertificateexpires
      - alert: TidelockCertificateExpiresNow
        expr: tidelock_tls_days <= 3
        for: 15m
        labels: { severity: page }
        annotations:
          summary: The certificate of {{ $labels.instance }} expires within four days, or has expired.
          description: Replace the certificate now.
          runbook_url: docs/operations/alerts.md#tidelockcertificateexpiresnow
      - alert: TidelockPermissionsAreNotEnforced
        expr: tidelock_permissions_unenforced == 1
        for: 30m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has users and rules, but does not enforce them."
          description: Set access = closed, and restart the server.
          runbook_url: docs/operations/alerts.md#tidelockpermissionsarenotenforced
      - alert: TidelockTimerIsFailing
        expr: max by (job, namespace, tidelock_cluster) (tidelock_timers_failing * on (job, instance) group_left (tidelock_cluster) tidelock:server:info) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "Failing recipe timers in {{ or $labels.tidelock_cluster $labels.job }}: {{ $value }}."
          description: Run `tidelock doctor` and `tidelock recipe log RECIPE`, and fix the recipe.
          runbook_url: docs/operations/alerts.md#tidelocktimerisfailing
      - alert: TidelockBackgroundWorkIsNotDone
        expr: tidelock_background_skipped + tidelock_background_suspended > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} skips or has suspended expiries, timers or migrations."
          description: Run `tidelock doctor`, and repair the data or recipe that it names.
          runbook_url: docs/operations/alerts.md#tidelockbackgroundworkisnotdone
      - alert: TidelockRequestIsQuarantined
        expr: tidelock_quarantined_requests > 0
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has quarantined a request that crashed a server."
          description: Find the request in the server's log, and stop its client.
          runbook_url: docs/operations/alerts.md#tidelockrequestisquarantined
      - alert: TidelockWouldNotSurviveReboot
        expr: tidelock_reboot_unsafe == 1
        for: 30m
        labels: { severity: ticket }
        annotations:
          summary: "A reboot would not bring back {{ $labels.instance }} and its backups as they run now."
          description: Run `tidelock doctor`, and fix the cause before you restart the server.
          runbook_url: docs/operations/alerts.md#tidelockwouldnotsurvivereboot

      # The remaining alerts cover what applications see. Results such as no_node, bad_version and the timeout
      # of a lock are ordinary outcomes, and do not count as errors.
      - alert: TidelockRequestsFail
        expr: >
          sum by (job, namespace, tidelock_cluster, result) (
            rate(tidelock_requests_total{result=~"no_quorum|busy|disk_full|io|damaged|over_quota|too_large|not_permitted|script_failed|over_budget|resting|quarantined"}[5m])
            * on (job, instance) group_left (tidelock_cluster) tidelock:server:info)
          / ignoring (result) group_left sum by (job, namespace, tidelock_cluster) (
            rate(tidelock_requests_total[5m]) * on (job, instance) group_left (tidelock_cluster) tidelock:server:info) > 0.01
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to {{ or $labels.tidelock_cluster $labels.job }} fail with {{ $labels.result }}."
          description: Run `tidelock doctor`, and look up the error.
          runbook_url: docs/operations/alerts.md#tidelockrequestsfail
      # Recipe calls are left out, because they may wait for a lock.
      - alert: TidelockRequestsAreSlow
        expr: histogram_quantile(0.99, rate(tidelock_request_seconds_bucket{class=~"read|write"}[5m])) > 0.5
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "One {{ $labels.class }} in a hundred on {{ $labels.instance }} takes more than half a second."
          description: Run `tidelock why slow`.
          runbook_url: docs/operations/alerts.md#tidelockrequestsareslow
      - alert: TidelockKeysAreRefused
        expr: >
          sum by (job, namespace, tidelock_cluster) (
            increase(tidelock_keys_refused_total[5m]) * on (job, instance) group_left (tidelock_cluster) tidelock:server:info) > 0
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: Clients of {{ or $labels.tidelock_cluster $labels.job }} keep connecting with an unknown, revoked or expired key.
          description: Find bad_key in the audit log, and give that client a new access file.
          runbook_url: docs/operations/alerts.md#tidelockkeysarerefused
      - alert: TidelockSessionsExpire
        expr: >
          sum by (job, namespace, tidelock_cluster) (
            increase(tidelock_sessions_expired_total[15m]) * on (job, instance) group_left (tidelock_cluster) tidelock:server:info) > 5
        labels: { severity: ticket }
        annotations:
          summary: More than five sessions of {{ or $labels.tidelock_cluster $labels.job }} expired in 15 minutes, and lost their locks.
          description: Check the applications for crashes, pauses and network failures.
          runbook_url: docs/operations/alerts.md#tidelocksessionsexpire
