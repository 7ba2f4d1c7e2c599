#include "cli/recipe/bundle.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/common/input.h"
#include "cli/common/report.h"
#include "core/base/lua_requires.h"

bool bundle_is(const char *path)
{
    struct stat s;

    return stat(path, &s) == 0 && S_ISDIR(s.st_mode);
}

static bool ends_with(const char *text, const char *end)
{
    const size_t len = strlen(text), end_len = strlen(end);

    return len > end_len && strcasecmp(text + len - end_len, end) == 0;
}

static int is_recipe(const struct dirent *entry)
{
    return entry->d_name[0] != '.' && ends_with(entry->d_name, ".lua") &&
           !ends_with(entry->d_name, "_test.lua");
}

static int read_one(struct bundle *f, const char *file)
{
    struct bundle_recipe *r = &f->read[f->count];
    const struct bytes name = recipe_name_of_file(file);
    const size_t room = strlen(f->path) + strlen(file) + 2;

    if (f->count == BUNDLE_RECIPES_MAX) {
        return report_usage(
            f->o->command,
            "the directory %s has more than %d recipes; split them into several "
            "directories",
            f->path, BUNDLE_RECIPES_MAX);
    }
    f->count++;
    r->file = mem_alloc(room);
    snprintf(r->file, room, "%s/%s", f->path, file);
    if (!recipe_name_is_legal(name)) {
        return report_usage(
            f->o->command,
            "%s: a recipe name must start with a letter or _ and contain only "
            "letters, digits, _ and -",
            r->file);
    }
    for (size_t i = 0; i + 1 < f->count; i++) {
        if (!bytes_equal(bytes_str(f->read[i].name), name)) continue;
        return report_usage(f->o->command,
                            "%s and %s are the same recipe; remove one of them",
                            f->read[i].file, r->file);
    }
    snprintf(r->name, sizeof r->name, "%.*s", PRINTED(name));
    const int status = input_read(f->o, r->file, &r->source);

    if (status == 0 && lua_source_requires(buf_bytes(&r->source), "tidelock")) {
        if (!f->o->json) {
            report_note(
                f->o->command,
                "skipped %s: it calls require \"tidelock\", so it is a client application "
                "and not a recipe",
                r->file);
        }
        free(r->file);
        buf_fini(&r->source);
        *r = (struct bundle_recipe){ 0 };
        f->count--;
    }
    return status;
}

/* --- order --- */

/* Recipes in a dependency cycle are rejected when they are loaded. */
static void place_all(struct bundle *f)
{
    struct lua_module modules[BUNDLE_RECIPES_MAX];

    for (size_t i = 0; i < f->count; i++) {
        modules[i] = (struct lua_module){ bytes_str(f->read[i].name),
                                          buf_bytes(&f->read[i].source) };
    }
    (void) lua_modules_sort(modules, f->count); /* read_one() has rejected equal names */
    for (size_t i = 0; i < f->count; i++)
        f->at[i] = (struct trial_recipe){ modules[i].name, modules[i].source };
}

int bundle_open(const struct options *o, const char *path, struct bundle *f)
{
    struct dirent **entries;
    int status = 0;

    *f = (struct bundle){ .o = o, .path = path };
    const int count = scandir(path, &entries, is_recipe, alphasort);

    if (count < 0) {
        report_note(o->command, "%s: %s", path, strerror(errno));
        return CLI_FAILED;
    }
    for (int i = 0; i < count; i++) {
        if (status == 0) status = read_one(f, entries[i]->d_name);
        free(entries[i]);
    }
    free(entries);
    if (status == 0 && f->count == 0) {
        return report_usage(o->command, "there is no recipe file (NAME.lua) in %s", path);
    }
    if (status == 0) place_all(f);
    return status;
}

void bundle_close(struct bundle *f)
{
    for (size_t i = 0; i < f->count; i++) {
        free(f->read[i].file);
        buf_fini(&f->read[i].source);
    }
    f->count = 0;
}

/* --- tests --- */

static int test_one(struct bundle *f, const struct bundle_recipe *r,
                    struct trial_report *report)
{
    struct buf tests = { 0 };
    char name[4096];
    int status;

    if (!recipe_tests_name(r->file, name, sizeof name) || access(name, F_OK) != 0) return 0;
    status = input_read(f->o, name, &tests);
    const struct trial_tests what = { .recipe_name = bytes_str(r->name),
                                      .recipe = buf_bytes(&r->source),
                                      .others = f->at,
                                      .others_count = f->count,
                                      .tests_name = bytes_str(name),
                                      .tests = buf_bytes(&tests),
                                      .seed = options_number(f->o, FLAG_SEED, 1),
                                      .part = true };

    buf_printf(&report->text, "# %s\n", name);
    if (status == 0) (void) trial_tests_run(&what, report);
    buf_fini(&tests);
    return status;
}

int bundle_test(struct bundle *f, struct trial_report *report)
{
    int status = 0;

    for (size_t i = 0; i < f->count && status == 0; i++) {
        status = test_one(f, &f->read[i], report);
    }
    buf_printf(&report->text, "1..%u\n", report->run);
    return status;
}
