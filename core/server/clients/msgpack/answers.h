/* answers.h -- from results and nodes to MessagePack-RPC responses. Pure.
 *
 * A stat is a map with ZooKeeper's names. An error's details are nil, or a map of: zxid (of
 * the refusing transaction), index (of the op of a multi that failed; -1 when a guard did),
 * value (what a recipe refused with). */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_ANSWERS_H
#define CORE_SERVER_CLIENTS_MSGPACK_ANSWERS_H

#include "core/kv/kv.h"
#include "core/machine/result.h"
#include "core/rpc/rpc.h"
#include "core/server/clients/job.h"
#include "core/tree/node.h"

/* What became of a write, a call or a query: client_protocol.result. */
void answer_result(struct buf *out, struct job *j, const struct result *r);
/* Whatever is answered from the state as it is: client_protocol.read. */
int answer_read(struct buf *out, struct job *j);

/* For the files of answers: a stat under its name; how old a local read's state may be. */
void answer_put_stat(struct buf *out, const struct stat_view *s);
void answer_put_age(struct buf *out, const struct job *j);

/* Lists leave out what their reader may not see, and say so: partial. This one would pass
 * over too much of it. */
int answer_too_hidden(struct buf *out, const struct job *j);

/* A page of a subtree, whose top is there. 0, or the code that it was refused with. */
int answer_tree(struct buf *out, const struct job *j, struct kv_view *view, uint64_t zxid,
                struct buf *scratch);

/* Reads the nodes of such a page, on a thread: `disk` is what they are read from. */
void answer_tree_touch(const struct job *j, struct kv_view *disk);

/* All quotas, and what the whole tree adds up to. */
void answer_quotas(struct buf *out, const struct job *j);

/* The roster in force, in answers_members.c; and a change of it, that was done. */
void answer_member_list(struct buf *out, const struct job *j);
void answer_member(struct buf *out, const struct job *j, const struct result *r);

#endif
