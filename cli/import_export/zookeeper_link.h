/* zookeeper_link.h -- a blocking TCP or TLS connection that carries ZooKeeper's messages. A
 * function that fails returns false and sets `why`. */
#ifndef CLI_IMPORT_EXPORT_ZOOKEEPER_LINK_H
#define CLI_IMPORT_EXPORT_ZOOKEEPER_LINK_H

#include "core/tls/tls.h"

struct addrinfo;

struct zookeeper_link {
    int fd;               /* -1: closed */
    struct tls_conn *tls; /* NULL: plain TCP */
    struct buf out;       /* the caller appends messages, with their lengths */
    struct buf wire, in;  /* the bytes to send, and the received plaintext */
    size_t consumed;      /* of `in` */
    char why[TLS_WHY_MAX + 128];
};

/* `keys` NULL: without TLS. `host` is the name that the server's certificate must have. */
bool zookeeper_link_open(struct zookeeper_link *l, const struct addrinfo *to,
                         const char *host, struct tls_keys *keys);
/* Sends what the socket takes without waiting, and closes it. Keeps `why`. */
void zookeeper_link_close(struct zookeeper_link *l);

/* Sends from `out` until a message has arrived. That is valid until the next call. */
bool zookeeper_link_receive(struct zookeeper_link *l, struct bytes *message);

#endif
