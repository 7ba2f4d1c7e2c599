/* idle_sessions.h -- which sessions the log marks as idle, and since when, on every replica.
 *
 * Renewals are not logged, so a new leader must assume that every session was just renewed.
 * A dead session would then never expire while leaders change faster than its timeout. To
 * prevent this, a leader writes a marker for each session that has not renewed, if the
 * previous term was short. The next leader counts that session's timeout from the time in
 * the marker:
 *
 *     term 1 (3 s) | term 2: marks A and B at 100 s | term 3: A has its full timeout,
 *                  | A renews, which clears its mark | B's timeout runs from 100 s
 *
 * A marker is a transaction without operations, so every format level can apply it. The
 * marker names the session, and has origin 0 and seq 0. Its tag is 1 plus the service time
 * at which the session became idle. A tag of 0 clears the marker. Markers are not part of
 * the state, so a restarted replica forgets them and gives each session its full timeout.
 *
 * Invariants:
 * N1  After marking a session, a leader acknowledges none of its renewals or requests until the
 *     transaction that clears the marker is chosen.
 * N2  A marker is valid in the next term only, because the next leader may run an older
 *     release that never clears markers. A newer leader marks the session again. */
#ifndef CORE_MACHINE_IDLE_SESSIONS_H
#define CORE_MACHINE_IDLE_SESSIONS_H

#include "core/base/list.h"
#include "core/base/table.h"
#include "core/machine/batch.h"

struct idle_sessions {
    struct table marks; /* the markers of the newest term, by session */
    struct list all;
    bool saw_reign;    /* this replica saw the newest term begin */
    uint64_t reign_ms; /* the service time at which that term began */
};

void idle_sessions_init(struct idle_sessions *s);
void idle_sessions_fini(struct idle_sessions *s);
/* Moves the markers to `to`, which must be newly initialized. `from` is left empty. */
void idle_sessions_move(struct idle_sessions *from, struct idle_sessions *to);

/* Call the next two functions while applying batches. */
void idle_sessions_new_term(struct idle_sessions *s, uint64_t clock_ms);
void idle_sessions_txn(struct idle_sessions *s,
                       const struct txn *t); /* `t` must have a session and no seq */

/* Returns false if the session has no marker. */
bool idle_sessions_since(const struct idle_sessions *s, uint64_t session,
                         uint64_t *since_ms);

#endif
