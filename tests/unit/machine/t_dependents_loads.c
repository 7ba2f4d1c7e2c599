/* t_dependents_loads.c -- slow checks of a deployment take several turns, and always end. */
#include "tests/lib/recipes/trial_library.h"

static uint64_t reads_of_attempt; /* the last one of send_within() */
static uint32_t tries_max = 100;

/* Submits the put as a server does, which retries what is put off. Returns the attempts. */
static uint32_t send_within(const struct want *list, uint32_t count, uint64_t turn_fuel_max)
{
    struct request q = { .kind = REQUEST_WRITE, .wants_count = count };
    struct buf wants = { 0 }, request = { 0 };
    struct resolver_request r = { .origin = 1 };

    for (uint32_t i = 0; i < count; i++) want_encode(&wants, &list[i]);
    q.wants = buf_bytes(&wants);
    request_encode(&request, &q);
    r.request = buf_bytes(&request);
    for (; r.tries < tries_max; r.tries++) {
        resolver_turn(t.resolver);
        const uint64_t reads_before = reads.count;
        const uint64_t fuel = resolver_fuel(t.resolver);
        const int code = resolver_try(t.resolver, &r, t.now);

        reads_of_attempt = reads.count - reads_before;
        if (code != ERR_PENDING) break;
        OK(resolver_fuel(t.resolver) - fuel < turn_fuel_max &&
           resolver_prefetch_subtree(t.resolver));
    }
    trial_advance(&t, 1);
    buf_fini(&wants);
    buf_fini(&request);
    return r.tries + 1;
}

static uint32_t send_patiently(const struct want *list, uint32_t count)
{
    return send_within(list, count, 2 * SCRIPT_FUEL_MAX);
}

static uint32_t put_patiently(const char *source)
{
    const struct want w = want(WANT_SET, RECIPES "lib", source);

    return send_patiently(&w, 1);
}

static void many_dependents_are_checked_over_several_turns(void)
{
    const char *const good = "return { limits = { max = 6 }, path = '/a/*' }";
    char name[16];

    prepare();
    for (int i = 0; i < 250; i++) {
        snprintf(name, sizeof name, "a%d", i);
        IS(put_source(name, "return { lib = require 'lib' }"), 0);
    }
    trial_new_leader(&t);
    const uint32_t attempts = put_patiently(good);

    OK(attempts > 3 && attempts < 20);
    STR(data(RECIPES "lib"), good);
    OK(put_patiently("return { n = 1 }") < 20);
    STR(data(RECIPES "lib"), good);
    end();
}

static void an_attempt_does_not_examine_the_dependents_of_earlier_attempts(void)
{
    enum { COUNT = 1000 };
    char name[16];

    prepare();
    for (int i = 0; i < COUNT; i++) {
        snprintf(name, sizeof name, "a%d", i);
        IS(put_source(name, "pcall(require, 'optional') return { lib = require 'lib' }"),
           0);
    }
    reads_begin(SCRIPT_DIRECTORY, "optional");
    OK(put_patiently("return { limits = { max = 6 }, path = '/a/*' }") > 8);
    OK(reads_end() <= 5 * COUNT);
    HAS(data(RECIPES "lib"), "max = 6");
    end();
}

static void the_last_attempt_does_not_read_the_sources_of_all_dependents(void)
{
    enum { COUNT = 1000 };
    const struct want put = want(WANT_SET, RECIPES "lib", "return { every = 9000000 }");

    begin();
    IS(put_source("lib", "return { every = 8000000 }"), 0);
    for (int i = 0; i < COUNT; i++) {
        IS(put_source(formatted("a%d", i), "return { f = type, on = { { run = 'f', "
                                           "every = require('lib').every } } }"),
           0);
    }
    reads_begin(SCRIPT_DIRECTORY, "a");
    (void) send_within(&put, 1, UINT64_MAX);
    OK(reads_end() >= COUNT && reads_of_attempt < COUNT / 2);
    HAS(data(RECIPES "lib"), "9000000");
    end();
}

/* Its size alone makes it count as a whole attempt. */
static const char *slow_source(const char *statements)
{
    static char source[1030000];

    memset(source, ' ', sizeof source - 1);
    memcpy(source, statements, strlen(statements));
    return source;
}

