/* answers.h -- encodes results and nodes as MessagePack-RPC responses. Pure.
 *
 * A stat is a map with ZooKeeper's field names. An error's details are nil, or a map of:
 *
 *     zxid   the transaction that rejected the request
 *     index  the operation of a multi that failed, or -1 if a guard failed
 *     value  the value with which a recipe failed */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_ANSWERS_H
#define CORE_SERVER_CLIENTS_MSGPACK_ANSWERS_H

#include "core/kv/kv.h"
#include "core/machine/result.h"
#include "core/rpc/rpc.h"
#include "core/server/clients/job.h"
#include "core/server/clients/listing_pages.h"
#include "core/tree/node.h"

/* Encodes the result of a write, a call or a query: client_protocol.result. */
void answer_result(struct buf *out, struct job *j, const struct result *r);
/* Serves a read from the applied state: client_protocol.read. */
int answer_read(struct buf *out, struct job *j);

/* Helpers for the answers*.c files. answer_put_stat() appends the field `stat` of an entry in a
 * list, which is always a map. answer_put_result_stat() appends that of the result itself, which
 * is an array if the connection asked for `packed_stat`. answer_put_age() appends the maximum
 * staleness of a local read. */
void answer_put_stat(struct buf *out, const struct stat_view *s);
void answer_put_result_stat(struct buf *out, const struct job *j,
                            const struct stat_view *s);
void answer_put_age(struct buf *out, const struct job *j);

/* Sends ERR_TOO_LARGE for a listing that would have to skip too many unreadable nodes (see
 * HIDDEN_MAX). */
int answer_too_hidden(struct buf *out, const struct job *j);

/* Encodes one page of a subtree whose root exists. Returns 0, or the error code sent. */
int answer_tree(struct buf *out, struct job *j, struct listing_page *listing,
                struct buf *scratch);

/* Prefetches the nodes that answer_tree() will read. Runs on a worker thread. */
void answer_tree_touch(const struct job *j, struct kv_view *disk);

/* Encodes all quotas and the totals of the whole tree. */
void answer_quotas(struct buf *out, const struct job *j);

/* These functions encode the current membership and the result of a membership change. They
 * are in answers_members.c. */
void answer_member_list(struct buf *out, const struct job *j);
void answer_member(struct buf *out, const struct job *j, const struct result *r);

#endif
