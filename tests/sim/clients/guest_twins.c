/* guest_twins.c -- somebody else who has a guest's session: the same program, started
 * twice.
 *
 * A session is on the connection that attached it last. The twin attaches it somewhere
 * while the guest has it, so the guest loses it, finds out by its next request, and attaches
 * it again itself; then the twin has lost it, is told so, and must get nothing done with it
 * (G5). */
#include "core/base/check.h"
#include "core/base/errors.h"
#include "tests/sim/clients/guest.h"
#include "tests/sim/server/sockets.h"

enum { HELLO = 1, ATTACH, WRITE }; /* msgids */
enum { ZONE_BYTES = 1024, ANSWER_BYTES_MAX = 1 << 20 };

static void leave(struct twin *t)
{
    struct wire *wire = t->wire;

    t->wire = NULL;
    t->holds_us = 0;
    buf_fini(&t->in);
    if (wire != NULL) wire_close(wire);
}

static void call(struct twin *t)
{
    const struct guest *g = t->guest;
    struct buf out = { 0 };

    rpc_request_begin(&out, HELLO, METHOD_HELLO);
    pack_array(&out, 1);
    pack_uint(&out, RPC_PROTO);
    rpc_request_begin(&out, ATTACH, METHOD_SESSION_ATTACH);
    pack_array(&out, 2);
    pack_uint(&out, t->session);
    pack_bin(&out, client_core_secret(g->core));
    wire_send(t->wire, buf_bytes(&out));
    buf_fini(&out);
}

/* What its owner would ask next, so that nothing but the move stands against it. */
static void write_all_the_same(struct twin *t)
{
    const struct guest *g = t->guest;
    const uint64_t seq = g->core == NULL ? 1 : g->core->seq_next;
    struct buf out = { 0 };

    rpc_request_begin(&out, WRITE, METHOD_SET);
    pack_array(&out, 3);
    pack_cstr(&out, "/shared/p0");
    pack_nil(&out);
    pack_map(&out, 2);
    pack_cstr(&out, "session");
    pack_uint(&out, t->session);
    pack_cstr(&out, "seq");
    pack_uint(&out, seq);
    wire_send(t->wire, buf_bytes(&out));
    buf_fini(&out);
}

static void answered(struct twin *t, uint32_t msgid, int code)
{
    struct world *w = t->guest->world;

    if (msgid == ATTACH && code == 0) {
        trace(w, "the twin of guest %u has session %" PRIu64, t->guest->id, t->session);
        t->holds_us = world_now_us(w);
        world_stats(w)->moved++;
    } else if (msgid == WRITE && code != ERR_NOT_ATTACHED && code != ERR_STOPPING) {
        broken(w, "session %" PRIu64 " has moved, and who lost it may write: %s", t->session,
               error_name(code)); /* G5 */
    } else if (msgid != HELLO) {
        leave(t);
    }
}

static void message_came(struct twin *t, const struct rpc_message *m)
{
    if (m->type == 1) {
        const bool refused = m->error->type != MSGPACK_OBJECT_NIL;

        answered(t, m->msgid, refused ? (int)rpc_int(rpc_member(m->error, "code"), 0) : 0);
    } else if (bytes_equal(m->method_name, BYTES_LIT("moved"))) {
        trace(t->guest->world, "the twin of guest %u has lost the session", t->guest->id);
        t->holds_us = 0;
        write_all_the_same(t);
    }
}

static void on_came(void *ctx, struct bytes bytes)
{
    struct twin *t = ctx;
    msgpack_zone *zone = msgpack_zone_new(ZONE_BYTES);
    struct rpc_message m;
    size_t len;

    buf_put_bytes_raw(&t->in, bytes);
    while (t->wire != NULL &&
           rpc_scan(&t->scan, buf_bytes(&t->in), ANSWER_BYTES_MAX, &len) == RPC_SCAN_WHOLE) {
        CHECK(rpc_decode(bytes_of(t->in.ptr, len), zone, &m) == 0);
        message_came(t, &m);
        if (t->wire != NULL) buf_drop(&t->in, len);
    }
    msgpack_zone_free(zone);
}

static void on_ended(void *ctx)
{
    leave(ctx);
}

static bool on_reads(void *ctx)
{
    (void)ctx;
    return true;
}

void guest_is_doubled(struct guest *g, uint32_t server)
{
    struct twin *t = &g->twin;
    const struct wire_owner owner = { t, on_came, on_ended, on_reads };

    if (t->wire != NULL || client_core_session(g->core) == 0) return;
    t->guest = g;
    t->session = client_core_session(g->core);
    rpc_scan_init(&t->scan);
    t->wire = wire_open(g->world, server, &owner);
    call(t);
}

void guest_is_alone(struct guest *g)
{
    if (g->twin.wire != NULL) leave(&g->twin);
}
