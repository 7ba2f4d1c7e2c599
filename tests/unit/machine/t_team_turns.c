/* The timers, migrations and triggers of one team do not delay those of another.
 *
 * Method: a slow function uses up a tick, and with t.rounds_max = 1 each step of virtual time is
 * one tick. */
#include "core/machine/later_share.h"
#include "core/machine/resolver/inside.h"
#include "tests/lib/recipes/trial_teams.h"

static void slow_registry_timers_do_not_delay_those_of_another_user(void)
{
    enum { GROUPS = 20 };

    begin();
    open_team_with_groups("while tx:fuel() > 500000 do end", GROUPS);
    const uint64_t shop = open_team("shop");

    put_as(shop, "shop_a", TIMERS);
    IS(answer(start_call(shop, "shop_a", "join"))->code, 0);
    t.rounds_max = 1;
    for (int i = 0; i < 6000 && children_at(LATER_BY_CALLER "/@shop") > 0; i++)
        trial_advance(&t, 1);
    IS(children_at(LATER_BY_CALLER "/@shop"), 0);
    OK(children_at(LATER_BY_CALLER "/@pay") > GROUPS / 2);
    trial_advance(&t, 5000);
    IS(children_at("/tidelock/later"), 0);
    end();
}

static void an_owner_with_many_timers_gets_no_more_turns_than_an_owner_with_one(void)
{
    enum { RECIPES = 20 };
    static struct user_shares unlimited;

    begin();
    const uint64_t pay = open_team("pay"), shop = open_team("shop");

    create("/pay", "");
    t.resolver->shares = &unlimited;
    for (int i = 0; i <= RECIPES; i++) {
        char name[16];

        snprintf(name, sizeof name, i < RECIPES ? "pay_%d" : "shop_%d", i);
        put_as(i < RECIPES ? pay : shop, name,
               formatted(
                   "return { f = function(tx) tx:later(1000, '_f') end, _f = function(tx)\n"
                   "while tx:fuel() > 500000 do end tx:create('%s/' .. tx.id, '') end }",
                   i < RECIPES ? "/pay" : "/shop"));
        IS(answer(start_call(session, name, "f"))->code, 0);
    }
    create("/shop", "");
    t.rounds_max = 1;
    for (int i = 0; i < 2000 && children_at("/shop") == 0; i++) trial_advance(&t, 1);
    IS(children_at("/shop"), 1);
    OK(children_at("/pay") < RECIPES / 2);
    trial_advance(&t, 5000);
    IS(children_at("/pay"), RECIPES);
    t.resolver->shares = NULL;
    end();
}

int main(void)
{
    TEST(slow_registry_timers_do_not_delay_those_of_another_user);
    TEST(an_owner_with_many_timers_gets_no_more_turns_than_an_owner_with_one);
    return tap_done();
}
