/* t_scheduler.c -- the properties of the scheduler, on a virtual clock with random step lengths.
 * Replay it with:  SEED=<n> ./t_scheduler */
#include "core/base/rng.h"
#include "core/scheduler/scheduler.h"
#include "tests/lib/tap.h"

enum { WORKERS = 40, GATE_BYTES = 2 * WRITE_BALANCE_BYTES };

static struct worker {
    struct work_source source;
    uint64_t step_us_max, step_bytes;
    enum step_result result;
    uint64_t steps, used_us, ran_us, gap_us_max;
} workers[WORKERS];
static struct scheduler *s;
static struct rng rng;
static uint64_t now_us, percent, unflushed;

static uint64_t read_clock(void *ctx)
{
    (void) ctx;
    return now_us;
}

static enum step_result step(struct work_source *source)
{
    struct worker *w = CONTAINER_OF(source, struct worker, source);
    const uint64_t us = 1 + rng_below(&rng, w->step_us_max);

    if (now_us - w->ran_us > w->gap_us_max) w->gap_us_max = now_us - w->ran_us;
    w->ran_us = now_us += us;
    w->used_us += us;
    w->steps++;
    scheduler_charge_bytes(s, w->step_bytes);
    scheduler_set_gate(s, unflushed += w->step_bytes, GATE_BYTES);
    return w->result;
}

static void reset(uint64_t work_percent)
{
    for (int i = 0; s != NULL && i < WORKERS; i++) scheduler_cancel(s, &workers[i].source);
    scheduler_free(s);
    memset(workers, 0, sizeof workers);
    percent = work_percent;
    unflushed = 0;
    s = scheduler_new(
        &(struct scheduler_config){ .now_us = read_clock, .work_percent = &percent });
}

static struct worker *start(int i, uint64_t user, uint64_t step_us_max,
                            enum step_result result)
{
    workers[i] = (struct worker){
        .source = { .step = step,
                    .stage = STAGE_LEADER,
                    .account_id = (2 * user + 1) << FLOW_USER_SHIFT },
        .step_us_max = step_us_max,
        .result = result,
        .ran_us = now_us,
    };
    scheduler_wake(s, &workers[i].source);
    return &workers[i];
}

static void iterate(void)
{
    scheduler_begin(s, STAGE_LEADER);
    scheduler_run(s, STAGE_LEADER, NULL, NULL);
    if (scheduler_state(s, STAGE_LEADER) != STAGE_READY) now_us += RETRY_US;
}

/* `light`, unless NULL, gets one step of work in each iteration. */
static void run_for(uint64_t us, struct worker *light)
{
    for (const uint64_t end_us = now_us + us; now_us < end_us; iterate()) {
        if (light != NULL) scheduler_wake(s, &light->source);
    }
}

static bool is_near(uint64_t value, uint64_t expected)
{
    return value > expected * 95 / 100 && value < expected * 105 / 100;
}

static void accounts_get_equal_time_whatever_their_steps_and_sources(void)
{
    uint64_t crowd_us = 0;

    reset(0);
    start(0, 0, 20, STEP_MORE);
    start(1, 1, 20000, STEP_MORE);
    for (int i = 2; i < WORKERS; i++) start(i, 2, 500, STEP_MORE);
    run_for(3000000, NULL);
    for (int i = 2; i < WORKERS; i++) crowd_us += workers[i].used_us;
    OK(is_near(workers[0].used_us, 1000000));
    OK(is_near(workers[1].used_us, 1000000));
    OK(is_near(crowd_us, 1000000));
    OK(workers[2].steps - workers[WORKERS - 1].steps <= 1);
}

static void a_light_account_runs_in_every_iteration_or_the_next(void)
{
    reset(0);
    for (int i = 1; i < 5; i++) start(i, (uint64_t) i, 100, STEP_MORE);
    struct worker *light = start(0, 0, 10, STEP_DONE);

    run_for(1000000, light);
    OK(light->gap_us_max <= 2 * (STAGE_US + 100));
}

static void accounts_that_come_and_go_starve_no_busy_one(void)
{
    reset(0);
    const struct worker *busy = start(0, 0, 100, STEP_MORE);

    for (int i = 1; i < WORKERS; i++) start(i, (uint64_t) i, 200, STEP_DONE);
    for (int round = 0; round < 1000; round++, iterate()) {
        for (int i = 1; i < WORKERS; i++) scheduler_wake(s, &workers[i].source);
    }
    OK(now_us - busy->ran_us <= WORKERS * 2 * SLICE_US);
    OK(busy->gap_us_max <= WORKERS * 2 * SLICE_US);
}

static void debt_is_bounded(void)
{
    reset(0);
    struct worker *slow = start(0, 0, 100 * DEBT_US_MAX, STEP_MORE);

    start(1, 1, 100, STEP_MORE);
    while (slow->steps < 10) iterate();
    OK(slow->gap_us_max > DEBT_US_MAX / 2);
    OK(slow->gap_us_max <= DEBT_US_MAX + 2 * SLICE_US);
}

