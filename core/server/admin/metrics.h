/* metrics.h -- the table of all metrics. /metrics, `tidelockd --print-metrics` and
 * docs/reference/metrics.md are generated from it.
 *
 * A metric is a count, is 0 or 1, or has a name that ends in its unit (seconds, bytes,
 * slots). Labels must have few enough values for a scraper: methods, members, functions,
 * quotas or queues, but never sessions, clients or arbitrary paths. The build fails if
 * metrics_values.c computes no value for a row. */
#ifndef CORE_SERVER_ADMIN_METRICS_H
#define CORE_SERVER_ADMIN_METRICS_H

#include "core/base/bytes.h"

/*  type       name                       labels          description */
#define METRICS(M)                                                                         \
    M(INFO, build, "version, level",                                                       \
      "Always 1. The labels are the server's version and the newest format level that it " \
      "supports.")                                                                         \
    M(INFO, cluster, "name", "Always 1. The label gives the name of the cluster.")         \
    M(INFO, zone, "zone",                                                                  \
      "Always 1. The label gives the server's `zone` setting, if any.")                    \
    M(GAUGE, lead_priority, "", "This server's `lead-priority` setting.")                  \
    M(GAUGE, process_start_time_seconds, "",                                               \
      "Start time of the process as a Unix timestamp.")                                    \
    M(COUNTER, process_cpu_seconds, "", "CPU time used by all threads.")                   \
    M(GAUGE, process_resident_memory_bytes, "", "Resident memory size.")                   \
    M(GAUGE, process_open_fds, "", "Number of open file descriptors.")                     \
    M(GAUGE, process_max_fds, "", "Maximum number of open file descriptors.")              \
    M(GAUGE, has_leader, "",                                                               \
      "1 if this server is in contact with a leader that is serving requests.")            \
    M(GAUGE, is_leader, "", "1 if this server is the leader.")                             \
    M(COUNTER, leader_changes, "", "Number of leader changes that this server has seen.")  \
    M(COUNTER, leaderless_seconds, "",                                                     \
      "Time that this server has spent without a leader.")                                 \
    M(GAUGE, voters, "", "Number of voting members.")                                      \
    M(GAUGE, failures_tolerated, "",                                                       \
      "Further voters that can fail without an outage. Leader only.")                      \
    M(COUNTER, chosen_slots, "",                                                           \
      "Log entries (slots) that this server knows to be committed.")                       \
    M(COUNTER, applied_slots, "",                                                          \
      "Log entries (slots) that this server has applied to its data.")                     \
    M(GAUGE, peer_connected, "peer, direction",                                            \
      "1 if the incoming or outgoing connection to `peer` is up.")                         \
    M(GAUGE, peer_responding, "peer",                                                      \
      "1 if `peer` has responded within the election timeout. Leader only.")               \
    M(GAUGE, peer_lag_slots, "peer",                                                       \
      "Log entries (slots) that `peer` has not applied yet. Leader only.")                 \
    M(HISTOGRAM, loop_turn_seconds, "", "Duration of event-loop iterations.")              \
    M(COUNTER, loop_stalls, "",                                                            \
      "Event-loop iterations that took longer than `heartbeat-ms`.")                       \
    M(HISTOGRAM, log_sync_seconds, "",                                                     \
      "Time to write and sync the Paxos log. Of overlapping writes, only the first is "    \
      "measured.")                                                                         \
    M(GAUGE, log_sync_recent_seconds, "",                                                  \
      "Moving average of the time to write and sync the Paxos log.")                       \
    M(GAUGE, log_bytes, "", "Size of the Paxos log.")                                      \
    M(GAUGE, log_history_seconds, "",                                                      \
      "How far back the log's history reaches. A client that stays disconnected for "      \
      "longer cannot resume its watches.")                                                 \
    M(GAUGE, state_bytes, "",                                                              \
      "Size of the state database, which stores the nodes and sessions on disk.")          \
    M(GAUGE, disk_free_bytes, "", "Free space on the file system of the data directory.")  \
    M(GAUGE, disk_full, "",                                                                \
      "1 if this server's disk is full. The server then rejects writes that add data.")    \
    M(GAUGE, quarantined_requests, "",                                                     \
      "Requests that are blocked because they crashed or stalled a server in the last 10 " \
      "minutes.")                                                                          \
    M(GAUGE, background_skipped, "",                                                       \
      "Session ends, expiries, timers and migrations that the leader skips because it "    \
      "cannot process them. Always 0 on followers.")                                       \
    M(GAUGE, background_suspended, "",                                                     \
      "1 if this server was started with `suspend-background-work`.")                      \
    M(GAUGE, state_corrupt, "",                                                            \
      "1 if this server's state database failed its checksum verification. Returns to 0 "  \
      "once a snapshot has replaced the database.")                                        \
    M(GAUGE, connections, "", "Open client connections.")                                  \
    M(COUNTER, connections_refused, "",                                                    \
      "Client connections rejected because of a connection limit.")                        \
    M(COUNTER, connections_evicted, "",                                                    \
      "Unauthenticated connections closed to make room for other clients.")                \
    M(COUNTER, user_limit_hits, "limit",                                                   \
      "How often users reached the per-user limit whose key is in the label.")             \
    M(COUNTER, keys_refused, "",                                                           \
      "Clients rejected for an unknown, revoked or expired key.")                          \
    M(COUNTER, connections_ended, "",                                                      \
      "Connections closed because the client sent invalid input, did not finish a "        \
      "message, or did not read its responses.")                                           \
    M(COUNTER, client_received_bytes, "", "Bytes received from clients.")                  \
    M(COUNTER, client_sent_bytes, "", "Bytes sent to clients.")                            \
    M(GAUGE, client_unread_bytes, "", "Buffered output that clients have not read yet.")   \
    M(COUNTER, requests, "wire, method, result",                                           \
      "Completed requests, by protocol (the `wire` label), method and result. Only "       \
      "requests that access the replicated data are counted.")                             \
    M(HISTOGRAM, request_seconds, "class",                                                 \
      "Time from the arrival of a request to its response. The `class` label is `read`, "  \
      "`write`, `call` or `session`.")                                                     \
    M(GAUGE, requests_pending, "", "Requests on this server that have no response yet.")   \
    M(GAUGE, sessions, "", "Number of open sessions. Leader only.")                        \
    M(COUNTER, sessions_expired, "",                                                       \
      "Sessions that this server has expired as the leader.")                              \
    M(GAUGE, watches, "", "Watches on this server.")                                       \
    M(GAUGE, mirror_leases, "",                                                            \
      "Leases that the linearizable mirrors of this server's clients hold, including "     \
      "expired ones not yet released.")                                                    \
    M(COUNTER, mirror_recalls, "",                                                         \
      "How often a write made this leader recall mirror leases.")                          \
    M(COUNTER, mirror_recall_timeouts, "",                                                 \
      "How often a write waited for a mirror lease to expire, because a client or server " \
      "did not answer the recall.")                                                        \
    M(GAUGE, nodes, "", "Number of nodes in the tree.")                                    \
    M(GAUGE, data_bytes, "", "Total size of all node data.")                               \
    M(COUNTER, transactions, "", "The current transaction ID (zxid).")                     \
    M(GAUGE, quota_nodes, "path", "Nodes that count towards the quota on `path`.")         \
    M(GAUGE, quota_nodes_limit, "path", "The quota's limit on nodes, if it has one.")      \
    M(GAUGE, quota_bytes, "path",                                                          \
      "Size of the data that counts towards the quota on `path`.")                         \
    M(GAUGE, quota_bytes_limit, "path", "The quota's limit on data size, if it has one.")  \
    M(GAUGE, queue_items, "path, state",                                                   \
      "Items of a queue that are `ready`, `claimed`, `abandoned`, `delayed` or `dead`. "   \
      "Leader only.")                                                                      \
    M(GAUGE, queue_oldest_item_seconds, "path",                                            \
      "Time for which a queue's oldest ready item has waited. Leader only.")               \
    M(COUNTER, recipe_calls, "function",                                                   \
      "Recipe calls that this server has run as the leader.")                              \
    M(COUNTER, recipe_errors, "function", "Failures of this recipe function.")             \
    M(COUNTER, recipe_run_seconds, "function", "Time spent running this recipe function.") \
    M(GAUGE, recipe_throttled, "function",                                                 \
      "1 if this recipe function is throttled for exceeding its budget too often.")        \
    M(GAUGE, timers_failing, "",                                                           \
      "Number of timers whose latest run failed. Always 0 on followers.")                  \
    M(GAUGE, timer_failures, "function",                                                   \
      "Consecutive failures of this timer, for at most 64 timers. Leader only.")           \
    M(GAUGE, waiting_calls, "",                                                            \
      "Recipe calls that are waiting, for example for a lock. Leader only.")               \
    M(HISTOGRAM, lock_wait_seconds, "kind",                                                \
      "Time that calls waited for a grant at this leader, to the millisecond. The `kind` " \
      "is `lock`, `rwlock`, `semaphore`, `election`, `queue` or `other`.")                 \
    M(HISTOGRAM, lock_hold_seconds, "kind",                                                \
      "Time for which grants were held, if they ended at this leader.")                    \
    M(COUNTER, deadlocks, "", "Calls that this server has failed with `deadlock`.")        \
    M(GAUGE, clock_offset_seconds, "",                                                     \
      "How far this machine's clock is ahead of the other servers' clocks. Negative if "   \
      "it is behind.")                                                                     \
    M(GAUGE, has_backup, "", "1 if a scheduled backup has ever succeeded.")                \
    M(GAUGE, backup_time_seconds, "",                                                      \
      "Time of the latest scheduled backup as a Unix timestamp. Absent if none has "       \
      "succeeded.")                                                                        \
    M(GAUGE, backup_bytes, "", "Size of the latest scheduled backup.")                     \
    M(GAUGE, backup_period_seconds, "",                                                    \
      "Time between scheduled backups, from `backup save --every`. Absent if unknown.")    \
    M(GAUGE, backup_failures, "",                                                          \
      "Scheduled backups that have failed since the latest successful one.")               \
    M(GAUGE, backup_rehearsal_failed, "",                                                  \
      "1 if the latest attempt to download and restore the off-site copy has failed.")     \
    M(GAUGE, disk_low, "",                                                                 \
      "1 if less than 10% and less than 2 GiB of the data directory's disk are free.")     \
    M(GAUGE, reboot_unsafe, "",                                                            \
      "1 if a reboot would not bring back the server and its backups as they run now. "    \
      "`tidelock doctor` names the cause.")                                                \
    M(GAUGE, archive_delay_seconds, "",                                                    \
      "Age of the oldest change that is not archived yet. Absent without an archive.")     \
    M(GAUGE, archive_failing, "",                                                          \
      "1 if this server cannot write to its archive. Absent without an archive.")          \
    M(GAUGE, archive_upload_failing, "",                                                   \
      "1 if this server's archive is not being uploaded, although the backups are.")       \
    M(GAUGE, archive_gap, "",                                                              \
      "1 if the archive lacks a change that was made since the latest scheduled backup. "  \
      "No restore can cross the gap.")                                                     \
    M(GAUGE, node_history_bytes, "", "Disk space that this server's node history takes.")  \
    M(GAUGE, node_history_failing, "",                                                     \
      "1 if this server cannot write its node history, which then has a gap.")             \
    M(GAUGE, permissions_unenforced, "",                                                   \
      "1 if users or permission rules exist, but this server does not enforce them. Set "  \
      "`access = closed`.")                                                                \
    M(GAUGE, tls_cert_expiry_timestamp_seconds, "",                                        \
      "Unix time at which the server's certificate or its CA expires, whichever is "       \
      "first. Absent if neither expires.")                                                 \
    M(GAUGE, tls_days, "",                                                                 \
      "Days until the server's certificate or its CA expires. Absent if neither expires.") \
    M(GAUGE, format_version_max, "",                                                       \
      "Newest data format version (format level) that this server supports.")              \
    M(GAUGE, format_version, "",                                                           \
      "Data format version (format level) that the cluster currently uses.")