static void a_source_that_is_slow_to_compile_is_loaded_once_in_each_attempt(void)
{
    const struct want put = want(WANT_SET, RECIPES "user", slow_source(USER));

    prepare();
    check_source = t.resolver->scripts->check;
    t.resolver->scripts->check = count_check;
    checks = 0;
    IS(send_within(&put, 1, UINT64_MAX), 2);
    IS(checks, 2);
    t.resolver->scripts->check = check_source;
    IS(script_node_data(trial_view(&t), SCRIPT_DIRECTORY, BYTES_LIT("user")).len,
       put.data.len);
    IS(write_node(WANT_CREATE, "/a/x", ""), ERR_REFUSED);
    end();
}

static void a_slow_source_is_checked_again_after_its_library_has_changed(void)
{
    const struct want put[] = { want(WANT_SET, RECIPES "lib", "return { path = '/a/*' }"),
                                want(WANT_SET, RECIPES "user", slow_source(USER)) };

    prepare();
    IS(answer(send_wants(&put[1], 1))->code, 0);
    const size_t call = send_wants(put, 2);

    IS(answer(call)->index, 1);
    OK(message_has(call, "attempt to index"));
    end();
}

/* The libraries after the first 16 are not loaded, but the result depends on them. */
static void a_kept_check_pays_for_the_libraries_that_it_hashes(void)
{
    static struct want put[MULTI_OPS_MAX];
    static char medium[60000];

    memcpy(medium, slow_source(LIB), sizeof medium - 1);
    begin();
    IS(put_source("l0", medium), 0);
    for (int i = 1; i < 20; i++) {
        IS(put_source(formatted("l%d", i), i < 16 ? LIB : slow_source(LIB)), 0);
    }
    for (unsigned i = 0; i < MULTI_OPS_MAX; i++) {
        put[i] = want(WANT_SET, RECIPES "user",
                      "for i = 0, 19 do pcall(require, 'l' .. i) end return { n = 1 }");
    }
    IS(put_source("user", LIB), 0);
    IS(answer(send_wants(put, 3))->code, 0);
    IS(answer(send_wants(put, MULTI_OPS_MAX))->code, ERR_OVER_BUDGET);
    end();
}

static void a_kept_check_does_not_read_all_libraries_that_were_stored_after_it(void)
{
    static const char user[] =
        "for i = 0, 39 do pcall(require, 'l' .. i) end return { n = 1 }";
    const struct want put[] = { want(WANT_CREATE, RECIPES "user", slow_source(user)),
                                want(WANT_DELETE, "/missing", NULL) };

    begin();
    IS(answer(send_wants(put, 2))->code, ERR_NO_NODE);
    for (int i = 0; i < 40; i++) IS(put_source(formatted("l%d", i), slow_source(LIB)), 0);
    (void) slow_source(user);
    reads_begin(SCRIPT_DIRECTORY, "l");
    IS(answer(send_wants(put, 1))->code, ERR_OVER_BUDGET);
    OK(reads_end() > 10 && reads.count < 25);
    end();
}

static void a_library_that_is_read_and_rejected_costs_fuel(void)
{
    static char large[1000000];
    static const char user[] =
        "for i = 0, 35 do pcall(require, 'l' .. i) end return { n = 1 }";

    memset(large, ' ', sizeof large - 1);
    memcpy(large, LIB, strlen(LIB));
    begin();
    for (int i = 0; i < 36; i++)
        IS(put_source(formatted("l%d", i), i < 16 ? LIB : large), 0);
    IS(put_source("user", user), ERR_OVER_BUDGET);
    for (int i = 20; i < 36; i++)
        IS(write_node(WANT_DELETE, formatted(RECIPES "l%d", i), NULL), 0);
    IS(put_source("user", user), 0);
    end();
}

#define SLOW_LIBRARY "for _ = 1, 300000 do end return { n = 1 }"

enum { SLOW_COUNT = 30 };

static char slow_paths[SLOW_COUNT][40];

static void begin_with_slow_dependents(void)
{
    begin();
    IS(put_source("lib", SLOW_LIBRARY), 0);
    for (int i = 0; i < SLOW_COUNT; i++) {
        snprintf(slow_paths[i], sizeof slow_paths[i], RECIPES "a%d", i);
        create(slow_paths[i], "return require 'lib'");
    }
}

