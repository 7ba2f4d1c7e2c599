/* replies.h -- where the answer to a job goes.
 *
 * Mostly into its connection's output, at once. But some wires know a request by its place
 * alone (client_protocol.in_order): there an answer is kept until all before it have left.
 * Writes are done together all the same; a read runs when its turn to be answered has come
 * (dispatch.c), so an event that it would show has always been told before it.
 *
 * Invariant: R1 on such a wire the answers are those of requests 1, 2, 3, ... */
#ifndef CORE_SERVER_CLIENTS_REPLIES_H
#define CORE_SERVER_CLIENTS_REPLIES_H

#include "core/server/clients/conn.h"

/* True: all before it are answered, or nobody asks for an order. */
static inline bool reply_is_due(const struct job *j)
{
    return !j->conn->wire->in_order || j->number == j->conn->answered_count + 1;
}

/* To append the answer to; reply_end() follows before the next one. */
struct buf *reply_begin(struct job *j);
/* Where `in_order` is asked for. True: its answer has left. False: it is kept, and so is
 * the job, which leaves its list. */
bool reply_end(struct job *j);
/* Behind an answer that has left: the next job whose answer leaves with it, which is over
 * now; NULL: there is none. */
struct job *reply_next(struct conn *c);

#endif
