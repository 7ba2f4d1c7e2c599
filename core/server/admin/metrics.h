/* metrics.h -- the table of all metrics. /metrics, `tidelockd --print-metrics` and
 * docs/reference/metrics.md are generated from it.
 *
 * A metric is a count, is 0 or 1, or has a name that ends in its unit (seconds, bytes,
 * slots). Labels must have few enough values for a scraper: methods, members, functions
 * or quotas, but never sessions, clients or arbitrary paths. A row without a value in
 * metrics_values.c does not compile. */
#ifndef CORE_SERVER_ADMIN_METRICS_H
#define CORE_SERVER_ADMIN_METRICS_H

#include "core/base/bytes.h"

/*  type       name                       labels          what it tells */
#define METRICS(M)                                                                         \
    M(INFO, build, "version, level",                                                       \
      "Always 1. The labels give the server's version and the newest format level "        \
      "that it supports.")                                                                 \
    M(INFO, cluster, "name", "Always 1. The label gives the name of the cluster.")         \
    M(INFO, zone, "zone", "Always 1. The label gives the server's zone, or is empty.")     \
    M(GAUGE, lead_priority, "", "The server's lead-priority.")                             \
    M(GAUGE, process_start_time_seconds, "",                                               \
      "Start time of the process as a Unix timestamp.")                                    \
    M(COUNTER, process_cpu_seconds, "", "CPU time used by all threads.")                   \
    M(GAUGE, process_resident_memory_bytes, "", "Resident memory size.")                   \
    M(GAUGE, process_open_fds, "", "Number of open file descriptors.")                     \
    M(GAUGE, process_max_fds, "", "Maximum number of open file descriptors.")              \
    M(GAUGE, has_leader, "", "1 if this server is in contact with a serving leader.")      \
    M(GAUGE, is_leader, "", "1 if this server is the leader.")                             \
    M(COUNTER, leader_changes, "", "Leader changes that this server has seen.")            \
    M(COUNTER, leaderless_seconds, "",                                                     \
      "Time that this server has spent without a leader.")                                 \
    M(GAUGE, voters, "", "Number of voting members.")                                      \
    M(GAUGE, failures_tolerated, "",                                                       \
      "Leader only. Number of additional voters that can fail. Below 1, the next "         \
      "failure causes an outage.")                                                         \
    M(COUNTER, chosen_slots, "",                                                           \
      "Log slots that this server knows to be committed "                                  \
      "(chosen).")                                                                         \
    M(COUNTER, applied_slots, "", "Log slots that this server has applied.")               \
    M(GAUGE, peer_connected, "peer, direction",                                            \
      "1 if the connection to or from this peer is established.")                          \
    M(GAUGE, peer_responding, "peer",                                                      \
      "Leader only. 1 if this peer has responded within the election timeout.")            \
    M(GAUGE, peer_lag_slots, "peer",                                                       \
      "Leader only. Log slots that this peer has not applied yet.")                        \
    M(HISTOGRAM, loop_turn_seconds, "", "Duration of event-loop iterations.")              \
    M(COUNTER, loop_stalls, "",                                                            \
      "Event-loop iterations that took longer than heartbeat-ms.")                         \
    M(HISTOGRAM, log_sync_seconds, "",                                                     \
      "Time to write and sync the Paxos log, sampled one write at a time.")                \
    M(GAUGE, log_sync_recent_seconds, "",                                                  \
      "Moving average of the time to write and sync the Paxos log.")                       \
    M(GAUGE, log_bytes, "", "Size of the Paxos log.")                                      \
    M(GAUGE, log_history_seconds, "",                                                      \
      "Age of the oldest change in the log. A watch cannot resume after a disconnection "  \
      "that is longer than this.")                                                         \
    M(GAUGE, state_bytes, "", "Size of the on-disk state.")                                \
    M(GAUGE, disk_free_bytes, "", "Free space on the file system of the data directory.")  \
    M(GAUGE, disk_full, "",                                                                \
      "1 if this server rejects writes that grow the tree because its disk is full.")      \
    M(GAUGE, quarantined_requests, "",                                                     \
      "Number of quarantined requests, which crashed a server in the last 10 minutes.")    \
    M(GAUGE, state_corrupt, "",                                                            \
      "1 if the on-disk state failed its checksum and has not yet been replaced from a "   \
      "peer.")                                                                             \
    M(GAUGE, connections, "", "Open client connections.")                                  \
    M(COUNTER, connections_refused, "",                                                    \
      "Client connections rejected because of a connection limit.")                        \
    M(COUNTER, connections_evicted, "",                                                    \
      "Unauthenticated connections closed to free capacity for other clients.")            \
    M(COUNTER, user_limit_hits, "limit",                                                   \
      "Number of times that a user reached a per-user limit. The label names the limit's " \
      "configuration key.")                                                                \
    M(COUNTER, connections_ended, "",                                                      \
      "Client connections that the server closed because of invalid input, an "            \
      "incomplete message or unread output.")                                              \
    M(COUNTER, client_received_bytes, "", "Bytes received from clients.")                  \
    M(COUNTER, client_sent_bytes, "", "Bytes sent to clients.")                            \
    M(GAUGE, client_unread_bytes, "", "Buffered output that clients have not read yet.")   \
    M(COUNTER, requests, "wire, method, result",                                           \
      "Completed requests by protocol, method and result. Requests that do not access "    \
      "the replicated state are not counted.")                                             \
    M(HISTOGRAM, request_seconds, "class",                                                 \
      "Time from the arrival of a request to its response. The class is read, write, "     \
      "call or session.")                                                                  \
    M(GAUGE, requests_pending, "", "Requests on this server that have no response yet.")   \
    M(GAUGE, sessions, "", "Leader only. Number of live sessions.")                        \
    M(GAUGE, watches, "", "Watches on this server's connections.")                         \
    M(GAUGE, mirror_leases, "",                                                            \
      "Linearizable mirrors on this server's connections that were granted a lease and "   \
      "have not released it. The lease may have expired.")                                 \
    M(COUNTER, mirror_recalls, "",                                                         \
      "Recalls of a subtree's mirror leases that this server has started as the leader.")  \
    M(COUNTER, mirror_recall_timeouts, "",                                                 \
      "Recalls that delayed a write until a lease expired, because a client or a server "  \
      "did not acknowledge them.")                                                         \
    M(GAUGE, nodes, "", "Number of nodes in the tree.")                                    \
    M(GAUGE, data_bytes, "", "Total size of all node data.")                               \
    M(COUNTER, transactions, "",                                                           \
      "Transactions since the cluster was created. This is the current zxid.")             \
    M(GAUGE, quota_nodes, "path", "Number of nodes under this quota.")                     \
    M(GAUGE, quota_nodes_limit, "path",                                                    \
      "Node limit of this quota. Absent if there is no limit.")                            \
    M(GAUGE, quota_bytes, "path", "Size of the data under this quota.")                    \
    M(GAUGE, quota_bytes_limit, "path",                                                    \
      "Size limit of this quota. Absent if there is no limit.")                            \
    M(COUNTER, recipe_calls, "function",                                                   \
      "Recipe calls that this server has run as the leader.")                              \
    M(COUNTER, recipe_errors, "function", "Failed runs of this recipe function.")          \
    M(COUNTER, recipe_run_seconds, "function", "Time spent running this recipe function.") \
    M(GAUGE, recipe_throttled, "function",                                                 \
      "1 if this function is throttled because it exceeded its budget too often.")         \
    M(GAUGE, timers_failing, "",                                                           \
      "Number of timers whose latest run failed. Always 0 on followers.")                  \
    M(GAUGE, timer_failures, "function",                                                   \
      "Leader only. Consecutive failures of this timer, for up to 64 failing timers.")     \
    M(GAUGE, waiting_calls, "", "Leader only. Number of waiting recipe calls.")            \
    M(GAUGE, clock_offset_seconds, "",                                                     \
      "Offset of this machine's clock from the other servers' clocks. Positive means "     \
      "ahead.")                                                                            \
    M(GAUGE, has_backup, "", "1 if a scheduled backup has ever succeeded.")                \
    M(GAUGE, backup_time_seconds, "",                                                      \
      "Time of the latest scheduled backup as a Unix timestamp. Absent if there is none.") \
    M(GAUGE, backup_bytes, "", "Size of the latest scheduled backup.")                     \
    M(GAUGE, archive_delay_seconds, "",                                                    \
      "Age of the oldest change that is not archived yet. Absent if no archive is "        \
      "configured.")                                                                       \
    M(GAUGE, archive_failing, "",                                                          \
      "1 if this server cannot write to its archive. Absent if no archive is configured.") \
    M(GAUGE, archive_gap, "",                                                              \
      "1 if the archive has a gap after the latest scheduled backup.")                     \
    M(GAUGE, permissions_unenforced, "",                                                   \
      "1 if users or rules exist, but this server does not have access = closed.")         \
    M(GAUGE, tls_cert_expiry_timestamp_seconds, "",                                        \
      "Unix timestamp at which the server's certificate or its CA expires. Absent if "     \
      "neither expires.")                                                                  \
    M(GAUGE, tls_days, "",                                                                 \
      "Days until the server's certificate or its CA expires. Absent if neither "          \
      "expires.")                                                                          \
    M(GAUGE, format_version_max, "", "Newest format level that this server supports.")     \
    M(GAUGE, format_version, "", "Format level that the cluster currently uses.")          \
    M(GAUGE, state_differs, "", "Older name of tidelock_state_corrupt.")                   \
    M(GAUGE, recipe_resting, "function", "Older name of tidelock_recipe_throttled.")       \
    M(GAUGE, clock_off_seconds, "", "Older name of tidelock_clock_offset_seconds.")        \
    M(GAUGE, level_possible, "", "Older name of tidelock_format_version_max.")             \
    M(GAUGE, level, "", "Older name of tidelock_format_version.")

enum metric {
#define ID(type, name, labels, help) METRIC_##name,
    METRICS(ID)
#undef ID
        METRICS_COUNT
};

/* Where the values of one row are written to. */
struct metrics_out {
    struct buf *out;
    enum metric metric;
    bool begun; /* its header is written */
};

/* For metrics_values.c. Labels are pairs of name and value, ended by NULL. */
void metrics_put(struct metrics_out *o, double value, const char *labels);
/* One label, which may hold anything. */
void metrics_put_by(struct metrics_out *o, const char *label, struct bytes name,
                    double value);
struct counter_times;
/* A histogram; `labels` as in the text, or "". */
void metrics_put_times(struct metrics_out *o, const struct counter_times *times,
                       const char *labels);

struct admin;
/* Writes the row's current values: none, one or many. */
void metrics_value(struct metrics_out *o, const struct admin *a);

/* All of them, in the text format that Prometheus reads. */
void metrics_write(struct buf *out, const struct admin *a);
/* The table as Markdown: docs/reference/metrics.md. */
void metrics_print(struct buf *out);

#endif
