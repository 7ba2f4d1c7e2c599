#include "core/server/net/tls_accept.h"

#include <netinet/in.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/hash.h"

/* --- the thread's part --- */

struct step {
    struct shake shake;
    struct gate *gate; /* NULL: nobody waits for it any more, and the seal goes with it */
};

static void step_free(struct step *s)
{
    if (s->gate == NULL) seal_free(s->shake.seal);
    buf_fini(&s->shake.wire);
    buf_fini(&s->shake.said);
    buf_fini(&s->shake.answer);
    free(s);
}

void gate_drop(struct shake *s)
{
    step_free(CONTAINER_OF(s, struct step, shake));
}

/* What has come of a handshake is little, and only what moves it on counts as a sign of
 * life. */
static void go_on(struct gate *g, const struct shake *s)
{
    const bool ready = seal_is_ready(g->seal);

    if (s->answer.len > 0 || ready) g->turned_ms = uv_now(g->keyring->loop);
    buf_put_bytes_raw(out_wire(g->out), buf_bytes(&s->answer));
    if (!s->works) {
        (void) out_flush(g->out); /* tells the other side why, if it can */
        g->owner->failed(g->ctx, seal_why(g->seal));
        return;
    }
    if (ready) {
        g->state = GATE_OPEN;
        out_seal(g->out, g->seal);
    }
    g->owner->reads(g->ctx, true);
    if (s->said.len > 0) g->owner->heard(g->ctx, buf_bytes(&s->said));
}

static void on_shaken(struct shake *shake)
{
    struct step *s = CONTAINER_OF(shake, struct step, shake);
    struct gate *g = s->gate;

    if (g != NULL) {
        g->shake = NULL;
        if (g->state == GATE_SHAKING) go_on(g, shake);
    }
    step_free(s);
}

static uint64_t source_of(const struct gate *g)
{
    struct sockaddr_storage name = { 0 };
    int len = sizeof name;

    if (uv_tcp_getpeername((const uv_tcp_t *) g->out->stream, (struct sockaddr *) &name,
                           &len) != 0) {
        return g->kind;
    }
    const struct sockaddr_in *v4 = (const struct sockaddr_in *) &name;
    const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *) &name;

    return name.ss_family == AF_INET
               ? hash_bytes(bytes_of(&v4->sin_addr, sizeof v4->sin_addr), g->kind)
               : hash_bytes(bytes_of(&v6->sin6_addr, sizeof v6->sin6_addr), g->kind);
}

static void shake(struct gate *g, struct bytes received)
{
    struct step *s = mem_zalloc(sizeof *s);

    s->gate = g;
    s->shake.seal = g->seal;
    s->shake.from = source_of(g);
    s->shake.done = on_shaken;
    buf_put_bytes_raw(&s->shake.wire, received);
    g->shake = &s->shake;
    g->owner->reads(g->ctx, false);
    const struct keyring *k = g->keyring;

    k->shake(g->kind == SEAL_SERVICE ? k->for_clients : k->for_peers, &s->shake);
}

/* --- what was received --- */

static void begin(struct gate *g, struct bytes received)
{
    if (g->keyring == NULL || !seal_is_tls(received.ptr[0])) {
        g->state = GATE_PLAIN;
        return;
    }
    g->state = GATE_SHAKING;
    g->seal = seal_new(g->keyring->keys, g->kind, NULL);
    out_hold(g->out);
}

static void open_records(struct gate *g, struct bytes received)
{
    struct buf *room = &g->keyring->room, answer = { 0 };

    buf_clear(room);
    const bool works = seal_open(g->seal, received, room, &answer);

    if (answer.len > 0) buf_put_bytes_raw(out_wire(g->out), buf_bytes(&answer));
    buf_fini(&answer);
    if (room->len > 0) g->owner->heard(g->ctx, buf_bytes(room));
    if (!works && g->state == GATE_OPEN) g->owner->failed(g->ctx, seal_why(g->seal));
}

void gate_take(struct gate *g, struct bytes received)
{
    if (received.len == 0) return;
    if (g->state == GATE_FRESH) begin(g, received);
    switch (g->state) {
    case GATE_PLAIN:
        g->owner->heard(g->ctx, received);
        break;
    case GATE_SHAKING:
        CHECK(g->shake == NULL); /* nothing is read meanwhile */
        shake(g, received);
        break;
    case GATE_OPEN:
        open_records(g, received);
        break;
    case GATE_FRESH:
    case GATE_CLOSED:
        break;
    }
}

void gate_init(struct gate *g)
{
    g->state = GATE_FRESH;
}

void gate_close(struct gate *g)
{
    g->state = GATE_CLOSED;
}

void gate_fini(struct gate *g)
{
    g->out->seal = NULL;
    if (g->shake != NULL) {
        CONTAINER_OF(g->shake, struct step, shake)->gate = NULL;
    } else {
        seal_free(g->seal);
    }
    g->seal = NULL;
}

void gate_rest(struct gate *g)
{
    if (g->state == GATE_OPEN) seal_rest(g->seal);
}

bool gate_is_plain(const struct gate *g)
{
    return g->state == GATE_PLAIN;
}

bool gate_is_server(const struct gate *g)
{
    return g->state == GATE_OPEN && seal_is_server(g->seal);
}

bool gate_names(const struct gate *g, bool (*each)(void *ctx, struct bytes name), void *ctx)
{
    return g->state == GATE_OPEN && seal_any_name(g->seal, each, ctx);
}

uint64_t gate_since_ms(const struct gate *g, uint64_t opened_ms)
{
    if (g->shake != NULL) return uv_now(g->keyring->loop);
    return g->turned_ms > opened_ms ? g->turned_ms : opened_ms;
}
