/* session_counts.h -- counts each user's sessions. A new leader recounts them while it takes them
 * over (session_renewals.c).
 *
 * Invariant: U1 once a leader has taken over all sessions, a user's SHARE_SESSIONS is the number of
 * its sessions in the pending state, including those whose end has begun. */
#ifndef CORE_RESOLVER_SESSIONS_SESSION_COUNTS_H
#define CORE_RESOLVER_SESSIONS_SESSION_COUNTS_H

#include "core/resolver/sessions/sessions.h"

/* False: a new leader has not reached this session yet, and counts it when it does. */
bool session_counted(const struct resolver *r, uint64_t id);
/* When a session is opened or taken over. The deadline of a live one joins its user's queue. */
void session_count(struct resolver *r, uint64_t id);
/* After the last transaction of a session's end. `u` may be NULL. */
void session_uncount(struct resolver *r, struct user_usage *u, uint64_t id);
/* Whether the ledger has all sessions. If not, the current attempt is put off. */
bool sessions_await_count(struct resolver *r);

#endif
