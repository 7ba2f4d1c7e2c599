/* guest_asks.c -- what guests ask, and which answers may be: G1, G2. */
#include <stdio.h>
#include <stdlib.h>

#include "core/base/errors.h"
#include "tests/sim/clients/guest.h"
#include "tests/sim/checks/hearing.h"

enum wish_kind {
    MAKE = 1,
    MAKE_IN_ORDER,
    UNMAKE,
    FOUND,
    WRITE,
    WRITE_ALL,
    READ,
    COUNT_FIRST,
    COUNT
};

struct wish { /* a request */
    struct guest *guest;
    enum wish_kind kind;
    uint32_t path;
    uint64_t floor; /* READ: the zxid of the newest write that had ended */
    bool by_session; /* ... that it was told of itself, which may be answered by any server */
    uint64_t least;  /* the newest zxid of all that it was told of then */
    uint64_t session;
    char name[NAME_BYTES];
};

/* --- answers --- */

static void made(struct guest *g, const struct wish *q, const msgpack_object *result)
{
    struct bytes path = rpc_bytes(rpc_member(result, "path"));
    char *place = g->made[g->made_count % MADE];

    if (q->session != g->session) return;
    g->ephemerals++;
    if (g->made_count == MADE) g->made_count = 0;
    g->made_count++;
    snprintf(place, NAME_BYTES, "%.*s", (int)path.len, (const char *)path.ptr);
}

static void tell(uint64_t *newest, uint64_t zxid)
{
    if (zxid > *newest) *newest = zxid;
}

static void was_done(struct guest *g, const struct wish *q, const msgpack_object *result)
{
    const uint64_t zxid = rpc_uint(rpc_member(result, "zxid"), 0);
    const uint64_t mzxid = rpc_uint(rpc_member(rpc_member(result, "stat"), "mzxid"), 0);
    uint64_t *newest = &g->all->written[q->path];

    switch (q->kind) {
    case MAKE:
    case MAKE_IN_ORDER:
        made(g, q, result);
        return;
    case UNMAKE:
        if (q->session == g->session) g->ephemerals--;
        return;
    case WRITE:
        tell(newest, zxid);
        tell(&g->told[q->path], zxid);
        return;
    case WRITE_ALL:
        for (uint32_t i = 0; i < PATHS; i++) {
            tell(&g->all->written[i], zxid);
            tell(&g->told[i], zxid);
        }
        return;
    case READ: /* G2 */
        if (q->by_session && zxid < q->least) {
            broken(g->world, "guest %u reads as of zxid %" PRIu64 " and knows %" PRIu64, g->id,
                   zxid, q->least);
        }
        tell(&g->told[q->path], mzxid);
        if (mzxid < q->floor) {
            broken(g->world, "guest %u reads zxid %" PRIu64 " after %" PRIu64 " had ended",
                   g->id, mzxid, q->floor);
        }
        return;
    case FOUND:
        return;
    case COUNT_FIRST:
        g->counting = true;
        return;
    case COUNT:
        g->counted++;
        return;
    }
}

/* A write that ends with one of these had no effect. The counters check that. */
static bool is_rejection(int code)
{
    return code == ERR_DISK_FULL || code == ERR_BUSY;
}

static bool may_be(const struct wish *q, int code)
{
    if (code == ERR_SESSION_EXPIRED || code == ERR_CLOSED) return true;
    if (q->kind == COUNT_FIRST || q->kind == FOUND) return code == ERR_NODE_EXISTS;
    return (q->kind == READ || q->kind == WRITE || q->kind == WRITE_ALL) &&
           code == ERR_NO_NODE;
}

static void on_done(void *ctx, int code, const char *message, const msgpack_object *result)
{
    struct wish *q = ctx;
    struct guest *g = q->guest;

    trace(g->world, "guest %u is answered: kind %u %s: %s", g->id, q->kind, q->name,
          error_name(code));
    g->wishes--;
    if (code == 0) {
        tell(&g->shown, rpc_uint(rpc_member(result, "zxid"), 0));
        guest_is_shown(g, rpc_uint(rpc_member(result, "zxid"), 0));
        was_done(g, q, result);
    } else if (is_rejection(code)) {
        if (client_core_end(g->core)->maybe_done) broken(g->world, "a rejection is not definite");
    } else if (!may_be(q, code)) { /* G1 */
        broken(g->world, "guest %u: %s is refused: %s (%s)", g->id, q->name,
               error_name(code), message == NULL ? "" : message);
    } else if (q->kind == COUNT) {
        g->maybe++;
    } else if (q->kind == COUNT_FIRST && code == ERR_NODE_EXISTS) {
        g->counting = true;
    }
    free(q);
}

/* --- asking --- */

static void put_flag(struct client_request *r, struct buf *options, const char *name)
{
    pack_cstr(options, name);
    pack_bool(options, true);
    r->options_count++;
}

static enum method method_of(enum wish_kind kind)
{
    switch (kind) {
    case MAKE:
    case MAKE_IN_ORDER:
    case FOUND:
    case COUNT_FIRST:
        break;
    case UNMAKE:
        return METHOD_DELETE;
    case WRITE:
    case COUNT:
        return METHOD_SET;
    case WRITE_ALL:
        return METHOD_MULTI;
    case READ:
        return METHOD_GET;
    }
    return METHOD_CREATE;
}

