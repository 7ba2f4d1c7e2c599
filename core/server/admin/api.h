/* api.h -- the read-only JSON routes /api/... of the admin port, which the admin page uses.
 *
 * A route builds its response from this server's data, in about a millisecond of the event loop.
 * api_fetch.h decides which server runs it. Lists follow api_list.h. */
#ifndef CORE_SERVER_ADMIN_API_H
#define CORE_SERVER_ADMIN_API_H

#include "core/server/admin/login.h"

struct api_request {
    const struct admin *admin;
    const struct http_request *http; /* only its path and query are used */
    const struct login *login;       /* its status is 200 */
    /* The route appends the sessions that it names, as LEB128 numbers. */
    struct buf *sessions;
};

/* True if only the leader has the data of this route, and the user may see it. */
bool api_needs_leader(const struct api_request *q);
/* The server that the request asks in the leader's place, or 0. */
uint32_t api_named_server(const struct api_request *q);
/* Appends "{" and the fields of the response, and returns the HTTP status. Unless that is 200,
 * the field "error" has the reason. */
int api_answer(const struct api_request *q, struct buf *body);
/* Appends the field "error", and returns `status`. */
int api_fail(struct buf *out, int status, const char *error);

#endif
