/* reply_context.h -- remembers the details of a write that its reply needs and the leader's
 * result lacks: the operations of a multi, and the path of a sequential create.
 *
 * Entries are kept in request order, so a lookup usually finds the first entry. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_REPLY_CONTEXT_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_REPLY_CONTEXT_H

#include "core/server/clients/zookeeper/conn_state.h"

struct zk_reply_context {
    uint64_t number;  /* the job's number */
    uint32_t count;   /* the number of operations */
    uint32_t failing; /* the index of the operation that this server rejects */
    int32_t error;    /* the error for that operation; 0: none is rejected */
    uint32_t bytes;   /* the size of the items that follow this struct */
};

struct zk_reply_context_item {
    int32_t type;
    struct bytes path;
};

void zk_reply_context_put(struct conn *c, const struct zk_reply_context *note,
                          struct bytes items);
void zk_reply_context_put_item(struct buf *items, int32_t type, struct bytes path);
/* Removes and returns an entry. Its items are valid until the next call. Returns false
 * if there is no such entry. */
bool zk_reply_context_take(struct conn *c, uint64_t number, struct zk_reply_context *note,
                           struct reader *items);
struct zk_reply_context_item zk_reply_context_item_next(struct reader *items);

#endif
