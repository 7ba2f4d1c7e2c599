/* session_fence.h -- orders the writes of a session whose client does not number them, as
 * ZooKeeper's clients do not. From format level 3 on.
 *
 * A write can wait in the socket of a paused server while its client moves to another server
 * and continues there. Each connection of a session therefore has an epoch. Resuming the
 * session is a transaction that starts a new epoch, and the leader rejects the writes of every
 * other epoch. A write of an old connection is thus applied before the resume, or never.
 *
 * The epoch is the session's next sequence number. A resume uses up that number, and fenced
 * writes use none, so the epoch needs no state of its own. */
#ifndef CORE_RESOLVER_SESSION_FENCE_H
#define CORE_RESOLVER_SESSION_FENCE_H

#include "core/resolver/sessions/sessions.h"

/* Returns true if the write is to be resolved: it has no fence, or its epoch is the current one.
 * Otherwise the request has been answered. A write of an old epoch fails with ERR_NOT_ATTACHED.
 * The result of a resume has one part, whose id is the new epoch. */
bool session_fence_admit(struct resolver *r, const struct asker *a,
                         const struct request *q);

#endif
