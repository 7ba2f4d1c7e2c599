/* t_recipe_totals.c -- the cluster's limits on recipes that cost the leader memory. */
#include "core/resolver/deployment/deployments.h"
#include "tests/lib/recipes/trial_library.h"

static const struct recipe_totals LOWERED = { .recipes = 600,
                                              .schedules = 800,
                                              .pairs = 4000 };
static struct user_shares shares;

static const char PLAIN[] = "return { n = 1 }";
static const char SCHEDULED[] =
    "return { on = { { every = 86400000, run = '_f' } }, _f = function() end }";
static const char TWICE_SCHEDULED[] = /* two functions */
    "return { on = { { every = 86400000, run = '_f' }, { every = 3600000, run = '_f' },\n"
    "  { every = 86400000, run = '_g' } }, _f = function() end, _g = function() end }";
static const char DEPENDENT[] = "pcall(require, 'absent') return { n = 1 }";
static const char GREEDY[] =
    "for i = 1, 40 do pcall(require, 'l' .. i) end return { n = 1 }";

static void fill(const char *source, unsigned count)
{
    enum { GROUP = 20 };
    char paths[GROUP][64];
    struct want creates[GROUP];

    for (unsigned first = 0; first < count; first += GROUP) {
        for (unsigned i = 0; i < GROUP; i++) {
            snprintf(paths[i], sizeof paths[i], RECIPES "r%u", first + i);
            creates[i] = want(WANT_CREATE, paths[i], source);
        }
        if (answer(send_wants(creates, GROUP))->code != 0) break;
    }
    IS(children_at(SCRIPT_DIRECTORY), count + 1);
}

static void check_limit(const char *source, unsigned count, const char *message)
{
    begin();
    t.resolver->deployments->totals_max = LOWERED;
    IS(put_source("plain", PLAIN), 0);
    fill(source, count);
    const size_t rejected = send_one(WANT_CREATE, RECIPES "new", source);

    IS(answer(rejected)->code, ERR_OVER_QUOTA);
    OK(message_has(rejected, message));
    trial_new_leader(&t);
    IS(put_source("plain", source), ERR_OVER_QUOTA);
    IS(put_source("other", PLAIN), 0);
    IS(put_source("r0", formatted("%s -- replaced", source)), 0);
    IS(write_node(WANT_DELETE, RECIPES "r1", NULL), 0);
    IS(put_source("new", source), 0);

    /* A team has its own limits, and can take the cluster beyond these. */
    t.resolver->shares = &shares;
    put_as(open_team("a"), "a_new", source);
    IS(put_source("r0", source), 0);
    IS(write_node(WANT_DELETE, RECIPES "r2", NULL), 0);
    IS(put_source("r2", source), ERR_OVER_QUOTA);
    t.resolver->shares = NULL;
    end();
}

static void recipes_with_an_on_table_are_limited(void)
{
    check_limit(SCHEDULED, LOWERED.recipes, "600 recipes with an `on` table");
}

static void recipes_that_use_require_are_limited(void)
{
    check_limit(DEPENDENT, LOWERED.recipes, "600 recipes that use `require`");
}

static void library_names_are_limited(void)
{
    check_limit(GREEDY, LOWERED.pairs / 40, "4000 library names");
}

static void scheduled_functions_are_limited(void)
{
    check_limit(TWICE_SCHEDULED, LOWERED.schedules / 2, "800 scheduled functions");
}

static void loads_that_an_earlier_release_served_are_accepted(void)
{
    begin();
    IS(put_source("plain", PLAIN), 0);
    fill(formatted("pcall(require, 'absent') %s", TWICE_SCHEDULED), 30000);
    end();
}

int main(void)
{
    TEST(scheduled_functions_are_limited);
    TEST(loads_that_an_earlier_release_served_are_accepted);
    TEST(recipes_with_an_on_table_are_limited);
    TEST(recipes_that_use_require_are_limited);
    TEST(library_names_are_limited);
    return tap_done();
}
