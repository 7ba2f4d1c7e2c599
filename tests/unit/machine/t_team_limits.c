/* Work can be finished at a limit (core/tree/overdraft.h), timers count against their user
 * (core/machine/later_share.h), and nodes from before an upgrade stay usable (core/tree/creators.h). */
#include "core/machine/later_share.h"
#include "core/resolver/inside.h"
#include "core/resolver/triggers/timer_failures.h"
#include "core/tree/quota.h"
#include "tests/lib/expect.h"
#include "tests/lib/recipes/trial_teams.h"

/* Runs Lua statements in a recipe without an owner. `c(name, args)` calls a function with the path
 * /app/x, and `keep` and `kept` pass a value on to later statements. */
static size_t start_as(uint64_t as, const char *statements)
{
    static int count;
    char name[16];

    snprintf(name, sizeof name, "r%d", count++);
    IS(put_source(
           name,
           formatted("return { f = function(tx)\n"
                     "local function c(name, args) args = args or {} args.path = args.path "
                     "or '/app/x'\n"
                     "  return tx:call(name, args) end\n"
                     "local function keep(v) tx:set('/kept', msgpack.encode(v)) end\n"
                     "local function kept() return msgpack.decode(tx:get('/kept')) end\n"
                     "%s end }",
                     statements)),
       0);
    return start_call(as, name, "f");
}

static int run(const char *statements)
{
    return answer(start_as(session, statements))->code;
}

static void set_quota(const char *path, uint64_t nodes, uint64_t bytes)
{
    struct want w = want(WANT_QUOTA, path, NULL);

    w.nodes_max = nodes;
    w.bytes_max = bytes;
    IS(answer(send_wants(&w, 1))->code, 0);
}

static struct quota quota_at(const char *path)
{
    struct quota q = { 0 };

    OK(quota_read(trial_view(&t), bytes_str(path), &q));
    return q;
}

/* --- finishing work --- */

enum limit { NODES, BYTES, TREE_NODES, TREE_BYTES, FULL_DISK, LIMITS };

static void set_limit(enum limit limit, bool on)
{
    if (limit == NODES || limit == BYTES)
        set_quota("/app", on && limit == NODES, on && limit == BYTES);
    t.resolver->limits =
        (struct tx_limits){ on && limit == TREE_NODES, on && limit == TREE_BYTES };
    resolver_full(t.resolver, on && limit == FULL_DISK);
    /* The built-in recipes must not depend on this budget. */
    if (t.resolver->full) t.resolver->reserve_bytes = FULL_RESERVE_BYTES_MAX;
}

