/* The leader's memory and work for waiting calls and triggers, where two quantities multiply. */
#include "core/resolver/deployment/recipe_migrations.h"
#include "core/resolver/inside.h"
#include "core/resolver/inspect.h"
#include "core/resolver/mirrors/mirror_recalls.h"
#include "tests/lib/machine/level_3.h"
#include "tests/lib/expect.h"
#include "tests/lib/recipes/trial_deploy.h"
#include "tests/lib/recipes/trial_mirror.h"
#include "tests/lib/recipes/trial_reads.h"

enum { UNANSWERED = 1, PATHS = 1000, PATH_BYTES = 1000 };

/* `own` waits for 1,000 long paths that no other call has, and `shared` for the same ones. */
static void begin_waiting(void)
{
    begin();
    IS(put_source("w",
                  "local function wait(tx, name) local long = ('x'):rep(980)\n"
                  "  for i = 1, 1000 do tx:exists('/' .. long .. name .. '-' .. i) end\n"
                  "  return tx:wait() end\n"
                  "return { own = function(tx) return wait(tx, tx.id) end,\n"
                  "  shared = function(tx) return wait(tx, '') end }"),
       0);
}

static void the_paths_of_waiting_calls_count_against_the_limit(void)
{
    int waiting = 0;

    begin_waiting();
    while (waiting < 100 && answer(start_call(session, "w", "own"))->code == UNANSWERED)
        waiting++;
    OK(waiting > 50 && waiting <= (int) (PENDING_BYTES_MAX / (PATHS * PATH_BYTES)));
    IS(answer(start_call(session, "w", "own"))->code, ERR_BUSY);
    end();
}

static void a_shared_path_is_paid_once_also_after_its_first_waiter_has_gone(void)
{
    begin_waiting();
    const uint64_t first = trial_open(&t, 10000);

    start_call(first, "w", "shared");
    const size_t one = t.resolver->calls->kept_bytes;

    start_call(session, "w", "shared");
    OK(one > PATHS * PATH_BYTES && t.resolver->calls->kept_bytes < one + one / 10);
    trial_send(&t, first, &(struct request){ .kind = REQUEST_SESSION_CLOSE });
    IS(resolver_stats(t.resolver).waiting, 1);
    OK(t.resolver->calls->kept_bytes > PATHS * PATH_BYTES &&
       t.resolver->calls->kept_bytes < one + 100);
    end();
}

static void add_paths(void *ctx, const struct waiting_call *call)
{
    *(size_t *) ctx += call->paths.len;
}

static void a_listing_copies_few_calls_and_few_of_their_paths(void)
{
    size_t bytes = 0;

    begin_waiting();
    for (int i = 0; i < 5; i++) start_call(session, "w", "shared");
    IS(resolver_list_waiting(t.resolver, NULL, 2, add_paths, &bytes), 5);
    OK(bytes > 0 && bytes <= 2 * WAITING_PATHS_MAX * PATH_BYTES);
    end();
}

/* Each pattern has 400 stars, and differs from the written paths only in its last part. */
static void many_operations_times_many_patterns_are_rejected(void)
{
    const char *source =
        "local r = { on = {}, _f = function() end }\n"
        "for i = 1, 16 do\n"
        "  r.on[i] = { path = ('/*'):rep(400) .. '/' .. i, validate = '_f' } end\n"
        "local function write(tx, n) local deep = ('/d'):rep(400)\n"
        "  for i = 1, n do tx:create(deep .. '/n' .. n .. i, '', { parents = true }) end\n"
        "end\n"
        "function r.few(tx) write(tx, 1) end\n"
        "function r.many(tx) write(tx, 200) end\n"
        "return r";

    begin();
    IS(put_source("p", source), 0);
    IS(answer(start_call(session, "p", "few"))->code, 0);
    IS(put_source("q", source), 0);
    const uint64_t nodes = t.machine.tally.nodes;
    const size_t call = start_call(session, "p", "many");

    IS(answer(call)->code, ERR_TOO_LARGE);
    OK(message_has(call, "patterns of all triggers"));
    IS(t.machine.tally.nodes, nodes);
    end();
}

