/* inspect.h -- what people want to know of recipes: what a call would do, which calls wait,
 * what the newest runs said. The answers to query with `explain`, recipe.waiting,
 * recipe.log. */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_INSPECT_H
#define CORE_SERVER_CLIENTS_MSGPACK_INSPECT_H

#include "core/server/clients/service.h"

/* Of a query that is due. */
bool inspect_explain(struct buf *out, const struct job *j);

void inspect_waiting(struct service *s, uint32_t msgid, struct buf *out);
void inspect_log(struct service *s, uint32_t msgid, struct buf *out);

#endif