static const struct finishing {
    const char *before,
        *waits; /* `waits` runs in a second session and must finish; may be NULL */
    const char *finish;
    const char *later; /* runs after three seconds; may be NULL */
} CASES[] = {
    { "c('queue.add', { value = 'a' })", NULL,
      "assert(c('queue.done', c('queue.claim')).done)", NULL },
    { "c('queue.add', { value = 'a' })", NULL,
      "local claim = c('queue.claim', { lease = 100 }) assert(c('queue.extend', "
      "claim).extended)",
      "assert(c('queue.take').attempts == 2)" },
    { "c('queue.add', { value = 'a' }) keep(c('queue.claim'))",
      "assert(c('queue.claim').value == 'a')",
      "local k = kept() k.delay, k.error = 100, 'failed' assert(c('queue.retry', "
      "k).returned)",
      NULL },
    { "c('queue.add', { value = 'a', id = 'i', max_attempts = 1 })", NULL,
      "local k = c('queue.claim') k.unused = true c('queue.give_back', k) "
      "c('queue.give_back', c('queue.claim'))"
      "assert(c('queue.requeue', { id = 'i' }).requeued) assert(c('queue.remove', { id = "
      "'i' }).removed)",
      NULL },
    { "c('queue.add', { value = 'a', delay = 1000 })", NULL,
      "assert(not c('queue.take', { try = true }))",
      "assert(c('queue.take').value == 'a')" },
    { "keep(c('lock.acquire'))", "c('lock.acquire')",
      "assert(c('lock.release', kept()).released)", NULL },
    { "c('lock.acquire', { max_hold = 500, delay = 100 })",
      "tx:call('lock.acquire_all', { paths = { '/app/x', '/app/y', '/app/z' } })", "",
      NULL },
    { "keep(c('election.campaign'))", "c('election.campaign', { value = ('v'):rep(4000) })",
      "local k = kept() k.to = c('election.candidates')[1].place c('election.transfer', k)",
      NULL },
    { "keep(c('election.campaign'))", "c('election.campaign')",
      "c('election.resign', kept())", NULL },
    { "keep(c('rwlock.write'))", "c('rwlock.read')", "c('rwlock.downgrade', kept())",
      NULL },
    { "keep(c('rwlock.read'))", NULL, "c('rwlock.release', c('rwlock.upgrade', kept()))",
      NULL },
    { "keep(c('semaphore.acquire', { limit = 8 }))",
      "c('semaphore.acquire', { weight = 8 })", "c('semaphore.release', kept())", NULL },
    { "keep(c('id.lease', { size = 1 }))", "c('id.lease', { size = 1 })",
      "c('id.release', kept())", NULL },
    { "c('id.next', { count = 9 })", NULL, "assert(c('id.next').last == 10)", NULL },
    { "c('counter.set', { value = 0 })", NULL,
      "assert(c('counter.add', { by = -10 }).value == -10)", NULL },
    { "c('limiter.take', { rate = 1 })", "c('limiter.take', { rate = 1, wait = true })", "",
      "assert(c('limiter.take', { rate = 1, burst = 100 }).allowed)" },
    { "c('latch.create', { count = 1 })", "c('latch.wait')",
      "assert(c('latch.count_down').open)", NULL },
    { "keep(c('barrier.enter', { count = 1 })) tx:set('/app/x', '1 9') "
      "tx:set('/app/x/full', '9')",
      NULL, "local k = kept() k.round = 9 c('barrier.leave', k)", NULL },
    { "keep(c('barrier.enter', { count = 1 })) tx:set('/app/x', '1 9') "
      "tx:set('/app/x/full', '9')",
      "assert(c('barrier.enter', { count = 1 }).round == 10)",
      "tx:delete(tx:first('/app/x/members'))", NULL },
    { "c('registry.join', { id = 'a' }) c('registry.join', { id = 'b', health_timeout = "
      "500 })",
      NULL,
      "c('registry.update', { id = 'a', state = 'draining' }) assert(c('registry.leave', { "
      "id = 'a' }).left)",
      "assert(c('registry.get', { id = 'b' }).state == 'down') c('registry.heartbeat', { "
      "id = 'b' })"
      "assert(#c('registry.changes', { after = 0 }).changes == 6)" },
    { "c('config.put', { data = 'a' }) c('rollout.start', { data = 'b', percent = 0 })",
      NULL, "tx:set('/app/x', 'p')",
      "assert(c('rollout.get', { member = 'm' }).version == 2) "
      "assert(c('rollout.stop').stopped)" },
};

/* The recipe is stored before the limit applies, and runs under it. */
static int run_at_limit(enum limit limit, const char *statements)
{
    IS(write_node(WANT_SET, "/go", NULL), 0);
    const size_t call = start_as(
        session,
        formatted("if not tx:get('/go') then return tx:wait('/go') end %s", statements));

    set_limit(limit, true);
    IS(write_node(WANT_SET, "/go", ""), 0);
    trial_advance(&t, 3000);
    set_limit(limit, false);
    return answer(call)->code;
}

static void begin_with_nodes(void)
{
    begin();
    create("/kept", "");
    create("/go", "");
    create("/app", "data");
}

