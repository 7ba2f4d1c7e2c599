/* tls_handshake_thread.h -- runs TLS handshakes outside the event loop.
 *
 * A handshake costs as much CPU as about 100 requests. One low-priority thread runs one
 * step at a time, so a burst of new connections does not delay established connections.
 * Pending handshakes are served round-robin by source address, so a flood from one
 * address delays only that address. The thread starts with the first handshake. */
#ifndef CORE_SERVER_NET_TLS_HANDSHAKE_THREAD_H
#define CORE_SERVER_NET_TLS_HANDSHAKE_THREAD_H

#include <uv.h>

#include "core/base/list.h"
#include "core/tls/tls.h"

/* A step of a handshake: tls_open() with what has come. Nobody else touches it, nor its
 * seal, until it is done. */
struct handshake {
    struct list queued;
    struct tls_conn *tls_conn;
    struct buf wire;         /* what has come */
    struct buf said, answer; /* what tls_open() gave */
    bool works;
    uint64_t from;                     /* whose turn it takes: any hash of an address */
    void (*done)(struct handshake *s); /* in the loop; it is the caller's again */
};

struct handshake_thread;

/* `niceness`: of its thread, above the loop's. */
struct handshake_thread *handshake_thread_new(uv_loop_t *loop, int niceness);
void handshake_thread_take(struct handshake_thread *h, struct handshake *s);
/* Nothing is done() any more. */
void handshake_thread_stop(struct handshake_thread *h);
/* When the loop has run out. Steps that were not done are `drop`ped. */
void handshake_thread_free(struct handshake_thread *h, void (*drop)(struct handshake *s));

#endif
