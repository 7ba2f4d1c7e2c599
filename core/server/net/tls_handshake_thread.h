/* tls_handshake_thread.h -- a thread that shakes hands, so that the event loop need not.
 *
 * A handshake costs as much as a hundred requests. One thread does one step at a time,
 * below the loop in priority: whoever is connected is served first, however many come.
 * Those that wait take turns by where they come from, so one address with thousands of them
 * holds up its own. The thread starts with the first handshake. */
#ifndef CORE_SERVER_NET_TLS_HANDSHAKE_THREAD_H
#define CORE_SERVER_NET_TLS_HANDSHAKE_THREAD_H

#include <uv.h>

#include "core/base/list.h"
#include "core/tls/tls.h"

/* A step of a handshake: seal_open() with what has come. Nobody else touches it, nor its
 * seal, until it is done. */
struct shake {
    struct list queued;
    struct seal *seal;
    struct buf wire;         /* what has come */
    struct buf said, answer; /* what seal_open() gave */
    bool works;
    uint64_t from;                 /* whose turn it takes: any hash of an address */
    void (*done)(struct shake *s); /* in the loop; it is the caller's again */
};

struct shaker;

/* `niceness`: of its thread, above the loop's. */
struct shaker *shaker_new(uv_loop_t *loop, int niceness);
void shaker_take(struct shaker *h, struct shake *s);
/* Nothing is done() any more. */
void shaker_stop(struct shaker *h);
/* When the loop has run out. Steps that were not done are `drop`ped. */
void shaker_free(struct shaker *h, void (*drop)(struct shake *s));

#endif
