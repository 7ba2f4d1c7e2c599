/* watches.h -- ZooKeeper watches, which are identified by path and kind instead of a
 * number.
 *
 * A watch's ID is derived from its path and kind. Setting a watch twice therefore gives
 * one watch, and this module needs no state. A one-shot watch and a persistent watch on
 * the same path are distinct. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_WATCHES_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_WATCHES_H

#include "core/server/clients/zookeeper/conn_state.h"

enum zk_watch {
    ZK_WATCH_CHILDREN = 1, /* the first two are numbered as in checkWatches */
    ZK_WATCH_DATA,
    ZK_WATCH_PERSISTENT, /* the node and its children; fires repeatedly */
    ZK_WATCH_RECURSIVE,  /* the node and all below it */
};

/* Sets a watch. Returns JUTE_OK, or JUTE_QUOTA_EXCEEDED if the user has too many watches.
 * If the connection or the server has too many watches, the connection closes. */
int zk_watch(struct job *j, struct bytes path, enum zk_watch kind);

uint64_t zk_watch_id(const struct conn *c, struct bytes path, enum zk_watch kind);

/* These functions handle addWatch, checkWatches and removeWatches, and decode their numeric
 * watch modes and types. */
int zk_add_watch(struct job *j, const struct jute_ask *ask);
int zk_check_watches(struct job *j, const struct jute_ask *ask, bool removes);
/* Sends the events that the client missed, and sets the remaining watches. Returns false if
 * no reply must be sent, because job.ends or job.unfinished is set. */
bool zk_set_watches(struct buf *out, struct job *j, const struct jute_ask *ask);

void zk_events(struct conn *c, uint64_t zxid, const struct changes *changes,
               const struct watch_firing *firings, size_t count);
/* Fires the connection's watches on a node whose data has changed without a transaction. */
void zk_report_change(struct conn *c, struct bytes path, uint64_t zxid);

#endif
