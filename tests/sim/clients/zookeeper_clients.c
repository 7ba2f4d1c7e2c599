#include "tests/sim/clients/zookeeper_clients.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/level.h"
#include "core/jute/ops.h"
#include "tests/sim/server/sockets.h"
#include "tests/sim/checks/tenure.h"
#include "tests/sim/world/world.h"
#include "tests/sim/checks/zookeeper_order.h"

enum {
    DEPTH = 4, /* requests in flight */
    TIMEOUT_MS = 4000,
    PATIENCE_US = 1500000, /* without a response; then the client moves */
    GAP_US = 30000,
    STALL_MS_MAX = 300,
    SECRET_BYTES = 16,
    ALL_PERMISSIONS = 31,
};

struct pending {
    int32_t type;
    uint32_t number; /* of a write: zookeeper_order.h */
};

struct zookeeper_client {
    struct world *world;
    struct zookeeper_order order;
    struct wire *wire;
    struct buf in;
    bool connected;
    uint64_t session;
    uint8_t secret[SECRET_BYTES];
    int64_t zxid;
    uint32_t sent, answered; /* xids */
    struct pending pending[DEPTH];
    uint64_t moves_us;     /* when it leaves its server, unless a response comes first */
    bool has_node;         /* its node exists */
    uint32_t acknowledged; /* the newest acknowledged write to its node */
    enum { WORKING, STOPPING, PROVED, CLOSING, DONE } phase;
};

struct zookeeper_clients {
    uint64_t fenced_from; /* the first zxid at level 3 */
    uint32_t count;
    struct zookeeper_client at[];
};

static void hang_up(struct zookeeper_client *c)
{
    if (c->wire != NULL) wire_close(c->wire);
    c->wire = NULL;
    c->connected = false;
    c->answered = c->sent;
    if (c->phase == CLOSING) c->phase = DONE; /* at worst, the session expires */
}

/* --- responses --- */

static void take_connect_response(struct zookeeper_client *c, struct reader *r)
{
    (void) read_raw(r, 8); /* the version and the timeout */
    const uint64_t session = (uint64_t) jute_long(r);
    const struct bytes secret = jute_bytes(r);

    if (session == 0 && tenure_lives(c->world, c->session)) /* Y8 */
        broken(c->world, "live session %" PRIu64 " is reported as expired", c->session);
    CHECK(secret.len == SECRET_BYTES);
    CHECK(session == 0 || c->session == 0 || session == c->session);
    world_stats(c->world)->zookeeper_resumes += session != 0 && session == c->session;
    memcpy(c->secret, secret.ptr, SECRET_BYTES);
    c->session = session;
    c->connected = true;
    zookeeper_order_connected(&c->order);
    if (session == 0) hang_up(c);
}

static void take_write_response(struct zookeeper_client *c, const struct pending *p,
                                int32_t error, struct reader *r)
{
    if (error == JUTE_OK && p->type == JUTE_MULTI) error = jute_head_read(r).error;
    zookeeper_order_answered(c->world, &c->order, p->number, error == JUTE_OK);
    if (p->type == JUTE_CREATE && (error == JUTE_OK || error == JUTE_NODE_EXISTS))
        c->has_node = true;
    if (error != JUTE_OK) return;
    world_stats(c->world)->zookeeper_writes++;
    if (p->type != JUTE_CREATE2) c->acknowledged = p->number;
    if (c->phase == STOPPING) c->phase = PROVED;
}

static void check_read(struct zookeeper_client *c, int32_t error, struct reader *r)
{
    if (c->session < c->world->zookeeper_clients->fenced_from) return;
    if (error != JUTE_OK ||
        zookeeper_order_number(jute_bytes(r)) < c->acknowledged) /* Y7 */
        broken(c->world, "ZooKeeper client %u does not read its write %u", c->order.client,
               c->acknowledged);
}

static void check_closed(struct zookeeper_client *c, int32_t error)
{
    struct world *w = c->world;

    if (error == JUTE_OK &&
        (tenure_lives(w, c->session) || tenure_ephemerals(w, c->session) > 0)) /* Y9 */
        broken(w, "the close of session %" PRIu64 " is acknowledged early", c->session);
    hang_up(c);
}

