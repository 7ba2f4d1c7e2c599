/* rebuild_point.h -- the last transaction that a restore or a recovery has kept.
 *
 * `tidelockd restore` and `recover` write its zxid into the data directory. The first host stores it
 * in the new cluster, and each other host reads it there before it moves its own data aside.
 *
 * The functions print any error, and return the exit status. */
#ifndef CLI_DEPLOY_REBUILD_POINT_H
#define CLI_DEPLOY_REBUILD_POINT_H

#include "cli/deploy/host.h"

/* The operator has chosen to lose all later writes. */
#define REBUILD_POINT_ANY UINT64_MAX

/* On the first host. `data` is the directory that was restored or recovered. */
int rebuild_point_read(const struct host *h, const char *data, uint64_t *zxid);
/* Does nothing unless this is the first host. Its server must have a leader. */
int rebuild_point_publish(const struct host *h);
/* On another host. Waits until the first host has published the point. */
int rebuild_point_fetch(const struct host *h, uint64_t *zxid);

#endif
