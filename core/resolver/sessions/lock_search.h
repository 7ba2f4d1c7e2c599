/* lock_search.h -- finds the locks among the nodes of a session that has ended.
 *
 * A session's nodes are deleted in path order, which takes minutes for a million nodes. Reading
 * them is much faster, so the leader looks for those that other clients may be waiting for, and
 * deletes them first. The search affects only the order, so a new leader simply starts over. */
#ifndef CORE_RESOLVER_LOCK_SEARCH_H
#define CORE_RESOLVER_LOCK_SEARCH_H

#include "core/base/bytes.h"

struct resolver;

struct lock_search {
    bool is_running;
    struct buf key;   /* of the node that it read last */
    struct buf found; /* paths, each as buf_put_bytes() */
    size_t taken;     /* the caller has deleted this many bytes of `found` */
};

/* Begins behind the path `after`, which may be empty. */
void lock_search_start(struct lock_search *s, uint64_t session, struct bytes after);
/* Reads some nodes, and replaces s->found. */
void lock_search_step(struct resolver *r, struct lock_search *s, uint64_t session);
/* The part of s->found that is not taken yet. */
struct bytes lock_search_found(const struct lock_search *s);
void lock_search_fini(struct lock_search *s);

#endif
