/* zookeeper_client.h -- a blocking ZooKeeper client for copying a tree. It pipelines
 * requests, and sets no watches. */
#ifndef CLI_IMPORT_EXPORT_ZOOKEEPER_CLIENT_H
#define CLI_IMPORT_EXPORT_ZOOKEEPER_CLIENT_H

#include "core/jute/ops.h"

struct zookeeper_client {
    int fd;
    struct buf out, in;
    size_t read; /* of `in`: the answers before are over */
    char why[256];
};

/* `servers` as "host:port,...", tried in turn. False: `why` says what went wrong. Who we
 * are is NAME:PASSWORD in $TIDELOCK_ZOOKEEPER_AUTH, if that is set. */
bool zookeeper_client_open(struct zookeeper_client *c, const char *servers);
void zookeeper_client_close(struct zookeeper_client *c);

/* Requests leave together, with the first zookeeper_client_receive(). `body`: what stands behind
 * the head. */
void zookeeper_client_send(struct zookeeper_client *c, int32_t op, struct bytes body);
void zookeeper_client_send_path(struct zookeeper_client *c, enum jute_op op,
                                struct bytes path);
/* The answer to the oldest request that has none yet; `body` is borrowed until the next
 * call. False: the connection is lost. */
bool zookeeper_client_receive(struct zookeeper_client *c, int *error, struct reader *body);

#endif
