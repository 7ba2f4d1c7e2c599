/* api.h -- the read-only JSON routes /api/... of the admin port, which the admin page
 * uses.
 *
 * Lists are paginated, and a page takes about a millisecond of the event loop. Pass
 * `next` as ?after=... to get the following page. */
#ifndef CORE_SERVER_ADMIN_API_H
#define CORE_SERVER_ADMIN_API_H

#include "core/server/admin/login.h"

struct api_request {
    const struct admin *admin;
    const struct http_request *http;
    const struct login *login;
    /* The result of looking up the sessions that api_sessions_listed() returned. */
    const struct session_lookup *lookup;
};

/* Lists the sessions whose client details must be looked up for the response. Appends their IDs
 * as LEB128 numbers. The user must be authenticated. */
void api_sessions_listed(const struct api_request *q, struct buf *sessions);
/* Returns the HTTP status. Unless it is 200, the body is {"error": TEXT}. */
int api_answer(const struct api_request *q, struct buf *body);

#endif
