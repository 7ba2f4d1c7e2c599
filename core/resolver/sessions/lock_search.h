/* lock_search.h -- finds the locks among the nodes of a session that has ended.
 *
 * A session's nodes are deleted in path order, which takes minutes for a million nodes. Reading
 * them is much faster, so the leader looks for those that other clients may be waiting for, and
 * deletes them first. The search affects only the order, so a new leader simply starts over.
 *
 * A team can plant thousands of apparent locks with slow triggers in its callers' sessions. Locks that
 * involve another team's code are therefore left to later passes. */
#ifndef CORE_RESOLVER_LOCK_SEARCH_H
#define CORE_RESOLVER_LOCK_SEARCH_H

#include "core/base/bytes.h"

struct resolver;

enum lock_kinds {
    LOCKS_NONE = 0,
    LOCKS_HELD, /* nodes with a lock delay or a lease */
    /* Also nodes that a call waits for, and those in a directory of a recipe or of Curator. */
    LOCKS_ALL,
    /* Any node can be a lock, so none of the user's own waits for another team's nodes. */
    LOCKS_AND_OWN_NODES,
};

enum lock_pass {
    PASS_OWN,
    PASS_OBSERVED,       /* nodes that are mirrored or fire another team's trigger */
    PASS_OTHER_NODES,    /* of LOCKS_AND_OWN_NODES */
    PASS_OTHER_OBSERVED, /* likewise */
    PASS_FOREIGN,        /* nodes that another team's code created */
};

struct lock_search {
    enum lock_kinds kinds; /* that the latest search looks for */
    bool is_running;
    enum lock_pass pass;
    bool has_skipped; /* a lock that belongs to a later pass */
    struct buf key;   /* of the node that it read last */
    struct buf found; /* paths, each as buf_put_bytes() */
    size_t taken;     /* the caller has deleted this many bytes of `found` */
};

/* Begins behind the path `after`, which may be empty. */
void lock_search_start(struct lock_search *s, enum lock_kinds kinds, uint64_t session,
                       struct bytes after);
/* Reads for a few milliseconds, and replaces s->found. */
void lock_search_step(struct resolver *r, struct lock_search *s, uint64_t session);
/* The part of s->found that is not taken yet. */
struct bytes lock_search_found(const struct lock_search *s);
void lock_search_fini(struct lock_search *s);

#endif
