/* copy_tree.h -- copies or compares a tree while both sides are in use.
 *
 * A walk takes a batch of paths from its queue, reads them from both sides, and writes the
 * differences. It can therefore be interrupted and repeated at any time. Ephemeral and TTL
 * nodes are not copied, and are left untouched in the destination.
 *
 * Creating a child increments its parent's sequence counter, so the counters of parents are
 * written last, when the queue is empty. */
#ifndef CLI_IMPORT_EXPORT_COPY_TREE_H
#define CLI_IMPORT_EXPORT_COPY_TREE_H

#include "cli/common/options.h"
#include "cli/import_export/copy_side.h"

struct copy {
    const struct options *o;
    struct copy_side *from, *to;
    const char *top;
    bool mirrors;  /* deletes the nodes that the source lacks, and may lower counters */
    bool verifies; /* prints the differences instead of writing them */
    uint64_t progress_ms;
};

struct copy_counts {
    uint64_t created, changed, deleted; /* when verifying: missing, different, extra */
    uint64_t same, with_acl, other_version;
    uint64_t ephemeral, ttl, unreadable, too_long, occupied; /* skipped */
};

struct copy_walk { /* zeroed: empty */
    bool deep;     /* also visits all descendants of the queued paths */
    struct copy_counts counts;
    struct buf queue, parents; /* paths, each terminated by NUL */
    size_t next;               /* offset in `queue` */
    bool has_written;          /* anything, even if only a counter */
    bool writes_counters;      /* `queue` has the former `parents` */
};

/* After a function has returned false, the error was printed and this is the exit status. */
int copy_status(const struct copy *c);

/* Checks that the source has `top`, and creates its missing ancestors in the destination. */
bool copy_begin(struct copy *c);

void copy_walk_add(struct copy_walk *w, const char *path);
/* Queues the changed paths that belong to the copy, and the counters of their parents. */
void copy_walk_add_changed(const struct copy *c, struct copy_walk *w, struct bytes paths);
bool copy_walk_is_done(const struct copy_walk *w);
bool copy_walk_step(struct copy *c, struct copy_walk *w); /* one batch */
bool copy_walk_run(struct copy *c, struct copy_walk *w);  /* all of them */
void copy_walk_fini(struct copy_walk *w);

#endif
