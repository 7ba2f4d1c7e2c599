/* queue_entries.h -- removes a call from the wait queues that it has entered (lua/api/line.c).
 *
 * An entry without a call would block its lock for every user. The leader notes the entries that a user's
 * recipe creates. For any other call, such as one that began under an earlier leader, it searches the
 * session's nodes. */
#ifndef CORE_RESOLVER_CALLS_QUEUE_ENTRIES_H
#define CORE_RESOLVER_CALLS_QUEUE_ENTRIES_H

#include "core/resolver/calls/calls.h"

/* Notes the entries that the transaction at hand creates for the call. */
void call_note_queues(struct resolver *r, struct parked_call *c);
/* Adds their deletion to the transaction at hand, with the triggers that the end of the session would
 * have fired. If the writes that the transaction has already leave no room for it, they are dropped. */
void call_leave_queues(struct resolver *r, const struct parked_call *c,
                       const struct request *q);

#endif
