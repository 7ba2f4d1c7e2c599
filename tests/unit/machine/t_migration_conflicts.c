/* Migrations, timers and triggers that meet validators, other migrations and other clients. */
#include "core/resolver/inside.h"
#include "core/resolver/triggers/timer_failures.h"
#include "tests/lib/machine/level_3.h"
#include "tests/lib/expect.h"
#include "tests/lib/recipes/trial_deploy.h"

#define OLD "return { f = function() return 'old' end }"

/* Ends a source whose module is `m`. BODY runs when /e is deleted. */
#define ON_DELETE(NAME, BODY)                                                              \
    " m.on[#m.on + 1] = { path = '/e', react = '" NAME "' } function m." NAME "(tx, e) "   \
    "if e.kind == 'delete' then " BODY " end end return m"
#define PLAIN "local m = { on = {} } "

/* Rejects the value "bad" at /guarded. */
#define GUARD                                                                              \
    " m.on[#m.on + 1] = { path = '/guarded', validate = 'v' } function m.v(tx, e) "        \
    "if e.data == 'bad' then tx:fail('no bad values') end end return m"

static struct node node_at(const char *path)
{
    struct node n;

    return node_read(trial_view(&t), bytes_str(path), &n) ? n : (struct node){ 0 };
}

static void run(const char *statements)
{
    IS(put_source("setup", formatted("return { f = function(tx) %s end }", statements)), 0);
    BYTES(answer(start_call(session, "setup", "f"))->message, "");
}

/* How many entries of the recipe log contain both texts. */
static int logged(const char *function, const char *text)
{
    struct bytes note;
    int count = 0;

    for (size_t i = 0; host_note_at(t.host, i, &note); i++) {
        count += memmem(note.ptr, note.len, function, strlen(function)) != NULL &&
                 memmem(note.ptr, note.len, text, strlen(text)) != NULL;
    }
    return count;
}

static void begin_with_ephemeral_node(void)
{
    begin();
    run("tx:create('/e', 'data', { ephemeral = true }) tx:create('/log', '')");
    t.rounds_max = 1;
}

static void end_session(void)
{
    trial_end(&t, session);
    for (int i = 0; i < 5; i++) trial_advance(&t, 1);
    STR(data("/e"), "none");
}

/* --- triggers --- */

#define WRITES_BAD ON_DELETE("writer", "tx:set('/log', 'ran') tx:create('/guarded', 'bad')")

static void a_validator_discards_the_writes_of_a_trigger_whether_deferred_or_not(void)
{
    for (int deferred = 0; deferred <= 1; deferred++) {
        begin_with_ephemeral_node();
        IS(put_source("guard", PLAIN GUARD) + put_source("r", PLAIN WRITES_BAD), 0);
        if (deferred) IS(put_source("r", STAGED("", "") WRITES_BAD), 0);
        end_session();
        if (deferred) finish_migration("r", "/end");
        STR(data("/log"), "");
        STR(data("/guarded"), "none");
        IS(logged("writer", "no bad values"), 1);
        end();
    }
}

#define WRITES_GOOD ON_DELETE("writer", "tx:create('/guarded', e.before)")

static void a_trigger_waits_for_the_migration_of_its_validator(void)
{
    begin_with_ephemeral_node();
    IS(put_source("guard", PLAIN GUARD) + put_source("r", PLAIN WRITES_GOOD), 0);
    IS(put_source("guard", STAGED("", "") GUARD), 0);
    end_session();
    STR(data("/guarded"), "none");
    finish_migration("guard", "/end");
    STR(data("/guarded"), "data");
    end();
}

static void a_deferred_trigger_waits_again_for_a_second_migration(void)
{
    begin_with_ephemeral_node();
    IS(put_source("guard", PLAIN GUARD) + put_source("r", PLAIN WRITES_GOOD), 0);
    IS(put_source("r", STAGED("", "") WRITES_GOOD), 0);
    IS(put_source("guard", "local m = { on = { { version = 2, migrate = '_m' } } } "
                           "function m._m(tx, e) for _ = 1, 14000 do pcall(type, 0) end "
                           "if not tx:exists('/last') then return (e.at or 0) + 1 end "
                           "end" GUARD),
       0);
    end_session();
    finish_migration("r", "/end");
    STR(data("/guarded"), "none");
    finish_migration("guard", "/last");
    STR(data("/guarded"), "data");
    end();
}

