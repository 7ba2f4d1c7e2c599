/* bundle.h -- the recipes in one directory, which are tested, stored and rolled back
 * together.
 *
 * A bundle excludes tests (NAME_test.lua), client programs (which require "tidelock")
 * and subdirectories. */
#ifndef CLI_RECIPE_BUNDLE_H
#define CLI_RECIPE_BUNDLE_H

#include "cli/recipe/recipe.h"
#include "lua/trial/tests.h"

enum { BUNDLE_RECIPES_MAX = 100 };

struct bundle {
    const struct options *o;
    const char *path;
    struct bundle_recipe {
        char name[RECIPE_NAME_BYTES_MAX + 1];
        char *file;
        struct buf source;
    } read[BUNDLE_RECIPES_MAX];                 /* sorted by name */
    struct trial_recipe at[BUNDLE_RECIPES_MAX]; /* dependencies come first */
    size_t count;
};

bool bundle_is(const char *path);

/* Returns 0, or prints the error and returns the exit status. Always call
 * bundle_close(). */
int bundle_open(const struct options *o, const char *path, struct bundle *f);
void bundle_close(struct bundle *f);

/* Runs each recipe's tests with the whole bundle loaded, and appends to `report`. */
int bundle_test(struct bundle *f, struct trial_report *report);

#endif
