/* inspect.h -- recipe diagnostics: what a call would do (a query with `explain`), which
 * calls are waiting (recipe.waiting), and what recent runs logged (recipe.log). */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_INSPECT_H
#define CORE_SERVER_CLIENTS_MSGPACK_INSPECT_H

#include "core/server/clients/service.h"

/* Runs a query that is ready, and encodes what the call would do. Returns false if it
 * yielded. */
bool inspect_explain(struct buf *out, const struct job *j);

void inspect_waiting(const struct conn *c, uint32_t msgid, struct buf *out);
void inspect_log(const struct conn *c, uint32_t msgid, struct buf *out);

#endif
