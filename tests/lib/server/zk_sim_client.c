#include "tests/lib/server/zk_sim_client.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/server/clients/zookeeper/protocol.h"
#include "tests/sim/clients/clients.h"
#include "tests/sim/server/front.h"
#include "tests/sim/clients/guests.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/world/world.h"

enum { WAIT_US = 30000000 };

/* --- the world --- */

/* A simulation ends with pending timers. Those are not leaks in the product. */
const char *__asan_default_options(void);
const char *__asan_default_options(void)
{
    return "detect_leaks=0";
}

enum { SERVERS = 3 };

struct world *zk_world_new(uint64_t seed, uint32_t loss_permille)
{
    struct options o = options_calm(seed);
    struct world *w = mem_zalloc(sizeof *w);

    front_wire = &ZOOKEEPER_PROTOCOL;
    o.nodes = o.founders = SERVERS;
    o.clients = 0;
    o.guests = 1; /* makes the servers start their client service */
    o.loss_permille = loss_permille;
    world_init(w, &o);
    w->options.guests = 0; /* but starts no simulated library clients */
    clients_start(w);
    guests_start(w);
    w->options.guests = 1; /* restarted servers need the service too */
    (void) scene_leader(w);
    return w;
}

void zk_world_free(struct world *w)
{
    scene_run(w, 100);
    guests_fini(w);
    clients_fini(w);
    world_fini(w);
    free(w);
}

/* --- a client --- */

static void on_came(void *ctx, struct bytes bytes)
{
    buf_put_bytes_raw(&((struct zk_sim_client *) ctx)->in, bytes);
}

static void on_ended(void *ctx)
{
    struct zk_sim_client *g = ctx;

    wire_close(g->wire);
    g->ended = true;
}

static bool on_reads(void *ctx)
{
    (void) ctx;
    return true;
}

void zk_dial(struct zk_sim_client *g, struct world *w, uint32_t server)
{
    const struct wire_owner owner = { g, on_came, on_ended, on_reads };

    g->world = w;
    g->ended = g->greeted = false;
    g->read = 0;
    buf_clear(&g->in);
    g->wire = wire_open(w, server - 1, &owner);
}

void zk_hang_up(struct zk_sim_client *g)
{
    if (g->wire != NULL && !g->ended) wire_close(g->wire);
    g->wire = NULL;
}

void zk_forget(struct zk_sim_client *g)
{
    zk_hang_up(g);
    buf_fini(&g->in);
    buf_fini(&g->body);
    *g = (struct zk_sim_client){ 0 };
}

void zk_send(struct zk_sim_client *g, struct bytes message)
{
    struct buf b = { 0 };

    jute_put_bytes(&b, message);
    wire_send(g->wire, buf_bytes(&b));
    buf_fini(&b);
}

void zk_connect(struct zk_sim_client *g, int32_t timeout, int64_t seen)
{
    struct buf b = { 0 };

    jute_put_int(&b, 0);
    jute_put_long(&b, seen);
    jute_put_int(&b, timeout);
    jute_put_long(&b, (int64_t) g->session);
    jute_put_bytes(&b, bytes_of(g->secret, sizeof g->secret));
    if (!g->old) jute_put_bool(&b, false);
    zk_send(g, buf_bytes(&b));
    buf_fini(&b);
}

static void put_field(struct buf *b, char field, va_list *args)
{
    if (field == 's' || field == 'd') {
        jute_put_bytes(b, bytes_str(va_arg(*args, const char *)));
    } else if (field == 'n') {
        jute_put_bytes(b, (struct bytes){ 0 });
    } else if (field == 'i') {
        jute_put_int(b, va_arg(*args, int));
    } else if (field == 'l') {
        jute_put_long(b, va_arg(*args, int64_t));
    } else if (field == 'w') {
        jute_put_bool(b, va_arg(*args, int) != 0);
    } else if (field == 'v') {
        jute_put_int(b, 1);
        jute_put_bytes(b, bytes_str(va_arg(*args, const char *)));
    } else if (field == 'o') {
        jute_put_int(b, 0);
    } else {
        CHECK(field == 'a');
        jute_put_int(b, 1);
        jute_put_int(b, 31);
        jute_put_bytes(b, BYTES_LIT("world"));
        jute_put_bytes(b, BYTES_LIT("anyone"));
    }
}

