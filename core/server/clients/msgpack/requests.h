/* requests.h -- converts the values of a validated message into a job for the replica.
 *
 * It rejects only requests that are invalid in any state, such as conflicting options or
 * an operation without a path. The leader rejects everything else, including malformed
 * paths, so that the error is stored under the session's seq like any other result. A
 * seq that never reached the leader would leave a gap that blocks all later requests.
 *
 * Pure, except that the secret of a new session comes from the operating system. */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_REQUESTS_H
#define CORE_SERVER_CLIENTS_MSGPACK_REQUESTS_H

#include "core/rpc/rpc.h"
#include "core/server/clients/job_builders.h"
#include "core/server/loop/cells.h"

struct requests { /* scratch space, initially zeroed */
    struct buf wants, args;
    enum guard_role role;  /* of the last guard in `wants` */
    uint32_t grants_count; /* the wants for the options `fence` and `holding` */
};
void requests_fini(struct requests *q);

/* Builds the job `j` from `values`. j->method must already be set, and must not be a method
 * that protocol.c answers directly. On failure, sets values->why and returns ERR_BAD_PARAMS,
 * ERR_BAD_OPTION, ERR_TOO_LARGE or ERR_OTHER_LEVEL. */
int request_to_job(struct requests *q, struct rpc_values *values, struct job *j);

/* The arguments of a read, borrowed from its job's body. */
struct read_args {
    struct bytes path, after;
    uint64_t limit;
    uint64_t depth; /* only for a subtree read */
    bool data;
};
struct read_args read_args_of(const struct job *j);
uint64_t unwatch_id_of(const struct job *j);
struct will_read requests_will_read(const struct job *j);

#endif