static void long_patterns_cost_little_for_paths_that_differ_early(void)
{
    begin();
    for (int i = 0; i < 16; i++) {
        IS(put_source(formatted("a%d", i),
                      "local m = { on = {}, _f = type }\n"
                      "for i = 1, 16 do\n"
                      "  m.on[i] = { path = '/apps/a/' .. ('x'):rep(990) .. '/' .. i, "
                      "react = '_f' } end\n"
                      "return m"),
           0);
    }
    IS(put_source(
           "b",
           "return { f = function(tx) local long = '/apps/b/' .. ('x'):rep(1000)\n"
           "  for i = 1, 1500 do tx:create(long .. i, '', { parents = true }) end end }"),
       0);
    IS(answer(start_call(session, "b", "f"))->code, 0);
    end();
}

/* Each path costs a permission check, which no budget counts. */
static void an_explained_call_checks_only_the_paths_that_it_reports(void)
{
    const struct query query = { .recipe = BYTES_LIT("w"),
                                 .function = BYTES_LIT("shared"),
                                 .args = BYTES_LIT("\xc0") };
    struct explained e = { 0 };
    int count = 0;

    begin_waiting();
    OK(resolver_explain(t.resolver, &query, &e) && e.waits);
    for (struct reader r = reader_of(buf_bytes(&e.paths)); reader_left(&r) > 0; count++)
        (void) read_bytes(&r, SIZE_MAX);
    IS(count, WAITING_PATHS_MAX);
    explained_fini(&e);
    end();
}

static void an_overlong_name_is_not_among_the_paths_of_a_waiting_call(void)
{
    begin();
    IS(put_source("w",
                  "return { f = function(tx) tx:exists('/x')\n"
                  "  tx:reserve('/r', ('x'):rep(1000):rep(500)) return tx:wait() end }"),
       0);
    IS(answer(start_call(session, "w", "f"))->code, UNANSWERED);
    OK(t.resolver->calls->kept_bytes < 10000);
    end();
}

static uint64_t trigger_reads_of_puts(uint32_t count)
{
    const char *source = "return { on = { { path = '/x', react = 'f' } }, f = type }";
    struct want put[50];

    for (uint32_t i = 0; i < count; i++)
        put[i] = want(WANT_SET, SCRIPT_DIRECTORY "/r", source);
    reads_begin(SCRIPT_EVENTS, "r");
    IS(answer(send_wants(put, count))->code, 0);
    IS(t.resolver->triggers->bindings_count, 1);
    return reads_end();
}

static void a_transaction_reloads_the_triggers_of_a_recipe_once(void)
{
    begin();
    IS(put_source("r", "return { f = type }"), 0);
    const uint64_t few = trigger_reads_of_puts(1) + trigger_reads_of_puts(1);

    OK(trigger_reads_of_puts(50) <= few);
    end();
}

enum { LARGE_RECIPES = 40 };

/* Recipe `z` sorts behind the large ones. Its validator rejects every write of /z. */
static void begin_with_large_sources(void)
{
    static char large[1000000];
    const char *source = "return { on = { { path = '/large', react = 'f' } }, f = type }";

    memset(large, ' ', sizeof large - 1);
    memcpy(large, source, strlen(source));
    begin();
    for (int i = 0; i < LARGE_RECIPES; i++) IS(put_source(formatted("r%d", i), large), 0);
    IS(put_source("z", "return { on = { { path = '/z', validate = 'f' } },\n"
                       "  f = function() error('no') end }"),
       0);
}

static void a_new_leader_reads_only_some_of_many_large_sources(void)
{
    begin_with_large_sources();
    reads_begin(SCRIPT_DIRECTORY, "");
    bindings_load_begin(t.resolver);
    OK(bindings_load_some(t.resolver));
    OK(reads_end() < LARGE_RECIPES / 2);
    OK(write_node(WANT_CREATE, "/z", "") != 0);
    end();
}

