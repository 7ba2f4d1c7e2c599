/* reply_context.h -- remembers the details of a write that its reply needs and the log's
 * result lacks: the operations of a multi, and the path of a sequential create.
 *
 * Entries are kept in request order, so a lookup usually finds the first entry. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_REPLY_CONTEXT_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_REPLY_CONTEXT_H

#include "core/server/clients/zookeeper/conn_state.h"

struct zk_reply_context {
    uint64_t number;  /* of the job */
    uint32_t count;   /* of its operations */
    uint32_t failing; /* the one that this server refuses by itself, */
    int32_t error;    /* with this; 0: there is none */
    uint32_t wants;   /* ... and the number of the want that fails in its place */
    uint32_t bytes;   /* of the items behind it */
};

struct zk_reply_context_item {
    int32_t type;
    struct bytes path;
};

void zk_reply_context_put(struct conn *c, const struct zk_reply_context *note,
                          struct bytes items);
void zk_reply_context_put_item(struct buf *items, int32_t type, struct bytes path);
/* Takes it out; its items are borrowed until the next call. False: there is none. */
bool zk_reply_context_take(struct conn *c, uint64_t number, struct zk_reply_context *note,
                           struct reader *items);
struct zk_reply_context_item zk_reply_context_item_next(struct reader *items);

#endif
