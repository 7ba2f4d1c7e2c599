/* replaced_sources.h -- keeps a restarted instance of an older release from bringing its recipes back.
 *
 * A program deploys at every start, with a `multi` of nothing but creations and conditional writes of
 * sources. Such a request may not restore a source from a recipe's history. Any other write may, so
 * a deliberate rollback sends a single `set`, or adds a `check` to its `multi`. */
#ifndef CORE_RESOLVER_REPLACED_SOURCES_H
#define CORE_RESOLVER_REPLACED_SOURCES_H

#include "core/base/bytes.h"

struct request;
struct resolver;

/* Returns 0, or ERR_REFUSED with its text in `why`. If the request has no new source either, it comes
 * from an older or a reverted release, and `details` gets the code "replaced". */
int replaced_sources_check(struct resolver *r, const struct request *q, struct buf *why,
                           struct buf *details);

#endif
