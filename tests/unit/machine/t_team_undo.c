/* The deletes and restores that the server does for a team stay within the team's permissions
 * (core/resolver/deployment/undo_scope.h). */
#include "core/machine/later.h"
#include "tests/lib/recipes/trial_teams.h"

#define PLAIN "return { f = function() end }"
#define X     SCRIPT_DIRECTORY "/pay_x"
#define Y     SCRIPT_DIRECTORY "/pay_y"

static uint64_t pay;

static void begin_with_rules(const char *rules)
{
    begin();
    pay = open_team("pay");
    IS(write_node(WANT_SET, ACCESS_USERS "/pay", rules), 0);
    create("/pay", "old");
    t.rounds_max = 1;
}

static int multi_as_pay(const struct want *wants, uint32_t count)
{
    struct buf encoded = { 0 };

    for (uint32_t i = 0; i < count; i++) want_encode(&encoded, &wants[i]);
    struct request q = { .kind = REQUEST_WRITE,
                         .wants_count = count,
                         .wants = buf_bytes(&encoded) };
    const int code = answer(trial_send(&t, pay, &q))->code;

    buf_fini(&encoded);
    return code;
}

/* It runs `first` in its first step, and never ends. */
static const char *migrating(const char *first)
{
    return formatted(
        "return { on = { { version = 2, migrate = '_m' } }, f = function() end,"
        "_m = function(tx, e) if not e.at then %s end "
        "for _ = 1, 14000 do pcall(type, 0) end return (e.at or 0) + 1 end }",
        first);
}

static void roll_back(const char *name, const char *source)
{
    OK(migrates(name));
    write_recipe_as(pay, WANT_SET, name, source);
    await_migration(name);
}

static void a_team_cannot_create_nodes_below_a_source(void)
{
    begin_with_rules("allow admin " X);
    const struct want wants[] = { want(WANT_CREATE, X, PLAIN),
                                  want(WANT_CREATE, X "/c", "") };

    IS(multi_as_pay(wants, 2), ERR_NOT_PERMITTED);
    IS(multi_as_pay(wants, 1), 0);
    end();
}

/* Release 0.3.0 let a team store what the administrator stores here. */
static void a_rollback_removes_a_new_recipe_although_its_node_must_stay(void)
{
    begin_with_rules("allow own pay_* /pay");
    put_as(pay, "pay_x", PLAIN);
    struct want wants[] = { want(WANT_SET, X, migrating("")), want(WANT_CREATE, Y, PLAIN),
                            want(WANT_CREATE_AS, Y "/c", "") };
    struct buf encoded = { 0 };

    wants[2].flags = TX_EPHEMERAL;
    wants[2].linger_ms = 60000;
    for (int i = 0; i < 3; i++) want_encode(&encoded, &wants[i]);
    struct request q = { .kind = REQUEST_WRITE,
                         .wants_count = 3,
                         .wants = buf_bytes(&encoded) };
    const uint64_t brief = trial_open(&t, 1000);

    IS(answer(trial_send(&t, brief, &q))->code, 0);
    trial_vanish(&t, brief);
    trial_advance(&t, 1200);
    roll_back("pay_x", PLAIN);
    OK(children_at(Y) == 1 && strcmp(data(Y), "") == 0);
    buf_fini(&encoded);
    end();
}

static void a_second_rollback_does_not_give_a_teams_timer_to_the_previous_owner(void)
{
    begin_with_rules("allow own pay_* /pay");
    IS(put_source("pay_x", PLAIN), 0);
    put_as(pay, "pay_y", PLAIN);
    write_recipe_as(pay, WANT_SET, "pay_x", migrating("tx:later(60000, 'f')"));
    trial_advance(&t, 3);
    IS(children_at(LATER_DIRECTORY "/pay_x"), 1);
    struct want wants[] = { want(WANT_SET, Y, migrating("")),
                            want(WANT_DELETE_TREE, LATER_DIRECTORY "/pay_x", NULL) };

    wants[1].flags = 0;
    IS(multi_as_pay(wants, 2), 0);
    roll_back("pay_x", PLAIN);
    roll_back("pay_y", PLAIN);
    IS(children_at(LATER_DIRECTORY "/pay_x"), 0);
    end();
}

static void a_rollback_keeps_what_only_another_teams_function_may_write(void)
{
    begin_with_rules("allow own pay_* /pay");
    put_as(open_team("bank"), "bank_a",
           "return { f = function(tx) tx:set('/bank', 'paid') tx:create('/bank/receipt')"
           "tx:later(60000, 'f') end }");
    IS(write_node(WANT_SET, ACCESS_USERS "/pay",
                  "allow own pay_* /pay\nallow bank_a.f /bank"),
       0);
    create("/bank", "due");
    put_as(pay, "pay_x", PLAIN);
    write_recipe_as(
        pay, WANT_SET, "pay_x",
        migrating("tx:call('bank_a.f') tx:set('/pay', 'new') tx:create('/pay/c') "
                  "tx:later(60000, 'f')"));
    trial_advance(&t, 3);
    OK(strcmp(data("/pay"), "new") == 0);
    roll_back("pay_x", PLAIN);
    OK(strcmp(data("/pay"), "old") == 0 && children_at("/pay") == 0);
    OK(strcmp(data("/bank"), "paid") == 0 && children_at("/bank") == 1);
    IS(children_at(LATER_DIRECTORY "/pay_x"), 0);
    IS(children_at(LATER_DIRECTORY "/bank_a"), 1);
    end();
}

