/* main.c -- the libFuzzer entry points. The first step of an input configures a new
 * cluster, and each further step is one action of a client or one event. */
#include <stdlib.h>

#include "core/base/level.h"
#include "core/base/log.h"
#include "core/base/rng.h"
#include "core/session/session.h"
#include "tests/fuzz/requests/choices.h"
#include "tests/fuzz/requests/client.h"
#include "tests/fuzz/requests/recipes.h"
#include "tests/fuzz/requests/values.h"
#include "tests/sim/server/front.h"

enum {
    CLIENTS = 5,
    /* An input ends early when it has used up one of these, so that every run is short. */
    INPUT_TRAFFIC_MAX = 4 << 20,
    INPUT_EVENTS_MAX = 30000,
};

static struct client clients[CLIENTS];
static uint64_t traffic;

static bool is_within_budget(void)
{
    traffic += clients_take_traffic();
    return traffic < INPUT_TRAFFIC_MAX && cluster_events() < INPUT_EVENTS_MAX;
}

/* --- steps --- */

static void start(void)
{
    static const enum access_mode modes[] = { ACCESS_OPEN, ACCESS_OPEN, ACCESS_CLOSED,
                                              ACCESS_CLOSED, ACCESS_WATCH };
    struct cluster_options o = { .servers = one_in(4) ? 3 : 1 };

    o.access = CHOOSE_IN(modes);
    o.small_tree = one_in(16);
    o.small_shares = one_in(3);
    recipes_focus(choose(256));
    cluster_start(&o);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        clients[i] = (struct client){
            .protocol = i < 3 ? &MSGPACK_GENERATOR : &ZOOKEEPER_GENERATOR,
            .identity = o.access == ACCESS_OPEN ? IDENTITY_PLAINTEXT
                                                : (enum client_identity)(i % 3),
            .server = i,
        };
    }
    msgpack_prepare(&clients[0], o.access != ACCESS_OPEN);
}

static void ensure_connected(struct client *c)
{
    struct session s;
    const bool has_expired =
        c->session != 0 && !session_read(cluster_view(), c->session, &s);

    if (c->needs_reset || (has_expired && !one_in(4))) {
        c->session = 0;
        client_close(c);
    }
    if (c->wire == NULL) client_connect(c, true);
}

static void send_request(struct client *c)
{
    ensure_connected(c);
    c->protocol->send(c);
}

static void send_damaged(struct client *c)
{
    struct buf message = { 0 };
    const bool is_handshake = one_in(8);

    if (!is_handshake) ensure_connected(c);
    c->batch = &message;
    if (is_handshake) client_connect(c, one_in(2));
    else c->protocol->send(c);
    c->batch = NULL;
    client_receive(c);
    if (message.len > 0) damage_send(c, &message);
}

/* The same request many times fills the queues and tables that have a limit. */
static void send_burst(struct client *c, const uint8_t step[STEP_BYTES])
{
    const uint64_t count = value_near_limit(one_in(16) ? SESSION_CALLS_MAX : 64);
    uint8_t shifted[STEP_BYTES] = { 0 };

    memcpy(shifted, step + 4, STEP_BYTES - 4);
    for (uint64_t i = 0; i < count && is_within_budget(); i++) {
        choices_begin(shifted);
        send_request(c);
        values_end_step();
    }
}

static void reconnect(struct client *c)
{
    const struct client *other = &clients[choose(CLIENTS)];

    c->server = choose(3);
    if (one_in(3)) c->identity = (enum client_identity) choose(IDENTITY_COUNT);
    if (one_in(3)) { /* takes over another client's session, also across protocols */
        c->session = other->session;
        memmove(c->secret, other->secret, sizeof c->secret);
    }
    client_connect(c, one_in(2));
}

static void pass_time(void)
{
    uint64_t ms = one_in(2) ? value_near_limit(one_in(8) ? 60000 : 10000) : 20;

    for (; ms > 100 && is_within_budget(); ms -= 100) cluster_run(100000);
    cluster_run(1000 * (ms > 100 ? 100 : ms));
}

static void disturb(struct client *c)
{
    enum { DAY_MS = 86400000 };

    switch (choose(6)) {
    case 0:
        client_close(c);
        break;
    case 1:
        client_pause(c, !c->paused);
        break;
    case 2:
        cluster_restart(choose(3));
        cluster_run(one_in(4) ? 0 : 2000 * ELECTION_MAX_MS);
        break;
    case 3:
        cluster_fill_disk(choose(3), value_near_limit(1000), one_in(2));
        cluster_run(100000);
        break;
    case 4:
        cluster_shift_wall_clock(choose(3), value_integer() % DAY_MS);
        break;
    default:
        client_pause(c, false);
    }
}

