/* session_teardown.h -- tracks the progress of closing large sessions, on every replica.
 *
 * The nodes of a large session are deleted in steps, in path order. A new leader resumes
 * after the last applied step. Without this position, the leader would have to scan the
 * tombstones of all deleted nodes to find the first remaining node. The scan takes a second
 * for a few hundred thousand nodes, which is long enough to lose leadership.
 *
 * Each step is a transaction that has the session but no seq, and begins with a delete.
 * The positions are kept only in memory. A leader that has applied no step of the session
 * since it started falls back to the scan. */
#ifndef CORE_MACHINE_SESSION_TEARDOWN_H
#define CORE_MACHINE_SESSION_TEARDOWN_H

#include "core/base/bytes.h"

/* The most sessions that are tracked at once. The oldest entry is dropped to make space. */
enum { SESSION_TEARDOWN_MAX = 16 };

struct session_teardown {
    struct teardown_entry {
        uint64_t session; /* 0 if the entry is free */
        struct buf path;
    } at[SESSION_TEARDOWN_MAX];
    unsigned next;
};

void session_teardown_fini(struct session_teardown *e);
/* Records an applied step of a session that has ended but is not yet fully deleted. */
void session_teardown_step(struct session_teardown *e, uint64_t session, struct bytes ops);
/* Stops tracking the session. Does nothing if the session is not tracked. */
void session_teardown_over(struct session_teardown *e, uint64_t session);
/* Returns the path at which to resume deleting the session's nodes, or an empty path if
 * unknown. The result is borrowed. */
struct bytes session_teardown_path(const struct session_teardown *e, uint64_t session);

#endif
