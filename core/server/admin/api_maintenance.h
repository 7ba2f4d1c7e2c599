/* api_maintenance.h -- the admin port's routes /api/care (maintenance information) and
 * /api/busy (the most requested paths). */
#ifndef CORE_SERVER_ADMIN_API_MAINTENANCE_H
#define CORE_SERVER_ADMIN_API_MAINTENANCE_H

#include "core/server/admin/api.h"

void api_maintenance(struct buf *out, const struct api_request *q);
void api_hot_paths(struct buf *out, const struct api_request *q);

#endif
