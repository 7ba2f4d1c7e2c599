/* large_listing.h -- collects the names of a very large number of children for one
 * reply.
 *
 * The request waits in its connection's input while each loop iteration reads some
 * names. A watch reports concurrent changes, which are applied to the list. The finished
 * list therefore reflects one point in time, and stays current. It is cached briefly,
 * because such requests are often repeated.
 *
 * A listing belongs to the connection that started it and holds its watch. At most
 * ZK_LISTINGS_MAX listings exist at a time, and further requests wait. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_LARGE_LISTING_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_LARGE_LISTING_H

#include "core/server/clients/zookeeper/conn_state.h"

enum {
    /* Longer lists are collected in steps; about 5 ms. */
    ZK_NAMES_AT_ONCE = LIMIT(2000, 50),
    ZK_LISTINGS_MAX = 4,
    ZK_LISTING_BYTES_MAX = LIMIT(32 << 20, 64 << 10),
};

/* True if this request, the next on its connection, needs names that are not collected
 * yet. It is checked again in the next loop iteration. */
bool zk_listing_waits(struct conn *c, struct bytes message);
bool zk_listing_is_whole(const struct conn *c, struct bytes path);
/* Appends the names at `path` in Jute encoding. Returns their number, or one of these. */
enum { ZK_NOT_GATHERED = -1, ZK_TOO_LARGE = -2 };
int32_t zk_listing_put(struct buf *out, struct conn *c, struct bytes path);

/* True if the watch belongs to a listing, which has then applied the event. */
bool zk_listing_on_event(struct conn *c, uint64_t id, uint64_t zxid,
                         const struct changes *changes);
/* True if none of the dropped watches belonged to a client. */
bool zk_listing_lagged(struct conn *c, const uint64_t *ids, size_t count);

void zk_listings_turn(struct service *s, struct zk_all *all);
void zk_listings_forget(struct conn *c);

#endif