static void a_deferred_event_goes_to_the_triggers_of_the_source_that_remains(void)
{
    static const char *const sources[] = {
        STAGED("", "") "return m",
        STAGED("", "") ON_DELETE("new", "tx:set('/log', tx:get('/log') .. 'new')"),
    };

    for (int i = 0; i < 4; i++) {
        const bool fails = i >= 2;

        begin_with_ephemeral_node();
        IS(put_source("r",
                      PLAIN ON_DELETE("old", "tx:set('/log', tx:get('/log') .. 'old')")),
           0);
        IS(put_source("r", sources[i % 2]), 0);
        end_session();
        STR(data("/log"), "");
        finish_migration("r", fails ? "/fail" : "/end");
        STR(data("/log"), fails ? "old" : i == 1 ? "new" : "");
        end();
    }
}

static void a_deferred_trigger_removes_the_container_that_it_empties(void)
{
    begin_with_ephemeral_node();
    run("tx:create('/box', '', { container = true }) tx:create('/box/x')");
    IS(put_source("r", OLD), 0);
    IS(put_source("r", STAGED("", "") ON_DELETE("tidy", "tx:delete('/box/x')")), 0);
    end_session();
    STR(data("/box"), "");
    finish_migration("r", "/end");
    STR(data("/box"), "none");
    end();
}

#define FILLS_THE_TRANSACTION                                                              \
    "for i = 19, 0, -1 do local data = ('x'):rep(1 << i) "                                 \
    "while pcall(tx.set, tx, '/log', data) do end end"

static void a_deferred_trigger_that_fills_its_transaction_lets_the_migration_end(void)
{
    begin_with_ephemeral_node();
    IS(put_source("r", OLD), 0);
    IS(put_source("r", STAGED("", "") ON_DELETE("fill", FILLS_THE_TRANSACTION)), 0);
    end_session();
    finish_migration("r", "/end");
    OK(!migrates("r"));
    IS(resolver_skipped(t.resolver), 0);
    end();
}

static void deferred_triggers_that_create_expiring_nodes_let_the_migration_end(void)
{
    begin();
    run("tx:create('/t') for i = 1, 5 do tx:create('/t/' .. i, '', { ephemeral = true }) "
        "end");
    t.rounds_max = 1;
    IS(put_source("r", OLD), 0);
    IS(put_source(
           "r",
           STAGED("", "") " m.on[#m.on + 1] = { path = '/t/*', react = 'again' }\n"
                          "function m.again(tx, e) if e.kind ~= 'delete' then return end\n"
                          "  for _ = 1, 2 do tx:create('/t/', '', { sequential = true, ttl "
                          "= 1 }) end\n"
                          "  while tx:fuel() > 400000 do end end return m"),
       0);
    trial_end(&t, session);
    create("/end", "");
    for (int i = 0; i < 200 && migrates("r"); i++) trial_advance(&t, 2);
    OK(!migrates("r"));
    const uint64_t created = node_at("/t").created;

    trial_advance(&t, 10);
    OK(node_at("/t").created > created); /* the nodes that waited have expired */
    end();
}

static void a_deferred_cancel_runs_once_and_logs_no_failure(void)
{
#define WAITS                                                                              \
    " function m.wait(tx) return tx:wait('/never') end "                                   \
    "function m.cancel(tx) tx:set('/log', tx:get('/log') .. 'ran') end return m"

    begin_with_ephemeral_node();
    IS(put_source("r", PLAIN WAITS), 0);
    const size_t call = start_call(session, "r", "wait");

    IS(put_source("r", STAGED("", "") WAITS), 0);
    trial_cancel(&t, call);
    trial_advance(&t, 1);
    STR(data("/log"), "");
    finish_migration("r", "/end");
    STR(data("/log"), "ran");
    IS(logged("wait", "too large"), 0);
    end();
}

/* --- timers --- */

