/* session_teardown.h -- how far the ends of large sessions have come, on every replica.
 *
 * A session with very many nodes ends in steps, in the order of their paths. Whoever leads
 * next goes on behind the last step that was applied: to look for the first node that is
 * left would pass the mark of each one that went before, a second for some hundred
 * thousand, and so long a pause costs the new leader its office.
 *
 * Each step is a transaction that names the session and no seq, and begins with a delete.
 * What a server has not applied since it was started it does not know; then the leader
 * looks. */
#ifndef CORE_MACHINE_SESSION_TEARDOWN_H
#define CORE_MACHINE_SESSION_TEARDOWN_H

#include "core/base/bytes.h"

enum { SESSION_TEARDOWN_MAX = 16 }; /* at a time; of more, the oldest are forgotten */

struct session_teardown {
    struct teardown_entry {
        uint64_t session; /* 0: free */
        struct buf path;
    } at[SESSION_TEARDOWN_MAX];
    unsigned next;
};

void session_teardown_fini(struct session_teardown *e);
/* A step with these ops was applied, of a session that is over and not gone. */
void session_teardown_step(struct session_teardown *e, uint64_t session, struct bytes ops);
void session_teardown_over(struct session_teardown *e,
                           uint64_t session); /* also when nothing is known of it */
/* No node of that session is left before this path; empty: nobody knows. Borrowed. */
struct bytes session_teardown_path(const struct session_teardown *e, uint64_t session);

#endif
