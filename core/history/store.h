/* store.h -- a server's node history. README.md explains the design.
 *
 * The event loop only copies changes to memory. One thread writes, thins and searches the journal.
 * Unless noted, functions are called from the event loop. */
#ifndef CORE_HISTORY_STORE_H
#define CORE_HISTORY_STORE_H

#include "core/base/list.h"
#include "core/history/search.h"
#include "core/machine/batch.h"

struct history_store;
struct kv_view;

struct history_config {
    const char *path; /* of its directory */
    uint64_t seed;    /* identifies the data directory */
    struct history_limits limits;
    void (*on_found)(void *ctx); /* called on the history's thread after each search */
    void *ctx;
};

/* It cannot fail: a history that cannot write reports gaps. */
struct history_store *history_open(const struct history_config *config);
/* Stores what is left. Call history_cancel() first. */
void history_close(struct history_store *h);

/* Call it for every transaction, from machine_txn_fn. Returns true if it has records. */
bool history_add_txn(struct history_store *h, const struct txn *t, uint64_t zxid);
/* Tells it the applied state. Call it whenever that may have moved without a transaction, because a
 * snapshot can contain an erasure. */
void history_reach(struct history_store *h, struct kv_view *view, uint64_t zxid,
                   uint64_t time_ms);
void history_add_authors(struct history_store *h, uint32_t origin, struct bytes spans);
/* The thread that flushes the state calls this first (H6 in backlog.h). */
void history_before_flush(struct history_store *h);

struct history_query {
    struct search search; /* the caller keeps its path */
    struct buf found;     /* as journal_search() gives it; the caller frees it */
    bool more;
    uint64_t first_ms; /* as journal_first_ms() gives it */
    uint64_t gap_zxid; /* as journal_gap_zxid() gives it */
    struct list member;
};

/* Starts a search. Call history_reach() with search.zxid first. The query belongs to the history
 * until history_finished() returns it. The caller limits the number of queries. */
void history_search(struct history_store *h, struct history_query *q);
struct history_query *history_finished(struct history_store *h); /* NULL: none */
/* Ends all searching. Returns the remaining queries one by one, and then NULL. */
struct history_query *history_cancel(struct history_store *h);

struct history_stats {
    uint64_t bytes;
    int error; /* the errno of the latest write, or 0 */
};
struct history_stats history_stats(struct history_store *h);

#endif