static void a_timer_that_is_due_during_a_migration_waits_and_does_not_fail(void)
{
#define TIMER                                                                              \
    " function m.f(tx) tx:later(100, 'due') end "                                          \
    "function m.due(tx) tx:set('/log', tx:get('/log') .. tx:call('r.name')) end return m"

    begin_with_ephemeral_node();
    IS(put_source("r", "return { name = function() return 'old' end }"), 0);
    IS(put_source("s", PLAIN TIMER), 0);
    IS(answer(start_call(0, "s", "f"))->code, 0);
    IS(put_source("r", STAGED("", "") "function m.name() return 'new' end return m"), 0);
    for (int i = 0; i < 5; i++) trial_advance(&t, 60);
    STR(data("/log"), "");
    IS(resolver_timers_failing(t.resolver), 0);
    STR(data("/tidelock/later/s.retry"), "none");
    finish_migration("r", "/end");
    trial_advance(&t, 60);
    STR(data("/log"), "new");
    end();
}

static void a_validator_discards_the_writes_of_a_timer(void)
{
    struct timer_failure failure;

    begin();
    IS(put_source("guard", PLAIN GUARD), 0);
    IS(put_source("r", "return { f = function(tx) tx:later(0, 'writer') end, writer = "
                       "function(tx) tx:create('/ran') tx:create('/guarded', 'bad') end }"),
       0);
    (void) start_call(0, "r", "f");
    trial_advance(&t, 1);
    STR(data("/ran"), "none");
    IS(logged("writer", "no bad values"), 1);
    IS(resolver_failing_timers(t.resolver, &failure, 1), 1);
    STR(failure.function, "r.writer");
    end();
}

static void a_put_keeps_the_record_of_each_schedule_that_is_unchanged(void)
{
#define EVERY(MS, NAME) "{ every = " #MS ", run = '" NAME "' },"
    static const struct {
        const char *schedules;
        bool keeps_a, keeps_b;
    } cases[] = {
        { EVERY(1000, "b") EVERY(1000, "a"), true, true },
        { EVERY(1000, "a") EVERY(2000, "b"), true, false },
        { EVERY(2000, "a") EVERY(1000, "b"), false, true },
        { EVERY(1000, "a") EVERY(1000, "b") EVERY(3000, "b"), true, false },
        { EVERY(1000, "b"), false, true },
        { "", false, false },
    };
#define SCHEDULED "local function f() end return { a = f, b = f, on = { %s } }"

    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        begin();
        IS(put_source("r", formatted(SCHEDULED, EVERY(1000, "a") EVERY(1000, "b"))), 0);
        trial_advance(&t, 1500);
        const uint64_t a = node_at(SCRIPT_TIMES "/r/a").czxid;
        const uint64_t b = node_at(SCRIPT_TIMES "/r/b").czxid;

        OK(a != 0 && b != 0);
        IS(put_source("r", formatted(SCHEDULED, cases[i].schedules)), 0);
        IS(node_at(SCRIPT_TIMES "/r/a").czxid == a, cases[i].keeps_a);
        IS(node_at(SCRIPT_TIMES "/r/b").czxid == b, cases[i].keeps_b);
        end();
    }
}

/* --- deployments --- */

static void a_put_of_several_recipes_is_rejected_if_any_of_them_migrates(void)
{
    static const char *const paths[] = { SCRIPT_DIRECTORY "/r", SCRIPT_HISTORY "/r",
                                         SCRIPT_EVENTS "/r" };

    for (size_t i = 0; i < 2 * COUNT_OF(paths); i++) {
        const size_t member = i % 2;
        struct want put[2];

        put[member] = want(WANT_SET, paths[i / 2], "return { n = 1 }");
        put[1 - member] = want(WANT_SET, SCRIPT_DIRECTORY "/other", "return { n = 1 }");
        begin_with_ephemeral_node();
        IS(put_source("r", OLD) + put_source("other", OLD), 0);
        IS(put_source("r", STAGED("", "") "return m"), 0);
        OK(message_has(send_wants(put, 2), "r is part of a data migration"));
        STR(data(SCRIPT_DIRECTORY "/other"), OLD);
        HAS(data(SCRIPT_DIRECTORY "/r"), "migrate");
        end();
    }
}

