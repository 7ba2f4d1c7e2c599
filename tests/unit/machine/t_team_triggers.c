/* One team's triggers and timers do not make the writes of other users fail. */
#include "core/resolver/inside.h"
#include "lua/host/host.h"
#include "tests/lib/recipes/trial_teams.h"

static struct user_shares unlimited;

/* The validator `shared` takes 200,000 fuel, and all that is left if the data is "endless". */
static uint64_t begin_with_shared_validator(void)
{
    begin();
    t.resolver->shares = &unlimited;
    create("/pay", "");
    create("/shop", "");
    IS(put_source("shared", "return { on = { { path = '/*', validate = '_f' } },"
                            "_f = function(tx, e) for i = 1, 400000 do end\n"
                            "while e.data == 'endless' do end end }"),
       0);
    return open_team("pay");
}

static void end_with_shares(void)
{
    t.resolver->shares = NULL;
    end();
}

static uint64_t throttlings(void)
{
    struct host_stats stats;
    uint64_t count = 0;

    for (size_t i = 0; host_stats(t.host, i, &stats); i++) count += stats.rests;
    return count;
}

static void a_teams_timer_gets_a_trigger_throttled_only_for_that_teams_timers(void)
{
    const uint64_t pay = begin_with_shared_validator();

    put_as(pay, "pay_a",
           "return { f = function(tx) tx:later(100, '_f') end,"
           "_f = function(tx) tx:set('/pay', 'endless') end }");
    for (int i = 0; i < HOST_STRIKES_MAX; i++)
        IS(answer(start_call(pay, "pay_a", "f"))->code, 0);
    for (int ms = 0; ms < 5000 && throttlings() == 0; ms += 10) trial_advance(&t, 10);
    OK(throttlings() > 0);
    IS(write_node(WANT_SET, "/shop", "x"), 0);
    put_as(pay, "pay_b", "return { f = function(tx) tx:set('/pay', 'x') end }");
    IS(answer(start_call(pay, "pay_b", "f"))->code, 0);
    end_with_shares();
}

static void a_throttled_trigger_counts_an_error_for_each_expiry_that_it_misses(void)
{
    enum { NODES = 4 * HOST_STRIKES_MAX };
    struct host_stats stats;
    uint64_t errors = 0;

    begin();
    create("/pay", "");
    IS(put_source("cleans", "return { on = { { path = '/pay/*', react = '_f' } },"
                            "_f = function(tx, e) while e.cause do end end,"
                            "f = function(tx) for i = 1, 20 do tx:create('/pay/' .. i, '', "
                            "{ ttl = 100 }) end end }"),
       0);
    IS(answer(start_call(session, "cleans", "f"))->code, 0);
    trial_advance(&t, 500);
    IS(children_at("/pay"), 0);
    OK(throttlings() > 0);
    for (size_t i = 0; host_stats(t.host, i, &stats); i++) errors += stats.errors;
    IS(errors, NODES);
    end();
}

static void a_trigger_is_not_throttled_for_fuel_that_another_one_has_spent(void)
{
    const uint64_t pay = begin_with_shared_validator(), shop = open_team("shop");

    IS(write_node(WANT_SET, ACCESS_USERS "/shop", "allow read write create /"), 0);
    put_as(pay, "pay_a",
           "return { on = { { path = '/pay', validate = '_f' } }, _f = function(tx)\n"
           "pcall(table.concat, {}, '', 1, (tx:fuel() - 100000) // 6) end }");
    IS(put_source("set", "return { pay = function(tx) tx:set('/pay', 'x') end,"
                         "shop = function(tx) tx:set('/shop', 'x') end }"),
       0);
    for (int i = 0; i < HOST_STRIKES_MAX; i++)
        IS(answer(start_call(shop, "set", "pay"))->code, ERR_OVER_BUDGET);
    IS(answer(start_call(shop, "set", "shop"))->code, 0);
    end_with_shares();
}

static void a_pattern_costs_writes_outside_its_literal_start_one_step(void)
{
    static const char *const ends[] = { "pay", "pay/*", "sho" };
    enum { PATTERNS = 16 };

    for (size_t i = 0; i < COUNT_OF(ends); i++) {
        begin();
        IS(put_source("a", formatted("local m = { on = {}, _f = function() end }\n"
                                     "for i = 1, %d do m.on[i] = { path = '/apps/%s',"
                                     "react = '_f' } end return m",
                                     PATTERNS, ends[i])),
           0);
        t.resolver->match_steps = 0;
        OK(binding_next(t.resolver, NULL, bytes_str(repeated("/apps/shop", 50)),
                        HEARS_ALL) == NULL);
        IS(t.resolver->match_steps, PATTERNS);
        end();
    }
}

