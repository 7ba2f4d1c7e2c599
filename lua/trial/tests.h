/* tests.h -- runs the tests of a recipe, written in Lua, each on a trial of its own.
 *
 * The file of tests runs in a sandbox as recipes do, with a larger budget, and names what
 * trial.lua gives it beside the library. So it can neither harm nor depend on the machine. */
#ifndef LUA_TRIAL_TESTS_H
#define LUA_TRIAL_TESTS_H

#include "core/base/bytes.h"
#include "lua/host/host.h"

struct trial_recipe {
    struct bytes name, source;
};

struct trial_tests {
    struct bytes recipe_name, recipe;   /* put into each trial first */
    struct bytes tests_name, tests;     /* of the file, for messages; its source */
    uint64_t seed;                      /* of t:random() */
    struct host_beside beside;          /* recipes that it requires */
    /* All recipes of a folder, in the order in which they can be put; the one that is tested is
     * among them. NULL: there is that one only. */
    const struct trial_recipe *others;
    size_t others_count;
    bool part;         /* more tests follow in the same report, whose plan is the caller's */
    struct bytes only;                  /* run the test of this name only; null: all */
};

struct trial_report {
    unsigned run, failed;
    struct buf text; /* TAP */
};

/* Appends to `report`, which begins zeroed; its text is the caller's to free. Returns 0, or
 * ERR_SCRIPT_FAILED when the file of tests, or the recipe, does not load: the text says why
 * in a line of TAP. */
int trial_tests_run(const struct trial_tests *tests, struct trial_report *report);

#endif
