/* recipe_explore.c -- `tidelock recipe explore`: searches a recipe's interleavings in memory. No
 * server is needed. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "cli/commands.h"
#include "cli/common/input.h"
#include "cli/common/report.h"
#include "cli/recipe/bundle.h"
#include "cli/recipe/recipe.h"
#include "cli/recipe/requires.h"
#include "lua/trial/explore.h"

struct exploring {
    const struct options *o;
    struct explore_options options;
    struct explore_report report;
    bool is_terminal, has_progress_line;

    struct bundle old_bundle; /* --from DIR */
    struct buf old_source;    /* --from FILE */
    struct trial_recipe old_recipe;
    struct bundle bundle;
};

static void show_progress(void *ctx, const struct explore_progress *p)
{
    struct exploring *e = ctx;
    const int name_len = p->name.len < 30 ? (int) p->name.len : 30;

    fprintf(stderr, "%s%.*s: ", e->is_terminal ? "\r\033[K" : "", name_len,
            (const char *) p->name.ptr);
    if (p->is_random) {
        fprintf(stderr, "%" PRIu64 " random runs", p->random_runs);
    } else {
        fprintf(stderr, "depth %u, %" PRIu64 " interleavings, %" PRIu64 " states", p->depth,
                p->interleavings, p->states);
    }
    if (!e->is_terminal) fputc('\n', stderr);
    e->has_progress_line = e->is_terminal;
}

/* The old version of one file may have any file name, such as lock.lua.orig. */
static int read_old_version(struct exploring *e, struct bytes name)
{
    const char *path = options_text(e->o, FLAG_FROM, NULL);
    int status;

    if (path == NULL) return 0;
    if (bundle_is(path)) {
        status = bundle_open(e->o, path, &e->old_bundle);
        e->options.from = e->old_bundle.at;
        e->options.from_count = e->old_bundle.count;
        return status;
    }
    if (name.ptr == NULL)
        return report_usage(
            e->o->command, "when you explore a directory, --from must also be a directory");
    status = input_read(e->o, path, &e->old_source);
    e->old_recipe = (struct trial_recipe){ name, buf_bytes(&e->old_source) };
    e->options.from = &e->old_recipe;
    e->options.from_count = 1;
    return status;
}

/* The test file is optional, unless the user has named it. */
static int explore_recipe(struct exploring *e, const char *file, struct trial_tests what)
{
    const char *only = options_text(e->o, FLAG_ONLY, NULL);
    const bool is_named = e->o->words_count > 1;
    struct buf tests = { 0 };
    char beside[4096];
    const char *name = is_named ? e->o->words[1] : beside;
    int status = 0;

    if (!recipe_tests_name(file, beside, sizeof beside))
        return report_usage(e->o->command, "the file name is too long");
    if (is_named || access(name, F_OK) == 0) status = input_read(e->o, name, &tests);
    what.tests_name = bytes_str(name);
    what.tests = tests.len > 0 ? buf_bytes(&tests) : BYTES_LIT("");
    what.seed = options_number(e->o, FLAG_SEED, 1);
    if (only != NULL) what.only = bytes_str(only);
    const unsigned run = e->report.run, failed = e->report.failed; /* of earlier recipes */

    buf_clear(&e->report.text);
    if (status == 0) explore_file(&what, &e->options, &e->report);
    if (e->has_progress_line) fputs("\r\033[K", stderr);
    e->has_progress_line = false;
    if (status == 0) {
        status = recipe_print_report(e->o, e->report.run - run, e->report.failed - failed,
                                     buf_bytes(&e->report.text));
    }
    if (status == 0 && e->report.error.len > 0) {
        report_note(e->o->command, "%.*s", PRINTED(e->report.error));
        status = CLI_USAGE;
    }
    buf_fini(&tests);
    return status;
}

static int explore_single(struct exploring *e, const char *file)
{
    struct libraries libraries;
    struct buf source = { 0 };
    struct trial_tests what = { .recipe_name = recipe_name_of_file(file),
                                .beside = libraries_begin(&libraries, file) };
    int status = recipe_read_file(e->o, file, &source, CLI_USAGE);

    what.recipe = source.len > 0 ? buf_bytes(&source) : BYTES_LIT("");
    if (status == 0) status = read_old_version(e, what.recipe_name);
    if (status == 0) status = explore_recipe(e, file, what);
    libraries_fini(&libraries);
    buf_fini(&source);
    return status;
}

static int explore_directory(struct exploring *e, const char *path)
{
    const struct bundle *b = &e->bundle;
    int status =
        e->o->words_count > 1
            ? report_usage(e->o->command,
                           "a test file (TESTS) can be given only with a single recipe "
                           "file, not with a directory")
            : bundle_open(e->o, path, &e->bundle);

    if (status == 0) status = read_old_version(e, (struct bytes){ 0 });
    for (size_t i = 0; status == 0 && i < b->count; i++) {
        const struct trial_tests what = { .recipe_name = bytes_str(b->read[i].name),
                                          .recipe = buf_bytes(&b->read[i].source),
                                          .others = b->at,
                                          .others_count = b->count };

        status = explore_recipe(e, b->read[i].file, what);
    }
    return status;
}

static int64_t optional_number(const struct options *o, enum flag flag)
{
    return options_given(o, flag) ? (int64_t) options_number(o, flag, 0) : -1;
}

int command_recipe_explore(const struct options *o)
{
    struct exploring *e = mem_zalloc(sizeof *e);
    const char *path = o->words[0];

    e->o = o;
    e->is_terminal = isatty(STDERR_FILENO);
    e->options = (struct explore_options){
        .depth = optional_number(o, FLAG_STEPS),
        .seeds = optional_number(o, FLAG_SEEDS),
        .time_ms_max = options_number(o, FLAG_SECONDS, 0) * 1000,
        .lists_missed_lines = options_given(o, FLAG_COVERAGE),
        .progress =
            e->is_terminal || options_given(o, FLAG_PROGRESS) ? show_progress : NULL,
        .ctx = e,
    };
    int status = bundle_is(path) ? explore_directory(e, path) : explore_single(e, path);

    if (status == 0 && e->report.run == 0) {
        status = options_given(o, FLAG_ONLY)
                     ? report_usage(o->command, "there is no exploration named %s",
                                    options_text(o, FLAG_ONLY, ""))
                     : report_usage(o->command, "there is nothing to explore in %s", path);
    }
    if (status == 0 && e->report.failed > 0) status = CLI_FAILED;
    bundle_close(&e->bundle);
    bundle_close(&e->old_bundle);
    buf_fini(&e->old_source);
    buf_fini(&e->report.text);
    buf_fini(&e->report.error);
    free(e);
    return status;
}
