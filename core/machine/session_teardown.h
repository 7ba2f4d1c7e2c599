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

enum { ENDS_MAX = 16 }; /* at a time; of more, the oldest are forgotten */

struct ends {
    struct end {
        uint64_t session; /* 0: free */
        struct buf path;
    } at[ENDS_MAX];
    unsigned next;
};

void ends_fini(struct ends *e);
/* A step with these ops was applied, of a session that is over and not gone. */
void ends_step(struct ends *e, uint64_t session, struct bytes ops);
void ends_over(struct ends *e, uint64_t session); /* also when nothing is known of it */
/* No node of that session is left before this path; empty: nobody knows. Borrowed. */
struct bytes ends_path(const struct ends *e, uint64_t session);

#endif
