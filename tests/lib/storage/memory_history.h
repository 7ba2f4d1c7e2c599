/* memory_history.h -- a server's node history without a thread or a disk. It combines the pure parts
 * of core/history as store.c does. */
#ifndef TESTS_LIB_STORAGE_MEMORY_HISTORY_H
#define TESTS_LIB_STORAGE_MEMORY_HISTORY_H

#include "core/history/backlog.h"
#include "core/history/search.h"
#include "core/history/thinning.h"

struct memory_history {
    struct buf *files; /* by number; an empty one does not exist */
    size_t files_count;
    bool is_full; /* writes fail */
    size_t read_bytes;
    struct history_limits limits;
    struct recorder recorder;
    struct authors authors;
    struct history_backlog backlog;
    struct journal journal;
    struct thinning thinning;
};

void memory_history_init(struct memory_history *h, struct history_limits limits);
void memory_history_fini(struct memory_history *h);
/* Loses everything but the files. */
void memory_history_restart(struct memory_history *h);
void memory_history_before_flush(struct memory_history *h);
/* Stores the backlog, or with `all` false its older part. */
void memory_history_store(struct memory_history *h, bool all);
/* One step of thinning or tidying. Returns true if there is more to do. */
bool memory_history_maintain(struct memory_history *h, uint64_t now_ms);
bool memory_history_search(struct memory_history *h, const struct search *q,
                           struct buf *found);

#endif
