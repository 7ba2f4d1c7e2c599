/* counters.h -- the counters behind /metrics. They are plain integers, incremented where
 * the event happens.
 *
 * Values that can be computed on demand are in core/server/admin/metrics_values.c. Each
 * thread that runs a server has its own counters. */
#ifndef CORE_SERVER_NET_COUNTERS_H
#define CORE_SERVER_NET_COUNTERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { COUNTER_BUCKETS_COUNT = 16 };
/* The buckets' upper bounds: 1, 2 and 5 times each power of ten, from 100 us to 10 s. */
extern const uint32_t counter_bucket_us[COUNTER_BUCKETS_COUNT];

struct counter_times {
    uint64_t counts[COUNTER_BUCKETS_COUNT + 1]; /* the last bucket has no upper bound */
    uint64_t sum_us;
};

enum counter_class {
    COUNTER_READ,
    COUNTER_WRITE,
    COUNTER_CALL,
    COUNTER_SESSION,
    COUNTER_CLASSES
};

struct counters {
    /* The time from a request's arrival to its response. */
    struct counter_times requests[COUNTER_CLASSES];
    /* The durations of event-loop iterations, from waking to sleeping. */
    struct counter_times turns;
    /* The time from a log write until it is durable. Only one write is measured at a time. */
    struct counter_times log_syncs;
    /* The number of loop iterations that took longer than the heartbeat interval. */
    uint64_t stalls;
    /* The uv_hrtime() of the first socket read since the loop last slept, or 0. */
    uint64_t input_ns;
    uint64_t leader_changes;
    uint64_t conns_refused; /* client connections rejected because of a limit */
    uint64_t keys_refused;
    /* The number of connections closed because the client violated the protocol, sent too
     * slowly or did not read its responses. */
    uint64_t conns_ended;
    /* Client traffic. sent_bytes counts only connections that have closed. */
    uint64_t received_bytes, sent_bytes;
    /* When the oldest unarchived data began to wait, in uv_now() time. 0 if no data is
     * waiting. */
    uint64_t archive_since_ms;
    /* The errno of the last attempt to write to the archive, or 0 if it succeeded. */
    int archive_error;
    int64_t archive_uploaded_s; /* the time of ARCHIVED_UPLOAD_MARK; 0 if it is missing */
    bool archive_gap; /* the archive lacks slots after the last scheduled backup */
};

extern _Thread_local struct counters counters;

void counter_time(struct counter_times *t, uint64_t us);
void counter_note_input(void); /* call before reading from a socket */

#endif