static void a_migration_loads_the_replaced_sources_over_several_turns(void)
{
    struct want put[SLOW_COUNT];

    begin_with_slow_dependents();
    for (int i = 0; i < SLOW_COUNT; i++) {
        put[i] = want(WANT_SET, slow_paths[i],
                      i > 0 ? "return { n = 2 }" : STAGED("", "") "return m");
    }
    t.rounds_max = 1;
    const uint32_t attempts = send_patiently(put, SLOW_COUNT);

    OK(attempts > 3 && attempts < 20);
    OK(message_has(send_one(WANT_DELETE, RECIPES "lib", NULL), "a rollback"));
    finish_migration("a0", "/end");
    STR(data(RECIPES "a1"), "return { n = 2 }");
    end();
}

static void (*unmetered_check)(struct scripts *s, struct tx *tx, struct bytes name,
                               struct bytes source, struct script_result *out);
static uint64_t all_checks, checks_in_turn, checks_max;

static void count_check_of_turn(struct scripts *s, struct tx *tx, struct bytes name,
                                struct bytes source, struct script_result *out)
{
    static uint64_t turn;

    if (turn != t.resolver->turn) checks_in_turn = 0;
    turn = t.resolver->turn;
    all_checks++;
    if (memmem(source.ptr, source.len, "slow = 1", 8) != NULL) t.resolver->work += 1000;
    if (++checks_in_turn > checks_max) checks_max = checks_in_turn;
    unmetered_check(s, tx, name, source, out);
}

static void many_quick_checks_take_several_turns_and_few_are_repeated(void)
{
    static struct want put[MULTI_OPS_MAX];
    static char sources[MULTI_OPS_MAX][32];

    begin();
    IS(put_source("r", "return { n = 0 }"), 0);
    for (unsigned i = 0; i < MULTI_OPS_MAX; i++) {
        snprintf(sources[i], sizeof sources[i], "return { n = %u }", i);
        put[i] = want(WANT_SET, RECIPES "r", sources[i]);
    }
    unmetered_check = t.resolver->scripts->check;
    t.resolver->scripts->check = count_check_of_turn;
    OK(send_patiently(put, MULTI_OPS_MAX) < 20);
    STR(data(RECIPES "r"), sources[MULTI_OPS_MAX - 1]);
    OK(checks_max <= MULTI_OPS_MAX / 4 && all_checks <= MULTI_OPS_MAX + MULTI_OPS_MAX / 4);
    end();
}

/* The last recipe is slow to load, and only a retry gets as far as that. */
static void such_a_deployment_can_be_repeated_with_a_changed_library(void)
{
    enum { COUNT = 600, ROUNDS = 12 };
    static struct want put[COUNT];
    char library[32];

    begin();
    IS(put_source("lib", "return { n = 0 }") + put_source("slow", "return { n = 0 }"), 0);
    for (int i = 1; i < COUNT - 1; i++) {
        static char sources[COUNT][48];

        snprintf(sources[i], sizeof sources[i], "return { n = require('lib').n + %d }", i);
        put[i] = want(WANT_SET, RECIPES "slow", sources[i]);
    }
    put[COUNT - 1] = want(WANT_SET, RECIPES "slow", "require 'lib' return { slow = 1 }");
    unmetered_check = t.resolver->scripts->check;
    t.resolver->scripts->check = count_check_of_turn;
    checks_max = 0;
    for (int round = 1; round <= ROUNDS; round++) {
        snprintf(library, sizeof library, "return { n = %d }", round);
        put[0] = want(WANT_SET, RECIPES "lib", library);
        OK(send_patiently(put, COUNT) < 20);
        STR(data(RECIPES "lib"), library);
    }
    OK(checks_max <= COUNT / 3);
    end();
}

static void a_rollback_of_many_recipes_examines_their_migration_once(void)
{
    enum { COUNT = 200 };
    static char paths[COUNT][40];
    static struct want put[COUNT];

    begin();
    for (int i = 0; i < COUNT; i++) {
        snprintf(paths[i], sizeof paths[i], RECIPES "a%d", i);
        create(paths[i], "return { n = 1 }");
        put[i] = want(WANT_SET, paths[i],
                      i < COUNT - 1 ? "return { n = 2 }" : STAGED("", "") "return m");
    }
    t.rounds_max = 1;
    IS(answer(send_wants(put, COUNT))->code, 0);
    OK(migrates("a0"));
    const uint64_t fuel = resolver_fuel(t.resolver);

    for (int i = 0; i < COUNT; i++) {
        put[i].data = BYTES_LIT("return { n = 1 }");
        OK(migration_is_aborted_by(t.resolver, &put[i]));
    }
    OK(resolver_fuel(t.resolver) - fuel < SCRIPT_FUEL_MAX / 10);
    IS(answer(send_wants(put, COUNT))->code, 0);
    await_migration("a0");
    STR(data(RECIPES "a0"), "return { n = 1 }");
    end();
}