static void one_request_may_roll_back_all_members(void)
{
    const struct want put[] = {
        want(WANT_SET, SCRIPT_DIRECTORY "/r",
             STAGED("tx:set('/log', 'new')", "") "return m"),
        want(WANT_SET, SCRIPT_DIRECTORY "/s", "return { n = 1 }"),
    };
    const struct want back[] = { want(WANT_SET, SCRIPT_DIRECTORY "/s", OLD),
                                 want(WANT_SET, SCRIPT_DIRECTORY "/r", OLD) };

    begin_with_ephemeral_node();
    IS(put_source("r", OLD) + put_source("s", OLD), 0);
    IS(answer(send_wants(put, 2))->code, 0);
    STR(data("/log"), "new");
    IS(answer(send_wants(back, 2))->code, 0);
    await_migration("r");
    STR(data("/log"), "");
    STR(data(SCRIPT_DIRECTORY "/r"), OLD);
    STR(data(SCRIPT_DIRECTORY "/s"), OLD);
    end();
}

static void a_migration_has_at_most_1024_members(void)
{
    const char *const library = "return { schedule = { { version = 2, migrate = 'f' } } }";
    const char *const dependent =
        "return { on = require('lib').schedule, f = function() error('planned') end }";

    begin();
    IS(put_source("lib", "return { n = 1 }"), 0);
    for (int i = 0; i < 1024; i++) IS(put_source(formatted("r%d", i), dependent), 0);
    OK(message_has(send_one(WANT_SET, SCRIPT_DIRECTORY "/lib", library),
                   "limited to 1024 recipes"));
    IS(write_node(WANT_DELETE, SCRIPT_DIRECTORY "/r0", NULL), 0);
    IS(put_source("lib", library), 0);
    await_migration("lib");
    STR(data(SCRIPT_DIRECTORY "/lib"), "return { n = 1 }");
    IS(node_at(SCRIPT_MIGRATIONS).children, 1024); /* the reason of each member */
    HAS(data(SCRIPT_MIGRATIONS "/r999.failed"), "planned");
    end();
}

static void each_library_of_a_dependent_is_checked_at_every_put(void)
{
    begin();
    IS(put_source("a", "return { n = {} }") + put_source("b", "return { n = {} }"), 0);
    IS(put_source("r", "return { x = require('a').n.x, y = require('b').n.y, f = type }"),
       0);
    for (int i = 0; i < 4; i++) {
        const char *const name = i % 2 == 0 ? "a" : "b";

        IS(put_source(name, "return { m = 1 }"), ERR_REFUSED);
        IS(put_source(name, formatted("return { n = { x = %d } }", i)), 0);
    }
    end();
}

static void the_cursor_of_a_migration_may_have_exactly_the_largest_size(void)
{
    enum { STRING_HEADER_BYTES = 5 };

    for (int extra = 0; extra <= 1; extra++) {
        begin();
        IS(put_source("r", OLD), 0);
        IS(put_source("r", formatted("return { on = { { version = 2, migrate = 'f' } }, "
                                     "f = function(tx, e) if not e.at then "
                                     "return ('x'):rep(%d) end end }",
                                     MIGRATION_AT_BYTES_MAX - STRING_HEADER_BYTES + extra)),
           0);
        await_migration("r");
        HAS(data(SCRIPT_MIGRATIONS "/r.failed"), extra ? "writes too much" : "none");
        end();
    }
}

/* --- undoing --- */

static void a_node_is_restored_although_a_client_emptied_its_container(void)
{
    begin_with_ephemeral_node();
    run("tx:create('/box', '', { container = true }) "
        "tx:create('/box/x', 'x') tx:create('/box/y', 'y')");
    IS(put_source("r", OLD), 0);
    IS(put_source("r", STAGED("tx:delete('/box/x')", "") "return m"), 0);
    IS(write_node(WANT_DELETE, "/box/y", NULL), 0);
    STR(data("/box"), "none");
    finish_migration("r", "/fail");
    STR(data("/box/x"), "x");
    STR(data("/box/y"), "none");
    IS(node_at("/box").life, NODE_CONTAINER);
    end();
}

