/* api_sessions.h -- the routes that name clients: /api/waiting and /api/clients. */
#ifndef CORE_SERVER_ADMIN_API_SESSIONS_H
#define CORE_SERVER_ADMIN_API_SESSIONS_H

#include "core/server/admin/api.h"

/* Appends the fields "session" and "user", and has the session's client looked up. */
void api_put_session(struct buf *out, const struct api_request *q, uint64_t session);

void api_waiting(struct buf *out, const struct api_request *q);
void api_clients(struct buf *out, const struct api_request *q);

#endif