static void put_options(struct client_request *r, const struct wish *q, struct buf *options)
{
    if (r->method == METHOD_CREATE) put_flag(r, options, "parents");
    if (q->kind == MAKE || q->kind == MAKE_IN_ORDER) put_flag(r, options, "ephemeral");
    if (q->kind == MAKE_IN_ORDER) put_flag(r, options, "sequential");
    if (!q->by_session) return;
    pack_cstr(options, "consistency");
    pack_cstr(options, "session");
    pack_cstr(options, "at_least");
    pack_uint(options, q->guest->shown);
    r->options_count += 2;
}

/* No two alike; together, so many are no more than the most that one may write. */
static void put_data(struct guest *g, struct buf *data, uint32_t together)
{
    const uint32_t bulk = world_options(g->world)->bulk_bytes / together;

    buf_put_u64(data, ++g->names);
    buf_put_u64(data, g->id);
    for (uint64_t left = bulk == 0 ? 0 : draw(g->world, bulk); left > 0; left--) {
        buf_put_u8(data, 0);
    }
}

/* One of the nodes twice: what is told of it is the last. */
static void put_ops(struct guest *g, struct buf *params)
{
    struct buf data = { 0 };
    char name[NAME_BYTES];

    pack_array(params, PATHS + 1);
    for (uint32_t i = 0; i <= PATHS; i++) {
        guest_shared_name(i % PATHS, name);
        buf_clear(&data);
        put_data(g, &data, PATHS + 1);
        pack_array(params, 3);
        pack_cstr(params, "set");
        pack_cstr(params, name);
        pack_bin(params, buf_bytes(&data));
    }
    buf_fini(&data);
}

static void put_params(struct client_request *r, const struct wish *q, struct buf *params)
{
    struct buf data = { 0 };

    r->args_count = 1;
    if (r->method == METHOD_MULTI) {
        put_ops(q->guest, params);
        return;
    }
    pack_cstr(params, q->name);
    if (r->method != METHOD_CREATE && r->method != METHOD_SET) return;
    r->args_count = 2;
    put_data(q->guest, &data, 1);
    pack_bin(params, buf_bytes(&data));
    buf_fini(&data);
}

static void ask(struct guest *g, struct wish wish)
{
    struct wish *q = mem_alloc(sizeof *q);
    struct buf params = { 0 }, options = { 0 };
    struct client_request r = { .method = method_of(wish.kind), .done = on_done, .ctx = q };

    *q = wish;
    q->guest = g;
    q->session = g->session;
    q->least = g->shown;
    q->floor = q->by_session ? g->told[q->path] : g->all->written[q->path];
    put_params(&r, q, &params);
    put_options(&r, q, &options);
    r.write = q->kind != READ;
    r.params = buf_bytes(&params);
    r.options = buf_bytes(&options);
    g->wishes++;
    world_stats(g->world)->guest_ops++;
    client_core_request(g->core, guest_now_ms(g), &r);
    buf_fini(&params);
    buf_fini(&options);
}

void guest_counts(struct guest *g)
{
    struct wish q = { .kind = g->counting ? COUNT : COUNT_FIRST };

    guest_counter_name(g, q.name);
    if (g->counting || g->wishes == 0) ask(g, q);
}

void guest_makes(struct guest *g)
{
    struct wish q = { .kind = chance(g->world, 300) ? MAKE_IN_ORDER : MAKE };

    if (q.kind == MAKE) {
        snprintf(q.name, sizeof q.name, "/left/g%u-%" PRIu64, g->id, ++g->names);
    } else {
        snprintf(q.name, sizeof q.name, "/left/s%u-", g->id);
    }
    ask(g, q);
}

void guest_unmakes(struct guest *g)
{
    struct wish q = { .kind = UNMAKE };

    if (g->made_count == 0) return;
    memcpy(q.name, g->made[--g->made_count], NAME_BYTES);
    ask(g, q);
}

static void ask_shared(struct guest *g, enum wish_kind kind)
{
    struct wish q = { .kind = kind, .path = (uint32_t)draw(g->world, PATHS) };

    guest_shared_name(q.path, q.name);
    ask(g, q);
    if (g->all->written[q.path] == 0 && kind == WRITE) {
        q.kind = FOUND; /* it may be there already */
        ask(g, q);
    }
}

void guest_writes(struct guest *g)
{
    ask_shared(g, WRITE);
}

void guest_reads(struct guest *g)
{
    const bool by_session = g->shown > 0 && chance(g->world, 300);
    struct wish q = { .kind = READ, .path = (uint32_t)draw(g->world, PATHS), .by_session = by_session };

    guest_shared_name(q.path, q.name);
    ask(g, q);
}

void guest_writes_all(struct guest *g)
{
    ask(g, (struct wish){ .kind = WRITE_ALL, .name = "all that is shared" });
}

/* The call waits until its time limit, so later results need selective acknowledgements. */
void guest_waits(struct guest *g)
{
    struct buf params = { 0 }, options = { 0 };

    pack_cstr(&params, "config.watch");
    pack_map(&params, 2);
    pack_cstr(&params, "path");
    pack_cstr(&params, "/never");
    pack_cstr(&params, "after");
    pack_uint(&params, 0);
    pack_cstr(&options, "timeout_ms");
    pack_uint(&options, 1 + draw(g->world, 3000));
    client_core_request(g->core, guest_now_ms(g),
                        &(struct client_request){ .method = METHOD_CALL,
                                                  .params = buf_bytes(&params),
                                                  .args_count = 2,
                                                  .options = buf_bytes(&options),
                                                  .options_count = 1,
                                                  .write = true });
    buf_fini(&params);
    buf_fini(&options);
}
