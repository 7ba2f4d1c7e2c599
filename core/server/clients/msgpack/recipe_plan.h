/* recipe_plan.h -- the method `recipe.plan`, which turns a program's recipe files into a `multi`.
 *
 * The method only reads, with the permissions that `get` needs. The client sends the operations as
 * an ordinary write, so the leader authorizes them and a retry repeats the same request. Each
 * operation is conditional on what was read, so a plan that has become outdated stores nothing. */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_RECIPE_PLAN_H
#define CORE_SERVER_CLIENTS_MSGPACK_RECIPE_PLAN_H

#include "core/server/clients/msgpack/requests.h"

/* Builds the job. Returns 0, or an error code with v->why. */
int recipe_plan_request(struct rpc_values *v, struct job *j);
/* client_protocol.read for that job. */
int recipe_plan_answer(struct buf *out, struct job *j);

#endif
