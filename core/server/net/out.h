/* out.h -- what a connection has to say, gathered and written once per loop turn.
 *
 * Everything appended to out_buf() during a turn leaves in one write when the owner calls
 * out_flush(): at once as far as the kernel takes it, the rest by one uv_write. While that
 * one is under way nothing else is written (libuv completes queued writes one per turn).
 * An out with something to flush hangs in its owner's list of dirty ones.
 *
 * With a seal, what the turn has gathered is one piece to be sealed, and records leave in
 * its place. Until the handshake is done what is appended waits.
 *
 * Output that goes to many connections at once can be deferred: the out then waits in a
 * second list, which the owner flushes after the first. Deferred bytes stay in the same
 * buffer, so anything that is appended later flushes them too, and cannot overtake them.
 *
 * Invariants: O1 bytes leave in the order they were appended. O2 at most one uv_write is
 * under way. O3 what was appended behind out_hold() never leaves but sealed. */
#ifndef CORE_SERVER_NET_OUT_H
#define CORE_SERVER_NET_OUT_H

#include <uv.h>

#include "core/base/bytes.h"
#include "core/base/list.h"
#include "core/tls/tls.h"

enum { OUT_SMALL_BYTES = 16 << 10, OUT_LARGE_BYTES = 256 << 10 };

struct out {
    uv_stream_t *stream;  /* borrowed */
    struct list *dirties; /* the owner's list */
    struct list dirty;
    struct list deferred; /* of the list given to out_defer() */
    struct buf pending; /* gathered since the last flush */
    struct buf backlog; /* precedes `pending`, and is encrypted in pieces */
    size_t backlog_at;  /* the bytes of it that are encrypted */
    struct buf writing; /* under way */
    struct buf wire;    /* records; only behind out_hold() */
    struct tls_conn *tls_conn;  /* borrowed; NULL: there is none, or not yet */
    /* True: the last byte of this output gets a TLS record of its own. May be NULL. */
    bool (*needs_last_record)(struct bytes plain);
    bool holds;         /* nothing leaves as it is any more */
    bool busy;
    uint64_t written; /* bytes, of all time */
    uv_write_t *request;      /* NULL until the kernel first takes only part of a flush */
};

void out_init(struct out *o, uv_stream_t *stream, struct list *dirties);
/* Only after the stream's close callback. */
void out_fini(struct out *o);

/* To append to; the out becomes dirty. */
struct buf *out_buf(struct out *o);
size_t out_queued(const struct out *o);
size_t out_unflushed(const struct out *o); /* the part that a flush has still to encrypt or write */
/* 0 if no write is waiting. Otherwise the bytes of that write and of the kernel's buffer, which
 * a slow reader drains long before the kernel accepts more. */
size_t out_unacknowledged(const struct out *o);
/* Limits the bytes that wait in the kernel, but not the bytes in flight. 0: no limit. */
void out_limit_unsent(struct out *o, int bytes);
/* Closing the socket will reset the connection, so that the other side notices it at once. */
void out_discard_at_close(struct out *o);
/* Frees the buffers that are empty. */
void out_release_buffers(struct out *o);
/* Forgets what is not yet under way: for a reader too slow to be worth it. */
void out_drop(struct out *o);

/* From now on only out_wire() leaves; and from out_encrypt() on what is appended, as records.
 */
void out_hold(struct out *o);
void out_encrypt(struct out *o, struct tls_conn *tls_conn);
/* To append what a seal has made itself; the out becomes dirty. */
struct buf *out_wire(struct out *o);

/* Leaves the list of dirty ones. Negative (of libuv): the connection is broken. */
int out_flush(struct out *o);
/* The same, but encrypts at most a few megabytes. The out is dirty again if more is left. */
int out_flush_piece(struct out *o);
/* Flushes every dirty one; `each` hears of it, with what out_flush() returned. */
void out_flush_all(struct list *dirties, void (*each)(struct out *o, int code));

static inline bool out_is_dirty(const struct out *o)
{
    return !list_empty(&o->dirty);
}
/* Moves a dirty out to `deferred`. An out that waits there already keeps its position. */
void out_defer(struct out *o, struct list *deferred);

#endif