static void take_response(struct zookeeper_client *c, struct reader *r)
{
    const uint32_t xid = (uint32_t) jute_int(r);
    const int64_t zxid = jute_long(r);
    const int32_t error = jute_int(r);
    const struct pending *p = &c->pending[xid % DEPTH];

    if (xid != ++c->answered || xid > c->sent) /* Y6 */
        broken(c->world, "ZooKeeper client %u gets response %u out of order",
               c->order.client, xid);
    if (zxid != 0 && zxid < c->zxid)
        broken(c->world, "ZooKeeper client %u gets an older zxid", c->order.client);
    if (zxid != 0) c->zxid = zxid;
    if (p->type == JUTE_GET_DATA) {
        check_read(c, error, r);
    } else if (p->type == JUTE_CLOSE_SESSION) {
        check_closed(c, error);
    } else {
        take_write_response(c, p, error, r);
    }
}

static void on_came(void *ctx, struct bytes bytes)
{
    struct zookeeper_client *c = ctx;

    buf_put_bytes_raw(&c->in, bytes);
    while (c->wire != NULL) {
        struct reader in = reader_of(buf_bytes(&c->in));
        const struct bytes message = jute_bytes(&in);
        struct reader r = reader_of(message);

        if (in.bad) return;
        c->moves_us = c->world->now_us + PATIENCE_US;
        (c->connected ? take_response : take_connect_response)(c, &r);
        buf_drop(&c->in, 4 + message.len);
    }
}

static void on_ended(void *ctx)
{
    hang_up(ctx);
}

static bool on_reads(void *ctx)
{
    (void) ctx;
    return true;
}

/* --- requests --- */

static void send_take(struct zookeeper_client *c, struct buf *message)
{
    struct buf frame = { 0 };

    jute_put_bytes(&frame, buf_bytes(message));
    wire_send(c->wire, buf_bytes(&frame));
    buf_fini(&frame);
    buf_fini(message);
}

static void dial(struct zookeeper_client *c)
{
    const struct wire_owner owner = { c, on_came, on_ended, on_reads };
    const uint32_t server = world_some_server(c->world);
    struct buf b = { 0 };

    trace(c->world, "ZooKeeper client %u goes to node %u", c->order.client, server + 1);
    c->wire = wire_open_zookeeper(c->world, server, &owner);
    c->moves_us = c->world->now_us + PATIENCE_US;
    buf_clear(&c->in);
    jute_put_int(&b, 0);
    jute_put_long(&b, c->zxid);
    jute_put_int(&b, TIMEOUT_MS);
    jute_put_long(&b, (int64_t) c->session);
    jute_put_bytes(&b, bytes_of(c->secret, SECRET_BYTES));
    send_take(c, &b);
}

static void put_path(struct buf *b, const struct zookeeper_client *c, const char *suffix)
{
    char path[64];

    snprintf(path, sizeof path, ZOOKEEPER_ORDER_PREFIX "%u%s", c->order.client, suffix);
    jute_put_bytes(b, bytes_str(path));
}

/* CREATE is for the client's node, and CREATE2 for an ephemeral child of it. */
static uint32_t put_write(struct buf *b, struct zookeeper_client *c, int32_t type)
{
    const bool ephemeral = type == JUTE_CREATE2;
    struct buf data = { 0 };
    const uint32_t number = zookeeper_order_sent(&c->order, c->session, ephemeral, &data);

    if (type != JUTE_CREATE && (c->world->options.faults & FAULT_BIT(FULL_DISK)) == 0)
        c->order.required = number;
    put_path(b, c, ephemeral ? "/e" : "");
    jute_put_bytes(b, buf_bytes(&data));
    buf_fini(&data);
    if (type == JUTE_SET_DATA) {
        jute_put_int(b, -1);
        return number;
    }
    jute_put_int(b, 1);
    jute_put_int(b, ALL_PERMISSIONS);
    jute_put_bytes(b, BYTES_LIT("world"));
    jute_put_bytes(b, BYTES_LIT("anyone"));
    jute_put_int(b, ephemeral ? JUTE_EPHEMERAL_SEQUENTIAL : JUTE_PERSISTENT);
    return number;
}

