/* notifications.h -- what a connection is told that it did not ask for: see client_wire. */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_NOTIFICATIONS_H
#define CORE_SERVER_CLIENTS_MSGPACK_NOTIFICATIONS_H

#include "core/server/clients/protocol.h"

void notice_events(struct conn *c, uint64_t zxid, const struct changes *changes,
                   const struct watch_firing *firings, size_t count);
void notice_lagged(struct conn *c, uint64_t zxid, const uint64_t *ids, size_t count);
void notice_page(struct conn *c, uint64_t id, uint64_t zxid, struct bytes nodes,
                 uint32_t count, bool more);
void notice_progress(struct conn *c, uint64_t zxid);
void notice_moved(struct conn *c, uint64_t session);
void notice_session_ended(struct conn *c, uint64_t session);
void notice_closing(struct conn *c, const char *why);

#endif