static void every_built_in_recipe_finishes_its_work_at_every_limit(void)
{
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        for (enum limit limit = 0; limit < LIMITS; limit++) {
            const struct finishing *c = &CASES[i];

            begin_with_nodes();
            IS(run(c->before), 0);
            const size_t waiting =
                start_as(trial_open(&t, 10000), c->waits != NULL ? c->waits : "");
            const bool finished = (c->waits == NULL || answer(waiting)->code == 1) &&
                                  run_at_limit(limit, c->finish) == 0 &&
                                  answer(waiting)->code == 0 &&
                                  (c->later == NULL || run_at_limit(limit, c->later) == 0);

            if (!finished) printf("# case %zu at limit %d\n", i, (int) limit);
            OK(finished);
            end();
        }
    }
}

static void new_work_is_rejected_at_every_limit(void)
{
    static const char *const PRODUCERS[] = {
        "c('queue.claim') c('queue.add', { value = 'more' })",
        "c('queue.claim') tx:create('/app/own', 'data')",
        "c('lock.acquire', { path = '/app/lock' })",
        "c('counter.add', { path = '/app/counter' })",
        "c('registry.join', { path = '/app/group', id = 'b' })",
        "c('registry.update', { path = '/app/group', id = 'a', data = 'more' })",
    };

    for (enum limit limit = 0; limit < LIMITS; limit++) {
        begin_with_nodes();
        IS(run("c('queue.add', { value = 'a' }) c('registry.join', { path = '/app/group', "
               "id = 'a' })"),
           0);
        for (size_t i = 0; i < sizeof PRODUCERS / sizeof *PRODUCERS; i++) {
            IS(run_at_limit(limit, PRODUCERS[i]),
               limit == FULL_DISK ? ERR_DISK_FULL : ERR_OVER_QUOTA);
        }
        end();
    }
}

static void any_recipe_can_finish_work_at_a_quota_but_not_on_a_full_disk(void)
{
    for (enum limit limit = 0; limit < LIMITS; limit++) {
        const int rejected = limit == FULL_DISK ? ERR_DISK_FULL : ERR_OVER_QUOTA;

        begin_with_nodes();
        IS(run_at_limit(limit, "tx:overdraft('data') tx:create('/app/own', 'data')"),
           rejected);
        IS(run_at_limit(limit, "tx:overdraft() tx:create('/app/own', 'data')"),
           limit == FULL_DISK ? rejected : 0);
        end();
    }
}

/* `args` is a MessagePack map. */
static size_t start_built_in(uint64_t as, const char *recipe, const char *function,
                             struct bytes args)
{
    struct request q = { .kind = REQUEST_CALL,
                         .recipe = bytes_str(recipe),
                         .function = bytes_str(function),
                         .args = args };

    return trial_send(&t, as, &q);
}

#define PATH_ARGUMENT(path) BYTES_LIT("\x81\xa4path\xa6" path)

static void only_the_triggers_of_a_call_that_frees_nodes_may_exceed_a_limit(void)
{
    static const char audit[] =
        "return { on = { { path = '/app/*/holder', react = '_f' }, { path = "
        "'/app/x/holder', "
        "react = '_g' }, { path = '/app/c', react = '_f' } },\n"
        "_f = function(tx) tx:create('/app/log-', 'line', { sequential = true }) end,\n"
        "_g = function(tx) tx:call('queue.add', { path = '/app/q', value = 'line' }) end }";

    for (enum limit limit = 0; limit < LIMITS; limit++) {
        const int rejected = limit == FULL_DISK ? ERR_DISK_FULL : ERR_OVER_QUOTA;
        struct buf grant = { 0 };

        begin_with_nodes();
        IS(put_source("audit", audit), 0);
        IS(run("c('counter.set', { path = '/app/c', value = 1 }) "
               "keep(c('lock.acquire', { path = '/app/y' }))"),
           0);
        const size_t held =
            start_built_in(session, "lock", "acquire", PATH_ARGUMENT("/app/x"));

        buf_put_bytes_raw(&grant, answer(held)->value);
        const size_t waiter = start_built_in(trial_open(&t, 10000), "lock", "acquire",
                                             PATH_ARGUMENT("/app/x"));

        IS(run_at_limit(limit, "c('lock.release', kept())"),
           limit == FULL_DISK ? rejected : 0);
        set_limit(limit, true);
        IS(answer(start_built_in(session, "counter", "add", PATH_ARGUMENT("/app/c")))->code,
           rejected);
        IS(answer(start_built_in(session, "lock", "release", buf_bytes(&grant)))->code,
           limit == FULL_DISK ? rejected : 0);
        IS(answer(waiter)->code, limit == FULL_DISK ? 1 : 0);
        IS(write_node(WANT_CREATE, "/app/more", "data"), rejected);
        buf_fini(&grant);
        end();
    }
}

