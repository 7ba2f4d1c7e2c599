#include "tests/fuzz/cost/input.h"

#include <stdio.h>

#include "core/base/check.h"
#include "core/base/level.h"
#include "core/machine/script.h"
#include "core/tree/node.h"
#include "tests/fuzz/cost/cold_reads.h"
#include "tests/fuzz/cost/counters.h"
#include "tests/fuzz/cost/crowd.h"
#include "tests/fuzz/cost/neighbour.h"
#include "tests/fuzz/cost/oracles.h"
#include "tests/fuzz/cost/shape.h"
#include "tests/fuzz/cost/steps.h"
#include "tests/fuzz/cost/traffic.h"
#include "tests/fuzz/requests/choices.h"
#include "tests/fuzz/requests/recipes.h"

enum {
    LATER_STEPS_MAX = 12,
    STEPS_WORK = 600000000,
    EXPIRY_WORK = 400000000,
    IDLE_DIRECTORY_MS = 90000,
    NEIGHBOUR_BYTES = 64 << 10,
    ORIGIN_BYTES_MAX = USER_WAITING_BYTES_MAX + 4 * REQUEST_BYTES_MAX,
    SESSION_GRACE_MS = 120000,
};

bool input_prints_steps, input_has_user_limits;
const struct step *input_first_step;

static struct rng rng;

/* Each step has its own decisions, so that one that ends early does not change the others. */
static void begin_choices(void)
{
    static uint8_t bytes[STEP_BYTES];

    for (size_t i = 0; i < sizeof bytes; i++) bytes[i] = (uint8_t) (rng_next(&rng) >> 32);
    choices_begin(bytes);
}

static const struct step *choose_step(void)
{
    for (;;) {
        const struct step *s = &STEPS[rng_below(&rng, STEPS_COUNT)];

        if (rng_below(&rng, 8) < s->weight) return s;
    }
}

void input_check_charges(void)
{
    if (cluster_waiting_calls(PRINCIPAL_ANYBODY_NAME) > 0)
        oracles_report("misplaced charge", "requests count against a user who sent none");
    if (cluster_overcharges_origins(input_has_user_limits ? ORIGIN_BYTES_MAX : UINT64_MAX))
        oracles_report("misplaced charge", "answered calls count against their server");
    if (input_has_user_limits &&
        cluster_waiting_bytes("ann") > USER_WAITING_BYTES_MAX + NEIGHBOUR_BYTES)
        oracles_report("exceeded share",
                       "one user takes more of the room for waiting calls");
}

static void take_step(const struct step *step, uint32_t family)
{
    begin_choices();
    struct client *c = &clients[one_in(8) ? CLIENT_SECOND : CLIENT_MAIN];

    if (counters_cpu_ns() > STEPS_WORK) return;
    steps_current = step;
    shape_begin_step(family);
    if (input_prints_steps) {
        fprintf(stderr,
                "%" PRId64 " million units: %s; %u members, depth %u, %zu + %zu bytes\n",
                counts[COUNTER_WORK] / 1000000, steps_current->name, shape_family->members,
                shape_family->depth, shape_family->directory.len,
                shape_family->padding.len);
    }
    traffic_allow(STEP_WORK);
    traffic_begin(c);
    oracles_set_activity(steps_current->name, "");
    steps_current->run(c);
    values_end_step();
    input_check_charges();
}

static bool has_sessions(void)
{
    struct buf key = { 0 };
    const bool found = kv_first(cluster_view(), BYTES_LIT("s"), &key);

    buf_fini(&key);
    return found;
}

/* Timers may keep the servers busy for ever, but a held request must run or time out. A `cancel`
 * function that writes nothing shows only in its user's account. */
static void check_progress(void)
{
    const uint64_t zxid = cluster_zxid(), calls = cluster_waiting_calls("ann");

    if (cluster_held_requests() == 0) return;
    traffic_allow(EXPIRY_WORK / 2);
    traffic_wait(IDLE_DIRECTORY_MS);
    if (!traffic_has_budget() && cluster_held_requests() > 0 && cluster_zxid() == zxid &&
        cluster_waiting_calls("ann") >= calls)
        oracles_report("no progress", "a held request keeps the leader busy");
}

static void expire_everything(void)
{
    if (input_prints_steps)
        fprintf(stderr, "%" PRId64 " million units: expiry\n",
                counts[COUNTER_WORK] / 1000000);
    oracles_set_activity("expiry", "");
    traffic_allow(EXPIRY_WORK);
    traffic_end();
    cold_reads_chill();
    traffic_wait(IDLE_DIRECTORY_MS);
    for (uint32_t ms = 0; ms < SESSION_TIMEOUT_MAX_MS + SESSION_GRACE_MS; ms += 1000) {
        if (has_sessions()) traffic_wait(1000);
    }
    if (!traffic_has_budget()) check_progress();
    else if (has_sessions())
        oracles_report("immortal session", "a session outlived every timeout");
    else traffic_check_idle_memory();
}

static void start(void)
{
    const uint32_t servers = one_in(6) ? 3 : 1;

    input_has_user_limits = !one_in(3);
    if (input_prints_steps)
        fprintf(stderr, "%u servers, %s per-user limits\n", servers,
                input_has_user_limits ? "with" : "without");
    oracles_set_activity("start", "");
    recipes_focus(choose(256));
    shape_choose();
    cluster_start(&(struct cluster_options){ .servers = servers,
                                             .access = ACCESS_CLOSED,
                                             .default_shares = input_has_user_limits,
                                             .observer = &ORACLES });
    traffic_start(servers);
    traffic_allow(STEP_WORK);
    msgpack_prepare(&clients[CLIENT_ADMIN], true);
    steps_prepare();
    neighbour_prepare();
}

void input_run(uint64_t seed)
{
    struct node deployed;

    rng_init(&rng, hash_u64(seed, 0));
    cold_reads_are_on = hash_u64(seed, 1) % 3 == 0;
    begin_choices();
    const uint32_t later_steps = one_in(2) ? 0 : 1 + choose(LATER_STEPS_MAX);

    start();
    /* Otherwise most steps would be rejected, and the run would pass without testing much. */
    CHECK(node_read(cluster_view(), BYTES_LIT(SCRIPT_DIRECTORY "/app_load"), &deployed));
    if (input_first_step != NULL) take_step(input_first_step, 0);
    for (size_t i = 0; i < STEPS_COUNT * FAMILIES; i++) {
        const struct step *step = &STEPS[i / FAMILIES];

        if (rng_below(&rng, 100) < step->at_first) take_step(step, i % FAMILIES);
    }
    for (uint32_t i = 0; i < later_steps; i++) {
        const uint32_t family = (uint32_t) rng_below(&rng, FAMILIES);

        take_step(choose_step(), family);
    }
    if (input_has_user_limits && !crowd_has_backlog) neighbour_check();
    if (!steps_can_write())
        oracles_report("starved write", "an administrator's write is not applied");
    expire_everything();
}
