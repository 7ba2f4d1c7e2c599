/* bundle.h -- the recipes of one folder, which are tested, stored and put back as one.
 * Tests, NAME_test.lua, are none of them, nor are programs of clients, which require
 * "tidelock"; nor is what lies in folders below it. */
#ifndef CLI_RECIPE_BUNDLE_H
#define CLI_RECIPE_BUNDLE_H

#include "cli/recipe/recipe.h"
#include "lua/trial/tests.h"

enum { FOLDER_RECIPES_MAX = 100 };

struct folder {
    const struct options *o;
    const char *path;
    struct folder_recipe {
        char name[RECIPE_NAME_BYTES_MAX + 1];
        char *file;
        struct buf source;
        bool placed;
    } read[FOLDER_RECIPES_MAX];                 /* by name */
    struct trial_recipe at[FOLDER_RECIPES_MAX]; /* what others require comes before them */
    size_t count;
};

bool folder_is(const char *path);

/* Returns 0, or the exit status of what was told. folder_close() is due in any case. */
int folder_open(const struct options *o, const char *path, struct folder *f);
void folder_close(struct folder *f);

/* Runs the tests of all recipes, each with all of them, and appends to `report`. */
int folder_test(struct folder *f, struct trial_report *report);

#endif
