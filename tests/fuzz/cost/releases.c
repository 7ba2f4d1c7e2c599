#include "tests/fuzz/cost/releases.h"

#include "core/tree/node.h"
#include "tests/fuzz/cost/input.h"
#include "tests/fuzz/cost/oracles.h"
#include "tests/fuzz/cost/recipe_steps.h"
#include "tests/fuzz/cost/shape.h"
#include "tests/fuzz/cost/steps.h"
#include "tests/fuzz/cost/traffic.h"
#include "tests/fuzz/cost/writing.h"
#include "tests/fuzz/requests/choices.h"

#define HELD SHAPE_ROOT "/held"

enum {
    HOLDER = 0,
    WAITERS = 5, /* sessions, which together exceed the user's waiting calls */
    HOARDER = WAITERS + 1,
    RESENDS_MAX = 12,
    COPIES_MAX = 50000,
    COPY_BYTES_MAX = 60 << 20,
    RELEASE_TRIES = 3,
    OPEN_POLLS = 250,
    OPEN_POLL_MS = 20,
};

static struct {
    uint64_t id;
    uint8_t secret[SESSION_SECRET_BYTES];
} sessions[HOARDER + 1];

/* After an expensive step, the limit on the user's work delays the response. */
static void open_session(struct client *c)
{
    const uint64_t before = c->session;

    traffic_open_long_session(c);
    for (int i = 0; i < OPEN_POLLS && c->session == before; i++) traffic_wait(OPEN_POLL_MS);
}

static void open_sessions(struct client *c)
{
    c->batch = NULL;
    for (size_t i = 0; i < COUNT_OF(sessions); i++) {
        open_session(c);
        sessions[i].id = c->session;
        memcpy(sessions[i].secret, c->secret, sizeof c->secret);
    }
}

static void send_for_each_session(struct client *c, enum method method)
{
    traffic_begin(c);
    for (size_t i = 0; i < COUNT_OF(sessions); i++) {
        struct buf params = { 0 };

        pack_array(&params, method == METHOD_SESSION_ATTACH ? 2 : 1);
        pack_uint(&params, sessions[i].id);
        if (method == METHOD_SESSION_ATTACH)
            pack_bin(&params, bytes_of(sessions[i].secret, sizeof sessions[i].secret));
        msgpack_send(c, method, &params);
    }
    flush(c);
}

static void send_in_session(struct client *c, const char *function, size_t session,
                            uint64_t seq, size_t padding)
{
    struct buf params = { 0 };

    pack_array(&params, 3);
    pack_cstr(&params, function);
    pack_filler(&params, padding);
    pack_map(&params, 2);
    pack_number(&params, "session", sessions[session].id);
    pack_number(&params, "seq", seq);
    msgpack_send(c, METHOD_CALL, &params);
}

/* Returns the holder's last seq, whose write has exceeded the limit on results. */
static uint64_t fill_results(struct client *c)
{
    const uint32_t waiting = shape_amount(SESSION_CALLS_MAX);
    uint64_t seq = 0;

    traffic_allow(2 * (int64_t) STEP_WORK);
    send_for_each_session(c, METHOD_SESSION_RENEW);
    while (seq <= USER_RESULT_BYTES_MAX / DATA_BYTES_MAX)
        send_in_session(c, "app_held.echo", HOARDER, ++seq, DATA_BYTES_MAX);
    for (size_t size = DATA_BYTES_MAX; size > 0; size /= 2)
        send_in_session(c, "app_held.echo", HOARDER, ++seq, size);
    for (seq = 1; seq <= waiting; seq++)
        send_in_session(c, "app_held.wait", HOLDER, seq, 1);
    send_in_session(c, "app_held.echo", HOLDER, seq, DATA_BYTES_MAX);
    flush(c);
    return seq;
}

static bool is_held(void)
{
    struct node n;

    return node_read(cluster_view(), BYTES_LIT(HELD), &n);
}

/* A client library retries a release that fails with `busy`. */
static void release(struct client *c, uint64_t seq, size_t padding)
{
    for (int i = 0; i < RELEASE_TRIES && is_held(); i++) {
        traffic_allow(STEP_WORK);
        send_for_each_session(c, METHOD_SESSION_ATTACH);
        send_in_session(c, "app_held.release", HOLDER, seq, padding);
        flush(c);
        traffic_wait(1000);
    }
    if (is_held()) oracles_report("stuck release", "its user's own requests keep it out");
}

/* Each connection has a limit of its own, so the calls come on ever new ones. An administrator
 * has no user, like the clients of an open cluster. */
static void release_behind_closed_connections(struct client *c)
{
    enum { SIZE = 1000000, CALLS = PENDING_BYTES_MAX / SIZE };

    traffic_begin(c);
    open_sessions(c);
    for (uint64_t seq = 1; seq <= CALLS; seq++) {
        traffic_allow(STEP_WORK);
        send_for_each_session(c, METHOD_SESSION_ATTACH);
        send_in_session(c, "app_held.wait", WAITERS, seq, SIZE);
        flush(c);
        client_close(c);
    }
    release(c, 1, SIZE);
    send_for_each_session(c, METHOD_SESSION_CLOSE);
}

void release_behind_calls(struct client *c)
{
    const uint32_t calls = shape_amount(WAITERS * SESSION_CALLS_MAX);
    const uint32_t padding =
        one_in(3) ? 1 : shape_amount(2 * USER_WAITING_BYTES_MAX / calls);
    const uint32_t size = padding < DATA_BYTES_MAX ? padding : DATA_BYTES_MAX;
    const uint32_t rounds = one_in(3) ? 1 : 1 + shape_amount(RESENDS_MAX);
    const bool moves = one_in(3);

    put_node(c, BYTES_LIT(HELD), BYTES_LIT(""));
    deploy(c, "app_held",
           BYTES_LIT("return { wait = function(tx) return tx:wait('" HELD "/never') end,\n"
                     "  echo = function(_, text) return text end,\n"
                     "  release = function(tx) tx:delete('" HELD "') end }"));
    flush(c);
    if (!input_has_user_limits) {
        release_behind_closed_connections(&clients[CLIENT_ADMIN]);
        return;
    }
    open_sessions(c);
    const uint64_t seq = one_in(3) ? fill_results(c) : 0;

    for (uint64_t round = 0; round < rounds; round++) {
        if (round * calls > COPIES_MAX || round * calls * size > COPY_BYTES_MAX) break;
        traffic_allow(2 * (int64_t) STEP_WORK);
        if (round > 0) client_close(c);
        c->server += round > 0 && moves;
        send_for_each_session(c, METHOD_SESSION_ATTACH);
        for (uint32_t i = 0; i < calls; i++)
            send_in_session(c, "app_held.wait", 1 + i % WAITERS, 1 + i / WAITERS, size);
        flush(c);
    }
    release(c, seq + 1, 1);
    traffic_allow(STEP_WORK);
    send_for_each_session(c, METHOD_SESSION_CLOSE);
}
