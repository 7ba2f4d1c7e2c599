/* t_dependents_index.c -- the leader's index of dependents stays exact and small. */
#include "tests/lib/recipes/trial_library.h"

/* The failed put has ended the dependency of "user" on "lib", and the undo restores it. */
static uint32_t checks_after_failed_migration(bool has_new_leader)
{
    prepare();
    IS(put_source("bystander", "return { lib = require 'lib' }"), 0);
    t.rounds_max = 1;
    IS(put_source(
           "user",
           "return { on = { { version = 2, migrate = '_m' } }, _m = function(tx, e)\n"
           "if tx:exists('/fail') then tx:fail('no', 'no') end\n"
           "tx:create('/n' .. (e.at or 0), '') return (e.at or 0) + 1 end }"),
       0);
    if (has_new_leader) trial_new_leader(&t);
    IS(put_source("unrelated", "return { n = 1 }"), 0);
    finish_migration("user", "/fail");
    check_source = t.resolver->scripts->check;
    t.resolver->scripts->check = count_check;
    checks = 0;
    IS(put_source("unrelated", "return { n = 2 }"), 0);
    t.resolver->scripts->check = check_source;
    OK(message_has(send_one(WANT_DELETE, RECIPES "lib", NULL), "load: bystander, user"));
    end();
    return checks;
}

static void after_a_failed_migration_only_the_restored_sources_are_loaded_again(void)
{
    IS(checks_after_failed_migration(false), 2);
    IS(checks_after_failed_migration(true), 2);
}

static void the_leader_does_not_remember_every_name_that_was_ever_written(void)
{
    static char paths[MULTI_OPS_MAX / 2][1024];
    static struct want writes[MULTI_OPS_MAX];

    prepare();
    const size_t entries = dependents_entries(t.resolver->deployments->dependents);

    for (int round = 0; round < 3; round++) {
        for (unsigned i = 0; i < MULTI_OPS_MAX / 2; i++) {
            snprintf(paths[i], sizeof paths[i], RECIPES "n%d_%0900u", round, i);
            writes[2 * i] = want(WANT_CREATE, paths[i], NULL);
            writes[2 * i + 1] = want(WANT_DELETE, paths[i], NULL);
        }
        IS(answer(send_wants(writes, MULTI_OPS_MAX))->code, 0);
        IS(dependents_entries(t.resolver->deployments->dependents), entries);
    }
    IS(write_node(WANT_DELETE, RECIPES "lib", NULL), ERR_REFUSED);
    end();
}

static void the_index_keeps_nothing_of_removed_replaced_or_rejected_sources(void)
{
    prepare();
    const struct dependents *d = t.resolver->deployments->dependents;
    const size_t entries = dependents_entries(d);

    for (int i = 0; i < 20; i++) {
        char source[80];

        snprintf(source, sizeof source, "pcall(require, 'new%d') return { n = 1 }", i);
        const struct want rejected[] = { want(WANT_SET, RECIPES "user", source),
                                         want(WANT_CREATE, "/a/x", "") };

        IS(put_source(formatted("r%d", i), source), 0);
        IS(put_source("user", source), 0);
        IS(write_node(WANT_DELETE, formatted(RECIPES "r%d", i), NULL), 0);
        IS(put_source("user", USER), 0);
        IS(put_source("guard", USER), 0);
        IS(answer(send_wants(rejected, 2))->code, ERR_REFUSED);
        IS(write_node(WANT_DELETE, RECIPES "guard", NULL), 0);
    }
    IS(dependents_entries(d), entries);
    IS(write_node(WANT_DELETE, RECIPES "lib", NULL), ERR_REFUSED);
    end();
}

