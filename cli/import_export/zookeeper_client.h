/* zookeeper_client.h -- a blocking ZooKeeper client for copying a tree. It pipelines
 * requests, and sets no watches. */
#ifndef CLI_IMPORT_EXPORT_ZOOKEEPER_CLIENT_H
#define CLI_IMPORT_EXPORT_ZOOKEEPER_CLIENT_H

#include "core/jute/ops.h"

struct zookeeper_client {
    int fd;
    struct buf out, in;
    size_t read; /* the bytes of `in` that are consumed */
    char why[256];
};

/* Tries the servers in "host:port,..." in order. On failure, returns false and sets
 * `why`. Authenticates with NAME:PASSWORD from $TIDELOCK_ZOOKEEPER_AUTH, if that is set. */
bool zookeeper_client_open(struct zookeeper_client *c, const char *servers);
void zookeeper_client_close(struct zookeeper_client *c);

/* Queues a request, which the next zookeeper_client_receive() sends. `body` is the
 * request after its header. */
void zookeeper_client_send(struct zookeeper_client *c, int32_t op, struct bytes body);
void zookeeper_client_send_path(struct zookeeper_client *c, enum jute_op op,
                                struct bytes path);
/* Receives the response to the oldest unanswered request. `body` is valid until the next
 * call. Returns false if the connection is lost. */
bool zookeeper_client_receive(struct zookeeper_client *c, int *error, struct reader *body);

#endif
