/* zookeeper_client.h -- a blocking ZooKeeper client for copying a tree. It pipelines requests.
 * A function that fails returns false and sets link.why. */
#ifndef CLI_IMPORT_EXPORT_ZOOKEEPER_CLIENT_H
#define CLI_IMPORT_EXPORT_ZOOKEEPER_CLIENT_H

#include "cli/import_export/zookeeper_address.h"
#include "cli/import_export/zookeeper_link.h"
#include "core/jute/ops.h"

struct zookeeper_client {
    struct zookeeper_link link;
    struct buf changed; /* the paths of watch events, each terminated by NUL */
    int64_t zxid;       /* The highest zxid in any response so far. */
    bool rejected;      /* the failure is a rejected login */
};

/* Tries the servers in order, and accepts none whose state is older than `zxid`. Logs in with
 * NAME:PASSWORD from $TIDELOCK_ZOOKEEPER_SASL and $TIDELOCK_ZOOKEEPER_AUTH, if they are set.
 * Ends with zookeeper_client_sync(). */
bool zookeeper_client_open(struct zookeeper_client *c,
                           const struct zookeeper_address *address, int64_t zxid);
void zookeeper_client_close(struct zookeeper_client *c);

/* Queues a request, which the next zookeeper_client_receive() sends. `body` is the
 * request after its header. */
void zookeeper_client_send(struct zookeeper_client *c, int32_t op, struct bytes body);
void zookeeper_client_send_path(struct zookeeper_client *c, enum jute_op op,
                                struct bytes path);
/* Receives the response to the oldest unanswered request. `body` is valid until the next
 * call. */
bool zookeeper_client_receive(struct zookeeper_client *c, int *error, struct reader *body);

/* Waits until the server has caught up with its leader, and its events have arrived. */
bool zookeeper_client_sync(struct zookeeper_client *c);

#endif
