/* attached.h -- which connection of this server has which sessions.
 *
 * A session is on one connection, wherever it was attached last: one that is attached or
 * opened on another loses it here, is told so (the notification `moved`), and what it asks
 * of that session is refused with ERR_NOT_ATTACHED from then on. The servers tell each
 * other of what is attached; that may be lost on the way, or meet its answer, so it is a
 * courtesy to the older connection and nothing rests on it: a session's requests are done
 * once each, whoever sends them.
 *
 * On each server, a session may also have one auxiliary connection. That connection renews the
 * session and is notified of its losses, but cannot write in it. The two kinds of attachment do
 * not affect each other. */
#ifndef CORE_SERVER_CLIENTS_ATTACHED_H
#define CORE_SERVER_CLIENTS_ATTACHED_H

#include "core/server/clients/service_state.h"

struct attachment {
    struct table_link link;
    struct list by_conn;
    struct conn *conn;
    uint64_t session;
    uint64_t zxid; /* of this server when it was attached */
    uint64_t renewed_at_byte; /* of the connection's output, at its last renewal */
    uint32_t download_ms;     /* how long that renewal's response may take to arrive */
    uint32_t closes; /* the connection's requests to close it that have no response yet */
    bool auxiliary;
    bool reports_deletes;
    bool ended;    /* the session has ended, and the connection was notified */
};

bool attached_has(const struct conn *c, uint64_t session);
struct conn *attached_conn(const struct service *s, uint64_t session); /* NULL: none */
/* At the connection's limit, forgets its oldest session that has ended. False: there is none. */
bool attached_make_room(struct conn *c, bool auxiliary);
/* False: the connection has too many. The connection that had it loses it. */
bool attached_add(struct conn *c, uint64_t session, uint64_t zxid);
/* Does nothing if the session is already attached to the connection. */
void attached_add_auxiliary(struct conn *c, uint64_t session);
bool attached_is_auxiliary(const struct conn *c, uint64_t session);
/* For each renewal. If `renewer` is not the session's main connection, ends that one once it has
 * sent nothing for CONN_SILENT_MS and the session's timeout, plus the time for a download. */
void attached_end_silent_main(const struct conn *renewer, uint64_t session, uint64_t timeout_ms);
void attached_drop(struct conn *c, uint64_t session);
void attached_forget(struct conn *c); /* all of them */
/* Another server has it since that zxid; nothing, if it was attached here later. */
void attached_elsewhere(struct service *s, uint64_t session, uint64_t zxid);
/* From now on the connection is notified when a node of the session is deleted. False: the
 * session is not attached to it. */
bool attached_report_deletes(struct conn *c, uint64_t session);
void attached_count_close(struct conn *c, uint64_t session, bool begins);
/* Whether the connection is waiting for the response to its own close of the session. That
 * response, and no notification, reports the end of the session. */
bool attached_is_closing(const struct conn *c, uint64_t session);
/* Notifies the connections whose session this applied transaction ends, or whose nodes it
 * deletes or revokes. */
void attached_txn(struct service *s, const struct txn *t, uint64_t zxid);

#endif
