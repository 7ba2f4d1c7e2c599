/* conn.h -- one client's connection: its limits, its output, and how it is closed. */
#ifndef CORE_SERVER_CLIENTS_CONN_H
#define CORE_SERVER_CLIENTS_CONN_H

#include "core/server/clients/service_state.h"

enum { CONN_FREE_US = 60 }; /* with TLS, at the end of the iteration in which it closes */

void conn_close(struct conn *c); /* ends its jobs; the conn frees itself */
/* The same, and counts and logs that the server closed it for this reason. */
void conn_reject(struct conn *c, const char *why);
/* Says its last and waits for the client to close. */
void conn_part(struct conn *c);
void conn_shut_down_if_flushed(struct conn *c); /* to be called after each flush */
/* The same, with these last words, if its wire has any. */
void conn_send_close_reason(struct conn *c, const char *why);

void conn_doom(struct conn *c);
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
/* It has had its share of this turn, or all have; `last`: an `any` read is the next. It is
 * looked at again in the next turn then. */
bool conn_is_tired(struct conn *c, bool last);
void conn_spend(struct conn *c, size_t bytes);
/* Handling its input may take milliseconds, so the read budget checks the clock before the next
 * read. The shares do not limit this work, because every connection may send one message. */
static inline void conn_note_slow_input(const struct conn *c)
{
    time_budget_end_batch(&c->service->reads.time);
}
/* Updates what its output takes of the server's and its user's memory. */
void conn_count_output(struct conn *c);
/* To append a response to; dooms a connection that reads nothing. */
struct buf *conn_out(struct conn *c);

#endif