/* Sends the write under this sequence number. */
static size_t send_as(uint64_t seq, struct want w)
{
    struct request q = { .kind = REQUEST_WRITE, .wants_count = 1 };
    struct buf wants = { 0 };

    want_encode(&wants, &w);
    q.wants = buf_bytes(&wants);
    ((struct trial_session *) t.sessions.ptr)->seq = seq - 1;
    const size_t call = trial_send(&t, session, &q);

    buf_fini(&wants);
    return call;
}

static void a_put_that_arrived_out_of_order_does_not_load_all_dependents_at_once(void)
{
    const struct want put = want(WANT_SET, RECIPES "lib", " " SLOW_LIBRARY);

    begin_with_slow_dependents();
    const size_t early = send_as(2, put);

    t.rounds_max = 1;
    IS(answer(send_as(1, want(WANT_CREATE, "/first", "")))->code, 0);
    OK(!trial_call_at(&t, early)->answered);
    trial_settle(&t);
    IS(answer(early)->code, 0);
    STR(data(RECIPES "lib"), " " SLOW_LIBRARY);
    end();
}

static void a_dependent_that_is_replaced_between_two_attempts_is_loaded_again(void)
{
    const struct want put =
        want(WANT_SET, RECIPES "lib", "for _ = 1, 300000 do end return { m = 1 }");

    begin_with_slow_dependents();
    tries_max = 1;
    IS(send_patiently(&put, 1), 2); /* it was put off, and has not come again */
    tries_max = 100;
    const struct want other =
        want(WANT_SET, RECIPES "a0", "return { require('lib').n + 1 }");

    IS(answer(send_as(1, other))->code, 0);
    OK(message_has(send_as(2, put), "no longer load: a0"));
    end();
}

static void a_slow_dependent_that_breaks_is_loaded_once_in_each_attempt(void)
{
    const struct want put = want(WANT_SET, RECIPES "lib", "return { n = 1 }");

    prepare();
    IS(put_source("user", slow_source(USER)), 0);
    check_source = t.resolver->scripts->check;
    t.resolver->scripts->check = count_check;
    checks = 0;
    IS(send_within(&put, 1, UINT64_MAX), 2);
    IS(checks, 4); /* the library in both attempts, and "user" with each version of it */
    t.resolver->scripts->check = check_source;
    HAS(data(RECIPES "lib"), "limits");
    end();
}

static struct work_clock cpu;

static void slow_check(struct scripts *s, struct tx *tx, struct bytes name,
                       struct bytes source, struct script_result *out)
{
    cpu.cpu_ms += 50;
    count_check(s, tx, name, source, out);
}

static void a_source_that_is_slow_to_run_is_loaded_once_in_each_attempt(void)
{
    const struct want put = want(WANT_SET, RECIPES "user", USER);
    struct quarantine quarantine = { .clock = &cpu };

    prepare();
    t.resolver->quarantine = &quarantine;
    check_source = t.resolver->scripts->check;
    t.resolver->scripts->check = slow_check;
    checks = 0;
    IS(send_within(&put, 1, UINT64_MAX), 2);
    IS(checks, 2);
    t.resolver->scripts->check = check_source;
    t.resolver->quarantine = NULL;
    end();
}

/* The source does not name `require`, so only its kept check shows that it has a library. */
static void a_kept_check_does_not_vouch_for_the_permission_to_require(void)
{
    const struct want put =
        want(WANT_SET, RECIPES "user",
             slow_source("return { n = _ENV['requ' .. 'ire']('lib').path }"));

    prepare();
    (void) send_within(&put, 1, UINT64_MAX);
    HAS(data(RECIPES "user"), "_ENV");
    check_source = t.resolver->scripts->check;
    t.resolver->scripts->check = count_check;
    checks = 0;
    (void) send_within(&put, 1, UINT64_MAX);
    IS(checks, 1);
    t.resolver->scripts->check = check_source;
    end();
}