static void take_step(const uint8_t step[STEP_BYTES])
{
    static const uint8_t turns[] = { 0, 0, 0, 1, 1, 2, 3, 4 };
    const uint32_t action = choose(64);
    struct client *c = &clients[CHOOSE_IN(turns)];

    if (action >= 44 && action < 48) send_damaged(c);
    else if (action < 56) send_request(c);
    else if (action < 57) send_burst(c, step);
    else if (action < 59) reconnect(c);
    else if (action < 62) pass_time();
    else disturb(c);
    /* Some requests are pipelined: the next step follows before their response. */
    if (action < 48 || action >= 56) cluster_run(RESPONSE_US);
}

/* --- libFuzzer --- */

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    (void) argc, (void) argv;
    trace_messages = getenv("TIDELOCK_FUZZ_TRACE") != NULL;
    log_set_level(trace_messages ? LOG_DEBUG : LOG_ERROR);
    recipes_init();
    atexit(msgpack_print_gaps);
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint8_t defaults[STEP_BYTES];

    traffic = 0;
    choices_begin(size < STEP_BYTES ? defaults : data);
    start();
    front_is_cold = one_in(4);
    for (size_t at = STEP_BYTES; at + STEP_BYTES <= size && is_within_budget();
         at += STEP_BYTES) {
        choices_begin(data + at);
        take_step(data + at);
        values_end_step();
    }
    cluster_run(20 * RESPONSE_US);
    for (uint32_t i = 0; i < CLIENTS; i++) client_close(&clients[i]);
    cluster_run(RESPONSE_US);
    cluster_stop();
    values_end_input();
    (void) clients_take_traffic();
    return 0;
}

/* Inserts `count` steps before step `at`, as far as there is room; returns the new size. */
static size_t insert_steps(uint8_t *data, size_t size, size_t size_max, size_t at,
                           const uint8_t *steps, size_t count)
{
    const size_t room = (size_max - size) / STEP_BYTES;
    const size_t len = STEP_BYTES * (count < room ? count : room);
    uint8_t *gap = data + at * STEP_BYTES;

    memmove(gap + len, gap, size - at * STEP_BYTES);
    memcpy(gap, steps, len);
    return size + len;
}

/* Mutations keep the step boundaries. */
size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t size_max, unsigned seed)
{
    enum { NEW_STEPS_MAX = 16 };
    uint8_t fresh[NEW_STEPS_MAX * STEP_BYTES];
    struct rng rng;

    rng_init(&rng, seed);
    size -= size % STEP_BYTES;
    const size_t steps = size / STEP_BYTES, at = steps == 0 ? 0 : rng_below(&rng, steps);
    const uint64_t kind = steps < 2 ? 0 : rng_below(&rng, 8);
    uint8_t *step = data + at * STEP_BYTES;

    for (size_t i = 0; i < sizeof fresh; i++) fresh[i] = (uint8_t) (rng_next(&rng) >> 32);
    if (kind == 7) { /* an unrelated input, so that the corpus does not narrow too early */
        size = size_max - size_max % STEP_BYTES;
        for (size_t i = 0; i < size; i++) data[i] = (uint8_t) (rng_next(&rng) >> 32);
        return size;
    }
    if (kind < 2) {
        return insert_steps(data, size, size_max, steps == 0 ? 0 : at + 1, fresh,
                            1 + rng_below(&rng, NEW_STEPS_MAX));
    }
    if (kind == 2) { /* a variant of an existing step */
        memcpy(fresh, step, 1 + rng_below(&rng, STEP_BYTES));
        return insert_steps(data, size, size_max, 1 + rng_below(&rng, steps), fresh, 1);
    }
    if (kind == 3) {
        const size_t len = STEP_BYTES * (1 + rng_below(&rng, (steps - at + 1) / 2));

        memmove(step, step + len, size - at * STEP_BYTES - len);
        return size - len;
    }
    for (uint64_t i = 0; i < kind; i++) data[rng_below(&rng, size)] = fresh[i];
    step[rng_below(&rng, STEP_BYTES / 2)] = fresh[kind];
    return size;
}

/* The start of one input, followed by the end of another. */
size_t LLVMFuzzerCustomCrossOver(const uint8_t *first, size_t first_size,
                                 const uint8_t *second, size_t second_size, uint8_t *out,
                                 size_t size_max, unsigned seed)
{
    struct rng rng;

    rng_init(&rng, seed);
    const size_t head = rng_below(&rng, first_size / STEP_BYTES + 1);
    const size_t tail = rng_below(&rng, second_size / STEP_BYTES + 1);
    const size_t size = insert_steps(out, 0, size_max, 0, first, head);

    return insert_steps(out, size, size_max, size / STEP_BYTES,
                        second + (second_size / STEP_BYTES - tail) * STEP_BYTES, tail);
}
