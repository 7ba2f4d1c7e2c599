/* api_sessions.h -- the routes that name clients: /api/holds, /api/waiting and
 * /api/clients. */
#ifndef CORE_SERVER_ADMIN_API_SESSIONS_H
#define CORE_SERVER_ADMIN_API_SESSIONS_H

#include "core/server/admin/api.h"

void api_holds(struct buf *out, const struct api_request *q);
void api_waiting(struct buf *out, const struct api_request *q); /* on the leader */
void api_clients(struct buf *out, const struct api_request *q);

/* Append the sessions that the response will list, as LEB128 numbers. */
void api_holds_sessions(struct buf *sessions, const struct api_request *q);
void api_waiting_sessions(struct buf *sessions, const struct api_request *q);

#endif