static void a_request_whose_checks_replace_each_other_ends(void)
{
    const struct want put[] = {
        want(WANT_SET, RECIPES "lib", "return { limits = {}, path = '/b/*' }"),
        want(WANT_SET, RECIPES "user", USER), want(WANT_SET, RECIPES "lib", LIB),
        want(WANT_SET, RECIPES "user", USER)
    };
    struct quarantine quarantine = { .clock = &cpu };

    prepare();
    t.resolver->quarantine = &quarantine;
    check_source = t.resolver->scripts->check;
    t.resolver->scripts->check = slow_check;
    OK(send_within(put, 4, UINT64_MAX) < 20);
    t.resolver->scripts->check = check_source;
    t.resolver->quarantine = NULL;
    end();
}

/* False: it is put off. The library gives each dependent 16 KB of triggers. */
static bool try_large_library(const char *path, int version, uint64_t by, uint32_t tries)
{
    const struct want put =
        want(WANT_SET, path,
             formatted("local on = {} for i = 1, 16 do on[i] = { path = '/%d/' .. "
                       "('x'):rep(1000) .. i, react = 'f' } end "
                       "return { on = on, f = function() end }",
                       version));
    struct buf wants = { 0 }, request = { 0 };

    want_encode(&wants, &put);
    request_encode(&request, &(struct request){ .kind = REQUEST_WRITE,
                                                .by = by,
                                                .wants_count = 1,
                                                .wants = buf_bytes(&wants) });
    resolver_turn(t.resolver);
    const int code =
        resolver_try(t.resolver,
                     &(struct resolver_request){
                         .origin = 1, .request = buf_bytes(&request), .tries = tries },
                     t.now);

    buf_fini(&wants);
    buf_fini(&request);
    return code != ERR_PENDING;
}

static void put_large_libraries(uint64_t keys)
{
    enum { PUTS = 12 };
    bool has_ended[PUTS] = { false };
    int left = PUTS;

    begin();
    IS(put_source("lib", "return { n = 1 }"), 0);
    for (int i = 0; i < 250; i++)
        IS(put_source(formatted("d%d", i),
                      "return { on = require('lib').on, f = function() end }"),
           0);
    for (uint32_t tries = 0; tries < 30 && left > 0; tries++) {
        for (int i = 0; i < PUTS; i++) {
            if (has_ended[i] ||
                !try_large_library(RECIPES "lib", i, 1000 + (uint64_t) i % keys, tries))
                continue;
            has_ended[i] = true;
            left--;
        }
        trial_advance(&t, 1);
    }
    IS(left, 0);
    end();
}

static void requests_whose_results_do_not_fit_together_end(void)
{
    put_large_libraries(1);
    put_large_libraries(12);
}

/* Returns the loads of one team's put, between whose attempts another team abandons some. */
static uint32_t loads_beside_abandoned_puts(int abandoned)
{
    static struct user_shares unlimited;

    begin();
    t.resolver->shares = &unlimited;
    const uint64_t a = key_of_team_with_dependents("a"),
                   b = key_of_team_with_dependents("b");

    OK(!try_large_library(RECIPES "a_lib", 0, a, 0));
    for (int i = 0; i < abandoned; i++) (void) try_large_library(RECIPES "b_lib", i, b, 0);
    check_source = t.resolver->scripts->check;
    t.resolver->scripts->check = count_check;
    checks = 0;
    for (uint32_t tries = 1;
         tries < 30 && !try_large_library(RECIPES "a_lib", 0, a, tries);)
        tries++;
    t.resolver->scripts->check = check_source;
    end();
    return checks;
}

static void another_teams_abandoned_puts_do_not_restart_a_deployment(void)
{
    IS(loads_beside_abandoned_puts(30), loads_beside_abandoned_puts(0));
}

