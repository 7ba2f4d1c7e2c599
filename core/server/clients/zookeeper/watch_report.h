/* watch_report.h -- lists the watches for the four-letter commands wchc and wchp. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_WATCH_REPORT_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_WATCH_REPORT_H

#include "core/server/clients/zookeeper/conn_state.h"

/* Appends the watched paths of each session, or the sessions that watch each path. The list is
 * sorted and has no duplicates. */
void zk_put_watch_report(struct buf *out, struct conn *c, bool sessions_first);

/* Whether a four-letter command may show the path. With `access = closed`, only administrators get
 * paths. Otherwise anybody does, without a login. */
struct public_names;
bool zk_lists_path(const struct conn *c, struct public_names *names, struct bytes path);
void zk_end_listing(struct buf *out, struct public_names *names);

#endif
