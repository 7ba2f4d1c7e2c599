/* lock_holders.h -- lists the holders of locks, elections and other grants, by reading
 * the ephemeral nodes of the built-in recipes. */
#ifndef CORE_SERVER_ADMIN_LOCK_HOLDERS_H
#define CORE_SERVER_ADMIN_LOCK_HOLDERS_H

#include "core/kv/kv.h"

/* The maximum number of nodes that one response scans. Such a scan takes about a
 * millisecond. */
enum { LOCK_HOLDERS_SCAN_MAX = 2000 };

struct lock_hold {
    const char *kind;  /* "lock", "election", "semaphore", ... */
    struct bytes path; /* the path of the lock or election, not of the holder's node */
    uint64_t session, token;
    int64_t since_ms; /* when the grant was acquired, in UTC */
    uint64_t waiting; /* the number of waiters */
};

typedef void (*lock_holder_fn)(void *ctx, const struct lock_hold *h);

/* Scans the nodes that follow `after`, or from the start if `after` is empty, and stores
 * the last scanned node in `after`. Returns false when the scan is complete. */
bool lock_holders_each(struct kv_view *v, struct buf *after, lock_holder_fn each,
                       void *ctx);

#endif