static void ask(struct zookeeper_client *c, int32_t type)
{
    struct pending *p = &c->pending[++c->sent % DEPTH];
    struct buf b = { 0 };

    *p = (struct pending){ .type = type };
    jute_put_int(&b, (int32_t) c->sent);
    jute_put_int(&b, type);
    if (type == JUTE_GET_DATA) {
        put_path(&b, c, "");
        jute_put_bool(&b, false);
    } else if (type == JUTE_MULTI) {
        jute_put_head(&b, JUTE_SET_DATA, false, -1);
        p->number = put_write(&b, c, JUTE_SET_DATA);
        jute_put_head(&b, -1, true, -1);
    } else if (type != JUTE_CLOSE_SESSION) {
        p->number = put_write(&b, c, type);
    }
    send_take(c, &b);
}

static void ask_some(struct zookeeper_client *c)
{
    static const int32_t types[] = { JUTE_SET_DATA, JUTE_SET_DATA, JUTE_MULTI,
                                     JUTE_CREATE2,  JUTE_GET_DATA, JUTE_GET_DATA };

    for (uint64_t n = 1 + draw(c->world, DEPTH); n > 0; n--) {
        if (c->sent - c->answered == DEPTH) return;
        ask(c, c->has_node ? types[draw(c->world, sizeof types / sizeof *types)]
                           : JUTE_CREATE);
    }
}

/* A stalled connection delivers its requests after the client has left. */
static void work(struct zookeeper_client *c)
{
    const bool moves = chance(c->world, 100);

    if (moves && chance(c->world, 700)) wire_stall(c->wire, draw(c->world, STALL_MS_MAX));
    ask_some(c);
    if (moves) hang_up(c);
}

static void finish(struct zookeeper_client *c)
{
    if (c->phase == STOPPING) {
        ask(c, c->has_node ? JUTE_SET_DATA : JUTE_CREATE);
    } else {
        tenure_condemn(c->world, c->session);
        ask(c, JUTE_CLOSE_SESSION);
        c->phase = CLOSING;
    }
}

static void live(struct world *w, void *ctx)
{
    struct zookeeper_client *c = ctx;

    if (c->wire != NULL && w->now_us >= c->moves_us) hang_up(c);
    if (c->phase == DONE) return;
    world_at(w, 1000 + draw(w, 2 * GAP_US), live, c);
    if (c->wire == NULL) dial(c);
    if (!c->connected) return;
    if (c->phase == WORKING && !world_is_full(w)) work(c);
    if (c->phase != WORKING && c->sent == c->answered) finish(c);
}

/* --- all clients --- */

void zookeeper_clients_start(struct world *w)
{
    const uint32_t count = w->options.zookeeper_clients;
    struct zookeeper_clients *all = mem_zalloc(sizeof *all + count * sizeof *all->at);

    w->zookeeper_clients = all;
    all->fenced_from = UINT64_MAX;
    all->count = count;
    for (uint32_t i = 0; i < count; i++) {
        all->at[i].world = w;
        all->at[i].order.client = i + 1;
        world_at(w, draw(w, 300000), live, &all->at[i]);
    }
}

static uint32_t count_of(const struct world *w)
{
    return w->zookeeper_clients == NULL ? 0 : w->zookeeper_clients->count;
}

void zookeeper_clients_fini(struct world *w)
{
    for (uint32_t i = 0; i < count_of(w); i++) {
        struct zookeeper_client *c = &w->zookeeper_clients->at[i];

        hang_up(c);
        buf_fini(&c->in);
        zookeeper_order_fini(&c->order);
    }
    free(w->zookeeper_clients);
    w->zookeeper_clients = NULL;
}

void zookeeper_clients_stop(struct world *w)
{
    for (uint32_t i = 0; i < count_of(w); i++) w->zookeeper_clients->at[i].phase = STOPPING;
}

bool zookeeper_clients_idle(const struct world *w)
{
    for (uint32_t i = 0; i < count_of(w); i++) {
        if (w->zookeeper_clients->at[i].phase != DONE) return false;
    }
    return true;
}

void zookeeper_clients_txn(struct world *w, const struct txn *t, uint64_t zxid,
                           uint32_t level)
{
    struct zookeeper_clients *all = w->zookeeper_clients;

    if (count_of(w) == 0) return;
    if (level >= LEVEL_0_3 && zxid < all->fenced_from) all->fenced_from = zxid;
    for (uint32_t i = 0; i < all->count; i++)
        zookeeper_order_txn(w, &all->at[i].order, t, all->fenced_from);
}
