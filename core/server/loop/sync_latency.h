/* sync_latency.h -- measures how long the log takes to make a write durable.
 *
 * The end is measured on the log's thread, because a busy event loop would notice it
 * late and blame the disk. One write is measured at a time, since one sync covers many
 * writes. The log's thread calls sync_latency_durable(), and the event loop calls the
 * other functions. Pure: times are inputs. */
#ifndef CORE_SERVER_LOOP_SYNC_LATENCY_H
#define CORE_SERVER_LOOP_SYNC_LATENCY_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct sync_latency {
    _Atomic uint64_t seq;      /* the write being measured; 0: none */
    _Atomic uint64_t since_us; /* when it was passed to the log */
    _Atomic uint64_t took_us;  /* the latest sample, not yet consumed; 0: none */
    uint64_t smooth_us;
};

/* Writes up to `seq` are about to be given to the log. */
void sync_latency_begin(struct sync_latency *s, uint64_t seq, uint64_t now_us);
bool sync_latency_watch(
    const struct sync_latency *s); /* a write that is not known to be on disk */
/* All up to `seq` are on disk. */
void sync_latency_durable(struct sync_latency *s, uint64_t seq, uint64_t now_us);
/* Returns the smoothed latency, or how long a write has been stuck. 0 means unknown. */
uint32_t sync_latency_us(struct sync_latency *s, uint64_t now_us);

#endif