static void any_sequence_of_writes_is_undone(void)
{
    static const char *const paths[] = { "/d/a", "/d/b", "/d/a/x", "/d/c", "/d/c/x" };
    static const char *const verbs[] = { "create", "set", "delete" };
    uint64_t random = tap_seed(1);

    for (int round = 0; round < 40; round++) {
        const char *steps = "";

        for (int i = 0; i < 24; i++) {
            random = hash_u64(random, 1);
            const char *verb = verbs[random % 3];

            steps = formatted("%s if at == %d then pcall(tx.%s, tx, '%s'%s) end", steps,
                              i / (1 + round % 8), verb, paths[(random >> 8) % 5],
                              random % 3 == 2 ? "" : formatted(", '%d'", i));
        }
        const char *source = formatted(
            "return { on = { { version = 2, migrate = 'f' } }, f = function(tx, e) "
            "local at = e.at or 0 %s if at == 24 then error('planned') end return at + 1 "
            "end }",
            steps);

        begin();
        for (int i = 0; i < 3; i++) create(paths[i], paths[i]);
        IS(put_source("r", OLD), 0);
        IS(put_source("r", source), 0);
        await_migration("r");
        HAS(data(SCRIPT_MIGRATIONS "/r.failed"), "planned");
        for (int i = 0; i < 5; i++) STR(data(paths[i]), i < 3 ? paths[i] : "none");
        end();
    }
}

static void a_migration_queues_every_large_event_of_other_recipes(void)
{
    begin();
    IS(put_source("r", OLD), 0);
    IS(put_source(
           "other",
           "return { on = { { path = '/t', react = '_f' } },\n"
           "  _f = function(tx, e) if e.kind == 'delete' then tx:call('r.f') end end,\n"
           "  f = function(tx) tx:create('/t', ('x'):rep(1000):rep(900), { ttl = 1 }) end "
           "}"),
       0);
    t.rounds_max = 1;
    IS(put_source("r", STAGED("", "") " function m.f() end return m"), 0);
    for (int i = 0; i < 60; i++) {
        start_call(0, "other", "f");
        for (int k = 0; k < 4; k++) trial_advance(&t, 2);
    }
    const uint64_t queued = node_at(SCRIPT_MIGRATIONS "/r").children;

    OK(queued >= 60);
    IS(logged("_f", "the disk is full"), 0);
    finish_migration("r", "/end");
    end();
}

static void all_deferred_triggers_of_other_recipes_run_however_long_they_take(void)
{
    begin();
    create("/ran", "");
    IS(put_source("r", OLD), 0);
    IS(put_source(
           "other",
           "return { on = { { path = '/t/*', react = '_f' } },\n"
           "  _f = function(tx, e) if e.kind ~= 'delete' then return end\n"
           "    tx:call('r.f') tx:create('/ran/', '', { sequential = true })\n"
           "    local s = ('x'):rep(1000) while tx:fuel() > 100000 do s:rep(500) end end,\n"
           "  f = function(tx) for i = 1, 150 do\n"
           "    tx:create('/t/' .. i, '', { ttl = 100, parents = true }) end end }"),
       0);
    IS(answer(start_call(session, "other", "f"))->code, 0);
    t.rounds_max = 1;
    IS(put_source("r", STAGED("", "") " function m.f() end return m"), 0);
    for (int i = 0; i < 100 && node_at("/t").children > 0; i++) trial_advance(&t, 20);
    IS(node_at("/ran").children, 0);
    create("/end", "");
    for (int i = 0; i < 1000 && migrates("r"); i++) trial_advance(&t, 1);
    OK(!migrates("r"));
    IS(node_at("/ran").children, 150);
    end();
}

static void small_events_are_deferred_on_a_full_disk_within_its_budget(void)
{
    for (int is_used_up = 0; is_used_up < 2; is_used_up++) {
        begin_with_ephemeral_node();
        IS(put_source("r", OLD), 0);
        IS(put_source("r", STAGED("", "") ON_DELETE("note", "tx:delete('/log')")), 0);
        resolver_full(t.resolver, true);
        if (is_used_up) t.resolver->reserve_bytes = FULL_RESERVE_BYTES_MAX;
        end_session();
        resolver_full(t.resolver, false);
        IS(logged("note", "the disk is full"), is_used_up);
        finish_migration("r", "/end");
        STR(data("/log"), is_used_up ? "" : "none");
        end();
    }
}

static void no_large_event_is_deferred_beyond_the_limit_of_the_tree(void)
{
    begin_with_ephemeral_node();
    run("tx:set('/e', ('x'):rep(5000))");
    IS(put_source("r", OLD), 0);
    IS(put_source("r", STAGED("", "") ON_DELETE("note", "tx:delete('/log')")), 0);
    t.resolver->limits.bytes = 1;
    end_session();
    t.resolver->limits.bytes = 0;
    IS(logged("note", "the disk is full"), 1);
    finish_migration("r", "/end");
    STR(data("/log"), "");
    end();
}

