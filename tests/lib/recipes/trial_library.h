/* trial_library.h -- a library and a recipe that requires it, for the tests of dependents. */
#ifndef TESTS_LIB_TRIAL_LIBRARY_H
#define TESTS_LIB_TRIAL_LIBRARY_H

#include "core/resolver/deployment/dependents.h"
#include "core/resolver/deployment/recipe_migrations.h"
#include "tests/lib/expect.h"
#include "tests/lib/recipes/trial_deploy.h"
#include "tests/lib/recipes/trial_reads.h"
#include "tests/lib/recipes/trial_teams.h"

#define RECIPES "/tidelock/recipes/"

static const char LIB[] = "return { limits = { max = 5 }, path = '/a/*' }";

static const char USER[] = "local lib = require 'lib'\n"
                           "return { max = lib.limits.max,\n"
                           "  on = { { path = lib.path, validate = '_no' } },\n"
                           "  _no = function(tx) tx:fail('no', 'no') end }";

static inline void prepare(void)
{
    begin();
    IS(put_source("lib", LIB), 0);
    IS(put_source("user", USER), 0);
}

static void (*check_source)(struct scripts *, struct tx *, struct bytes, struct bytes,
                            struct script_result *);

static uint32_t checks;

static inline void count_check(struct scripts *s, struct tx *tx, struct bytes name,
                               struct bytes source, struct script_result *out)
{
    checks++;
    check_source(s, tx, name, source, out);
}

static inline uint64_t key_of_team_with_dependents(const char *name)
{
    const uint64_t key = trial_add_user(&t, bytes_str(name));
    const uint64_t team = trial_open_as(&t, 10000, key);
    char recipe[16], source[80];

    IS(write_node(WANT_SET, formatted(ACCESS_USERS "/%s", name), "allow own ${user}_* /"),
       0);
    snprintf(recipe, sizeof recipe, "%s_lib", name);
    snprintf(source, sizeof source, "return { on = require('%s').on, f = type }", recipe);
    put_as(team, recipe, "return { n = 1 }");
    for (int i = 0; i < 250; i++) {
        snprintf(recipe, sizeof recipe, "%s_%d", name, i);
        put_as(team, recipe, source);
    }
    return key;
}

#endif
