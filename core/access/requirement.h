/* requirement.h -- names the permission that a denied request lacks, in the form that a rule
 * must have to allow it. Every denial gets its text from here. Pure. */
#ifndef CORE_ACCESS_REQUIREMENT_H
#define CORE_ACCESS_REQUIREMENT_H

#include "core/access/rules.h"

struct requirement {
    const char *word; /* a permission */
    struct bytes path;
    const char *rule_word; /* how a rule spells it */
};

/* Below /tidelock, this is `admin` or `backup` instead of `right`. Borrows `path`. */
struct requirement requirement_of(unsigned right, struct bytes path);
struct requirement requirement_of_cluster(enum cluster_permission permission);

/* Returns the deny rule because of which `allow WORD PATH` would have no effect on the node
 * `path`, or null bytes. `r` may be NULL. */
struct bytes requirement_blocked_by(const struct rules *r, struct bytes word,
                                    struct bytes path);

/* Appends "requires the `read` permission on /apps". */
void requirement_put(struct buf *out, struct requirement needed);

#endif