static void begin_with_bank(void)
{
    begin_with_rules("allow own pay_* /pay");
    put_as(open_team("bank"), "bank_a",
           "return { f = function(tx) tx:set('/bank', 'paid') end,"
           "soon = function(tx) tx:later(60000, 'f') end }");
    IS(write_node(WANT_SET, ACCESS_USERS "/pay",
                  "allow own pay_* /pay\nallow bank_a /bank\nallow read /"),
       0);
    create("/bank", "due");
    put_as(pay, "pay_x", PLAIN);
}

static void a_rollback_keeps_the_timers_of_another_team(void)
{
    begin_with_bank();
    write_recipe_as(pay, WANT_SET, "pay_x", migrating("tx:call('bank_a.soon')"));
    trial_advance(&t, 3);
    roll_back("pay_x", PLAIN);
    IS(children_at(LATER_DIRECTORY "/bank_a"), 1);
    end();
}

static void an_older_record_does_not_revert_a_kept_write(void)
{
    begin_with_bank();
    IS(put_source("index", "return { on = { { path = '/pay', react = '_f' } },"
                           "_f = function(tx) tx:set('/bank', 'noted') end }"),
       0);
    write_recipe_as(pay, WANT_SET, "pay_x",
                    STAGED("tx:set('/pay', 'new')", "tx:call('bank_a.f')") "return m");
    trial_advance(&t, 3);
    OK(strcmp(data("/bank"), "noted") == 0);
    create("/second", "");
    trial_advance(&t, 3);
    roll_back("pay_x", PLAIN);
    OK(strcmp(data("/pay"), "old") == 0 && strcmp(data("/bank"), "paid") == 0);
    end();
}

static void a_rollback_restores_a_moved_node_that_the_team_may_only_delete(void)
{
    begin_with_bank();
    IS(write_node(WANT_SET, ACCESS_USERS "/pay",
                  "allow own pay_* /pay\nallow bank_a /bank\nallow delete /inbox"),
       0);
    create("/inbox", "mail");
    write_recipe_as(pay, WANT_SET, "pay_x",
                    migrating("tx:call('bank_a.f') tx:delete('/inbox')"));
    trial_advance(&t, 3);
    roll_back("pay_x", PLAIN);
    OK(strcmp(data("/inbox"), "mail") == 0 && strcmp(data("/bank"), "paid") == 0);
    end();
}

static void a_rollback_reverts_the_writes_of_a_built_in_recipe(void)
{
    begin_with_rules("allow own pay_* /pay\nallow counter /n");
    create("/n", "5");
    put_as(pay, "pay_x", PLAIN);
    write_recipe_as(pay, WANT_SET, "pay_x",
                    migrating("tx:call('counter.add', { path = '/n' })"));
    trial_advance(&t, 3);
    OK(strcmp(data("/n"), "6") == 0);
    roll_back("pay_x", PLAIN);
    OK(strcmp(data("/n"), "5") == 0);
    end();
}

static void a_repeated_kept_write_is_no_progress(void)
{
    begin_with_bank();
    write_recipe_as(pay, WANT_SET, "pay_x",
                    "return { on = { { version = 2, migrate = '_m' } },"
                    "_m = function(tx) tx:call('bank_a.f') return 1 end }");
    await_migration("pay_x");
    OK(strstr(data(SCRIPT_MIGRATIONS "/pay_x.failed"), "would never finish") != NULL);
    end();
}

static void a_rollback_reverts_the_triggers_of_the_migrated_nodes(void)
{
    begin_with_rules("allow own pay_* /pay");
    create("/index", "old");
    IS(put_source("index", "return { on = { { path = '/pay', react = '_f' } },"
                           "_f = function(tx, e) tx:set('/index', e.data) end }"),
       0);
    put_as(pay, "pay_x", PLAIN);
    write_recipe_as(pay, WANT_SET, "pay_x", migrating("tx:set('/pay', 'new')"));
    trial_advance(&t, 3);
    OK(strcmp(data("/index"), "new") == 0);
    roll_back("pay_x", PLAIN);
    OK(strcmp(data("/index"), "old") == 0);
    end();
}

static void a_timer_reclaims_no_node_that_its_owner_may_not_delete(void)
{
    begin_with_rules("allow own pay_* /pay\ndeny delete /pay/d/kept");
    IS(put_source("make", "return { f = function(tx) for _, d in ipairs { 'd', 'e' } do "
                          "tx:create('/pay/' .. d .. '/kept', '', { parents = true, "
                          "transient = true }) end end }"),
       0);
    IS(answer(start_call(session, "make", "f"))->code, 0);
    put_as(pay, "pay_x",
           "return { f = function(tx) tx:later(0, '_f', 'd/') tx:later(0, '_f', 'e/') end,"
           "_f = function(tx, name) tx:reserve('/pay', name) end }");
    IS(answer(start_call(pay, "pay_x", "f"))->code, 0);
    trial_advance(&t, 100);
    OK(children_at("/pay/d") == 1 && children_at("/pay/e") == 0);
    end();
}

int main(void)
{
    TEST(a_team_cannot_create_nodes_below_a_source);
    TEST(a_rollback_removes_a_new_recipe_although_its_node_must_stay);
    TEST(a_second_rollback_does_not_give_a_teams_timer_to_the_previous_owner);
    TEST(a_rollback_keeps_what_only_another_teams_function_may_write);
    TEST(a_rollback_keeps_the_timers_of_another_team);
    TEST(an_older_record_does_not_revert_a_kept_write);
    TEST(a_rollback_restores_a_moved_node_that_the_team_may_only_delete);
    TEST(a_rollback_reverts_the_writes_of_a_built_in_recipe);
    TEST(a_repeated_kept_write_is_no_progress);
    TEST(a_rollback_reverts_the_triggers_of_the_migrated_nodes);
    TEST(a_timer_reclaims_no_node_that_its_owner_may_not_delete);
    return tap_done();
}
