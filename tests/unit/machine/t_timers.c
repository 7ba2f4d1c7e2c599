/* t_timers.c -- what recipe tests (tests/recipes/times_test.lua, later_test.lua) cannot see of
 * timers and triggers: limits, reported failures, fairness, and leader changes between steps. */
#include "core/base/level.h"
#include "core/machine/later.h"
#include "core/resolver/inside.h"
#include "core/resolver/triggers/timer_failures.h"
#include "core/resolver/triggers/timers.h"
#include "tests/lib/recipes/trial_one.h"

static int put_timer(const char *name, const char *body)
{
    char source[1000];

    snprintf(
        source, sizeof source,
        "return { on = { { every = 60000, run = '_f' } }, _f = function(tx, e) %s end }",
        body);
    return put_source(name, source);
}

static int call(const char *recipe, const char *function)
{
    struct request q = { .kind = REQUEST_CALL,
                         .recipe = bytes_str(recipe),
                         .function = bytes_str(function),
                         .args = BYTES_LIT("\xc0") };

    return answer(trial_send(&t, 0, &q))->code;
}

static uint64_t children(const char *path)
{
    struct node n;

    return node_read(trial_view(&t), bytes_str(path), &n) ? n.children : 0;
}

static void next_minute(void)
{
    trial_leap(&t, 60000);
    trial_advance(&t, 1);
}

/* "function failures error" of the only failing timer, or "". */
static const char *failing(void)
{
    static char text[200];
    struct timer_failure f[2];
    const size_t count = resolver_failing_timers(t.resolver, f, 2);

    IS(resolver_timers_failing(t.resolver), count);
    if (count != 1) return count == 0 ? "" : "several";
    snprintf(text, sizeof text, "%s %d %s", f[0].function, (int) f[0].failures,
             error_name(f[0].code));
    return text;
}

static void failures_are_reported_across_leaders_until_a_run_succeeds(void)
{
    begin();
    IS(put_timer("r", "assert(tx:exists('/ok'))"), 0);
    STR(failing(), "");
    next_minute();
    next_minute();
    STR(failing(), "r._f 2 script_failed");
    trial_new_leader(&t);
    STR(failing(), "r._f 2 script_failed");
    IS(write_node(WANT_CREATE, "/ok", ""), 0);
    next_minute();
    STR(failing(), "");
    IS(children("/tidelock/times/r/_f"), 0);
    end();
}

static void a_put_or_a_removal_clears_the_failures(void)
{
    begin();
    IS(put_timer("r", "error('x')"), 0);
    next_minute();
    IS(put_timer("r", "tx:fail('y')"), 0);
    STR(failing(), "");
    next_minute();
    STR(failing(), "r._f 1 refused");
    IS(write_node(WANT_DELETE_TREE, "/tidelock/recipes/r", NULL), 0);
    STR(failing(), "");
    end();
}

static void a_failing_timer_is_logged_once_a_minute(void)
{
    struct timer_failure f;
    int lines = 0;

    begin();
    IS(put_source("r", "return { on = { { every = 1000, run = 'f' } }, f = error }"), 0);
    for (int i = 0; i < 90; i++) {
        trial_advance(&t, 1000);
        lines += resolver_take_timer_failure(t.resolver, &f);
    }
    IS(lines, 2);
    end();
}

static void a_failing_one_shot_timer_is_reported_until_it_succeeds(void)
{
    begin();
    IS(put_source("r", "return { set = function(tx) tx:later(0, '_f') end,"
                       "_f = function(tx) assert(tx:exists('/ok')) end }"),
       0);
    IS(call("r", "set"), 0);
    trial_advance(&t, 1000);
    trial_new_leader(&t);
    STR(failing(), "r._f 2 script_failed");
    IS(write_node(WANT_CREATE, "/ok", ""), 0);
    trial_advance(&t, 2000);
    STR(failing(), "");
    end();
}

static void a_run_that_makes_no_progress_or_has_a_large_cursor_fails(void)
{
    begin();
    IS(put_timer("r", "return e.at or 1"), 0);
    next_minute();
    STR(failing(), "r._f 1 script_failed");
    IS(put_timer("r", "return not e.at and ('x'):rep(4094)"), 0);
    next_minute();
    STR(failing(), "r._f 1 too_large");
    IS(put_timer("r", "return not e.at and ('x'):rep(4093)"), 0);
    next_minute();
    STR(failing(), "");
    end();
}