static void a_worker_waits_for_items_at_a_quota(void)
{
    begin_with_nodes();
    set_quota("/app", 1, 0);
    IS(answer(start_as(session, "c('queue.claim')"))->code, 1);
    end();
}

/* Each round orphans the record of the item. */
static void edits_by_hand_cannot_grow_a_queue_beyond_the_ceiling(void)
{
    static const char rounds[] =
        "for _ = 1, 50 do local k = c('queue.claim', { lease = 1000 })"
        "tx:delete(k.path) tx:delete('/app/x/.meta/names/' .. k.item) end";
    const uint64_t ceiling = 5 * OVERDRAFT_QUOTA_FACTOR + OVERDRAFT_MARGIN_NODES;
    int code = 0;

    begin_with_nodes();
    IS(run("c('queue.add', { value = 'a' })"), 0);
    set_quota("/app", 5, 0);
    for (int i = 0; i < 300 && code == 0; i++) code = run(rounds);
    IS(code, ERR_OVER_QUOTA);
    OK(quota_at("/app").nodes > ceiling - 60 && quota_at("/app").nodes <= ceiling);
    end();
}

/* --- quotas above deep paths --- */

static void every_quota_above_a_deep_path_is_counted(void)
{
    static const char *const OTHERS[] = { "/a-", "/a/a/a/a!", "/a/a/a/a/!", "/a/a/b",
                                          "/b" };
    struct buf path = { 0 };

    begin();
    for (size_t i = 0; i < sizeof OTHERS / sizeof *OTHERS; i++)
        set_quota(OTHERS[i], 1000, 0);
    for (int depth = 1; depth <= 100; depth++) {
        buf_put_text(&path, "/a");
        if (depth == 1 || depth == 3 || depth == 40)
            set_quota(as_text(buf_bytes(&path)), 1000, 0);
    }
    set_quota("/", 1000, 0);
    create(as_text(buf_bytes(&path)), "data");
    IS(quota_at("/a").nodes, 100);
    IS(quota_at("/a/a/a").nodes, 98);
    set_quota("/a", 100, 0);
    buf_put_text(&path, "/a");
    IS(write_node(WANT_CREATE, as_text(buf_bytes(&path)), ""), ERR_OVER_QUOTA);
    buf_fini(&path);
    end(); /* compares every quota with its subtree */
}

/* --- timers --- */

static int calls_until_limit(uint64_t team, const char *recipe, const char *function)
{
    int count = 0, code;

    while ((code = answer(start_call(team, recipe, function))->code) == 0 && count < 1000)
        count++;
    IS(code, ERR_OVER_QUOTA);
    return count;
}

static void the_timers_of_all_recipes_of_an_owner_share_one_limit(void)
{
    begin();
    const uint64_t pay = open_team("pay"), shop = open_team("shop");

    put_as(pay, "pay_a", TIMERS);
    put_as(pay, "pay_b", TIMERS);
    put_as(shop, "shop_a", TIMERS);
    t.resolver->limits =
        (struct tx_limits){ 20 * LATER_SHARE_DIVISOR, 12000 * LATER_SHARE_DIVISOR };
    IS(calls_until_limit(pay, "pay_a", "small"), 20);
    IS(calls_until_limit(0, "pay_b", "small"), 0);
    IS(calls_until_limit(shop, "shop_a", "large"), 3);
    IS(calls_until_limit(shop, "shop_a", "small"), 0);
    trial_new_leader(&t);
    trial_advance(&t, 6000);
    IS(calls_until_limit(pay, "pay_b", "again"), 20);
    t.resolver->limits.nodes /= 2;
    trial_advance(&t, 6000);
    IS(resolver_timers_failing(t.resolver), 0);
    end();
}