#define RULES_OF_PAY "allow own pay_* /apps\n"

/* The team `pay` gets 256 validators that reject every write, and may not see /apps/shop. */
static void begin_with_denied_team(const char *pattern)
{
    begin();
    const uint64_t pay = open_team("pay");

    create("/apps", "");
    create("/apps/shop", "");
    IS(write_node(WANT_SET, ACCESS_USERS "/pay", RULES_OF_PAY "deny read write /apps/shop"),
       0);
    for (int i = 0; i < 16; i++) {
        put_as(pay, formatted("pay_%d", i),
               formatted("local m = { on = {}, _f = function(tx) tx:fail('no') end }\n"
                         "for i = 1, 16 do m.on[i] = { path = '%s', validate = '_f' } end\n"
                         "return m",
                         pattern));
    }
}

static void triggers_cost_little_where_their_owner_is_denied(void)
{
    static const char *const patterns[] = { "/apps/**", "/apps/*/*/*/*/*/*/*/none" };

    for (size_t i = 0; i < COUNT_OF(patterns); i++) {
        begin_with_denied_team(patterns[i]);
        IS(put_source("fill", "return { f = function(tx) for i = 1, 2000 do\n"
                              "tx:create('/apps/shop/a/b/c/d/e/f/' .. i, '', { parents = "
                              "true }) end end }"),
           0);
        IS(answer(start_call(session, "fill", "f"))->code, 0);
        end();
    }
}

static void a_skipped_trigger_is_reported_each_second_until_its_owner_may_see_the_node(void)
{
    struct host_stats stats;

    begin_with_denied_team("/apps/**");
    for (int i = 0; i < 3; i++) IS(write_node(WANT_SET, "/apps/shop", "x"), 0);
    OK(host_stats(t.host, 0, &stats));
    IS(stats.errors, 16); /* one for each binding of the function */
    trial_advance(&t, 1000);
    IS(write_node(WANT_SET, "/apps/shop", "x"), 0);
    OK(host_stats(t.host, 0, &stats));
    IS(stats.errors, 32);
    OK(strstr(as_text(stats.last_error), "because user pay") != NULL);
    IS(write_node(WANT_SET, ACCESS_USERS "/pay", RULES_OF_PAY), 0);
    OK(write_node(WANT_SET, "/apps/shop", "x") != 0);
    end();
}

static void the_rules_of_an_owner_are_checked_and_charged_once_for_all_its_triggers(void)
{
    enum { TRIGGERS = 256 };
    int found = 0;

    begin_with_denied_team("/apps/pay");
    t.resolver->match_steps = 0;
    for (const struct binding *b = NULL;
         (b = binding_next(t.resolver, b, BYTES_LIT("/apps/pay"), HEARS_ALL)) != NULL;)
        found++;
    IS(found, TRIGGERS);
    OK(t.resolver->match_steps > TRIGGERS && t.resolver->match_steps < 2 * TRIGGERS);
    end();
}

static void a_trigger_runs_where_its_former_owner_was_denied(void)
{
    begin_with_denied_team("/apps/**");
    IS(write_node(WANT_SET, "/apps/shop", "x"), 0);
    IS(write_node(WANT_SET, RECIPE_OWNERS "/pay_3", ""), 0);
    OK(write_node(WANT_SET, "/apps/shop", "x") != 0);
    end();
}

int main(void)
{
    TEST(a_teams_timer_gets_a_trigger_throttled_only_for_that_teams_timers);
    TEST(a_throttled_trigger_counts_an_error_for_each_expiry_that_it_misses);
    TEST(a_trigger_is_not_throttled_for_fuel_that_another_one_has_spent);
    TEST(a_pattern_costs_writes_outside_its_literal_start_one_step);
    TEST(triggers_cost_little_where_their_owner_is_denied);
    TEST(a_skipped_trigger_is_reported_each_second_until_its_owner_may_see_the_node);
    TEST(the_rules_of_an_owner_are_checked_and_charged_once_for_all_its_triggers);
    TEST(a_trigger_runs_where_its_former_owner_was_denied);
    return tap_done();
}