/* Each step takes a whole turn, and fails if it is repeated. */
static const char LONG_RUN[] = "local n = e.at or 1 for i = 1, 600000 do end "
                               "tx:create('/steps/' .. n, nil, { parents = true }) "
                               "return n < 6 and n + 1";

static void a_new_leader_continues_a_run_at_its_cursor(void)
{
    begin();
    IS(put_timer("r", LONG_RUN), 0);
    t.rounds_max = 1;
    next_minute();
    IS(children("/steps"), 1);
    OK(resolver_has_work(t.resolver));
    for (int i = 0; i < 8; i++) trial_new_leader(&t);
    IS(children("/steps"), 6);
    STR(failing(), "");
    OK(!resolver_has_work(t.resolver));
    end();
}

static void busy_timers_wait_until_their_changes_are_applied(void)
{
    enum { NODES = 1000, TICKS = 20 };

    begin();
    IS(put_timer("r", "local n = e.at or 1 for i = 1, 600000 do end "
                      "for i = 1, 1000 do tx:create('/n' .. n .. '-' .. i) end "
                      "return n < 30 and n + 1"),
       0);
    t.rounds_max = 1;
    next_minute();
    const uint64_t zxid = t.resolver->zxid;

    for (int i = 0; i < TICKS; i++) {
        resolver_turn(t.resolver);
        resolver_tick(t.resolver, t.now);
    }
    OK(t.resolver->zxid > zxid && (t.resolver->zxid - zxid) < TICKS);
    for (int i = 0; i < 40; i++) trial_advance(&t, 1);
    OK(children("/") >= 30 * NODES);
    end();
}

static void a_long_run_does_not_hold_up_other_timers(void)
{
    begin();
    IS(put_timer("a", LONG_RUN), 0);
    IS(put_timer("b", "tx:create('/b/1', nil, { parents = true })"), 0);
    t.rounds_max = 1;
    next_minute();
    trial_advance(&t, 1);
    IS(children("/b"), 1);
    OK(children("/steps") <= 2);
    end();
}

static void a_full_tree_does_not_repeat_a_run(void)
{
    begin();
    IS(put_timer("r", "return (e.at or 0) < 2 and (e.at or 0) + 1"), 0);
    t.resolver->limits.nodes = 1;
    next_minute();
    trial_new_leader(&t);
    IS(trial_runs(&t), 3);
    STR(failing(), "");
    end();
}

static void the_time_that_an_older_leader_stored_ends_a_round(void)
{
    char now[24];

    begin();
    IS(put_timer("r", LONG_RUN), 0);
    t.rounds_max = 1;
    next_minute();
    snprintf(now, sizeof now, "%" PRId64, t.now.wall_ms);
    IS(write_node(WANT_SET, "/tidelock/times/r/_f", now), 0);
    const uint64_t runs = trial_runs(&t);

    trial_advance(&t, 1000);
    IS(trial_runs(&t), runs);
    end();
}

static void a_second_put_before_the_first_step_keeps_the_run_that_is_due(void)
{
    static const char *const busy[] = { "a", "b", "c", "d", "e", "f" };
    static const char body[] = "tx:create('/runs/', nil, { sequential = true })";

    begin();
    IS(write_node(WANT_CREATE, "/runs", ""), 0);
    for (size_t i = 0; i < sizeof busy / sizeof *busy; i++)
        IS(put_timer(busy[i], "for i = 1, 600000 do end"), 0);
    t.rounds_max = 1;
    next_minute(); /* the other timers now delay the first step of `r` */
    IS(put_timer("r", body), 0);
    IS(children("/tidelock/times/r"), 0);
    trial_leap(&t, 60000);
    IS(put_timer("r", body), 0);
    t.rounds_max = 0;
    trial_advance(&t, 1);
    IS(children("/runs"), 1);
    end();
}

