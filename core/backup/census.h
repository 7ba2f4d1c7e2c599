/* census.h -- counts the nodes, the data bytes and the usage of each quota in a state
 * that is read entry by entry, and compares them with the totals that the state records.
 *
 * Checking quotas takes two passes, because nodes come before quotas in key order. The first
 * pass collects the quotas, and the second counts their usage. Memory use depends only on the
 * quotas. Pure. */
#ifndef CORE_BACKUP_CENSUS_H
#define CORE_BACKUP_CENSUS_H

#include "core/tree/path.h" /* for callers that iterate over a backup's nodes */
#include "core/tree/quota.h"

struct census {
    struct tree_tally tally;  /* the totals of the current pass */
    struct kv_overlay stated; /* the quotas with the usage that the state records */
    struct kv_overlay found;  /* the quotas with the usage that this census counted */
    bool counts;              /* true during the second pass */
    struct buf path;
};

void census_init(struct census *c);
void census_fini(struct census *c);
/* Counts one entry. Call it for every entry, in key order. Returns ERR_DAMAGED or
 * ERR_OTHER_VERSION for an invalid node. */
int census_add(struct census *c, struct bytes key, struct bytes value);
/* Begins the second pass. Returns false if there are no quotas to count. */
bool census_again(struct census *c);
/* Call after the second pass. Returns false if a quota's recorded usage differs from the
 * counted usage, and sets `path` to that quota's path. */
bool census_quotas_are_right(struct census *c, struct buf *path);

#endif
