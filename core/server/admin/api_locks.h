/* api_locks.h -- the routes that show the leader's table of locks (core/resolver/locks/locks.h). */
#ifndef CORE_SERVER_ADMIN_API_LOCKS_H
#define CORE_SERVER_ADMIN_API_LOCKS_H

#include "core/server/admin/api.h"

/* Each has the field "complete", which is false if the leader may not know all holders. */
void api_holds(struct buf *out,
               const struct api_request *q); /* a row for each holder and waiter */
void api_locks(struct buf *out,
               const struct api_request *q); /* the statistics of each lock */
void api_deadlocks(struct buf *out, const struct api_request *q);

#endif
