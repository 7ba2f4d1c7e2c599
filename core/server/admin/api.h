/* api.h -- the read-only JSON routes /api/... of the admin port, which the admin page
 * uses.
 *
 * Lists are paginated, and a page takes about a millisecond of the event loop. Pass
 * `next` as ?after=... to get the following page. */
#ifndef CORE_SERVER_ADMIN_API_H
#define CORE_SERVER_ADMIN_API_H

#include "core/server/admin/admin.h"
#include "core/server/admin/http.h"

/* Returns the HTTP status, which is 404 for an unknown path. */
int api_answer(const struct admin *a, const struct http_request *r, struct buf *body);

#endif
