/* Migrations take turns, between owners and within an owner.
 *
 * Method: a slow function uses up a tick, and with t.rounds_max = 1 each step of virtual time is
 * one tick. */
#include "core/resolver/deployment/recipe_migrations.h"
#include "core/resolver/inside.h"
#include "tests/lib/recipes/trial_teams.h"

#define SLOW        "while tx:fuel() > 700000 do end "
#define UNTIL(path) "if not tx:exists('" path "') then return (event.at or 0) + 1 end "

/* `step` is the body of the function that migrates to version 2. */
static void migrate_as(uint64_t team, const char *name, const char *step)
{
    put_as(team, name, "return { f = function() end }");
    write_recipe_as(team, WANT_SET, name,
                    formatted("return { on = { { version = 2, migrate = '_m' } },"
                              "f = function() end, _m = function(tx, event) %s end }",
                              step));
}

static void an_owner_with_many_migrations_gets_no_more_turns_than_an_owner_with_one(void)
{
    enum { RECIPES = 12, STEPS = 3 };
    static struct user_shares unlimited;

    begin();
    const uint64_t pay = open_team("pay"), shop = open_team("shop");
    int ticks = 0;

    t.resolver->shares = &unlimited;
    t.rounds_max = 1;
    for (int i = 0; i < RECIPES; i++)
        migrate_as(pay, formatted("pay_%d", i), SLOW "return (event.at or 0) + 1");
    migrate_as(shop, "shop_a",
               formatted(SLOW
                         "local at = (event.at or 0) + 1 if at < %d then return at end",
                         STEPS));
    OK(migrates("shop_a"));
    for (; ticks < 2 * RECIPES && migrates("shop_a"); ticks++) trial_advance(&t, 1);
    OK(ticks < RECIPES);
    OK(migrates("pay_0"));
    t.resolver->shares = NULL;
    end();
}

static void cheap_steps_of_a_migration_do_not_alternate_with_expensive_ones(void)
{
    enum { STEPS = 40 };
    static struct user_shares unlimited;

    for (int has_owner = 0; has_owner <= 1; has_owner++) {
        begin();
        const uint64_t pay = open_team("pay"), shop = open_team("shop");
        int ticks = 0;

        t.resolver->shares = &unlimited;
        t.rounds_max = 1;
        migrate_as(pay, "pay_a", "for i = 1, 600000 do end return (event.at or 0) + 1");
        migrate_as(has_owner ? shop : session, "shop_a",
                   formatted("local at = (event.at or 0) + 1 if at < %d then return at end",
                             STEPS));
        for (; ticks < 2 * STEPS && migrates("shop_a"); ticks++) trial_advance(&t, 1);
        OK(ticks < STEPS / 4);
        t.resolver->shares = NULL;
        end();
    }
}

static void every_migration_of_an_owner_keeps_the_libraries_for_its_rollback(void)
{
    enum { RECIPES = 3 };
    static struct user_shares unlimited;

    begin();
    const uint64_t pay = open_team("pay");

    t.resolver->shares = &unlimited;
    t.rounds_max = 1;
    for (int i = 0; i < RECIPES; i++) {
        put_as(pay, formatted("pay_lib%d", i), "return { n = 1 }");
        put_as(pay, formatted("pay_%d", i),
               formatted("return { n = require('pay_lib%d').n }", i));
    }
    for (int i = 0; i < RECIPES; i++) {
        write_recipe_as(pay, WANT_SET, formatted("pay_%d", i),
                        "return { on = { { version = 2, migrate = '_m' } },"
                        "_m = function(tx, event) " SLOW
                        "return (event.at or 0) + 1 end }");
    }
    for (int i = 0; i < RECIPES; i++) {
        for (int turn = 0; turn < RECIPES; turn++) {
            IS(write_node(WANT_DELETE, formatted(SCRIPT_DIRECTORY "/pay_lib%d", i), NULL),
               ERR_REFUSED);
            trial_advance(&t, 1);
        }
    }
    t.resolver->shares = NULL;
    end();
}

int main(void)
{
    TEST(an_owner_with_many_migrations_gets_no_more_turns_than_an_owner_with_one);
    TEST(cheap_steps_of_a_migration_do_not_alternate_with_expensive_ones);
    TEST(every_migration_of_an_owner_keeps_the_libraries_for_its_rollback);
    return tap_done();
}
