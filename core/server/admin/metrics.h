/* metrics.h -- everything that /metrics tells, in one table: the text, docs/reference/metrics.md and
 * `tidelockd --print-metrics` are made of it.
 *
 * A name ends in its unit (seconds, bytes, slots), or counts, or is 0 or 1. No label may
 * have more values than a scraper bears: methods, members, functions, quotas; never a
 * session, a client or a free path. A row without a value in metrics_values.c does not
 * compile. */
#ifndef CORE_SERVER_ADMIN_METRICS_H
#define CORE_SERVER_ADMIN_METRICS_H

#include "core/base/bytes.h"

/*  type       name                       labels          what it tells */
#define METRICS(M)                                                                         \
    M(INFO, build, "version, level", "the program, and the formats that it can store")     \
    M(GAUGE, process_start_time_seconds, "", "when it was started, since 1970")            \
    M(COUNTER, process_cpu_seconds, "", "CPU time of all its threads")                     \
    M(GAUGE, process_resident_memory_bytes, "", "memory that it has")                      \
    M(GAUGE, process_open_fds, "", "descriptors in use")                                   \
    M(GAUGE, process_max_fds, "", "descriptors that it may use")                           \
    M(GAUGE, has_leader, "", "1: a leader that serves is heard")                           \
    M(GAUGE, is_leader, "", "1: this server is it")                                        \
    M(COUNTER, leader_changes, "",                                                         \
      "how often this server followed another leader, or led")                             \
    M(COUNTER, leaderless_seconds, "", "how long this server heard of no leader")          \
    M(GAUGE, voters, "", "members that vote")                                              \
    M(GAUGE, failures_tolerated, "",                                                       \
      "of the leader: how many more voters may fail; below 1 the next failure is an "      \
      "outage")                                                                            \
    M(COUNTER, chosen_slots, "", "the log's length, as far as this server knows it")       \
    M(COUNTER, applied_slots, "", "of it, what this server has applied")                   \
    M(GAUGE, peer_connected, "peer, direction", "1: connected to that member, or from it") \
    M(GAUGE, peer_lag_slots, "peer",                                                       \
      "of the leader: what that member has not applied yet")                               \
    M(HISTOGRAM, loop_turn_seconds, "", "turns of the event loop")                         \
    M(COUNTER, loop_stalls, "", "turns that took longer than heartbeat-ms")                \
    M(HISTOGRAM, log_sync_seconds, "",                                                     \
      "writes of the log, until the disk has them; one at a time is looked at")            \
    M(GAUGE, log_sync_recent_seconds, "", "the same as a smooth mean of the newest")       \
    M(GAUGE, log_bytes, "", "size of the log")                                             \
    M(GAUGE, log_history_seconds, "",                                                      \
      "age of the oldest change in the log: so long a watch may be away")                  \
    M(GAUGE, state_bytes, "", "size of the state on the disk")                             \
    M(GAUGE, disk_free_bytes, "", "room left where the data directory is")                 \
    M(GAUGE, disk_full, "", "1: this server refuses what makes the tree larger")           \
    M(GAUGE, state_differs, "",                                                            \
      "1: what is on its disk is not what was written there, and another server's comes")  \
    M(GAUGE, connections, "", "clients' connections")                                      \
    M(COUNTER, connections_refused, "", "clients that found no place")                     \
    M(COUNTER, connections_evicted, "",                                                    \
      "Unauthenticated connections closed to make room for others.")                       \
    M(COUNTER, user_limit_hits, "limit",                                                   \
      "Times that a user was rejected or paused at a limit, by configuration key.")        \
    M(COUNTER, connections_ended, "",                                                      \
      "by this server: they sent no sense, fell silent within a message, or read nothing") \
    M(COUNTER, client_received_bytes, "", "what clients have sent")                        \
    M(COUNTER, client_sent_bytes, "", "what clients were sent")                            \
    M(GAUGE, client_unread_bytes, "", "what clients were told and have not read yet")      \
    M(COUNTER, requests, "wire, method, result",                                           \
      "requests answered, by what they came to; but for those that touch no state")        \
    M(HISTOGRAM, request_seconds, "class",                                                 \
      "from a request's arrival to its answer; class: read, write, call, session")         \
    M(GAUGE, requests_pending, "", "asked here and not answered yet")                      \
    M(GAUGE, sessions, "", "of the leader: sessions that are alive")                       \
    M(GAUGE, watches, "", "watches on this server's connections")                          \
    M(GAUGE, nodes, "", "nodes of the tree")                                               \
    M(GAUGE, data_bytes, "", "bytes of their data")                                        \
    M(COUNTER, transactions, "", "changes of the tree, since it was founded: the zxid")    \
    M(GAUGE, quota_nodes, "path", "nodes under that quota")                                \
    M(GAUGE, quota_nodes_limit, "path", "how many there may be; not told: any number")     \
    M(GAUGE, quota_bytes, "path", "bytes of data under that quota")                        \
    M(GAUGE, quota_bytes_limit, "path", "how many there may be; not told: any number")     \
    M(COUNTER, recipe_calls, "function",                                                   \
      "calls of recipes that this server ran as leader")                                   \
    M(COUNTER, recipe_errors, "function", "runs of them that failed")                      \
    M(COUNTER, recipe_run_seconds, "function", "time that they took")                      \
    M(GAUGE, recipe_resting, "function",                                                   \
      "1: it went over its budget too often, and rests")                                   \
    M(GAUGE, waiting_calls, "", "of the leader: calls that wait for a change")             \
    M(GAUGE, clock_off_seconds, "",                                                        \
      "this machine's clock, ahead of the others' or behind")                              \
    M(GAUGE, backup_time_seconds, "",                                                      \
      "when the newest scheduled backup was taken, since 1970")                            \
    M(GAUGE, backup_bytes, "", "size of that backup")                                      \
    M(GAUGE, archive_delay_seconds, "",                                                    \
      "age of the oldest change that has not reached the archive yet; not told: there is " \
      "none")                                                                              \
    M(GAUGE, tls_days, "", "how long the certificate is valid; not told: it has no end")   \
    M(GAUGE, level_possible, "", "the newest format that this program can store")          \
    M(GAUGE, level, "", "the format that the cluster stores")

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
    bool begun; /* its head is written */
};

/* For metrics_values.c. Labels are pairs of name and value, ended by NULL. */
void metrics_put(struct metrics_out *o, double value, const char *labels);
/* One label, which may hold anything. */
void metrics_put_by(struct metrics_out *o, const char *label, struct bytes name,
                    double value);
struct meter_times;
/* A histogram; `labels` as in the text, or "". */
void metrics_put_times(struct metrics_out *o, const struct meter_times *times,
                       const char *labels);

struct admin;
/* Writes the values that row has now: none, one or many. */
void metrics_value(struct metrics_out *o, const struct admin *a);

/* All of them, in the text format that Prometheus reads. */
void metrics_write(struct buf *out, const struct admin *a);
/* The table as Markdown: docs/reference/metrics.md. */
void metrics_print(struct buf *out);

#endif
