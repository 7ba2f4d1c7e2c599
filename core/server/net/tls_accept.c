#include "core/server/net/tls_accept.h"

#include <netinet/in.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/hash.h"

/* --- handshake steps on the worker thread --- */

struct step {
    struct handshake shake;
    /* NULL if the connection closed during this step. The step must then free the TLS
     * state. */
    struct tls_accept *tls_accept;
};

static void step_free(struct step *s)
{
    if (s->tls_accept == NULL) tls_free(s->shake.tls_conn);
    buf_fini(&s->shake.wire);
    buf_fini(&s->shake.said);
    buf_fini(&s->shake.answer);
    free(s);
}

void tls_accept_drop(struct handshake *s)
{
    step_free(CONTAINER_OF(s, struct step, shake));
}

/* Pending responses are sent before the close_notify alert (RFC 8446, section 6.1), unless they are
 * large: this flush has no budget. */
static void answer_close_notify(struct tls_accept *g)
{
    if (g->state != TLS_ACCEPT_OPEN || !tls_is_closed(g->tls_conn)) return;
    if (out_unflushed(g->out) <= OUT_LARGE_BYTES) {
        (void) out_flush(g->out);
        tls_close(g->tls_conn, out_wire(g->out));
        (void) out_flush(g->out);
    }
    g->owner->failed(g->ctx, "the other side has closed the connection");
}

/* Processes a finished handshake step. Only progress of the handshake extends the connection's
 * deadline. */
static void go_on(struct tls_accept *g, const struct handshake *s)
{
    const bool ready = tls_is_ready(g->tls_conn);

    if (s->answer.len > 0 || ready) g->turned_ms = uv_now(g->keyring->loop);
    buf_put_bytes_raw(out_wire(g->out), buf_bytes(&s->answer));
    if (!s->works) {
        (void) out_flush(g->out); /* sends the alert, if possible */
        g->owner->failed(g->ctx, tls_error(g->tls_conn));
        return;
    }
    if (g->handshake_bytes < tls_reserved_bytes(g->tls_conn))
        g->handshake_bytes = tls_reserved_bytes(g->tls_conn);
    if (ready) {
        g->state = TLS_ACCEPT_OPEN;
        g->handshake_bytes = 0;
        out_encrypt(g->out, g->tls_conn);
    }
    g->owner->reads(g->ctx, true);
    if (s->said.len > 0) g->owner->heard(g->ctx, buf_bytes(&s->said));
    answer_close_notify(g);
}

static void on_shaken(struct handshake *shake)
{
    struct step *s = CONTAINER_OF(shake, struct step, shake);
    struct tls_accept *g = s->tls_accept;

    if (g != NULL) {
        g->shake = NULL;
        if (g->state == TLS_ACCEPT_HANDSHAKING) go_on(g, shake);
    }
    step_free(s);
}

static uint64_t source_of(const struct tls_accept *g)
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

static void shake(struct tls_accept *g, struct bytes received)
{
    struct step *s = mem_zalloc(sizeof *s);

    g->handshake_bytes += received.len;
    s->tls_accept = g;
    s->shake.is_large = g->handshake_bytes > HANDSHAKE_SMALL_BYTES;
    s->shake.tls_conn = g->tls_conn;
    s->shake.from = source_of(g);
    s->shake.continues = g->turned_ms != 0;
    s->shake.done = on_shaken;
    buf_put_bytes_raw(&s->shake.wire, received);
    g->shake = &s->shake;
    g->owner->reads(g->ctx, false);
    const struct keyring *k = g->keyring;

    k->shake(g->kind == TLS_SERVICE ? k->for_clients : k->for_peers, &s->shake);
}

/* --- input --- */

static void begin(struct tls_accept *g, struct bytes received)
{
    if (g->keyring == NULL || !tls_is_tls(received.ptr[0])) {
        g->state = TLS_ACCEPT_PLAIN;
        return;
    }
    g->state = TLS_ACCEPT_HANDSHAKING;
    g->tls_conn = tls_new(g->keyring->keys, g->kind, NULL);
    if (g->allows_tls_1_2) tls_allow_version_1_2(g->tls_conn);
    out_hold(g->out);
}

static void open_records(struct tls_accept *g, struct bytes received)
{
    struct buf *room = &g->keyring->room, answer = { 0 };

    buf_clear(room);
    const bool works = tls_open(g->tls_conn, received, room, &answer);

    if (answer.len > 0) buf_put_bytes_raw(out_wire(g->out), buf_bytes(&answer));
    buf_fini(&answer);
    if (room->len > 0) g->owner->heard(g->ctx, buf_bytes(room));
    if (!works && g->state == TLS_ACCEPT_OPEN)
        g->owner->failed(g->ctx, tls_error(g->tls_conn));
    answer_close_notify(g);
}

void tls_accept_take(struct tls_accept *g, struct bytes received)
{
    if (received.len == 0) return;
    if (g->state == TLS_ACCEPT_FRESH) begin(g, received);
    switch (g->state) {
    case TLS_ACCEPT_PLAIN:
        g->owner->heard(g->ctx, received);
        break;
    case TLS_ACCEPT_HANDSHAKING:
        CHECK(g->shake == NULL); /* the socket is not read during a step */
        shake(g, received);
        break;
    case TLS_ACCEPT_OPEN:
        open_records(g, received);
        break;
    case TLS_ACCEPT_FRESH:
    case TLS_ACCEPT_CLOSED:
        break;
    }
}

void tls_accept_init(struct tls_accept *g)
{
    g->state = TLS_ACCEPT_FRESH;
}

void tls_accept_close(struct tls_accept *g)
{
    g->state = TLS_ACCEPT_CLOSED;
}

void tls_accept_fini(struct tls_accept *g)
{
    g->out->tls_conn = NULL;
    if (g->shake != NULL) {
        CONTAINER_OF(g->shake, struct step, shake)->tls_accept = NULL;
        if (g->shake->cancel != NULL && g->shake->cancel(g->shake))
            tls_accept_drop(g->shake);
    } else {
        tls_free(g->tls_conn);
    }
    g->tls_conn = NULL;
}

void tls_accept_release_buffers(struct tls_accept *g)
{
    if (g->state == TLS_ACCEPT_OPEN) tls_release_buffers(g->tls_conn);
}

bool tls_accept_is_plain(const struct tls_accept *g)
{
    return g->state == TLS_ACCEPT_PLAIN;
}

bool tls_accept_is_server(const struct tls_accept *g)
{
    return g->state == TLS_ACCEPT_OPEN && tls_is_server(g->tls_conn);
}

bool tls_accept_has_certificate(const struct tls_accept *g)
{
    return g->state == TLS_ACCEPT_OPEN && tls_has_certificate(g->tls_conn);
}

bool tls_accept_names(const struct tls_accept *g,
                      bool (*each)(void *ctx, struct bytes name), void *ctx)
{
    return g->state == TLS_ACCEPT_OPEN && tls_any_name(g->tls_conn, each, ctx);
}

uint64_t tls_accept_since_ms(const struct tls_accept *g, uint64_t opened_ms)
{
    if (g->shake != NULL) return uv_now(g->keyring->loop);
    return g->turned_ms > opened_ms ? g->turned_ms : opened_ms;
}
