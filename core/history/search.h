/* search.h -- finds the records of a node or a subtree in a journal.
 *
 * The results are encoded records, including gaps and markers. The caller checks permissions. Pure.
 *
 * Invariant H5: a result's `acl` also protects what a later ACL hides, because the node may be gone.
 * That is an ACL of the node itself, or the last one of a deleted ancestor within the search. If
 * several private ACLs apply, it is one that only administrators pass. */
#ifndef CORE_HISTORY_SEARCH_H
#define CORE_HISTORY_SEARCH_H

#include "core/history/journal.h"

enum {
    SEARCH_RECORDS_MAX = 256,
    SEARCH_BYTES_AIM = 512 << 10, /* a page ends once it has reached this size */
};

#define ACL_OF_NOBODY BYTES_LIT("\0\0\0\0") /* only administrators pass it */

struct search {
    struct bytes path;
    uint64_t zxid, time_ms; /* of the server's state */
    uint64_t first_zxid;    /* the cluster had no transaction up to this one */
    enum {
        /* The records before (`before`, `before_index`), the newest first. */
        SEARCH_PAGE,
        /* The first record after the transaction or the time `after`. Its old value is the node's
         * value at that moment, unless it is a gap or a marker. If the node seems not to have existed
         * then, a later thinning of a directory above it is the result instead. */
        SEARCH_AFTER_ZXID,
        SEARCH_AFTER_TIME,
    } kind;
    uint64_t after;
    uint64_t before;
    uint32_t before_index;
    uint32_t limit; /* 1 to SEARCH_RECORDS_MAX */
    bool recursive; /* only for a page */
};

/* The `before` of the page that follows this decoded result. Its `index` is the `before_index`. */
static inline uint64_t search_cursor_after(const struct history_record *r)
{
    return r->kind == RECORD_GAP ? r->czxid : r->zxid;
}

/* `recent` are the blocks that follow the journal, and must have no erasure. Replaces the content of
 * `found`. Returns true if the page is full, so that there may be more. */
bool journal_search(const struct journal *j, struct bytes recent, const struct search *q,
                    struct buf *found);
/* The time of the cluster's first transaction, or 0 if the history does not begin with it. */
uint64_t journal_first_ms(const struct journal *j, struct bytes recent,
                          uint64_t first_zxid);
/* The end of the latest gap up to the transaction `zxid`, or 0 if there is none. */
uint64_t journal_gap_zxid(const struct journal *j, struct bytes recent, uint64_t zxid);

#endif
