/* lock_holders.h -- lists the holders of locks, elections and other grants, by reading
 * the ephemeral nodes of the built-in recipes. */
#ifndef CORE_SERVER_ADMIN_LOCK_HOLDERS_H
#define CORE_SERVER_ADMIN_LOCK_HOLDERS_H

#include "core/kv/kv.h"

enum { LOCK_HOLDERS_SCAN_MAX = 2000 }; /* nodes per response: about a millisecond */

struct hold {
    const char *kind;  /* "lock", "election", "semaphore", ... */
    struct bytes path; /* of the lock or election, not of the holder's node */
    uint64_t session, token;
    int64_t since_ms; /* UTC */
    uint64_t waiting; /* the length of its queue */
};

typedef void (*lock_holder_fn)(void *ctx, const struct hold *h);

/* Resumes after the node that `after` names, or starts if it is empty, and stores the
 * last node there. Returns false when the scan is complete. */
bool lock_holders_each(struct kv_view *v, struct buf *after, lock_holder_fn each,
                       void *ctx);

#endif