static void the_percentage_applies_only_while_another_user_has_work(void)
{
    reset(25);
    const struct worker *busy = start(0, 0, 1000, STEP_MORE);

    run_for(1000000, NULL);
    OK(busy->used_us >= 1000000);
    const uint64_t alone_us = busy->used_us;

    run_for(1000000, start(1, 1, 10, STEP_DONE));
    OK(is_near(busy->used_us - alone_us, 250000));
}

static void a_limited_gate_passes_only_light_writers_and_the_others_take_turns(void)
{
    reset(0);
    struct worker *light = start(0, 0, 10, STEP_DONE);

    light->step_bytes = 100;
    for (int i = 1; i < 4; i++)
        start(i, (uint64_t) i, 10, STEP_MORE)->step_bytes = 2 * GATE_BYTES;
    for (int flush = 0; flush < 300; flush++) {
        run_for(10 * RETRY_US, light);
        scheduler_set_gate(s, unflushed = 0, GATE_BYTES);
    }
    OK(light->gap_us_max <= 2 * RETRY_US);
    for (int i = 1; i < 4; i++) OK(is_near(workers[i].steps, 100));
}

/* The backlog shrinks by less than the newcomers would write. */
static void a_lasting_account_is_served_while_new_ones_write_much(void)
{
    uint64_t user = 1;

    reset(0);
    struct worker *lasting = start(0, 0, 10, STEP_MORE);

    lasting->step_bytes = WRITE_BALANCE_BYTES / 4;
    for (int round = 0; round < 5000; round++, iterate()) {
        for (int i = 1; i < WORKERS; i++) {
            if (!source_has_work(&workers[i].source))
                start(i, user++, 10, STEP_DONE)->step_bytes = WRITE_BALANCE_BYTES / 2;
        }
        unflushed -=
            unflushed < WRITE_BALANCE_BYTES / 4 ? unflushed : WRITE_BALANCE_BYTES / 4;
        scheduler_set_gate(s, unflushed, GATE_BYTES);
    }
    OK(user > 1000);
    OK(lasting->steps >= user / WORKERS);
    OK(now_us - lasting->ran_us <= 500 * RETRY_US && lasting->gap_us_max <= 500 * RETRY_US);
}

static void accounts_pass_a_gate_in_the_order_in_which_they_came(void)
{
    reset(0);
    scheduler_set_gate(s, GATE_SHUT_FACTOR * GATE_BYTES, GATE_BYTES);
    for (int i = 0; i < 5; i++, iterate()) start(i, (uint64_t) i, 10, STEP_DONE);
    scheduler_set_gate(s, 0, GATE_BYTES);
    iterate();
    for (int i = 1; i < 5; i++)
        OK(workers[i - 1].steps == 1 && workers[i - 1].ran_us < workers[i].ran_us);
}

static void the_servers_own_accounts_do_not_share_the_balance_of_new_ones(void)
{
    reset(0);
    scheduler_set_gate(s, unflushed = GATE_BYTES, GATE_BYTES);
    for (int i = 3; i < 3 + NEW_ACCOUNTS_BYTES / WRITE_BALANCE_BYTES; i++)
        start(i, (uint64_t) i, 10, STEP_DONE)->step_bytes = WRITE_BALANCE_BYTES;
    iterate();
    workers[2] = *start(1, 1, 10, STEP_DONE);
    workers[2].source = (struct work_source){ .step = step,
                                              .stage = STAGE_LEADER,
                                              .account_id = ACCOUNT_SESSIONS };
    scheduler_wake(s, &workers[2].source);
    iterate();
    IS(workers[1].steps, 0);
    IS(workers[2].steps, 1);
}

static void a_shut_gate_passes_nobody(void)
{
    reset(0);
    const struct worker *w = start(0, 0, 10, STEP_MORE);

    scheduler_set_gate(s, GATE_SHUT_FACTOR * GATE_BYTES, GATE_BYTES);
    iterate();
    IS(w->steps, 0);
    IS(scheduler_state(s, STAGE_LEADER), STAGE_WAITING);
}

static void a_deferred_source_runs_once_in_each_iteration(void)
{
    reset(0);
    const struct worker *w = start(0, 0, 10, STEP_LATER);

    for (int i = 0; i < 5; i++) iterate();
    IS(w->steps, 5);
}

int main(void)
{
    rng_init(&rng, tap_seed(1));
    TEST(accounts_get_equal_time_whatever_their_steps_and_sources);
    TEST(a_light_account_runs_in_every_iteration_or_the_next);
    TEST(accounts_that_come_and_go_starve_no_busy_one);
    TEST(debt_is_bounded);
    TEST(the_percentage_applies_only_while_another_user_has_work);
    TEST(a_limited_gate_passes_only_light_writers_and_the_others_take_turns);
    TEST(a_lasting_account_is_served_while_new_ones_write_much);
    TEST(accounts_pass_a_gate_in_the_order_in_which_they_came);
    TEST(the_servers_own_accounts_do_not_share_the_balance_of_new_ones);
    TEST(a_shut_gate_passes_nobody);
    TEST(a_deferred_source_runs_once_in_each_iteration);
    reset(0);
    scheduler_free(s);
    return tap_done();
}