static void a_put_runs_and_examines_no_other_timer(void)
{
    char name[16];

    begin();
    for (int i = 0; i < 50; i++) {
        snprintf(name, sizeof name, "r%d", i);
        IS(put_timer(name, ""), 0);
    }
    const uint64_t order = t.resolver->triggers->timers.order;

    IS(put_timer("r7", "return"), 0);
    IS(write_node(WANT_CREATE, "/a/b", ""), 0);
    IS(write_node(WANT_DELETE_TREE, "/a", NULL), 0);
    OK(t.resolver->triggers->timers.order - order < 5);
    end();
}

static void each_recipe_has_its_own_share_of_one_shot_timers(void)
{
    static const char source[] = "return { set = function(tx) tx:later(60000, 'set') end }";
    struct buf key = { 0 }, cell = { 0 };
    struct node n;

    begin();
    IS(put_source("a", source), 0);
    IS(put_source("b", source), 0);
    IS(call("a", "set"), 0);
    /* Pretends that there are more, which spares the test 100,000 calls. */
    OK(node_read(trial_view(&t), BYTES_LIT(LATER_DIRECTORY "/a"), &n));
    n.children = n.created = LATER_TIMERS_MAX - 1;
    node_key(&key, BYTES_LIT(LATER_DIRECTORY "/a"));
    node_encode(&cell, &n);
    kv_put(&t.store, buf_bytes(&key), buf_bytes(&cell), t.slot + 1);
    IS(call("a", "set"), 0);
    IS(call("a", "set"), ERR_OVER_QUOTA);
    IS(call("b", "set"), 0);
    next_minute(); /* a timer of a full recipe can replace itself */
    STR(failing(), "");
    buf_fini(&key);
    buf_fini(&cell);
    trial_fini(&t);
}

static void a_waiting_call_sets_timers_only_if_its_recipe_was_never_removed(void)
{
    enum { REPLACED, REMOVED, REMOVED_AND_PUT };
    static const char successor[] = "return { _f = function(tx) tx:create('/ran/1') end }";

    for (int fate = REPLACED; fate <= REMOVED_AND_PUT; fate++) {
        begin();
        IS(write_node(WANT_CREATE, "/ran", ""), 0);
        IS(put_source("r",
                      "return { _f = type, f = function(tx) if not tx:exists('/go') then "
                      "return tx:wait() end tx:later(1000, '_f') end }"),
           0);
        const size_t waiting = trial_send(&t, session,
                                          &(struct request){ .kind = REQUEST_CALL,
                                                             .recipe = BYTES_LIT("r"),
                                                             .function = BYTES_LIT("f"),
                                                             .args = BYTES_LIT("\xc0") });

        if (fate != REPLACED) IS(write_node(WANT_DELETE, "/tidelock/recipes/r", NULL), 0);
        if (fate != REMOVED) IS(put_source("r", successor), 0);
        const uint64_t zxid = t.resolver->zxid;

        IS(write_node(WANT_CREATE, "/go", ""), 0);
        trial_advance(&t, 1);
        IS(answer(waiting)->code, 0);
        IS(t.resolver->zxid - zxid, 2); /* no timer was stored and then discarded */
        IS(children(LATER_DIRECTORY), fate == REPLACED);
        trial_advance(&t, 1000);
        IS(children("/ran"), fate == REPLACED);
        end();
    }
}

/* Release 0.3.0 stored it like the timer of a built-in recipe. */
static void a_stored_timer_that_was_set_after_the_removal_is_discarded(void)
{
    struct buf data = { 0 };
    struct node directory;

    begin();
    later_encode(&data,
                 &(struct later){ .function = BYTES_LIT("f"), .args = BYTES_LIT("\xc0") });
    IS(write_node(WANT_CREATE, LATER_DIRECTORY "/r", ""), 0);
    txn_begin(t.resolver, 0, CALL_OPS_MAX);
    OK(timer_store(t.resolver, BYTES_LIT(LATER_DIRECTORY "/r/9000000000000000-1"),
                   buf_bytes(&data), NODE_CONTAINER));
    tx_finish(&t.resolver->tx);
    txn_commit(t.resolver, &(struct asker){ 0 }, TXN_FINAL, (struct bytes){ 0 });
    trial_advance(&t, 1);
    OK(node_read(trial_view(&t), BYTES_LIT(LATER_DIRECTORY "/r"), &directory));
    IS(directory.created, 1);
    IS(directory.children, 0);
    buf_fini(&data);
    end();
}

