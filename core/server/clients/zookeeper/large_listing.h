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
    ZK_NAMES_AT_ONCE = LIMIT(2000, 50), /* more are gathered: near 5 ms */
    ZK_LISTINGS_MAX = 4,
    ZK_LISTING_BYTES_MAX = LIMIT(32 << 20, 64 << 10),
};

/* True: this request, the next one of its connection, needs names that are not at hand yet.
 * It is looked at again in the next turn. */
bool zk_listing_waits(struct conn *c, struct bytes message);
bool zk_listing_is_whole(const struct conn *c, struct bytes path);
/* Appends the names at `path`, as jute has them; how many, or why not. */
enum { ZK_NOT_GATHERED = -1, ZK_TOO_LARGE = -2 };
int32_t zk_listing_put(struct buf *out, struct conn *c, struct bytes path);

/* True: the watch is a listing's, which has taken in what it tells. */
bool zk_listing_on_event(struct conn *c, uint64_t id, uint64_t zxid,
                         const struct changes *changes);
/* True: none of the watches that are gone was a client's. */
bool zk_listing_lagged(struct conn *c, const uint64_t *ids, size_t count);

void zk_listings_turn(struct service *s, struct zk_all *all);
void zk_listings_forget(struct conn *c);

#endif
