/* api_history.h -- the route /api/history?path=PATH: a page of a node's changes, the newest first.
 * The search runs in the background (core/server/clients/history_reads.h). */
#ifndef CORE_SERVER_ADMIN_API_HISTORY_H
#define CORE_SERVER_ADMIN_API_HISTORY_H

#include "core/server/admin/api.h"

struct api_history;

/* Returns NULL if the request is for another route. */
struct api_history *api_history_new(const struct api_request *q);
bool api_history_is_done(const struct api_history *h);
/* Like api_answer(). Before the search is done, the status is 503. */
int api_history_answer(const struct api_history *h, const struct api_request *q,
                       struct buf *body);
void api_history_free(struct api_history *h); /* may be NULL, or still searching */

#endif
