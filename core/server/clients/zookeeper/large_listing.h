/* large_listing.h -- collects the names of a very large number of children for one
 * reply.
 *
 * The request waits in its connection's input while each loop iteration reads some
 * names. Concurrent creates and deletes are applied to the list. The finished
 * list therefore reflects one point in time, and stays current. It is cached briefly,
 * because such requests are often repeated.
 *
 * A listing belongs to the server, so no connection takes it away from the others by closing. At most
 * ZK_LISTINGS_MAX listings exist at a time, and further requests wait. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_LARGE_LISTING_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_LARGE_LISTING_H

#include "core/server/clients/zookeeper/conn_state.h"

enum {
    /* The most names that are read at once, which takes about 5 ms. Longer lists are
     * collected in steps. */
    ZK_NAMES_AT_ONCE = LIMIT(2000, 50),
    ZK_LISTINGS_MAX = 4,
    ZK_LISTING_BYTES_MAX = LIMIT(32 << 20, 64 << 10),
};

/* Returns true if `message`, the connection's next request, must wait for child names to be
 * collected, or for its turn at a large reply. The request is then checked again in the next loop iteration. */
bool zk_listing_waits(struct conn *c, struct bytes message);
/* Collects more names for a request that is already running. Unlike zk_listing_waits(), this
 * also handles short lists. Returns true if the request must keep waiting. */
bool zk_listing_gathers(struct conn *c, struct bytes path);
bool zk_listing_is_whole(const struct conn *c, struct bytes path);
/* zk_listing_put() appends the names at `path` in Jute encoding. It returns their number,
 * or one of these codes. */
enum { ZK_NOT_GATHERED = -1, ZK_TOO_LARGE = -2 };
int32_t zk_listing_put(struct buf *out, struct conn *c, struct bytes path);

/* Call with the ops of every applied transaction. */
void zk_listings_follow(struct zk_all *all, struct bytes ops);
void zk_listings_turn(struct service *s, struct zk_all *all);
void zk_listings_forget(struct conn *c);
void zk_listings_clear(struct zk_all *all);

#endif
