/* zookeeper_address.h -- a ZooKeeper connect string, such as "zk1,zk2:2182,[::1]:2181/kafka". */
#ifndef CLI_IMPORT_EXPORT_ZOOKEEPER_ADDRESS_H
#define CLI_IMPORT_EXPORT_ZOOKEEPER_ADDRESS_H

#include "core/tls/keys.h"

enum { ZOOKEEPER_SERVERS_MAX = 64, ZOOKEEPER_HOST_BYTES_MAX = 255 };

struct zookeeper_server {
    char host[ZOOKEEPER_HOST_BYTES_MAX + 1], port[6];
};

struct zookeeper_address {
    struct zookeeper_server servers[ZOOKEEPER_SERVERS_MAX];
    size_t count;
    /* Borrowed from the text, without a trailing slash. It may be empty. */
    struct bytes chroot;
    struct tls_keys *tls; /* for the caller to set; NULL: plain TCP */
};

/* Returns NULL, or what is wrong with the text. The default port is 2181. */
const char *zookeeper_address_parse(const char *text, struct zookeeper_address *a);

#endif
