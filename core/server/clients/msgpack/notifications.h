/* notifications.h -- encodes the messages that the server sends without a request. See
 * struct client_protocol. */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_NOTIFICATIONS_H
#define CORE_SERVER_CLIENTS_MSGPACK_NOTIFICATIONS_H

#include "core/server/clients/protocol.h"

void notify_events(struct conn *c, uint64_t zxid, const struct changes *changes,
                   const struct watch_firing *firings, size_t count);
void notify_lagged(struct conn *c, uint64_t zxid, const uint64_t *ids, size_t count);
void notify_page(struct conn *c, uint64_t id, uint64_t zxid, struct bytes nodes,
                 uint32_t count, bool more);
void notify_progress(struct conn *c, uint64_t zxid);
void notify_moved(struct conn *c, uint64_t session);
void notify_session_ended(struct conn *c, uint64_t session);
void notify_closing(struct conn *c, const char *why);

#endif
