/* requests.h -- from a checked message's values to a job: what the replica is asked.
 *
 * Refuses only what makes no sense whatever the state is (options that do not fit each
 * other, an op without a path). All else, malformed paths included, is refused by the
 * leader, so that the refusal is stored under the session's seq like any other answer: a
 * seq that never reached the leader would leave a gap that holds up all after it.
 * Pure but for the secret of a new session, which the operating system draws. */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_REQUESTS_H
#define CORE_SERVER_CLIENTS_MSGPACK_REQUESTS_H

#include "core/rpc/rpc.h"
#include "core/server/clients/job_builders.h"
#include "core/server/loop/cells.h"

struct requests { /* work space, zeroed */
    struct buf wants, args;
};
void requests_fini(struct requests *q);

/* Fills `j`, whose method is set and is not answered at once (protocol.c).
 * ERR_BAD_PARAMS, ERR_BAD_OPTION, ERR_TOO_LARGE, ERR_OTHER_LEVEL with values->why. */
int request_to_job(struct requests *q, struct rpc_values *values, struct job *j);

/* The arguments of a read, out of its job's body; borrowed. */
struct read_args {
    struct bytes path, after;
    uint64_t limit;
    uint64_t depth; /* TREE */
    bool data;
};
struct read_args read_args_of(const struct job *j);
uint64_t unwatch_id_of(const struct job *j);
struct will_read requests_will_read(const struct job *j);

#endif