/* Starts an endless migration with positions of this size, and with 15 triggers below /t. */
static void migrate_with_many_triggers(int position_kilobytes)
{
    t.rounds_max = 1;
    IS(put_source("r", OLD), 0);
    IS(put_source(
           "r",
           formatted("local m = { on = { { version = 2, migrate = '_m' } }, f = type }\n"
                     "for i = 2, 16 do m.on[i] = { path = '/t/**', react = 'f' } end\n"
                     "function m._m(tx, e) return { e.at and e.at[1] + 1 or 0,\n"
                     "  ('x'):rep(1000):rep(%d) } end return m",
                     position_kilobytes)),
       0);
    trial_advance(&t, 1);
}

static void small_events_exceed_the_limit_of_the_tree_only_while_the_queue_is_short(void)
{
    for (uint64_t limit = 0; limit <= 1; limit++) {
        begin();
        run("tx:create('/t', '') for i = 1, 200 do tx:create('/t/' .. i, ('x'):rep(3900), "
            "{ ttl = 1000 }) end");
        run("for i = 201, 400 do tx:create('/t/' .. i, ('x'):rep(3900), { ttl = 1000 }) "
            "end");
        migrate_with_many_triggers(0);
        t.resolver->limits.bytes = limit;
        for (int i = 0; i < 1000 && node_at("/t").children > 0; i++) trial_advance(&t, 20);
        const uint64_t queued = node_at(SCRIPT_MIGRATIONS "/r").children;

        OK(limit == 0 ? queued >= 400 * 15 : queued > 4000 && queued < 4400);
        end();
    }
}

/* Each entry rewrites the record that holds the position. */
static void an_expiry_pays_for_deferring_triggers_below_a_large_position(void)
{
    for (int kilobytes = 0; kilobytes <= 1000; kilobytes += 1000) {
        begin();
        lower_to_level_3(&t.machine, t.resolver);
        run("tx:create('/t', '') for i = 1, 50 do tx:create('/t' .. ('/c'):rep(i), '', { "
            "container = true }) end "
            "tx:create('/t' .. ('/c'):rep(51), '', { ttl = 1000 })");
        migrate_with_many_triggers(kilobytes);
        trial_advance(&t, 1000);
        for (int i = 0; i < 10 && node_at("/t").children > 0; i++) trial_advance(&t, 20);
        const uint64_t queued = node_at(SCRIPT_MIGRATIONS "/r").children;

        IS(node_at("/t").children, 0);
        OK(kilobytes == 0 ? queued >= 51 * 15 : queued >= 15 && queued < 300);
        end();
    }
}

static void a_finishing_migration_defers_no_cancel_for_the_triggers_that_it_fires(void)
{
    begin();
    run("for i = 1, 20 do tx:create('/t/' .. i, '', { ephemeral = true, parents = true }) "
        "end");
    IS(put_source("other", "return { wait = function(tx) return tx:wait('/never') end,\n"
                           "  cancel = function(tx) tx:create('/t/cancelled', '') end }"),
       0);
    const size_t call = start_call(trial_open(&t, 10000), "other", "wait");

    t.rounds_max = 1;
    IS(put_source("r", OLD), 0);
    IS(put_source("r",
                  STAGED("", "") " m.on[2] = { path = '/t/*', react = 'slow' }\n"
                                 "function m.slow() for _ = 1, 600000 do end end return m"),
       0);
    trial_end(&t, session);
    create("/end", "");
    for (int i = 0; i < 6; i++) trial_advance(&t, 1);
    trial_cancel(&t, call);
    trial_advance(&t, 1);
    OK(migrates("r"));
    STR(data("/t/cancelled"), "");
    end();
}

