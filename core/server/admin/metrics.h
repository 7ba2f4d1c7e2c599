/* metrics.h -- the table of all metrics. /metrics, `tidelockd --print-metrics` and
 * docs/reference/metrics.md are generated from it.
 *
 * A metric is a count, is 0 or 1, or has a name that ends in its unit (seconds, bytes,
 * slots). Labels must have few enough values for a scraper: methods, members, functions or
 * quotas, but never sessions, clients or arbitrary paths. The build fails if
 * metrics_values.c computes no value for a row. */
#ifndef CORE_SERVER_ADMIN_METRICS_H
#define CORE_SERVER_ADMIN_METRICS_H

#include "core/base/bytes.h"

/*  type       name                       labels          description */
#define METRICS(M)                                                                         \
    M(INFO, build, "version, level",                                                       \
      "Always 1. The `version` label is the server's Tidelock version. The `level` label " \
      "is the newest data format version that the server supports.")                       \
    M(INFO, cluster, "name", "Always 1. The label gives the name of the cluster.")         \
    M(INFO, zone, "zone",                                                                  \
      "Always 1. The label gives the server's `zone` setting, and is empty if no zone is " \
      "set.")                                                                              \
    M(GAUGE, lead_priority, "",                                                            \
      "Value of this server's `lead-priority` setting. The cluster prefers a leader with " \
      "a higher value.")                                                                   \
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
      "Number of additional voting servers that can fail without an outage. At 0, the "    \
      "next failure causes an outage. Only the leader reports this metric.")               \
    M(COUNTER, chosen_slots, "",                                                           \
      "Number of entries (slots) in the replicated log that this server knows to be "      \
      "committed.")                                                                        \
    M(COUNTER, applied_slots, "",                                                          \
      "Number of entries (slots) in the replicated log that this server has applied to "   \
      "its data.")                                                                         \
    M(GAUGE, peer_connected, "peer, direction",                                            \
      "1 if this server is connected to the server in the `peer` label. The `direction` "  \
      "label distinguishes the incoming connection from the outgoing one.")                \
    M(GAUGE, peer_responding, "peer",                                                      \
      "1 if the server in the `peer` label has responded within the election timeout. "    \
      "Only the leader reports this metric.")                                              \
    M(GAUGE, peer_lag_slots, "peer",                                                       \
      "Number of log entries (slots) that the server in the `peer` label has not applied " \
      "yet. Only the leader reports this metric.")                                         \
    M(HISTOGRAM, loop_turn_seconds, "", "Duration of event-loop iterations.")              \
    M(COUNTER, loop_stalls, "",                                                            \
      "Number of event-loop iterations that took longer than the heartbeat interval "      \
      "(`heartbeat-ms`).")                                                                 \
    M(HISTOGRAM, log_sync_seconds, "",                                                     \
      "Time taken to write to the Paxos log and sync it to disk. The values are a "        \
      "sample: "                                                                           \
      "when writes overlap, only the first is measured.")                                  \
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
      "Number of requests that are blocked (quarantined) because they crashed or "         \
      "stalled a server in the last 10 minutes.")                                          \
    M(GAUGE, background_skipped, "",                                                       \
      "Number of session ends, expiries, timers and migrations that the leader skips "     \
      "because it cannot process them. The value is always 0 on followers.")               \
    M(GAUGE, background_suspended, "",                                                     \
      "1 if this server was started with `suspend-background-work`.")                      \
    M(GAUGE, state_corrupt, "",                                                            \
      "1 if this server's state database failed its checksum verification. The value "     \
      "returns to 0 when a snapshot from another server has replaced the database.")       \
    M(GAUGE, connections, "", "Open client connections.")                                  \
    M(COUNTER, connections_refused, "",                                                    \
      "Client connections rejected because of a connection limit.")                        \
    M(COUNTER, connections_evicted, "",                                                    \
      "Number of unauthenticated connections that the server closed to make room for "     \
      "other clients.")                                                                    \
    M(COUNTER, user_limit_hits, "limit",                                                   \
      "Number of times that a user reached a per-user limit. The label names the limit's " \
      "configuration key.")                                                                \
    M(COUNTER, keys_refused, "",                                                           \
      "Number of clients that were rejected for an unknown, revoked or expired key.")      \
    M(COUNTER, connections_ended, "",                                                      \
      "Number of connections that the server closed because the client sent invalid "      \
      "input, did not finish a message, or did not read its responses.")                   \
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
    M(GAUGE, sessions, "",                                                                 \
      "Number of open sessions. Only the leader reports this metric.")                     \
    M(COUNTER, sessions_expired, "",                                                       \
      "Number of sessions that this server has expired as the leader.")                    \
    M(GAUGE, watches, "", "Number of watches that clients have set on this server.")       \
    M(GAUGE, mirror_leases, "",                                                            \
      "Number of mirror leases that this server's clients hold, including expired leases " \
      "not yet released. A mirror is a client's local copy of a subtree. The lease "       \
      "guarantees that the copy is current.")                                              \
    M(COUNTER, mirror_recalls, "",                                                         \
      "Number of times that a write made this server, as the leader, revoke mirror "       \
      "leases. A mirror is a client's local copy of a subtree. Its lease guarantees that " \
      "the copy is current.")                                                              \
    M(COUNTER, mirror_recall_timeouts, "",                                                 \
      "Number of times that a write was delayed until a mirror lease expired. A mirror "   \
      "is "                                                                                \
      "a client's local copy of a subtree. The delay occurs when a client or a server "    \
      "does not respond to the leader's request to end the lease.")                        \
    M(GAUGE, nodes, "", "Number of nodes in the tree.")                                    \
    M(GAUGE, data_bytes, "", "Total size of all node data.")                               \
    M(COUNTER, transactions, "",                                                           \
      "Number of transactions since the cluster was created. The value equals the "        \
      "current transaction ID (zxid).")                                                    \
    M(GAUGE, quota_nodes, "path",                                                          \
      "Number of nodes that count towards the quota on `path`.")                           \
    M(GAUGE, quota_nodes_limit, "path",                                                    \
      "Maximum number of nodes that the quota on `path` allows. The metric is absent if "  \
      "the quota does not limit the number of nodes.")                                     \
    M(GAUGE, quota_bytes, "path",                                                          \
      "Size of the data that counts towards the quota on `path`.")                         \
    M(GAUGE, quota_bytes_limit, "path",                                                    \
      "Maximum data size that the quota on `path` allows. The metric is absent if the "    \
      "quota does not limit the size.")                                                    \
    M(COUNTER, recipe_calls, "function",                                                   \
      "Recipe calls that this server has run as the leader.")                              \
    M(COUNTER, recipe_errors, "function",                                                  \
      "Number of times that this recipe function has failed.")                             \
    M(COUNTER, recipe_run_seconds, "function", "Time spent running this recipe function.") \
    M(GAUGE, recipe_throttled, "function",                                                 \
      "1 if this recipe function is throttled because too many of its calls exceeded "     \
      "their execution budget.")                                                           \
    M(GAUGE, timers_failing, "",                                                           \
      "Number of timers whose latest run failed. The value is always 0 on followers.")     \
    M(GAUGE, timer_failures, "function",                                                   \
      "Number of times in a row that this recipe timer has failed. Only the leader "       \
      "reports this metric. The metric covers at most 64 timers.")                         \
    M(GAUGE, waiting_calls, "",                                                            \
      "Number of recipe calls that are waiting, for example for a lock. Only the leader "  \
      "reports this metric.")                                                              \
    M(HISTOGRAM, lock_wait_seconds, "kind",                                                \
      "Time that calls waited for a grant at this leader, to the millisecond. The `kind` " \
      "is `lock`, `rwlock`, `semaphore`, `election`, `queue` or `other`.")                 \
    M(HISTOGRAM, lock_hold_seconds, "kind",                                                \
      "Time for which grants were held, if they ended at this leader.")                    \
    M(COUNTER, deadlocks, "", "Calls that this server has failed with `deadlock`.")        \
    M(GAUGE, possible_deadlocks, "",                                                       \
      "Cycles of sessions that wait for each other's locks, in which no call is failed. "  \
      "`tidelock locks` shows them. Only the leader counts them.")                         \
    M(GAUGE, clock_offset_seconds, "",                                                     \
      "Offset of this machine's clock from the other servers' clocks. A positive value "   \
      "means that this machine's clock is ahead.")                                         \
    M(GAUGE, has_backup, "", "1 if a scheduled backup has ever succeeded.")                \
    M(GAUGE, backup_time_seconds, "",                                                      \
      "Time of the latest scheduled backup as a Unix timestamp. The metric is absent if "  \
      "no scheduled backup has succeeded.")                                                \
    M(GAUGE, backup_bytes, "", "Size of the latest scheduled backup.")                     \
    M(GAUGE, backup_period_seconds, "",                                                    \
      "Time between scheduled backups, from `backup save --every`. The metric is absent "  \
      "if that time is unknown.")                                                          \
    M(GAUGE, backup_failures, "",                                                          \
      "Scheduled backups that have failed since the latest successful one.")               \
    M(GAUGE, reboot_unsafe, "",                                                            \
      "1 if a reboot would not bring back the server and its backups as they run now. "    \
      "`tidelock doctor` names the cause.")                                                \
    M(GAUGE, archive_delay_seconds, "",                                                    \
      "Age of the oldest change that is not archived yet. The metric is absent if no "     \
      "archive is configured.")                                                            \
    M(GAUGE, archive_failing, "",                                                          \
      "1 if this server cannot write to its archive. The metric is absent if no archive "  \
      "is configured.")                                                                    \
    M(GAUGE, archive_gap, "",                                                              \
      "1 if the archive lacks a change that was made since the latest scheduled backup. "  \
      "A "                                                                                 \
      "point-in-time restore cannot go past the missing change.")                          \
    M(GAUGE, node_history_bytes, "", "Disk space that this server's node history takes.")  \
    M(GAUGE, node_history_failing, "",                                                     \
      "1 if this server cannot write its node history, which then has a gap.")             \
    M(GAUGE, permissions_unenforced, "",                                                   \
      "1 if users or permission rules exist, but this server does not enforce them. To "   \
      "enforce them, set `access = closed`.")                                              \
    M(GAUGE, tls_cert_expiry_timestamp_seconds, "",                                        \
      "Expiry time of the server's certificate or the CA certificate, whichever is "       \
      "earlier, as a Unix timestamp. The metric is absent if neither certificate "         \
      "expires.")                                                                          \
    M(GAUGE, tls_days, "",                                                                 \
      "Days until the server's certificate or the CA certificate expires, whichever "      \
      "comes "                                                                             \
      "first. The metric is absent if neither certificate expires.")                       \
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
