/* reply_context.h -- what the answer to a write has to know of its request, which the log's result
 * does not tell: of a multi, which operations there were; of a create that has a seq, which
 * path. Notes are kept in the order of requests, so the one that is asked for is mostly the
 * first. */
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
