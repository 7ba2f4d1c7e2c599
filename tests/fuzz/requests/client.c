#include "tests/fuzz/requests/client.h"

bool trace_messages;
static uint64_t traffic;

void client_receive(struct client *c)
{
    size_t used = 0;

    while (used < c->in.len) {
        const size_t len =
            c->protocol->receive(c, bytes_of(c->in.ptr + used, c->in.len - used));

        if (len == 0) break;
        used += len;
    }
    if (used > 0) buf_drop(&c->in, used);
}

static void on_bytes(void *ctx, struct bytes bytes)
{
    struct client *c = ctx;

    traffic += bytes.len;
    buf_put_bytes_raw(&c->in, bytes);
    if (c->batch == NULL) client_receive(c);
}

static void on_end(void *ctx)
{
    client_close(ctx);
}

static bool is_reading(void *ctx)
{
    return !((const struct client *) ctx)->paused;
}

void client_connect(struct client *c, bool plainly)
{
    const struct wire_owner owner = {
        .ctx = c, .came = on_bytes, .ended = on_end, .reads = is_reading
    };
    const struct conn *conn;

    client_close(c);
    c->paused = true; /* the wire must not end before c->wire is set */
    c->wire = cluster_connect(c->server, c->protocol->wire, &owner, &conn);
    if (conn != NULL) identity_set(conn, c->identity);
    client_pause(c, false);
    c->protocol->greet(c, plainly);
}

void client_close(struct client *c)
{
    if (c->wire != NULL) wire_close(c->wire);
    c->wire = NULL;
    c->greeted = c->needs_reset = c->is_garbled = false;
    buf_fini(&c->in);
}

void client_pause(struct client *c, bool paused)
{
    c->paused = paused;
    if (!paused && c->wire != NULL) wire_read(c->wire);
}

void client_send(struct client *c, struct bytes message)
{
    traffic += message.len;
    c->sent++;
    if (c->batch != NULL) buf_put_bytes_raw(c->batch, message);
    else if (c->wire != NULL) wire_send(c->wire, message);
}

uint64_t clients_take_traffic(void)
{
    const uint64_t taken = traffic;

    traffic = 0;
    return taken;
}