static void the_markers_of_many_nested_calls_have_valid_paths(void)
{
    const struct later_charge charge = {
        .recipe = BYTES_LIT("registry"), .user = "pay", .by_caller = true, .delay_ms = 1000
    };
    struct tx outer, inner;
    struct op op;

    begin();
    (void) open_team("pay");
    tx_init(&outer, &t.resolver->pending.view, t.resolver->seed);
    outer.zxid = t.resolver->zxid + 1;
    outer.ops_max = CALL_OPS_MAX;
    for (int i = 0; i < 1100; i++) {
        tx_begin_inside(&inner, &outer);
        later_share_record(&inner, &charge, bytes_str(formatted("/timers/%d", i)));
        IS(tx_join(&outer, &inner), 0);
        tx_fini(&inner);
    }
    struct reader ops = reader_of(buf_bytes(&outer.ops));
    int markers = 0;

    while (reader_left(&ops) > 0 && op_decode(&ops, &op) == 0)
        markers += op.life == NODE_TTL;
    IS(markers, 1100);
    tx_fini(&outer);
    end();
}

static void the_timers_of_a_built_in_recipe_count_against_the_caller(void)
{
    begin();
    const uint64_t pay = open_team("pay"), shop = open_team("shop");

    put_as(pay, "pay_a", TIMERS);
    put_as(shop, "shop_a", TIMERS);
    t.resolver->limits.bytes = 1500 * LATER_SHARE_DIVISOR;
    const int count = calls_until_limit(pay, "pay_a", "join");

    OK(count >= 8 && count <= 15);
    IS(calls_until_limit(session, "pay_a", "join"), 0);
    OK(calls_until_limit(shop, "shop_a", "join") >= 8);
    trial_advance(&t, 6000);
    STR(data(LATER_BY_CALLER), "none");
    IS(answer(start_call(pay, "pay_a", "join"))->code, 0);
    end();
}

static void a_failing_timer_of_a_built_in_recipe_still_counts_against_its_user(void)
{
    begin();
    open_team_with_groups("if not tx:exists('/pay/mended') then tx:fail('no', 'no') end",
                          3);
    trial_advance(&t, 9000);
    IS(children_at("/tidelock/later/registry.retry"), 3);
    IS(children_at(LATER_BY_CALLER "/@pay"), 3);
    create("/pay/mended", "");
    trial_advance(&t, 20000);
    IS(children_at("/tidelock/later"), 0);
    STR(data(LATER_BY_CALLER), "none");
    end();
}

static void the_successor_of_a_built_in_recipes_timer_counts_against_the_same_user(void)
{
    begin();
    const uint64_t pay = open_team("pay");

    put_as(pay, "pay_a",
           "return { f = function(tx) for i = 1, 2 do tx:call('registry.join',"
           "  { path = '/groups/g', id = 'a' .. i, health_timeout = 1000 * i * i }) end "
           "end }");
    IS(answer(start_call(pay, "pay_a", "f"))->code, 0);
    trial_advance(&t, 2000);
    IS(children_at("/tidelock/later/registry"), 1);
    IS(children_at(LATER_BY_CALLER "/@pay"), 1);
    end();
}

static void an_overdue_timer_of_a_built_in_recipe_still_counts_against_its_user(void)
{
    enum { GROUPS = 10 };

    begin();
    open_team_with_groups("while tx:fuel() > 500000 do end", GROUPS);
    trial_advance(&t, 4990);
    t.rounds_max = 1;
    for (int i = 0; i < 1000 && children_at("/tidelock/later") > 0; i++) {
        IS(children_at(LATER_BY_CALLER "/@pay"),
           children_at("/tidelock/later/registry") +
               children_at("/tidelock/later/registry.retry"));
        trial_advance(&t, 1);
    }
    IS(children_at("/tidelock/later"), 0);
    end();
}

/* --- ephemeral nodes from before the upgrade --- */