enum metric {
#define ID(type, name, labels, help) METRIC_##name,
    METRICS(ID)
#undef ID
        METRICS_COUNT
};

struct recipe_viewer;

/* State for writing the values of one metric. */
struct metrics_out {
    struct buf *out;
    enum metric metric;
    const struct recipe_viewer *viewer; /* decides which paths and functions are named */
    bool begun;                         /* the metric's header is already written */
};

/* Writes one value. `labels` is text in the Prometheus format without the braces, or
 * NULL. */
void metrics_put(struct metrics_out *o, double value, const char *labels);
/* Writes one value with one label. The label's value is escaped, so it may contain any
 * bytes. */
void metrics_put_by(struct metrics_out *o, const char *label, struct bytes name,
                    double value);
/* The same, followed by `others`: further labels in the Prometheus format, each after a comma. */
void metrics_put_by_and(struct metrics_out *o, const char *label, struct bytes name,
                        const char *others, double value);
struct counter_times;
/* Writes a histogram. `labels` is text in the Prometheus format without the braces, or
 * "". */
void metrics_put_times(struct metrics_out *o, const struct counter_times *times,
                       const char *labels);

struct admin;
/* Writes the current values of one metric, which may have any number of values. */
void metrics_value(struct metrics_out *o, const struct admin *a);

/* Writes all metrics in the Prometheus text format. */
void metrics_write(struct buf *out, const struct admin *a,
                   const struct recipe_viewer *viewer);
/* Writes the table of metrics as Markdown, for docs/reference/metrics.md. */
void metrics_print(struct buf *out);

#endif
