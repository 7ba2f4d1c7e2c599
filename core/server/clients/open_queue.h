/* open_queue.h -- paces `session.open`, so that reconnecting clients are served first.
 *
 * A client that attaches has a session to lose, and a client that opens one has not. An open
 * is also a write, which costs every server more than an attach does. Each loop iteration
 * therefore starts a limited number of opens, and far fewer while attaches arrive. Many attaches
 * make an iteration long, so they raise that number again. The other opens wait in order of
 * arrival, and users take turns. None is rejected. Pure. */
#ifndef CORE_SERVER_CLIENTS_OPEN_QUEUE_H
#define CORE_SERVER_CLIENTS_OPEN_QUEUE_H

#include <stdint.h>

#include "core/access/user_shares.h"

enum { OPENS_PER_ITERATION = 256, OPENS_DURING_ATTACHES = 8, ATTACHES_PER_OPEN = 16 };

struct open_waiter {
    struct list link;
    struct user_turns *turns; /* with which it was queued */
};

struct open_queue {
    struct list waiting;
    const struct open_waiter *released; /* the waiter that may pass the others */
    uint32_t started;                   /* in this iteration */
    uint32_t attaches, attaches_before; /* in this iteration, and in the previous one */
};

void open_queue_init(struct open_queue *q);
void open_queue_note_attach(struct open_queue *q);
/* False: the open must wait, and `waiter` is in the queue. `turns` may be NULL. */
bool open_queue_admit(struct open_queue *q, struct open_waiter *waiter,
                      struct user_turns *turns);
void open_queue_withdraw(struct open_queue *q,
                         struct open_waiter *waiter); /* if it waits */
/* Removes and returns the next waiter that may retry its open now, or returns NULL. */
struct open_waiter *open_queue_release(struct open_queue *q);
void open_queue_next_iteration(struct open_queue *q);

#endif
