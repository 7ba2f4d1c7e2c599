/* large_replies.h -- keeps the large replies of many users out of one loop iteration (share.h).
 *
 * Without a user, one large reply spends the whole iteration anyway. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_LARGE_REPLIES_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_LARGE_REPLIES_H

#include "core/server/clients/user_load.h"

static inline bool zk_reply_is_large(const struct conn *c, size_t bytes)
{
    return bytes > SHARE_LARGE_BYTES && c->load.user != NULL;
}

/* Call it before a reply grows far beyond `bytes`. True: the job is unfinished, and is read again later. */
static inline bool zk_reply_is_deferred(struct job *j, size_t bytes)
{
    if (!zk_reply_is_large(j->conn, bytes)) return j->unfinished;
    if (load_large_must_wait(j->conn)) j->unfinished = j->is_large = true;
    else if (bytes > j->large_bytes) j->large_bytes = (uint32_t) bytes;
    return j->unfinished;
}

/* Only a reply that took its turn counts, or others could starve those that wait. It counts with its
 * largest size, because hidden names and errors shrink it. */
static inline void zk_reply_count(struct job *j, size_t bytes)
{
    if (j->large_bytes == 0) return;
    share_large_spend(&j->conn->service->shares, &j->conn->load.large_ticket,
                      bytes > j->large_bytes ? bytes : j->large_bytes);
    j->large_bytes = 0;
}

#endif
