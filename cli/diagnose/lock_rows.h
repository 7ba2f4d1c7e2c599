/* lock_rows.h -- fetches and prints the result of lock.list, for `locks` and `why`. */
#ifndef CLI_DIAGNOSE_LOCK_ROWS_H
#define CLI_DIAGNOSE_LOCK_ROWS_H

#include "cli/common/remote.h"
#include "cli/common/session_owners.h"

struct lock_request {
    const char *path; /* NULL: all locks */
    bool recursive;
    uint64_t session, limit; /* 0: any session; the server's default */
};

/* Stores the result, with all holders and waiters of each listed lock. Returns 0, or a code with
 * remote->message. `result` is initialized with msgpack_unpacked_init(). */
int lock_rows_fetch(const struct options *o, struct remote *remote,
                    const struct lock_request *request, const struct session_owners *owners,
                    msgpack_unpacked *result);

/* Such as "a lock", or "a grant of mylock.acquire". */
void lock_put_kind(struct buf *out, const msgpack_object *lock);
/* One line for each holder and each waiter. */
void lock_put_parties(struct buf *out, const char *indent, const msgpack_object *result,
                      const msgpack_object *lock, const struct session_owners *owners);
void locks_put_deadlocks(struct buf *out, const msgpack_object *result);
/* What the server does not know. */
void locks_put_caveats(struct buf *out, const msgpack_object *result);

struct span_text {
    char text[24];
};
struct span_text span_of(uint64_t ms); /* such as "120 ms" or "3 min" */
uint64_t ms_since(uint64_t now_ms, uint64_t since_ms);

#endif
