/* rules.h -- the methods user.allow, user.deny and user.can.
 *
 * A rule is one line of the text in a user's node. This server reads and edits the text,
 * and writes it on condition that it is unchanged. The leader validates it like any
 * other write to that node. */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_RULES_H
#define CORE_SERVER_CLIENTS_MSGPACK_RULES_H

#include "core/server/clients/msgpack/requests.h"

/* Builds the job for user.allow or user.deny. */
int rules_request(struct requests *q, struct rpc_values *v, struct job *j);
int rules_ask(struct rpc_values *v, struct job *j); /* builds the job for user.can */
int rules_answer(struct buf *out, const struct job *j);

#endif
