/* api_maintenance.h -- /api/care: what those who run a server look at now and then; and /api/busy:
 * what it is asked for. */
#ifndef CORE_SERVER_ADMIN_API_MAINTENANCE_H
#define CORE_SERVER_ADMIN_API_MAINTENANCE_H

#include "core/server/admin/admin.h"

void api_maintenance(struct buf *out, const struct admin *a);
void api_hot_paths(struct buf *out, const struct admin *a);

#endif
