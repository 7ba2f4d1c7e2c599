/* replies.h -- routes a job's response to its connection.
 *
 * Usually the response goes directly into the connection's output. Some protocols match
 * responses to requests only by position (client_protocol.in_order). There, a response is
 * buffered until all earlier responses are sent. Writes still run concurrently. A read runs
 * only when all earlier responses are sent (dispatch.c). The client therefore receives a
 * change's watch event before any read result that shows the change.
 *
 * Invariant R1: with such a protocol, responses are sent for requests 1, 2, 3, ... in
 * order. */
#ifndef CORE_SERVER_CLIENTS_REPLIES_H
#define CORE_SERVER_CLIENTS_REPLIES_H

#include "core/server/clients/conn.h"

/* True if all earlier requests are answered, or the protocol requires no order. */
static inline bool reply_is_due(const struct job *j)
{
    return !j->conn->wire->in_order || j->number == j->conn->answered_count + 1;
}

/* Returns the buffer for the response. Call reply_end() before beginning another
 * response. */
struct buf *reply_begin(struct job *j);
/* Finishes a response in an `in_order` protocol, and returns true if it was sent. If an
 * earlier request is still unanswered, returns false and keeps the job and its response
 * until reply_next() sends the response. */
bool reply_end(struct job *j);
/* Call after a response was sent. Sends the next buffered response if it is now due, and
 * returns its finished job. Otherwise returns NULL. */
struct job *reply_next(struct conn *c);

#endif
