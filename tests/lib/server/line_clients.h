/* line_clients.h -- the simulator's cluster (tests/sim) with the production service, and clients of
 * the minimal protocol in line_protocol.h. A test program includes it once. */
#ifndef TESTS_LIB_LINE_CLIENTS_H
#define TESTS_LIB_LINE_CLIENTS_H

#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/server/clients/conn.h"
#include "core/server/clients/conn_io.h"
#include "core/server/clients/meter.h"
#include "core/server/clients/user_load.h"
#include "tests/lib/expect.h"
#include "tests/lib/server/line_protocol.h"
#include "tests/lib/tap.h"
#include "tests/sim/clients/clients.h"
#include "tests/sim/server/front.h"
#include "tests/sim/clients/guests.h"
#include "tests/sim/server/port.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/server/sockets.h"
#include "tests/sim/checks/tenure.h"

enum { SERVERS = 3, WAIT_MS = 20000, SEEDS = 20 };

struct client {
    struct wire *wire;
    struct buf heard;
    bool ended, asleep;
};

static struct world *world;
static struct client one, other;

/* A simulation ends with pending timers. Those are not leaks in the product. */
const char *__asan_default_options(void);
const char *__asan_default_options(void)
{
    return "detect_leaks=0";
}

/* --- clients --- */

static inline void on_came(void *ctx, struct bytes bytes)
{
    buf_put_bytes_raw(&((struct client *) ctx)->heard, bytes);
}

static inline void on_ended(void *ctx)
{
    struct client *c = ctx;

    wire_close(c->wire);
    c->ended = true;
}

static inline bool on_reads(void *ctx)
{
    return !((struct client *) ctx)->asleep;
}

static inline void dial(struct client *c, uint32_t server)
{
    const struct wire_owner owner = { c, on_came, on_ended, on_reads };

    c->wire = wire_open(world, server - 1, &owner);
}

static inline void hang_up(struct client *c)
{
    if (c->wire != NULL && !c->ended) wire_close(c->wire);
    buf_fini(&c->heard);
    *c = (struct client){ 0 };
}

static inline void say(struct client *c, const char *lines)
{
    wire_send(c->wire, bytes_str(lines));
}

static inline uint32_t lines_of(const struct client *c)
{
    uint32_t count = 0;

    for (size_t i = 0; i < c->heard.len; i++) count += c->heard.ptr[i] == '\n';
    return count;
}

/* Waits for this many lines or until the connection closes, and returns the received text. */
static inline const char *hear(struct client *c, uint32_t lines)
{
    const uint64_t until_us = world->now_us + 1000 * WAIT_MS;

    while (lines_of(c) < lines && !c->ended && world->now_us < until_us) world_step(world);
    buf_put_u8(&c->heard, '\0');
    c->heard.len--;
    return (const char *) c->heard.ptr;
}

static inline const char *hear_end(struct client *c)
{
    return hear(c, UINT32_MAX);
}

/* Connects, opens a session, and discards the response. */
static inline void open_session(struct client *c, uint32_t server)
{
    dial(c, server);
    say(c, "open\n");
    OK(strncmp(hear(c, 1), "session ", 8) == 0);
    buf_clear(&c->heard);
}

/* --- the cluster --- */

static inline void begin(uint64_t seed)
{
    struct options o = options_calm(seed);

    o.nodes = o.founders = SERVERS;
    o.clients = 0;
    o.guests = 1; /* makes the servers start their client service */
    world = mem_zalloc(sizeof *world);
    world_init(world, &o);
    world->options.guests = 0; /* but starts no simulated library clients */
    clients_start(world);
    guests_start(world);
    (void) scene_leader(world);
}

static inline void end(void)
{
    hang_up(&one);
    hang_up(&other);
    scene_run(world, 100);
    guests_fini(world);
    clients_fini(world);
    world_fini(world);
    free(world);
}

static inline void run_us(uint64_t us)
{
    const uint64_t until_us = world->now_us + us;

    while (world->now_us < until_us) world_step(world);
}

#endif
