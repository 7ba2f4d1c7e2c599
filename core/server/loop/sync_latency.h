/* sync_latency.h -- measures how long the log takes to make a write durable.
 *
 * The completion time is taken on the log's thread. Otherwise the delay of a busy event
 * loop would count as disk latency. One write is measured at a time, since one sync covers
 * many writes. The log's thread calls sync_latency_durable(), and the event loop calls the
 * other functions. Pure: times are inputs. */
#ifndef CORE_SERVER_LOOP_SYNC_LATENCY_H
#define CORE_SERVER_LOOP_SYNC_LATENCY_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct sync_latency {
    /* The sequence number of the write being measured, or 0 if there is none. */
    _Atomic uint64_t seq;
    _Atomic uint64_t since_us; /* when that write was passed to the log */
    /* The latest measured latency, or 0 once sync_latency_us() has consumed it. */
    _Atomic uint64_t took_us;
    uint64_t smooth_us;
};

/* Call before passing the writes up to `seq` to the log. */
void sync_latency_begin(struct sync_latency *s, uint64_t seq, uint64_t now_us);
/* Returns true while a measured write is pending. */
bool sync_latency_watch(const struct sync_latency *s);
/* Call when all writes up to `seq` are on disk. */
void sync_latency_durable(struct sync_latency *s, uint64_t seq, uint64_t now_us);
/* Returns the smoothed latency, or the age of the pending write if that is greater. Returns 0
 * if nothing has been measured. */
uint32_t sync_latency_us(struct sync_latency *s, uint64_t now_us);

#endif