static bool may_write_mine(const struct permission_request *who, unsigned right,
                           struct bytes path)
{
    (void) who;
    (void) right;
    return bytes_equal(path, BYTES_LIT("/mine"));
}

static void a_timer_that_a_called_recipe_sets_needs_no_permission(void)
{
    struct permission_request who = { .may = may_write_mine };
    struct tx outer, inner;
    struct buf created = { 0 };

    begin();
    tx_init(&outer, trial_view(&t), 1);
    outer.level = LEVEL_0_3;
    outer.who = &who;
    IS(tx_create(&outer, BYTES_LIT("/mine"), BYTES_LIT("x"), 0, &created), 0);
    tx_begin_inside(&inner, &outer);
    const struct later_request timer = { BYTES_LIT("r"), BYTES_LIT("f"), BYTES_LIT("\xc0"),
                                         { 0 },          { 0 },          1 };

    IS(later_add(&inner, &timer, &created), 0);
    IS(tx_join(&outer, &inner), 0);
    OK(tx_is_covered(&outer));
    tx_append(&outer, &(struct op){ .kind = OP_CREATE, .path = BYTES_LIT("/theirs") });
    OK(!tx_is_covered(&outer));
    tx_fini(&inner);
    tx_fini(&outer);
    buf_fini(&created);
    buf_fini(&who.denied_at);
    end();
}

static int put_triggers(const char *name, int count)
{
    char source[400];

    snprintf(source, sizeof source,
             "local m = { on = {}, no = function(tx) tx:fail('no') end } for i = 1, %d do "
             "m.on[i] = { path = '/%s/' .. i, validate = 'no' } end return m",
             count, name);
    return put_source(name, source);
}

static void the_put_that_exceeds_the_limit_on_triggers_is_rejected(void)
{
    char name[16];

    begin();
    IS(put_triggers("z", 15), 0);
    for (int i = 1; i < EVENT_BINDINGS_MAX / 16; i++) {
        snprintf(name, sizeof name, "r%d", i);
        IS(put_triggers(name, 16), 0);
    }
    IS(put_triggers("a", 2), ERR_OVER_QUOTA);
    IS(put_triggers("a", 1), 0);
    IS(put_triggers("z", 16), ERR_OVER_QUOTA);
    IS(put_triggers("z", 15), 0);
    IS(put_timer("zz", "tx:create('/zz/1', nil, { parents = true })"), 0);
    trial_new_leader(&t);
    next_minute();
    IS(children("/zz"), 1);
    IS(write_node(WANT_CREATE, "/z/15", ""), ERR_REFUSED);
    IS(write_node(WANT_DELETE, "/tidelock/recipes/a", NULL), 0);
    IS(put_triggers("z", 16), 0);
    end();
}

int main(void)
{
    TEST(failures_are_reported_across_leaders_until_a_run_succeeds);
    TEST(a_put_or_a_removal_clears_the_failures);
    TEST(a_failing_timer_is_logged_once_a_minute);
    TEST(a_failing_one_shot_timer_is_reported_until_it_succeeds);
    TEST(a_run_that_makes_no_progress_or_has_a_large_cursor_fails);
    TEST(a_new_leader_continues_a_run_at_its_cursor);
    TEST(busy_timers_wait_until_their_changes_are_applied);
    TEST(a_long_run_does_not_hold_up_other_timers);
    TEST(a_full_tree_does_not_repeat_a_run);
    TEST(the_time_that_an_older_leader_stored_ends_a_round);
    TEST(a_second_put_before_the_first_step_keeps_the_run_that_is_due);
    TEST(a_put_runs_and_examines_no_other_timer);
    TEST(each_recipe_has_its_own_share_of_one_shot_timers);
    TEST(a_waiting_call_sets_timers_only_if_its_recipe_was_never_removed);
    TEST(a_stored_timer_that_was_set_after_the_removal_is_discarded);
    TEST(a_timer_that_a_called_recipe_sets_needs_no_permission);
    TEST(the_put_that_exceeds_the_limit_on_triggers_is_rejected);
    return tap_done();
}
