/* queues.h -- the queues that the metrics and the admin page show, with the results of queue.status.
 *
 * A queue is registered nowhere, and may have no workers. So each refresh searches a bounded part
 * of the tree's directories for queues, counts for a bounded time, and continues where the last one ended. */
#ifndef CORE_SERVER_ADMIN_QUEUES_H
#define CORE_SERVER_ADMIN_QUEUES_H

#include "core/server/admin/api.h"

enum { QUEUES_MAX = 200 }; /* beyond it, an empty queue makes room */

struct queue_row {
    struct buf path;
    uint64_t ready, claimed, abandoned, delayed, dead, waiting, oldest_ms;
    uint32_t tries; /* queries in a row that gave way to other work */
    bool is_known;  /* a query has succeeded */
};

struct queues {
    struct queue_row rows[QUEUES_MAX];
    size_t count;
    size_t turn;      /* the row that was counted last */
    struct buf key;   /* after which the search continues */
    bool is_searched; /* the whole tree, at least once */
};

struct driver;
void queues_refresh(struct queues *all, struct driver *driver);
void queues_free(struct queues *all);

void api_queues(struct buf *out, const struct api_request *q);

#endif
