/* zk_sim_client.h -- a ZooKeeper client for a simulated server, which records what it
 * receives as text.
 *
 * A request is described by the types of its fields: s string, d buffer, n null, i int,
 * l long, w bool, v a list with one string, o an empty list, a the ACL that allows
 * everything. A reply is recorded as "XID:ERROR" and an event as "TYPE PATH", separated
 * by spaces. The response to a connect request is "expired" or "session". */
#ifndef TESTS_LIB_ZK_SIM_CLIENT_H
#define TESTS_LIB_ZK_SIM_CLIENT_H

#include "core/jute/ops.h"
#include "tests/sim/server/sockets.h"

enum { ZK_TOLD_MAX = 4096 };

struct zk_sim_client {
    struct world *world;
    struct wire *wire;
    struct buf in;
    size_t read; /* the bytes of `in` that zk_receive() has consumed */
    bool ended, greeted, old;
    uint64_t session;
    uint8_t secret[16];
    int32_t timeout;
    int32_t xid;
    struct buf body; /* of the last reply */
    char told[ZK_TOLD_MAX];
};

enum zk_message_kind { ZK_GREETED = 1, ZK_EXPIRED, ZK_REPLY, ZK_EVENT };
struct zk_message {
    enum zk_message_kind kind;
    int32_t xid, error; /* REPLY; its body is g->body */
    int64_t zxid;
    int32_t type; /* EVENT */
    struct bytes path;
};

/* Creates three servers that serve only the ZooKeeper protocol. Returns once a leader has been
 * elected. */
struct world *zk_world_new(uint64_t seed, uint32_t loss_permille);
void zk_world_free(struct world *w); /* call zk_forget() for its clients first */

void zk_dial(struct zk_sim_client *g, struct world *w, uint32_t server);
void zk_hang_up(struct zk_sim_client *g); /* keeps session and secret */
void zk_forget(struct zk_sim_client *g);  /* also drops session and secret */
/* Resumes the client's session, or opens a new one. */
void zk_connect(struct zk_sim_client *g, int32_t timeout, int64_t seen);
void zk_send(struct zk_sim_client *g, struct bytes message); /* adds the length prefix */
void zk_ask(struct zk_sim_client *g, int32_t type, const char *fields, ...);
/* Returns the next received message, which is valid until the next call, or false if there is
 * none. */
bool zk_poll(struct zk_sim_client *g, struct zk_message *heard);
/* Waits for this many messages, or until the connection closes, which is recorded as "end". */
const char *zk_receive(struct zk_sim_client *g, int messages);

#endif
