/* damage.c -- turns a generated message into one that a broken client might send. */
#include <stdio.h>

#include "tests/fuzz/requests/choices.h"
#include "tests/fuzz/requests/client.h"

enum { EDGE_BYTES = 32 };

/* Most offsets are near the start or the end, where the headers and the limits are. */
static size_t choose_offset(size_t len)
{
    if (len <= EDGE_BYTES || one_in(4)) return choose(len);
    return one_in(2) ? choose(EDGE_BYTES) : len - 1 - choose(EDGE_BYTES);
}

/* 0xc1 is the only byte that starts no MessagePack value. */
static uint8_t choose_byte(void)
{
    static const uint8_t extremes[] = { 0x00, 0x7f, 0x80, 0xc1, 0xff };

    return one_in(4) ? (uint8_t) choose(256) : CHOOSE_IN(extremes);
}

void damage_fill(struct buf *message, size_t len)
{
    buf_reserve(message, len - message->len);
    memset(message->ptr + message->len, 'x', len - message->len);
    message->len = len;
}

static void pad(const struct client *c, struct buf *message)
{
    const size_t limit = c->protocol->bytes_max[!one_in(4)];
    const size_t len = limit - 1 + choose(one_in(2) ? 3 : 256);

    if (message->len + EDGE_BYTES < len) c->protocol->pad(message, len);
}

static void send_pieces(struct client *c, struct bytes rest)
{
    for (uint32_t cuts = choose(4); rest.len > 0; cuts--) {
        const size_t len = cuts == 0 ? rest.len : 1 + choose_offset(rest.len);

        if (trace_messages) fprintf(stderr, "%13s -> a piece of %zu bytes\n", "", len);
        client_send(c, bytes_of(rest.ptr, len));
        cluster_run(RESPONSE_US);
        rest = bytes_of(rest.ptr + len, rest.len - len);
    }
}

/* The changes are close together, so that the server can read the message up to them. */
static void change_bytes(struct buf *message)
{
    const size_t first = choose_offset(message->len);

    for (uint32_t left = 1 + choose(8); left > 0; left--) {
        const size_t at = first + choose(left);

        if (at < message->len) message->ptr[at] = choose_byte();
    }
}

void damage_send(struct client *c, struct buf *message)
{
    const bool retypes = one_in(3), changes = !one_in(3), truncates = one_in(8);

    if (one_in(2)) pad(c, message);
    if (retypes && c->protocol->type_at < message->len)
        message->ptr[c->protocol->type_at] = (uint8_t) (1 + choose(3));
    if (changes) change_bytes(message);
    if (truncates) message->len = choose_offset(message->len);
    c->is_garbled = retypes || changes || truncates;
    send_pieces(c, buf_bytes(message));
    if (c->is_garbled) client_close(c); /* the server may take later requests as its rest */
    buf_fini(message);
}