void zk_ask(struct zk_sim_client *g, int32_t type, const char *fields, ...)
{
    struct buf b = { 0 };
    va_list args;

    jute_put_int(&b, ++g->xid);
    jute_put_int(&b, type);
    va_start(args, fields);
    for (; *fields != '\0'; fields++) put_field(&b, *fields, &args);
    va_end(args);
    zk_send(g, buf_bytes(&b));
    buf_fini(&b);
}

/* --- responses --- */

static struct zk_message greeting(struct zk_sim_client *g, struct reader *r)
{
    (void) jute_int(r);
    g->timeout = jute_int(r);
    const uint64_t session = (uint64_t) jute_long(r);
    const struct bytes secret = jute_bytes(r);

    CHECK(secret.len == sizeof g->secret);
    CHECK(reader_left(r) == (g->old ? 0 : 1));
    g->greeted = true;
    if (session == 0) return (struct zk_message){ .kind = ZK_EXPIRED };
    g->session = session;
    memcpy(g->secret, secret.ptr, secret.len);
    return (struct zk_message){ .kind = ZK_GREETED };
}

static struct zk_message message(struct zk_sim_client *g, struct reader *r)
{
    struct zk_message heard = { .kind = ZK_REPLY, .xid = jute_int(r) };

    heard.zxid = jute_long(r);
    heard.error = jute_int(r);
    buf_clear(&g->body);
    buf_put(&g->body, r->at, reader_left(r));
    if (heard.xid != -1) return heard;
    heard.kind = ZK_EVENT;
    heard.type = jute_int(r);
    (void) jute_int(r); /* the state: connected */
    heard.path = jute_bytes(r);
    return heard;
}

bool zk_poll(struct zk_sim_client *g, struct zk_message *heard)
{
    struct reader all = reader_of(bytes_of(g->in.ptr + g->read, g->in.len - g->read));
    const struct bytes one = jute_bytes(&all);
    struct reader r = reader_of(one);

    if (all.bad) return false;
    g->read += 4 + one.len;
    *heard = g->greeted ? message(g, &r) : greeting(g, &r);
    return true;
}

static void tell(struct zk_sim_client *g, const struct zk_message *heard)
{
    const size_t len = strlen(g->told);
    char *at = g->told + len;
    const size_t room = sizeof g->told - len;
    const char *blank = len > 0 ? " " : "";

    switch (heard->kind) {
    case ZK_GREETED:
        snprintf(at, room, "%ssession", blank);
        break;
    case ZK_EXPIRED:
        snprintf(at, room, "%sexpired", blank);
        break;
    case ZK_REPLY:
        snprintf(at, room, "%s%d:%d", blank, (int) heard->xid, (int) heard->error);
        break;
    case ZK_EVENT:
        snprintf(at, room, "%s%d %.*s", blank, (int) heard->type, (int) heard->path.len,
                 heard->path.ptr);
        break;
    }
}

static void tell_end(struct zk_sim_client *g, const char *word)
{
    const size_t len = strlen(g->told);

    snprintf(g->told + len, sizeof g->told - len, "%s%s", len > 0 ? " " : "", word);
}

const char *zk_receive(struct zk_sim_client *g, int messages)
{
    const uint64_t until_us = g->world->now_us + WAIT_US;
    struct zk_message heard;

    g->told[0] = '\0';
    while (messages > 0) {
        if (zk_poll(g, &heard)) {
            tell(g, &heard);
            messages--;
        } else if (g->ended || g->world->now_us >= until_us) {
            tell_end(g, g->ended ? "end" : "nothing");
            break;
        } else {
            world_step(g->world);
        }
    }
    return g->told;
}