static void the_index_forgets_a_recipe_that_a_finished_migration_has_removed(void)
{
    const struct want migrate[] = { want(WANT_DELETE, RECIPES "other", NULL),
                                    want(WANT_SET, RECIPES "m",
                                         STAGED("", "") "return m") };

    prepare();
    IS(put_source("m", "return { n = 1 }"), 0);
    const size_t entries = dependents_entries(t.resolver->deployments->dependents);

    IS(put_source("other", USER), 0);
    t.rounds_max = 1;
    IS(answer(send_wants(migrate, 2))->code, 0);
    finish_migration("m", "/end");
    IS(dependents_entries(t.resolver->deployments->dependents), entries);
    end();
}

static void the_index_forgets_the_recipes_that_a_failed_migration_had_added(void)
{
    const struct want migrate[] = { want(WANT_CREATE, RECIPES "added", USER),
                                    want(WANT_SET, RECIPES "m",
                                         STAGED("", "") "return m") };

    prepare();
    IS(put_source("m", "return { n = 1 }"), 0);
    const size_t entries = dependents_entries(t.resolver->deployments->dependents);

    t.rounds_max = 1;
    IS(answer(send_wants(migrate, 2))->code, 0);
    finish_migration("m", "/fail");
    IS(dependents_entries(t.resolver->deployments->dependents),
       entries + 1); /* "m" is stale */
    end();
}

/* "user" is no member of the migration, but loads "leaf" only through the library's old version. */
static void a_failed_migration_restores_the_indirect_libraries_of_a_dependent(void)
{
    begin();
    IS(put_source("leaf", "return { n = 1 }"), 0);
    IS(put_source("lib", "return { get = function() return require 'leaf' end }"), 0);
    IS(put_source("user", "return { n = require('lib').get().n + 1 }"), 0);
    t.rounds_max = 1;
    IS(put_source("lib", STAGED("", "") "m.get = function() return { n = 2 } end return m"),
       0);
    finish_migration("lib", "/fail");
    OK(message_has(send_one(WANT_DELETE, RECIPES "leaf", NULL), "no longer load: user"));
    end();
}

static void a_failed_migration_restores_the_libraries_of_a_removed_recipe(void)
{
    const struct want migrate[] = { want(WANT_DELETE, RECIPES "user", NULL),
                                    want(WANT_SET, RECIPES "m",
                                         STAGED("", "") "return m") };

    prepare();
    IS(put_source("m", "return { n = 1 }"), 0);
    IS(write_node(WANT_DELETE, RECIPES "lib", NULL), ERR_REFUSED);
    t.rounds_max = 1;
    IS(answer(send_wants(migrate, 2))->code, 0);
    finish_migration("m", "/fail");
    STR(data(RECIPES "user"), USER);
    IS(write_node(WANT_DELETE, RECIPES "lib", NULL), ERR_REFUSED);
    end();
}

static void after_an_election_a_put_loads_no_recipe_of_another_team(void)
{
    begin();
    (void) key_of_team_with_dependents("a");
    const uint64_t b = open_team("b");

    trial_new_leader(&t);
    check_source = t.resolver->scripts->check;
    t.resolver->scripts->check = count_check;
    checks = 0;
    put_as(b, "b_new", "return { n = 1 }");
    IS(checks, 1);
    t.resolver->scripts->check = check_source;
    OK(message_has(send_one(WANT_DELETE, RECIPES "a_lib", NULL), "no longer load: a_0"));
    end();
}

int main(void)
{
    TEST(after_a_failed_migration_only_the_restored_sources_are_loaded_again);
    TEST(the_leader_does_not_remember_every_name_that_was_ever_written);
    TEST(the_index_keeps_nothing_of_removed_replaced_or_rejected_sources);
    TEST(the_index_forgets_a_recipe_that_a_finished_migration_has_removed);
    TEST(the_index_forgets_the_recipes_that_a_failed_migration_had_added);
    TEST(a_failed_migration_restores_the_indirect_libraries_of_a_dependent);
    TEST(a_failed_migration_restores_the_libraries_of_a_removed_recipe);
    TEST(after_an_election_a_put_loads_no_recipe_of_another_team);
    return tap_done();
}
