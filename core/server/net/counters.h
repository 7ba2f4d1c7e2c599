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
    uint64_t counts[COUNTER_BUCKETS_COUNT + 1]; /* the last: longer than any bucket */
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
    struct counter_times requests[COUNTER_CLASSES]; /* from their arrival to their answer */
    struct counter_times turns; /* of the event loop, from waking up to sleeping again */
    struct counter_times
        log_syncs;   /* from a log write until it is durable; one is measured at a time */
    uint64_t stalls; /* iterations longer than a heartbeat may be delayed */
    uint64_t leader_changes;
    uint64_t conns_refused; /* client connections rejected because of a limit */
    uint64_t conns_ended;   /* closed for a violation, or for not reading */
    uint64_t received_bytes,
        sent_bytes; /* of clients; sent_bytes covers closed connections */
    /* When the oldest unarchived data began to wait, by the loop's clock; 0: none. */
    uint64_t archive_since_ms;
    int archive_error; /* errno of the last attempt to write to the archive; 0: none */
    bool archive_gap;  /* the archive lacks slots after the last scheduled backup */
};

extern _Thread_local struct counters counters;

void counter_time(struct counter_times *t, uint64_t us);

#endif
