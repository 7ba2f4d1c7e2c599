/* large.c -- scenarios 50 to 53: one client causes a lot of work, on cold disks and during
 * leader changes. Other clients keep working, and check W3 (cpu_time.h) limits every loop
 * iteration. */
#include <stdio.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "tests/sim/scenarios/scenario_requests.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/checks/tenure.h"

enum { PER_WRITE = 250, READ_US = 400, LONG_MS = 60000 };

struct owner {
    uint32_t at; /* the server that it sends to */
    uint64_t session, seq;
};

static const char RECIPE[] =
    "local r = { on = { { path = '/bell/*', react = '_count' } } } "
    "function r._count(tx) "
    "  local n = 0 for _ in tx:each('/tree') do n = n + 1 end "
    "  tx:set('/counted', tostring(n)) "
    "end "
    "function r.count(tx) if not tx:exists('/go') then return tx:wait('/go') end "
    "r._count(tx) end "
    "function r.wait(tx) if not tx:exists('/go') then return tx:wait('/go') end end "
    "return r";

static struct owner owner_of(struct world *w, uint32_t at, uint64_t timeout_ms)
{
    const struct request q = { .kind = REQUEST_SESSION_OPEN,
                               .timeout_ms = timeout_ms,
                               .secret = BYTES_LIT("0123456789abcdef") };

    return (struct owner){
        .at = at, .session = scenario_request_await(w, scenario_request_send(w, at, &q)).id
    };
}

static uint64_t send_as(struct world *w, struct owner *o, struct request q)
{
    q.session = o->session;
    q.seq = o->session == 0 ? 0 : ++o->seq;
    return scenario_request_send(w, o->at, &q);
}

static void expect(struct world *w, uint64_t errand, int code)
{
    const int got = scenario_request_await(w, errand).code;

    if (got != code)
        broken(w, "an errand ends as %s, not %s", error_name(got), error_name(code));
}

static void write_all(struct world *w, struct owner *o, struct buf *wants, uint32_t count)
{
    const struct request q = { .kind = REQUEST_WRITE,
                               .wants_count = count,
                               .wants = buf_bytes(wants) };

    expect(w, send_as(w, o, q), 0);
    buf_fini(wants);
}

static void write_one(struct world *w, struct owner *o, struct want want)
{
    struct buf wants = { 0 };

    want.flags |= TX_PARENTS;
    want_encode(&wants, &want);
    write_all(w, o, &wants, 1);
}

static void create(struct world *w, struct owner *o, const char *path, const char *data)
{
    write_one(w, o,
              (struct want){
                  .kind = WANT_CREATE, .path = bytes_str(path), .data = bytes_str(data) });
}

static void plant(struct world *w, struct owner *o, const char *top, uint32_t count,
                  unsigned flags)
{
    struct buf wants = { 0 };
    char path[64];

    for (uint32_t i = 1; i <= count; i++) {
        snprintf(path, sizeof path, "%s/%05u", top, i);
        want_encode(&wants, &(struct want){ .kind = WANT_CREATE,
                                            .path = bytes_str(path),
                                            .flags = flags | TX_PARENTS });
        if (i % PER_WRITE == 0) write_all(w, o, &wants, PER_WRITE);
    }
    CHECK(wants.len == 0);
}

static uint64_t call(struct world *w, struct owner *o, const char *function,
                     uint64_t limit_ms)
{
    return send_as(w, o,
                   (struct request){ .kind = REQUEST_CALL,
                                     .recipe = BYTES_LIT("large"),
                                     .function = bytes_str(function),
                                     .args = BYTES_LIT("\xc0"),
                                     .timeout_ms = limit_ms });
}

static void close_session(struct world *w, struct owner *o)
{
    tenure_condemn(w, o->session);
    expect(w, send_as(w, o, (struct request){ .kind = REQUEST_SESSION_CLOSE }), 0);
}

static void chill(struct world *w)
{
    for (uint32_t id = 1; id <= w->options.nodes; id++)
        node_chill(scene_node(w, id), READ_US);
}

/* Crashes and restarts the leader. If the leader is `spared`, it transfers leadership instead. */
static void change_leader(struct world *w, uint32_t spared, uint64_t then_ms)
{
    const uint32_t leader = scene_leader(w);
    struct server *n = scene_node(w, leader);

    if (leader == spared) {
        (void) replica_transfer(n->replica, node_time(n), 0);
        node_soon(n);
    } else {
        scene_crash(w, leader);
    }
    scene_run(w, then_ms / 2);
    scene_start(w, leader);
    scene_run(w, then_ms / 2);
}

/* At the server that acknowledged the write, because the leader may apply it later. */
static uint64_t number_at(struct world *w, uint32_t at, const char *path)
{
    struct replica *replica = scene_node(w, at)->replica;
    struct node n = { 0 };
    uint64_t number = 0;

    (void) node_read(&replica_machine(replica)->applied->view, bytes_str(path), &n);
    for (size_t i = 0; i < n.data.len; i++) number = 10 * number + (n.data.ptr[i] - '0');
    return number;
}

