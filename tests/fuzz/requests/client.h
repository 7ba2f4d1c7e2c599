/* client.h -- a connection with at most one session, in either protocol. */
#ifndef TESTS_FUZZ_REQUESTS_CLIENT_H
#define TESTS_FUZZ_REQUESTS_CLIENT_H

#include "core/base/limits.h"
#include "core/rpc/rpc.h"
#include "tests/fuzz/requests/cluster.h"
#include "tests/fuzz/requests/identity.h"

struct client;

struct protocol {
    const struct client_protocol *wire;
    void (*greet)(struct client *c, bool plainly); /* handshake, then open or attach */
    void (*send)(struct client *c);                /* one generated request */
    /* Checks and uses the first message of `in`; its length, or 0 if it is incomplete. */
    size_t (*receive)(struct client *c, struct bytes in);
    size_t bytes_max[2]; /* the limits on a message before and after the handshake */
    size_t type_at;      /* the offset of the byte that holds the type of a message */
    void (*pad)(struct buf *message, size_t len); /* keeps the framing valid */
};

extern const struct protocol MSGPACK_GENERATOR, ZOOKEEPER_GENERATOR;

struct client {
    const struct protocol *protocol;
    enum client_identity identity;
    uint32_t server;
    struct wire *wire; /* NULL: not connected */
    struct buf in;
    /* If set, requests are appended to it instead of being sent, and responses wait for
     * client_receive(). */
    struct buf *batch;
    const char *last_request; /* its method or operation */
    bool paused;              /* it does not read */
    bool greeted;
    bool is_garbled;  /* its responses may belong to any request, and are only checked */
    bool needs_reset; /* its handshake failed, or its session is not attached */
    uint32_t sent;    /* requests */
    uint64_t session, seq; /* 0: none */
    uint64_t written_us;   /* when it last used a seq */
    uint8_t secret[SESSION_SECRET_BYTES];
};

enum { RESPONSE_US = 1000 }; /* enough for an ordinary request on three servers */

void client_connect(struct client *c, bool plainly); /* keeps its session */
void client_close(struct client *c);
void client_pause(struct client *c, bool paused);
void client_send(struct client *c, struct bytes message);
void client_receive(struct client *c); /* checks and uses the complete messages in `in` */
uint64_t clients_take_traffic(void);   /* bytes in both directions since the last call */

/* With `trace` set, requests and responses are printed. */
extern bool trace_messages;

/* --- damage.c --- */

void damage_fill(struct buf *message, size_t len); /* appends bytes up to that length */
/* Sends `message` padded, damaged, truncated or in pieces, and frees it. */
void damage_send(struct client *c, struct buf *message);

/* --- msgpack.c --- */

/* Creates the users, their rules and the probe recipes, and raises the format level. */
void msgpack_prepare(struct client *admin, bool users);
void msgpack_send(struct client *c, enum method method,
                  struct buf *params); /* frees them */
void msgpack_send_generated(struct client *c, enum method method);
void msgpack_print_gaps(void); /* methods and functions that never succeeded */

/* --- zookeeper.c --- */

void zookeeper_send_generated(struct client *c, int32_t type);

#endif
