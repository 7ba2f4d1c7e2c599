/* idle_sessions.h -- sessions that the log says are silent, and since when; on every replica.
 *
 * Renewals stand in no log, so a new leader has to assume that each session was renewed a
 * moment ago. If that were all, a dead session would live for as long as leaders change
 * faster than it expires. So a leader whose predecessor did not last MARKS each session
 * that it has not heard from, and the next leader counts that session's time from the mark:
 *
 *     reign of 1 (3 s)   | reign of 2: marks A and B at 100 s   | reign of 3
 *                        |             A renews: mark lifted    | A has all of its time, B
 * what |                                      | is left of it since 100 s
 *
 * A mark is a transaction that changes nothing, so programs of every level apply it: origin
 * 0, the session, seq 0, and as its tag 1 + the service's clock since which the session is
 * silent. The same with tag 0 lifts it. Marks are no part of the state: a replica that has
 * not applied one since it was started gives that session its whole time.
 *
 * Invariants: N1 a leader acknowledges no renewal and no request of a session that it has
 * marked before the mark is lifted and that is chosen. N2 a mark counts for the next reign
 * alone, whose leader may know nothing of marks; one that does marks the session again. */
#ifndef CORE_MACHINE_IDLE_SESSIONS_H
#define CORE_MACHINE_IDLE_SESSIONS_H

#include "core/base/list.h"
#include "core/base/table.h"
#include "core/machine/batch.h"

struct idle_sessions {
    struct table marks; /* of the newest reign, by session */
    struct list all;
    bool saw_reign;    /* begin, */
    uint64_t reign_ms; /* ... at this time of the service's clock */
};

void idle_sessions_init(struct idle_sessions *s);
void idle_sessions_fini(struct idle_sessions *s);
/* `to` was just initialized, and gets the marks; `from` has none afterwards. */
void idle_sessions_move(struct idle_sessions *from, struct idle_sessions *to);

/* As they are applied. */
void idle_sessions_new_term(struct idle_sessions *s, uint64_t clock_ms);
void idle_sessions_txn(struct idle_sessions *s,
                       const struct txn *t); /* of a session, without a seq */

/* False: it has no mark. */
bool idle_sessions_since(const struct idle_sessions *s, uint64_t session,
                         uint64_t *since_ms);

#endif