static void a_transaction_that_rebinds_many_large_sources_reads_only_some(void)
{
    struct buf ops = { 0 };

    begin_with_large_sources();
    for (int i = 0; i < LARGE_RECIPES; i++) {
        op_encode(&ops,
                  &(struct op){ .kind = OP_DELETE,
                                .path = bytes_str(formatted(SCRIPT_EVENTS "/r%d", i)) });
    }
    reads_begin(SCRIPT_DIRECTORY, "");
    bindings_follow(t.resolver, buf_bytes(&ops));
    const uint64_t count = reads_end();

    OK(count > 0 && count < LARGE_RECIPES / 2);
    buf_fini(&ops);
    end();
}

static void
a_new_leader_loads_many_recipes_over_several_turns_before_it_takes_requests(void)
{
    begin();
    for (int i = 0; i < 2500; i++) {
        IS(put_source(formatted("r%d", i),
                      "return { on = { { every = 86400000, run = 'f' } }, f = type }"),
           0);
    }
    resolver_stop(t.resolver);
    resolver_start(t.resolver, t.now.now_ms);
    resolver_turn(t.resolver);
    OK(!resolver_room(t.resolver));
    resolver_turn(t.resolver);
    OK(resolver_room(t.resolver));
    IS(t.resolver->triggers->timers.by_recipe.count, 2500);
    end();
}

static void triggers_without_a_source_neither_run_nor_count_on_a_new_leader(void)
{
    const char *source = "local m = { on = {}, f = type }\n"
                         "for i = 1, 16 do m.on[i] = { path = '/x', react = 'f' } end\n"
                         "return m";

    begin_with_large_sources();
    IS(write_node(WANT_DELETE_TREE, SCRIPT_DIRECTORY "/z", NULL), 0);
    OK(strcmp(data(SCRIPT_EVENTS "/z"), "none") != 0);
    for (int i = 0; i < (EVENT_BINDINGS_MAX - LARGE_RECIPES) / 16; i++)
        IS(put_source(formatted("s%d", i), source), 0);
    trial_new_leader(&t);
    IS(write_node(WANT_CREATE, "/z", ""), 0);
    const size_t put = send_one(WANT_CREATE, SCRIPT_DIRECTORY "/last", source);

    trial_advance(&t, 10);
    OK(message_has(put, "would raise the total to 1032"));
    end();
}

static void a_library_that_starts_a_migration_reads_each_member_only_a_few_times(void)
{
    static char large[1000000];
    const char *source =
        "return { on = require('library').spec, f = type, _m = function() end }";

    memset(large, ' ', sizeof large - 1);
    memcpy(large, source, strlen(source));
    begin();
    IS(put_source("library", "return { f = type }"), 0);
    for (int i = 0; i < LARGE_RECIPES; i++) IS(put_source(formatted("r%d", i), large), 0);
    reads_begin(SCRIPT_DIRECTORY, "r0");
    const size_t put =
        send_one(WANT_SET, SCRIPT_DIRECTORY "/library",
                 "return { f = type, spec = { { version = 2, migrate = '_m' } } }");

    trial_advance(&t, 100);
    OK(reads_end() < LARGE_RECIPES / 2);
    IS(answer(put)->code, 0);
    end();
}

static void the_records_of_failed_migrations_are_not_read_in_every_tick(void)
{
    begin();
    for (int i = 0; i < 100; i++)
        create(formatted(SCRIPT_MIGRATIONS "/r%d.failed", i), "why");
    deployments_clear(t.resolver);
    trial_advance(&t, 1);
    OK(t.resolver->deployments->leads.complete);
    resolver_poll(t.resolver, t.now);
    OK(!resolver_has_work(t.resolver));
    end();
}

static void begin_with_failure_records_and_a_migration(void)
{
    begin();
    t.rounds_max = 1;
    for (int i = 0; i < 6000; i++)
        create(formatted(SCRIPT_MIGRATIONS "/f%d.failed", i), "why");
    IS(put_source("lib", "return { n = 1 }"), 0);
    IS(put_source("r", "return { n = require('lib').n }"), 0);
    IS(put_source("r", STAGED("", "") "return m"), 0);
}

