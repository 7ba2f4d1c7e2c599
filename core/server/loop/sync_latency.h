/* sync_latency.h -- how long the log takes to have something on disk.
 *
 * It is measured where it happens, beside the loop: a loop that has much to do hears of it
 * late, and the disk is not to blame. One write is watched at a time, as a sync covers
 * many. Pure: times are inputs. sync_latency_durable() is for the log's thread, the others are for
 * the loop. */
#ifndef CORE_SERVER_LOOP_SYNC_LATENCY_H
#define CORE_SERVER_LOOP_SYNC_LATENCY_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct sync_latency {
    _Atomic uint64_t seq;      /* this write is watched, */
    _Atomic uint64_t since_us; /* given to the log here; seq 0: none is */
    _Atomic uint64_t took_us;  /* the last one, not looked at yet; 0: there is none */
    uint64_t smooth_us;
};

/* Writes up to `seq` are about to be given to the log. */
void sync_latency_begin(struct sync_latency *s, uint64_t seq, uint64_t now_us);
bool sync_latency_watch(
    const struct sync_latency *s); /* a write that is not known to be on disk */
/* All up to `seq` are on disk. */
void sync_latency_durable(struct sync_latency *s, uint64_t seq, uint64_t now_us);
/* Smoothed, or how long one has been hanging by now; 0: not known yet. */
uint32_t sync_latency_us(struct sync_latency *s, uint64_t now_us);

#endif
