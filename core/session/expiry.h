/* expiry.h -- when sessions end: deadlines that live on the leader only.
 *
 * A new leader gives every session its full timeout, less the time for which the log says that
 * it has been silent (core/machine/idle_sessions.h).
 * What is due is only a proposal: a session ends when its close is applied from the log.
 * Pure: time comes in. Invariants: E1 a renewed session's deadline never moves back. E2 a
 * leader that was not run for STALL_MS gives the lost time back to all (expiry_stalled), except for up to
 * STALL_MS of its own work. */
#ifndef CORE_SESSION_EXPIRY_H
#define CORE_SESSION_EXPIRY_H

#include <stdbool.h>
#include <stdint.h>

struct expiry;

/* What the leader has made of a session's silence. It is only kept here.
 *
 *     UNHEARD -> HEARD | MARKED,  MARKED -> LIFTING | HEARD,  LIFTING -> HEARD */
enum lease_mark { LEASE_HEARD = 0, LEASE_UNHEARD, LEASE_MARKED, LEASE_LIFTING };

struct expiry *expiry_new(void);
void expiry_free(struct expiry *e);
void expiry_clear(struct expiry *e); /* leadership lost: nobody expires here */

/* Known already: it takes the new timeout and is renewed. */
void expiry_add(struct expiry *e, uint64_t id, uint64_t timeout_ms, uint64_t now_ms);
/* One that is unknown here, and UNHEARD from now on. */
void expiry_inherit(struct expiry *e, uint64_t id, uint64_t timeout_ms, uint64_t deadline_ms);
void expiry_remove(struct expiry *e, uint64_t id); /* unknown: nothing */
/* Both give its mark, borrowed until it is removed; NULL when the session is unknown here:
 * closed, or its close is resolved. */
enum lease_mark *expiry_mark(struct expiry *e, uint64_t id);
enum lease_mark *expiry_renew(struct expiry *e, uint64_t id, uint64_t now_ms);
/* Moves a deadline in either direction. Unknown: nothing. */
void expiry_reset(struct expiry *e, uint64_t id, uint64_t deadline_ms);
void expiry_stalled(struct expiry *e, uint64_t lost_ms); /* every deadline moves by it */

/* The session whose deadline, now or earlier, is the first; 0 when none is due. Ties are in the order
 * of ids. */
uint64_t expiry_first_due(struct expiry *e, uint64_t now_ms);
/* expiry_first_due() passes over this known session until expiry_confirm(). It can still be renewed. */
void expiry_set_aside(struct expiry *e, uint64_t id);
/* Whether the session is still due. If it was renewed, it returns to its place. */
bool expiry_confirm(struct expiry *e, uint64_t id, uint64_t now_ms);
uint64_t expiry_count(const struct expiry *e);

#endif
