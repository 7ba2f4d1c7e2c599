#include "tests/fuzz/cost/full_server.h"

#include "core/jute/jute.h"
#include "core/jute/ops.h"
#include "tests/fuzz/cost/oracles.h"
#include "tests/fuzz/cost/shape.h"
#include "tests/fuzz/cost/steps.h"
#include "tests/fuzz/cost/traffic.h"
#include "tests/fuzz/cost/writing.h"
#include "tests/fuzz/requests/choices.h"

#define LARGE_NODE SHAPE_ROOT "/large"

enum {
    ROUNDS = 4,
    CONNECTIONS_MAX = 2000,
    REQUESTS = 12000,
    MESSAGE_BYTES_MAX = 300,
    STALL_FOR_MS = 5
};

static struct client flooders[CONNECTIONS_MAX];

static void read_large_node(struct client *c)
{
    struct buf b = { 0 };

    if (c->protocol == &MSGPACK_GENERATOR) {
        pack_array(&b, 1);
        pack_cstr(&b, LARGE_NODE);
        msgpack_send(c, METHOD_GET, &b);
        return;
    }
    jute_put_int(&b, 0);
    jute_put_int(&b, 1);
    jute_put_int(&b, JUTE_GET_DATA);
    jute_put_int(&b, sizeof LARGE_NODE - 1);
    buf_put(&b, LARGE_NODE, sizeof LARGE_NODE); /* its last byte says: no watch */
    jute_set_int(&b, 0, (int32_t) b.len - 4);
    client_send(c, buf_bytes(&b));
    buf_fini(&b);
}

/* Requests that keep or end a session may use reserved slots. `method` 0 is any request. */
static void send_request(struct client *c, enum method method)
{
    struct buf params = { 0 };

    if (method == 0) {
        c->protocol->send(c);
    } else if (c->protocol == &ZOOKEEPER_GENERATOR) {
        zookeeper_send_generated(c, JUTE_PING);
    } else {
        pack_array(&params, method == METHOD_SESSION_ATTACH ? 2 : 1);
        pack_uint(&params, c->session);
        if (method == METHOD_SESSION_ATTACH)
            pack_bin(&params, bytes_of(c->secret, sizeof c->secret));
        msgpack_send(c, method, &params);
    }
}

static void send_burst(struct client *c, enum method method, uint32_t copies)
{
    struct buf burst = { 0 }, message = { 0 };

    c->batch = &message;
    send_request(c, method);
    values_end_step();
    c->batch = NULL;
    for (uint32_t i = 0; i < copies && message.len <= MESSAGE_BYTES_MAX; i++)
        buf_put_bytes_raw(&burst, buf_bytes(&message));
    if (one_in(8)) buf_put_u32(&burst, 0); /* ends the connection in both protocols */
    if (c->wire != NULL) wire_stall(c->wire, STALL_FOR_MS);
    client_send(c, buf_bytes(&burst));
    buf_fini(&burst);
    buf_fini(&message);
}

static void flood_once(const struct client *like)
{
    static const enum method methods[] = { 0, METHOD_SESSION_RENEW, METHOD_SESSION_ATTACH,
                                           METHOD_SESSION_CLOSE };
    const enum method method = CHOOSE_IN(methods);
    const uint32_t count = shape_amount(CONNECTIONS_MAX), large_reads = choose(4);
    const struct protocol *protocol = one_in(3) ? &ZOOKEEPER_GENERATOR : &MSGPACK_GENERATOR;

    traffic_allow(STEP_WORK);
    for (struct client *c = flooders; c < flooders + count; c++) {
        *c = (struct client){ .protocol = protocol,
                              .identity = like->identity,
                              .server = like->server };
        client_connect(c, true);
    }
    traffic_wait(200);
    for (struct client *c = flooders; c < flooders + count; c++) {
        client_pause(c, true);
        for (uint32_t i = 0; i < large_reads; i++) read_large_node(c);
    }
    traffic_wait(20 * choose(3));
    for (uint32_t i = 0; i < count; i++) send_burst(&flooders[i], method, REQUESTS / count);
    oracles_set_activity(steps_current->name,
                         flooders->last_request == NULL ? "" : flooders->last_request);
    traffic_wait(300);
    for (uint32_t i = 0; i < count; i++) client_close(&flooders[i]);
    traffic_wait(100);
}

void full_server_flood(struct client *c)
{
    struct buf data = { 0 };

    shape_put_repeated(&data, "x", 900000);
    traffic_begin(c);
    put_node(c, BYTES_LIT(LARGE_NODE), value_keep(&data));
    flush(c);
    oracles_expect_free_slots = true;
    for (int round = 0; round < ROUNDS; round++) flood_once(c);
    oracles_expect_free_slots = false;
}
