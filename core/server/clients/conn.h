/* conn.h -- one client's connection: its limits, its output, and how it is closed. */
#ifndef CORE_SERVER_CLIENTS_CONN_H
#define CORE_SERVER_CLIENTS_CONN_H

#include "core/server/clients/held_output.h"

void conn_close(struct conn *c); /* ends its jobs; the conn frees itself */
/* The same, and counts and logs that the server closed it for this reason. */
void conn_reject(struct conn *c, const char *why);
/* Says its last and waits for the client to close. */
void conn_part(struct conn *c);
void conn_shut_down_if_flushed(struct conn *c); /* to be called after each flush */
/* The same, with these last words, if its wire has any. */
void conn_send_close_reason(struct conn *c, const char *why);

void conn_doom(struct conn *c);
void conn_reset(struct conn *c); /* dooms it, and discards its output in the kernel too */
/* It hears what it was told so far, and then its end: the answer of wires that have no
 * other one for a failure. Safe anywhere. */
void conn_end(struct conn *c);
/* False: nothing that is said now would reach it, or should. */
static inline bool conn_hears(const struct conn *c)
{
    return !c->closing && !c->doomed && !c->ending && c->parting_ms == 0;
}
/* No input is taken from the connection until its key has been checked again. */
static inline bool conn_awaits_key_check(const struct conn *c)
{
    return c->doubted_ms != 0;
}
/* It speaks in the clear, and this server wants TLS: nothing that it asks is done. */
bool conn_must_encrypt(const struct conn *c);
/* It has shown the certificate of this cluster's servers, or they need none. */
bool conn_is_server(const struct conn *c);

/* False: too much is asked, or too much is unread. */
bool conn_has_room(const struct conn *c);
/* False: calls that wait have its share of all places or bytes; what else it asks goes on.
 */
bool conn_has_call_room(const struct conn *c, size_t call_bytes);

/* Within a step, counts work by the size of its input or output. */
void conn_note_work(const struct conn *c, size_t bytes);
/* True: the step must return, and the connection continues in its next turn. */
bool conn_slice_is_over(const struct conn *c);

/* It waits for something that will not wake it, and tries again in a later iteration. */
static inline void conn_retry(struct conn *c)
{
    c->retries = true;
    conn_wake(c);
}

static inline size_t conn_unsent_bytes(const struct conn *c)
{
    return out_queued(&c->out) + c->relayed.len;
}

static inline size_t conn_output_bytes(const struct conn *c)
{
    return conn_unsent_bytes(c) + held_output_bytes(&c->held);
}

/* To append a message that is not held back. */
static inline struct buf *conn_messages(struct conn *c)
{
    if (c->wire->relay == NULL) return out_buf(&c->out);
    conn_wake(c);
    return &c->relayed;
}

/* Updates what its output takes of the server's and its user's memory. */
void conn_count_output(struct conn *c);
/* To append a message to, behind the events that the connection has yet to get. Dooms a connection
 * that reads nothing. */
struct buf *conn_out(struct conn *c);

#endif
