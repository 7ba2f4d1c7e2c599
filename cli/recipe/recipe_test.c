/* recipe_test.c -- `tidelock recipe test`: a recipe's own tests, on trials in memory. No
 * server is needed. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/commands.h"
#include "cli/recipe/bundle.h"
#include "cli/common/input.h"
#include "cli/recipe/requires.h"
#include "cli/recipe/recipe.h"
#include "cli/common/report.h"
#include "core/base/json.h"
#include "core/base/limits.h"
#include "lua/trial/tests.h"

bool recipe_tests_name(const char *file, char *out, size_t size)
{
    const size_t len = strlen(file);
    const bool is_lua = len > 4 && strcasecmp(file + len - 4, ".lua") == 0;
    const int written =
        snprintf(out, size, "%.*s_test.lua", (int) (is_lua ? len - 4 : len), file);

    if (written <= 0 || (size_t) written >= size) return false;
    recipe_match_extension(out);
    return true;
}

static bool has_line_starting_with(struct bytes source, struct bytes start)
{
    while (source.len > 0) {
        if (bytes_begin_with(bytes_cut(&source, '\n'), start)) return true;
    }
    return false;
}

/* A recipe may itself have a name that ends in _test, but unlike a test file it returns a table. */
int recipe_read_file(const struct options *o, const char *file, struct buf *source, int if_tests)
{
    static const char suffix[] = "_test.lua";
    const size_t len = strlen(file), suffix_len = sizeof suffix - 1;
    const int status = input_read(o, file, source);
    const struct bytes text = buf_bytes(source);

    if (status != 0 || len <= suffix_len || strcasecmp(file + len - suffix_len, suffix) != 0) return status;
    if (has_line_starting_with(text, BYTES_LIT("return")) ||
        !(has_line_starting_with(text, BYTES_LIT("test(")) || has_line_starting_with(text, BYTES_LIT("explore("))))
        return 0;
    report_note(o->command, "%s is a test file; pass its recipe, %.*s.lua", file, (int) (len - suffix_len), file);
    return if_tests;
}

static int name_tests(const struct options *o, char *out, size_t size)
{
    int written;

    if (o->words_count > 1) {
        written = snprintf(out, size, "%s", o->words[1]);
        if (written > 0 && (size_t) written < size) return 0;
    } else if (recipe_tests_name(o->words[0], out, size)) {
        return 0;
    }
    return report_usage(o->command, "the file name is too long");
}

int recipe_print_report(const struct options *o, unsigned run, unsigned failed, struct bytes text)
{
    struct buf object = { 0 };

    if (!o->json) return report_write(o->command, text);
    buf_printf(&object, "{\"run\":%u,\"failed\":%u,\"text\":", run, failed);
    json_put_string(&object, text);
    buf_put_text(&object, "}\n");
    return report_print(o->command, &object);
}

static int run(const struct options *o, struct bytes recipe, struct bytes tests_name,
               struct bytes tests)
{
    const char *only = options_text(o, FLAG_ONLY, NULL);
    struct libraries libraries;
    const struct trial_tests what = {
        .recipe_name = recipe_name_of_file(o->words[0]),
        .recipe = recipe,
        .tests_name = tests_name,
        .tests = tests,
        .seed = options_number(o, FLAG_SEED, 1),
        .beside = libraries_begin(&libraries, o->words[0]),
        .only = only == NULL ? (struct bytes){ 0 } : bytes_str(only),
    };
    struct trial_report report = { 0 };
    int status;

    (void) trial_tests_run(&what, &report);
    libraries_fini(&libraries);
    status = recipe_print_report(o, report.run, report.failed, buf_bytes(&report.text));
    if (status == 0 && report.run == 0) {
        status = report_usage(o->command, "there is no test%s%s in %.*s",
                              only == NULL ? "" : " ", only == NULL ? "" : only,
                              (int) tests_name.len, (const char *) tests_name.ptr);
    }
    if (status == 0 && report.failed > 0) status = CLI_FAILED;
    buf_fini(&report.text);
    return status;
}

/* The tests that failed, and before each why. */
void recipe_tell_failures(const struct options *o, struct bytes text)
{
    for (size_t at = 0, end; at < text.len; at = end + 1) {
        const char *line = (const char *) text.ptr + at;
        const void *newline = memchr(line, '\n', text.len - at);

        end = newline == NULL ? text.len : (size_t) ((const uint8_t *) newline - text.ptr);
        if (line[0] == '#' || line[0] == 'n') {
            report_note(o->command, "%.*s", (int) (end - at), line);
        }
    }
}

int recipe_own_tests(const struct options *o, const char *file, struct bytes name,
                     struct bytes source)
{
    struct trial_report report = { 0 };
    struct libraries libraries;
    struct trial_tests what = { .recipe_name = name,
                                .recipe = source,
                                .seed = 1,
                                .beside = libraries_begin(&libraries, file) };
    struct buf tests = { 0 };
    char tests_name[4096];
    int status;

    if (strcmp(file, "-") == 0 || !recipe_tests_name(file, tests_name, sizeof tests_name)) return 0;
    if (access(tests_name, R_OK) != 0) return 0;
    status = input_read(o, tests_name, &tests);
    what.tests_name = bytes_str(tests_name);
    what.tests = buf_bytes(&tests);
    if (status == 0) (void) trial_tests_run(&what, &report);
    libraries_fini(&libraries);
    if (report.failed > 0) {
        recipe_tell_failures(o, buf_bytes(&report.text));
        report_note(o->command,
                    "%s: %u of %u tests failed, so the recipe was not stored; pass "
                    "--untested to store it anyway",
                    tests_name, report.failed, report.run);
        status = CLI_FAILED;
    }
    buf_fini(&report.text);
    buf_fini(&tests);
    return status;
}

static int test_folder(const struct options *o)
{
    struct trial_report report = { 0 };
    struct bundle *f = calloc(1, sizeof *f);
    int status = f == NULL ? CLI_FAILED : bundle_open(o, o->words[0], f);

    if (status == 0) status = bundle_test(f, &report);
    if (status == 0) status = recipe_print_report(o, report.run, report.failed, buf_bytes(&report.text));
    if (status == 0 && report.run == 0) {
        status = report_usage(o->command, "there is no test in %s", o->words[0]);
    }
    if (status == 0 && report.failed > 0) status = CLI_FAILED;
    if (f != NULL) bundle_close(f);
    free(f);
    buf_fini(&report.text);
    return status;
}

int command_recipe_test(const struct options *o)
{
    if (bundle_is(o->words[0]) && o->words_count == 1) return test_folder(o);

    struct buf recipe = { 0 }, tests = { 0 };
    char tests_name[4096];
    int status = name_tests(o, tests_name, sizeof tests_name);

    if (status == 0) status = recipe_read_file(o, o->words[0], &recipe, CLI_FAILED);
    if (status == 0) status = input_read(o, tests_name, &tests);
    if (status == 0) {
        status = run(o, buf_bytes(&recipe), bytes_str(tests_name), buf_bytes(&tests));
    }
    buf_fini(&recipe);
    buf_fini(&tests);
    return status;
}