static void a_waiter_leaves_its_queue_although_its_cancel_cannot_be_deferred(void)
{
    static uint8_t args[5000] = "\x82\xa4path\xa2/l\xa5value\xc5\x10\x00";
    struct request campaign = { .kind = REQUEST_CALL,
                                .recipe = BYTES_LIT("election"),
                                .function = BYTES_LIT("campaign"),
                                .args = bytes_of(args, 18 + 0x1000) };

    begin();
    run("tx:call('election.campaign', { path = '/l' })");
    const size_t call = trial_send(&t, trial_open(&t, 10000), &campaign);

    IS(node_at("/l/queue").children, 1);
    t.rounds_max = 1;
    IS(put_source("r", OLD), 0);
    IS(put_source("r", STAGED("", "") " m.on[2] = { path = '/l/queue/*', react = 'f' }\n"
                                      "function m.f() end return m"),
       0);
    t.resolver->limits.bytes = 1;
    trial_cancel(&t, call);
    trial_advance(&t, 1);
    IS(logged("campaign", "the disk is full"), 1);
    IS(node_at("/l/queue").children, 0);
    t.resolver->limits.bytes = 0;
    finish_migration("r", "/end");
    end();
}

static void the_entries_of_all_failed_cancels_are_removed_after_a_migration(void)
{
    enum { CALLS = 150 };
    size_t calls[CALLS];

    begin();
    for (int i = 0; i < 3; i++)
        run("for i = 1, 1000 do tx:create('/z/', '', { ephemeral = true, sequential = "
            "true, parents = true }) end");
    IS(put_source("r", OLD), 0);
    IS(put_source(
           "other",
           "return { wait = function(tx) tx:enter('/q') return tx:wait('/never') end,\n"
           "  cancel = function(tx) tx:call('r.none') end }"),
       0);
    for (int i = 0; i < CALLS; i++) calls[i] = start_call(session, "other", "wait");
    t.rounds_max = 1;
    IS(put_source("r", STAGED("", "") " function m.none() while true do end end return m"),
       0);
    /* Otherwise each request would also run a slow step of the migration. */
    t.resolver->quarantine = &(struct quarantine){ .suspends_background = true };
    for (int i = 0; i < CALLS; i++) trial_cancel(&t, calls[i]);
    t.resolver->quarantine = NULL;
    IS(node_at("/q/queue").children, CALLS);
    finish_migration("r", "/end");
    IS(node_at("/q/queue").children, 0);
    end();
}

int main(void)
{
    TEST(a_validator_discards_the_writes_of_a_trigger_whether_deferred_or_not);
    TEST(a_trigger_waits_for_the_migration_of_its_validator);
    TEST(a_deferred_trigger_waits_again_for_a_second_migration);
    TEST(a_deferred_event_goes_to_the_triggers_of_the_source_that_remains);
    TEST(a_deferred_trigger_removes_the_container_that_it_empties);
    TEST(a_validator_discards_the_writes_of_a_timer);
    TEST(a_put_keeps_the_record_of_each_schedule_that_is_unchanged);
    TEST(a_put_of_several_recipes_is_rejected_if_any_of_them_migrates);
    TEST(one_request_may_roll_back_all_members);
    TEST(a_migration_has_at_most_1024_members);
    TEST(a_node_is_restored_although_a_client_emptied_its_container);
    TEST(any_sequence_of_writes_is_undone);
    TEST(a_deferred_trigger_that_fills_its_transaction_lets_the_migration_end);
    TEST(deferred_triggers_that_create_expiring_nodes_let_the_migration_end);
    TEST(a_deferred_cancel_runs_once_and_logs_no_failure);
    TEST(a_timer_that_is_due_during_a_migration_waits_and_does_not_fail);
    TEST(each_library_of_a_dependent_is_checked_at_every_put);
    TEST(the_cursor_of_a_migration_may_have_exactly_the_largest_size);
    TEST(a_migration_queues_every_large_event_of_other_recipes);
    TEST(all_deferred_triggers_of_other_recipes_run_however_long_they_take);
    TEST(small_events_are_deferred_on_a_full_disk_within_its_budget);
    TEST(no_large_event_is_deferred_beyond_the_limit_of_the_tree);
    TEST(small_events_exceed_the_limit_of_the_tree_only_while_the_queue_is_short);
    TEST(an_expiry_pays_for_deferring_triggers_below_a_large_position);
    TEST(a_finishing_migration_defers_no_cancel_for_the_triggers_that_it_fires);
    TEST(a_waiter_leaves_its_queue_although_its_cancel_cannot_be_deferred);
    TEST(the_entries_of_all_failed_cancels_are_removed_after_a_migration);
    return tap_done();
}