static void a_put_during_a_migration_passes_no_records_of_failed_ones(void)
{
    begin_with_failure_records_and_a_migration();
    resolver_turn(t.resolver);
    struct kv_overlay none;

    kv_overlay_init(&none, NULL, 0);
    OK(t.resolver->deployments->leads.complete);
    IS(migration_check_pinned(t.resolver, &none, NULL), 0);
    kv_overlay_fini(&none);
    end();
}

static void a_put_waits_until_a_new_leader_has_found_all_migrations(void)
{
    begin_with_failure_records_and_a_migration();
    deployments_clear(t.resolver);
    IS(write_node(WANT_SET, SCRIPT_DIRECTORY "/lib", "return { n = 2 }"), ERR_BUSY);
    for (int i = 0; i < 10; i++) trial_advance(&t, 1);
    IS(write_node(WANT_SET, SCRIPT_DIRECTORY "/lib", "return { n = 2 }"), ERR_REFUSED);
    finish_migration("r", "/end");
    end();
}

/* --- work that is put off --- */

/* `roam` needs the prefetch of another subtree in each millisecond. It therefore succeeds only after
 * SUBTREE_PREFETCH_TRIES_MAX attempts, when it is no longer put off. */
#define ROAM                                                                               \
    "local function roam(tx) local top = '/d/' .. tx:now() % 200\n"                        \
    "  for i = 1, 300 do tx:create(top .. '/' .. i) end\n"                                 \
    "  tx:delete_tree(top) tx:create('/done') end\n"

static void begin_roaming(const char *source)
{
    begin();
    for (int i = 0; i < 200; i++) create(formatted("/d/%d/c", i), "");
    IS(put_source("p", source), 0);
    IS(answer(start_call(session, "p", "f"))->code, 0);
    t.rounds_max = 1;
}

static void expect_done_after_all_tries(void)
{
    int ms = 0;

    for (; ms < 100 && strcmp(data("/done"), "none") == 0; ms++) {
        trial_advance(&t, 1);
        create(formatted("/tick%d", ms), ""); /* a second tick, in which no timer is due */
    }
    OK(ms > 1 && ms < 100);
}

static void other_background_work_does_not_reset_the_attempts_of_an_expiry(void)
{
    begin_roaming(ROAM
                  "return { on = { { path = '/ttl', react = '_f' } },\n"
                  "  _f = function(tx, e) if e.kind == 'delete' then roam(tx) end end,\n"
                  "  f = function(tx) tx:create('/ttl', '', { ttl = 10 }) end }");
    IS(put_source("m", "return { n = 1 }"), 0);
    IS(put_source("m", "return { on = { { version = 2, migrate = '_m' } },\n"
                       "  _m = function(tx, e) while tx:fuel() > 500000 do end\n"
                       "    return (e.at or 0) + 1 end }"),
       0);
    expect_done_after_all_tries();
    end();
}

static void each_timer_counts_its_own_attempts(void)
{
    begin_roaming(ROAM "return { _f = roam, f = function(tx) tx:later(10, '_f') end }");
    expect_done_after_all_tries();
    end();
}

/* --- waiting for the flush --- */

enum { LARGE_PARENTS = 8 };

/* Two changed parents fill what a queue may add while the flush is behind. */
static void begin_with_large_parents(void)
{
    static char large[600000];

    begin();
    lower_to_level_3(&t.machine, t.resolver);
    memset(large, 'x', sizeof large - 1);
    for (int i = 1; i <= LARGE_PARENTS; i++) create(formatted("/p%d", i), large);
}

static int children_after_a_second(void)
{
    int count = 0;

    trial_advance(&t, 1000);
    for (int i = 1; i <= LARGE_PARENTS; i++)
        count += strcmp(data(formatted("/p%d/child", i)), "none") != 0;
    return count;
}

