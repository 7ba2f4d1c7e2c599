/* requests_inside.h -- what the files behind requests.h share; nobody else includes it.
 *
 *     requests.c         which method goes where; sessions
 *     requests_writes.c  what is common to all writes, and those with one op
 *     requests_multi.c   the ops of a multi
 *     requests_calls.c   recipes' functions: calls, cancels, queries
 *     requests_reads.c   reads
 *     requests_watches.c watches
 *     requests_members.c who belongs, who leads, at which level
 */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_REQUESTS_INSIDE_H
#define CORE_SERVER_CLIENTS_MSGPACK_REQUESTS_INSIDE_H

#include "core/base/errors.h"
#include "core/server/clients/msgpack/requests.h"

/* requests.c */
int requests_refuse(struct rpc_values *v, int code, const char *text); /* returns `code` */

/* requests_writes.c */
int write_begin(struct requests *q, struct rpc_values *v, const struct rpc_write_options *o,
                struct request *r, struct job *j);
void write_put_want(struct requests *q, struct request *r, const struct want *w);
/* A create, from the options that were given; the kind is the one that needs no more. */
struct create_options {
    bool ephemeral, sequential, parents, container;
    uint64_t ttl_ms, linger_ms;
};
void write_create_want(struct want *w, const struct create_options *o);
int write_end(struct requests *q, struct rpc_values *v, struct request *r, struct job *j);
int requests_create(struct requests *q, struct rpc_values *v, struct job *j);
int requests_set(struct requests *q, struct rpc_values *v, struct job *j);
int requests_put(struct requests *q, struct rpc_values *v, struct job *j);
int requests_delete(struct requests *q, struct rpc_values *v, struct job *j);
int requests_touch(struct requests *q, struct rpc_values *v, struct job *j);
int requests_delete_tree(struct requests *q, struct rpc_values *v, struct job *j);
int requests_copy(struct requests *q, struct rpc_values *v, struct job *j);
int requests_quota_set(struct requests *q, struct rpc_values *v, struct job *j);

/* requests_multi.c */
int requests_multi(struct requests *q, struct rpc_values *v, struct job *j);

/* requests_calls.c */
int requests_call(struct requests *q, struct rpc_values *v, struct job *j);
int requests_cancel(struct rpc_values *v, struct job *j);
int requests_query(struct requests *q, struct rpc_values *v, struct job *j);

/* requests_reads.c */
int requests_level(struct rpc_values *v, const struct rpc_read_options *o, struct job *j);
int requests_consistency(struct rpc_values *v, const struct rpc_value *level,
                         struct job *j);
int requests_get(struct rpc_values *v, struct job *j); /* or stat */
int requests_children(struct rpc_values *v, struct job *j);
int requests_tree(struct rpc_values *v, struct job *j);

/* requests_watches.c */
int requests_watch(struct rpc_values *v, struct job *j);
int requests_watch_many(struct rpc_values *v, struct job *j);
int requests_unwatch(struct rpc_values *v, struct job *j);

/* requests_members.c */
int requests_member_list(struct rpc_values *v, struct job *j);
int requests_member_change(struct rpc_values *v, struct job *j);
int requests_upgrade(struct rpc_values *v, struct job *j);
int requests_transfer(struct rpc_values *v, struct job *j);

#endif