static void a_recipe_replaces_only_small_values_on_a_full_disk(void)
{
    begin();
    IS(run("tx:create('/large', ('x'):rep(20000)) tx:create('/small', ('x'):rep(2000))"),
       0);
    IS(put_source("r",
                  "return { large = function(tx) tx:set('/large', ('y'):rep(20000)) end,"
                  "small = function(tx) tx:set('/small', ('y'):rep(2000)) end }"),
       0);
    IS(put_source(
           "m", "return { f = function(tx) for i = 1, 10 do tx:call('r.small') end end }"),
       0);
    resolver_full(t.resolver, true);
    IS(answer(start_call(session, "r", "large"))->code, ERR_DISK_FULL);
    IS(answer(start_call(session, "m", "f"))->code, ERR_DISK_FULL);
    IS(answer(start_call(session, "r", "small"))->code, 0);
    end();
}

static void nested_calls_share_the_budget_for_trades(void)
{
    begin();
    IS(run("for i = 1, 9 do tx:create('/' .. i) end"), 0);
    IS(put_source(
           "r",
           "return { trade = function(tx, i) tx:delete('/' .. i) tx:delete('/' .. i + 1) "
           "tx:create('/new' .. i, ('x'):rep(400)) end }"),
       0);
    IS(put_source("m",
                  "return { one = function(tx) tx:call('r.trade', 1) end, "
                  "two = function(tx) tx:call('r.trade', 3) tx:call('r.trade', 5) end }"),
       0);
    resolver_full(t.resolver, true);
    t.resolver->reserve_bytes = FULL_RESERVE_BYTES_MAX - 1200;
    IS(answer(start_call(session, "m", "one"))->code, 0);
    IS(answer(start_call(session, "m", "two"))->code, ERR_DISK_FULL);
    end();
}

static void a_team_cannot_store_recipe_nodes_without_a_source(void)
{
    struct request q = { .kind = REQUEST_WRITE, .wants_count = 1 };
    const struct want writes[] = { want(WANT_CREATE, SCRIPT_DIRECTORY "/pay_b", NULL),
                                   want(WANT_SET, SCRIPT_DIRECTORY "/pay_a", NULL) };
    struct buf wants = { 0 };

    begin();
    const uint64_t pay = open_team("pay");

    put_as(pay, "pay_a", TIMERS);
    for (int i = 0; i < 2; i++) {
        buf_clear(&wants);
        want_encode(&wants, &writes[i]);
        q.wants = buf_bytes(&wants);
        OK(message_has(trial_send(&t, pay, &q), "a recipe needs a source"));
    }
    write_recipe_as(pay, WANT_DELETE, "pay_a", NULL);
    buf_fini(&wants);
    end();
}

int main(void)
{
    TEST(every_built_in_recipe_finishes_its_work_at_every_limit);
    TEST(new_work_is_rejected_at_every_limit);
    TEST(any_recipe_can_finish_work_at_a_quota_but_not_on_a_full_disk);
    TEST(only_the_triggers_of_a_call_that_frees_nodes_may_exceed_a_limit);
    TEST(a_worker_waits_for_items_at_a_quota);
    TEST(edits_by_hand_cannot_grow_a_queue_beyond_the_ceiling);
    TEST(every_quota_above_a_deep_path_is_counted);
    TEST(the_timers_of_all_recipes_of_an_owner_share_one_limit);
    TEST(the_markers_of_many_nested_calls_have_valid_paths);
    TEST(the_timers_of_a_built_in_recipe_count_against_the_caller);
    TEST(a_failing_timer_of_a_built_in_recipe_still_counts_against_its_user);
    TEST(the_successor_of_a_built_in_recipes_timer_counts_against_the_same_user);
    TEST(an_overdue_timer_of_a_built_in_recipe_still_counts_against_its_user);
    TEST(a_recipe_replaces_only_small_values_on_a_full_disk);
    TEST(nested_calls_share_the_budget_for_trades);
    TEST(a_team_cannot_store_recipe_nodes_without_a_source);
    return tap_done();
}