/* A trial never flushes, so the limit stands in for the flush. */
static void expect_pause_until_the_flush(void)
{
    const int written = children_after_a_second();

    OK(written > 0 && written < LARGE_PARENTS);
    IS(children_after_a_second(), written);
    t.resolver->gate.unflushed_bytes_max = SIZE_MAX;
    IS(children_after_a_second(), LARGE_PARENTS);
}

static void woken_calls_that_have_changed_much_wait_for_the_flush(void)
{
    begin_with_large_parents();
    IS(put_source("r", "return { f = function(tx)\n"
                       "  if not tx:exists('/go') then return tx:wait() end\n"
                       "  local i = 1\n"
                       "  while tx:exists('/p' .. i .. '/child') do i = i + 1 end\n"
                       "  tx:create('/p' .. i .. '/child') end }"),
       0);
    for (int i = 0; i < LARGE_PARENTS; i++) start_call(session, "r", "f");
    t.resolver->gate.unflushed_bytes_max = t.store.bytes / 2;
    create("/go", "");
    expect_pause_until_the_flush();
    end();
}

static void timers_that_have_changed_much_wait_for_the_flush(void)
{
    begin_with_large_parents();
    IS(put_source("r", "return { f = function(tx)\n"
                       "  for i = 1, 8 do tx:later(10 * i, '_g', i) end end,\n"
                       "  _g = function(tx, i) tx:create('/p' .. i .. '/child') end }"),
       0);
    IS(answer(start_call(session, "r", "f"))->code, 0);
    t.resolver->gate.unflushed_bytes_max = t.store.bytes / 2;
    expect_pause_until_the_flush();
    end();
}

/* The pause begins between turns, so each step uses up a turn. */
static void a_migration_that_has_changed_much_waits_for_the_flush(void)
{
    begin_with_large_parents();
    IS(put_source("r", "return { n = 1 }"), 0);
    t.resolver->gate.unflushed_bytes_max = t.store.bytes / 2;
    IS(put_source("r", "return { on = { { version = 2, migrate = '_m' } },\n"
                       "  _m = function(tx, e) local i = e.at or 1\n"
                       "    for _ = 1, 5e5 do end\n"
                       "    tx:create('/p' .. i .. '/child')\n"
                       "    if i < 8 then return i + 1 end end }"),
       0);
    expect_pause_until_the_flush();
    OK(!migrates("r"));
    end();
}

int main(void)
{
    TEST(the_paths_of_waiting_calls_count_against_the_limit);
    TEST(a_shared_path_is_paid_once_also_after_its_first_waiter_has_gone);
    TEST(a_listing_copies_few_calls_and_few_of_their_paths);
    TEST(many_operations_times_many_patterns_are_rejected);
    TEST(a_transaction_reloads_the_triggers_of_a_recipe_once);
    TEST(a_new_leader_reads_only_some_of_many_large_sources);
    TEST(a_transaction_that_rebinds_many_large_sources_reads_only_some);
    TEST(a_new_leader_loads_many_recipes_over_several_turns_before_it_takes_requests);
    TEST(triggers_without_a_source_neither_run_nor_count_on_a_new_leader);
    TEST(long_patterns_cost_little_for_paths_that_differ_early);
    TEST(an_explained_call_checks_only_the_paths_that_it_reports);
    TEST(an_overlong_name_is_not_among_the_paths_of_a_waiting_call);
    TEST(a_library_that_starts_a_migration_reads_each_member_only_a_few_times);
    TEST(the_records_of_failed_migrations_are_not_read_in_every_tick);
    TEST(a_put_during_a_migration_passes_no_records_of_failed_ones);
    TEST(a_put_waits_until_a_new_leader_has_found_all_migrations);
    TEST(other_background_work_does_not_reset_the_attempts_of_an_expiry);
    TEST(each_timer_counts_its_own_attempts);
    TEST(woken_calls_that_have_changed_much_wait_for_the_flush);
    TEST(timers_that_have_changed_much_wait_for_the_flush);
    TEST(a_migration_that_has_changed_much_waits_for_the_flush);
    return tap_done();
}