/* The put is interrupted while it loads the replaced sources, after its dependents. */
static void abandoned_migrations_do_not_keep_results_without_limit(void)
{
    enum { COUNT = 150 };
    static char paths[COUNT][40], source[2000];
    static struct want put[COUNT + 1];
    struct buf wants = { 0 }, request = { 0 };
    int code = ERR_PENDING;

    begin();
    IS(put_source("m", "return { n = 1 }"), 0);
    for (int i = 0; i < COUNT; i++) {
        snprintf(paths[i], sizeof paths[i], RECIPES "a%d", i);
        create(paths[i],
               "for i = 10, 73 do pcall(require, ('x'):rep(60) .. i) end return { n = 1 }");
        put[i] = want(WANT_DELETE, paths[i], NULL);
    }
    for (int round = 0; round < 1000 && code == ERR_PENDING; round++) {
        snprintf(source, sizeof source, "%s return m -- %d", STAGED("", ""), round);
        put[COUNT] = want(WANT_SET, RECIPES "m", source);
        buf_clear(&wants);
        buf_clear(&request);
        for (int i = 0; i <= COUNT; i++) want_encode(&wants, &put[i]);
        request_encode(&request, &(struct request){ .kind = REQUEST_WRITE,
                                                    .wants_count = COUNT + 1,
                                                    .wants = buf_bytes(&wants) });
        resolver_turn(t.resolver);
        code = resolver_try(
            t.resolver,
            &(struct resolver_request){ .origin = 1, .request = buf_bytes(&request) },
            t.now);
        OK(round > 10 || code == ERR_PENDING);
    }
    IS(code, 0);
    trial_advance(&t, 1);
    STR(data(RECIPES "m"), "return { n = 1 }");
    buf_fini(&wants);
    buf_fini(&request);
    end();
}

static void a_trigger_that_has_no_fuel_left_does_not_read_its_source(void)
{
    enum { COUNT = 40 };

    begin();
    IS(put_source("lib", "return { path = '/none' }"), 0);
    IS(put_source("first",
                  "return { on = { { path = '/ttl', react = 'f' } }, f = function(tx, e) "
                  "if e.kind == 'delete' then tx:create('/x', '') end end }"),
       0);
    for (int i = 0; i < COUNT; i++) {
        IS(put_source(
               formatted("r%02d", i),
               slow_source("return { on = { { path = require('lib').path, react = 'f' } },"
                           "f = function() while true do end end }")),
           0);
    }
    IS(put_source("lib", "return { path = '/x' }"), 0);
    struct want expiring = want(WANT_CREATE_AS, "/ttl", "");

    expiring.ttl_ms = 100;
    IS(answer(send_wants(&expiring, 1))->code, 0);
    reads_begin(SCRIPT_DIRECTORY, "r3");
    trial_advance(&t, 1000);
    IS(reads_end(), 0);
    STR(data("/ttl"), "none");
    STR(data("/x"), "");
    end();
}

int main(void)
{
    TEST(many_dependents_are_checked_over_several_turns);
    TEST(an_attempt_does_not_examine_the_dependents_of_earlier_attempts);
    TEST(the_last_attempt_does_not_read_the_sources_of_all_dependents);
    TEST(a_source_that_is_slow_to_compile_is_loaded_once_in_each_attempt);
    TEST(a_kept_check_pays_for_the_libraries_that_it_hashes);
    TEST(a_kept_check_does_not_read_all_libraries_that_were_stored_after_it);
    TEST(a_library_that_is_read_and_rejected_costs_fuel);
    TEST(a_slow_source_is_checked_again_after_its_library_has_changed);
    TEST(a_migration_loads_the_replaced_sources_over_several_turns);
    TEST(many_quick_checks_take_several_turns_and_few_are_repeated);
    TEST(such_a_deployment_can_be_repeated_with_a_changed_library);
    TEST(a_rollback_of_many_recipes_examines_their_migration_once);
    TEST(a_put_that_arrived_out_of_order_does_not_load_all_dependents_at_once);
    TEST(a_dependent_that_is_replaced_between_two_attempts_is_loaded_again);
    TEST(a_slow_dependent_that_breaks_is_loaded_once_in_each_attempt);
    TEST(a_source_that_is_slow_to_run_is_loaded_once_in_each_attempt);
    TEST(a_kept_check_does_not_vouch_for_the_permission_to_require);
    TEST(a_request_whose_checks_replace_each_other_ends);
    TEST(requests_whose_results_do_not_fit_together_end);
    TEST(another_teams_abandoned_puts_do_not_restart_a_deployment);
    TEST(abandoned_migrations_do_not_keep_results_without_limit);
    TEST(a_trigger_that_has_no_fuel_left_does_not_read_its_source);
    return tap_done();
}