/* 50: one huge session is closed and another expires. Neither delays a third session. */
static void giants_end_on_cold_disks(struct world *w)
{
    struct owner closed = owner_of(w, 1, LONG_MS);

    plant(w, &closed, "/closed", 3000, TX_EPHEMERAL);
    struct owner dead = owner_of(w, 1, SESSION_TIMEOUT_MIN_MS);
    plant(w, &dead, "/dead", 3000, TX_EPHEMERAL);
    const struct owner small = owner_of(w, 1, 2 * SESSION_TIMEOUT_MIN_MS);
    chill(w);
    scene_run(w, 2 * SESSION_TIMEOUT_MIN_MS + 300);
    if (tenure_lives(w, small.session))
        broken(w, "a session's end waits for that of a giant");
    change_leader(w, 1, 1000);
    chill(w);
    close_session(w, &closed);
}

/* 51: covers every way to run a recipe function, and every operation on a whole subtree. */
static void large_trees_on_cold_disks(struct world *w)
{
    enum { TREE = 2 * PER_WRITE };
    struct owner o = owner_of(w, scene_follower(w), LONG_MS), other = { .at = o.at };
    const struct want reset = { .kind = WANT_SET,
                                .path = BYTES_LIT("/counted"),
                                .version = -1 };

    plant(w, &o, "/tree", TREE, 0);
    create(w, &o, "/counted", "0");
    create(w, &o, "/tidelock/recipes/large", RECIPE);
    const uint64_t waits = call(w, &o, "count", 0);
    for (int way = 0; way < 4; way++) {
        write_one(w, &o, reset);
        chill(w);
        if (way == 0) create(w, &other, "/go", "");
        if (way < 2) expect(w, way == 0 ? waits : call(w, &o, "count", 0), 0);
        if (way == 2) {
            write_one(w, &o,
                      (struct want){ .kind = WANT_CREATE,
                                     .path = BYTES_LIT("/bell/rung"),
                                     .flags = TX_EPHEMERAL });
        }
        if (way == 3) close_session(w, &o);
        if (number_at(w, o.at, "/counted") != TREE)
            broken(w, "by way %d a function miscounts", way);
    }
    const struct want whole[] = {
        { .kind = WANT_QUOTA, .path = BYTES_LIT("/tree"), .nodes_max = 2 * TREE },
        { .kind = WANT_COPY, .path = BYTES_LIT("/tree"), .to = BYTES_LIT("/copy") },
        { .kind = WANT_DELETE_TREE, .path = BYTES_LIT("/copy") },
    };
    for (size_t i = 0; i < sizeof whole / sizeof *whole; i++) {
        chill(w);
        write_one(w, &other, whole[i]);
    }
}

/* 52: half of the calls have a timeout, which a leader change must not restart. */
static void thousands_of_calls_wait(struct world *w)
{
    enum { CALLS = 3000, LIMIT_MS = 3000, LATE_MS = 1500 };
    struct owner o = owner_of(w, 1, LONG_MS), other = { .at = 1 };

    create(w, &o, "/tidelock/recipes/large", RECIPE);
    const uint64_t first = call(w, &o, "wait", 0), began_us = w->now_us;
    for (uint64_t i = 1; i < CALLS; i++) (void) call(w, &o, "wait", i % 2 * LIMIT_MS);
    while (w->now_us < began_us + 1000 * (LIMIT_MS + LATE_MS)) change_leader(w, 1, 1500);
    for (uint64_t i = 0; i < CALLS; i++) {
        const struct scenario_request e = scenario_request_of(w, first + i);

        if (e.code != (i % 2 == 0 ? SCENARIO_REQUEST_OPEN : ERR_TIMEOUT) ||
            (i % 2 != 0 && e.at_us < began_us + 1000 * LIMIT_MS)) {
            broken(w, "call %" PRIu64 " does not end at its time limit, and only then", i);
        }
    }
    create(w, &other, "/go", "");
    for (uint64_t i = 0; i < CALLS; i += 2) expect(w, first + i, 0);
    close_session(w, &o);
}

/* 53: every leader term is shorter than the session timeout. Live sessions must survive (A4). */
static void a_dead_session_ends_while_leaders_change(struct world *w)
{
    enum { TIMEOUT_MS = 4000, REIGN_MS = 800 };
    const struct owner dead = owner_of(w, 1, TIMEOUT_MS);
    const uint64_t began_us = w->now_us;

    w->options.log_slots = 0; /* idle markers are only in the log, not in snapshots */
    while (tenure_lives(w, dead.session)) {
        if (w->now_us > began_us + 2000 * TIMEOUT_MS) broken(w, "a dead session lives on");
        change_leader(w, 0, REIGN_MS);
    }
}

const struct scenario scenarios_large[] = {
    { "50-giants-end-on-cold-disks", 3, giants_end_on_cold_disks },
    { "51-large-trees-on-cold-disks", 3, large_trees_on_cold_disks },
    { "52-thousands-of-calls-wait", 3, thousands_of_calls_wait },
    { "53-a-dead-session-ends-while-leaders-change", 3,
      a_dead_session_ends_while_leaders_change },
    { NULL, 0, NULL },
};
