/* session_teardown.h -- tracks the progress of closing large sessions, on every replica.
 *
 * The nodes of a large session are deleted in steps, in path order. A new leader resumes
 * after the last applied step. Searching for the first remaining node instead would scan
 * the tombstones of all deleted nodes. That takes a second for a few hundred thousand
 * nodes, which is long enough to lose leadership.
 *
 * Each step is a transaction that has the session but no seq, and begins with a delete.
 * A server knows only the steps that it has applied since it started. If the leader
 * knows none, it searches. */
#ifndef CORE_MACHINE_SESSION_TEARDOWN_H
#define CORE_MACHINE_SESSION_TEARDOWN_H

#include "core/base/bytes.h"

enum { SESSION_TEARDOWN_MAX = 16 }; /* tracked at once; the oldest are dropped */

struct session_teardown {
    struct teardown_entry {
        uint64_t session; /* 0: free */
        struct buf path;
    } at[SESSION_TEARDOWN_MAX];
    unsigned next;
};

void session_teardown_fini(struct session_teardown *e);
/* Records an applied step of a session that has ended but is not yet fully deleted. */
void session_teardown_step(struct session_teardown *e, uint64_t session, struct bytes ops);
void session_teardown_over(struct session_teardown *e,
                           uint64_t session); /* the session need not be tracked */
/* Returns a path before which the session has no nodes left, or an empty path if that is
 * unknown. The result is borrowed. */
struct bytes session_teardown_path(const struct session_teardown *e, uint64_t session);

#endif
