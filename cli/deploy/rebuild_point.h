/* rebuild_point.h -- what a restore or a recovery records: the operator's request, and the last
 * transaction that it has kept.
 *
 * The first host writes both into the new cluster's state (HOST_REBUILT_NODE), so every later server
 * and backup has them. Later requests have higher IDs.
 *
 * The functions that return an int print any error, and return the exit status. */
#ifndef CLI_DEPLOY_REBUILD_POINT_H
#define CLI_DEPLOY_REBUILD_POINT_H

#include "cli/deploy/host.h"

/* The operator has chosen to lose all later writes. */
#define REBUILD_POINT_ANY UINT64_MAX

/* On the first host. `data` is the directory that was restored or recovered. */
int rebuild_point_read(const struct host *h, const char *data, uint64_t *zxid);
/* On another host. Waits until the first host runs the rebuilt cluster. */
int rebuild_point_fetch(const struct host *h, uint64_t *zxid);
/* The point of the latest rebuild that another host has; 0: none. */
uint64_t rebuild_point_of_others(const struct host *h);

/* Records that this host has done its part of the bundle's request. */
int rebuild_request_record(const struct host *h);
/* True if this host has done its part of this request, or of a later one. For the first host, which
 * may have lost that record, the other hosts and the newest backup count too. */
bool rebuild_request_is_used(const struct host *h);

#endif
