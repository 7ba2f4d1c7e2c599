/* census.h -- counts the nodes, the data bytes and the usage of each quota in a state
 * that is read entry by entry, and compares them with the totals that the state records.
 *
 * Nodes precede quotas in key order, so quotas need two passes: the first collects them,
 * and the second counts. Memory use depends only on the quotas. Pure. */
#ifndef CORE_BACKUP_CENSUS_H
#define CORE_BACKUP_CENSUS_H

#include "core/tree/path.h" /* for callers that iterate over a backup's nodes */
#include "core/tree/quota.h"

struct census {
    struct tree_tally tally;  /* of the current pass */
    struct kv_overlay stated; /* the quotas as recorded */
    struct kv_overlay found;  /* the quotas as counted */
    bool counts;              /* this is the second pass */
    struct buf path;
};

void census_init(struct census *c);
void census_fini(struct census *c);
/* Call for every entry, in order. An invalid node gives ERR_DAMAGED or
 * ERR_OTHER_VERSION. */
int census_add(struct census *c, struct bytes key, struct bytes value);
/* Begins the second pass. Returns false if there are no quotas to count. */
bool census_again(struct census *c);
/* Call after the second pass. False: the recorded usage of `path` differs from the
 * count. */
bool census_quotas_are_right(struct census *c, struct buf *path);

#endif
