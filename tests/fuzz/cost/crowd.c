#include "tests/fuzz/cost/crowd.h"

#include "tests/fuzz/cost/input.h"
#include "tests/fuzz/cost/large_rules.h"
#include "tests/fuzz/cost/oracles.h"
#include "tests/fuzz/cost/shape.h"
#include "tests/fuzz/cost/steps.h"
#include "tests/fuzz/cost/traffic.h"
#include "tests/fuzz/requests/choices.h"

enum {
    CROWD_MAX = 1000,
    ROUNDS = 24,
    COPIES_MAX = 8,
    REQUEST_BYTES_SMALL = 4096,
    STALL_FOR_MS = 5,
    DRAIN_STEPS = 3,
};

bool crowd_has_backlog;

static struct client crowd[CROWD_MAX];

/* The responses are not checked, because all connections use the same message IDs. */
static size_t discard(struct client *c, struct bytes in)
{
    (void) c;
    return in.len;
}

/* Returns a generated request, which `c` does not send itself. */
static struct bytes generate(struct client *c)
{
    buf_clear(c->batch);
    value_amplifier = &SHAPE_AMPLIFIER;
    c->protocol->send(c);
    value_amplifier = NULL;
    values_end_step();
    return buf_bytes(c->batch);
}

/* Users take turns, so the neighbour rightly waits for one request of each of a thousand users. */
static void drain(void)
{
    traffic_allow(DRAIN_STEPS * (int64_t) STEP_WORK);
    traffic_begin(&clients[CLIENT_ADMIN]);
    traffic_send(&clients[CLIENT_ADMIN]);
    crowd_has_backlog |= !traffic_has_budget();
}

static void ping(struct client *c)
{
    struct buf params = { 0 };

    pack_array(&params, 0);
    if (c->wire != NULL) wire_stall(c->wire, STALL_FOR_MS);
    msgpack_send(c, METHOD_PING, &params);
}

void crowd_requests(struct client *c)
{
    const uint32_t count = one_in(2) ? CROWD_MAX : shape_amount(CROWD_MAX);
    const bool has_users = one_in(3);
    struct client author = { 0 };
    struct client bystander = { .protocol = &MSGPACK_GENERATOR, .identity = IDENTITY_BOB };
    struct protocol deaf;
    struct buf request = { 0 };

    if (one_in(2)) c = &clients[CLIENT_ZOOKEEPER];
    if (has_users) large_rules_add_users(count);
    if (has_users && count > oracles_users) oracles_users = count;
    deaf = *c->protocol;
    deaf.receive = discard;
    for (uint32_t i = 0; i < count; i++) {
        crowd[i] =
            (struct client){ .protocol = &deaf,
                             .identity = has_users ? IDENTITY_COUNT + i : c->identity,
                             .server = c->server };
        client_connect(&crowd[i], true);
    }
    bystander.server = c->server;
    client_connect(&bystander, true);
    oracles_allow_server_output |= has_users || !input_has_user_limits;
    traffic_wait(200);
    author = (struct client){
        .protocol = c->protocol, .identity = c->identity, .greeted = true, .batch = &request
    };
    for (int round = 0; round < ROUNDS && traffic_has_budget(); round++) {
        if (has_users && one_in(4)) large_rules_put_role();
        const struct bytes message = generate(&author);
        const uint32_t copies =
            message.len > REQUEST_BYTES_SMALL ? 0 : shape_amount(COPIES_MAX);

        oracles_set_activity("crowd",
                             author.last_request == NULL ? "" : author.last_request);
        for (uint32_t i = 0; i < count && copies > 0; i++) {
            if (crowd[i].wire != NULL) wire_stall(crowd[i].wire, STALL_FOR_MS);
            for (uint32_t k = 0; k < copies; k++) client_send(&crowd[i], message);
        }
        ping(&bystander);
        traffic_wait(40);
        client_receive(&bystander);
    }
    client_close(&bystander);
    for (uint32_t i = 0; i < count; i++) client_close(&crowd[i]);
    if (has_users) drain();
    buf_fini(&request);
}
