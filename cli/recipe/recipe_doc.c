/* recipe_doc.c -- `tidelock recipe doc`, `tidelock recipe client` and
 * `tidelock call RECIPE.FUNCTION --help`, which print a text made from declarations. */
#include "cli/commands.h"
#include "cli/common/ask.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "cli/recipe/declarations.h"
#include "cli/recipe/requires.h"
#include "core/base/errors.h"
#include "lua/tools/tools.h"

/* --- finding the declarations --- */

static bool names_a_file(const char *word)
{
    return strchr(word, '/') != NULL || recipe_name_of_file(word).len < strlen(word);
}

static int read_file(const struct options *o, struct bytes name, struct buf *about)
{
    struct buf source = { 0 }, why = { 0 };
    struct libraries libraries;
    const struct host_beside beside = libraries_begin(&libraries, o->words[0]);
    int status = recipe_read_file(o, o->words[0], &source, CLI_FAILED);

    if (status == 0 && !host_about(name, buf_bytes(&source), beside, about, &why)) {
        report_note(o->command, "the recipe %s fails to load: %.*s", o->words[0],
                    (int) why.len, why.len > 0 ? (const char *) why.ptr : "");
        status = CLI_FAILED;
    }
    libraries_fini(&libraries);
    buf_fini(&source);
    buf_fini(&why);
    return status;
}

/* The built-in recipes are documented even when no server is running. */
static int read_deployed(const struct options *o, const struct tool_input *input,
                         struct buf *about)
{
    struct remote remote;
    int code = remote_open(&remote, o, 0);

    if (code != 0) return ask_fail(o, code, remote.message);
    code = declarations_ask(o, &remote, input->recipe, input->only, about);
    if (code == ERR_UNREACHABLE &&
        declarations_ask(o, NULL, input->recipe, input->only, about) == 0) {
        report_note(o->command,
                    "no server is reachable, so the output describes the built-in recipe "
                    "that is compiled into this `tidelock` binary");
        code = 0;
    }
    const int status = code == 0 ? 0 : ask_fail(o, code, remote.message);

    remote_close(&remote);
    return status;
}

/* Fills `recipe`, `only` and `about` from the first word. Returns 0 or the exit status. */
static int read_declarations(const struct options *o, bool accepts_file,
                             struct tool_input *input, struct buf *about)
{
    const bool is_file = accepts_file && names_a_file(o->words[0]);
    struct bytes rest = bytes_str(o->words[0]);

    input->recipe = is_file ? recipe_name_of_file(o->words[0]) : bytes_cut(&rest, '.');
    if (!is_file && rest.len > 0) input->only = rest;
    if (!recipe_name_is_legal(input->recipe) ||
        (input->only.ptr != NULL && !recipe_name_is_legal(input->only))) {
        return report_usage(o->command, "expected RECIPE, RECIPE.FUNCTION%s, not '%s'",
                            accepts_file ? " or a file RECIPE.lua" : "", o->words[0]);
    }
    const int status =
        is_file ? read_file(o, input->recipe, about) : read_deployed(o, input, about);

    input->about = buf_bytes(about);
    return status;
}

/* --- printing --- */

static void put_json(struct buf *text, struct bytes about)
{
    msgpack_unpacked value;

    msgpack_unpacked_init(&value);
    (void) msgpack_unpack_next(&value, (const char *) about.ptr, about.len, NULL);
    json_put_line(text, &value.data);
    msgpack_unpacked_destroy(&value);
}

/* `tool` NULL prints the declarations as JSON. */
static int print_text(const struct options *o, bool accepts_file, const char *tool,
                      const char *parameter)
{
    struct tool_input input = { .text = bytes_of(
                                    parameter, parameter == NULL ? 0 : strlen(parameter)) };
    struct buf about = { 0 }, text = { 0 };
    int status = read_declarations(o, accepts_file, &input, &about);

    if (status == 0 && tool == NULL) put_json(&text, input.about);
    if (status == 0 && tool != NULL && !tool_run(tool, &input, &text)) {
        report_note(o->command, "%.*s", PRINTED(text));
        status = CLI_FAILED;
    }
    if (status == 0)
        status = report_write_text(o->command, o->json && tool != NULL, buf_bytes(&text));
    buf_fini(&about);
    buf_fini(&text);
    return status;
}

int command_recipe_doc(const struct options *o)
{
    const bool markdown = options_given(o, FLAG_MARKDOWN);

    if (markdown && o->json)
        return report_usage(o->command, "--markdown cannot be combined with -o json");
    return print_text(o, true, o->json ? NULL : "doc", markdown ? "markdown" : NULL);
}

int command_recipe_client(const struct options *o)
{
    const char *language = options_text(o, FLAG_LANG, ""),
               *package = options_text(o, FLAG_PACKAGE, NULL);
    const bool has_packages = strcmp(language, "go") == 0 || strcmp(language, "java") == 0;

    if (!has_packages && strcmp(language, "python") != 0 && strcmp(language, "ts") != 0) {
        return report_usage(o->command, "pass --lang python, ts, go or java");
    }
    if (package != NULL && !has_packages) {
        return report_usage(o->command,
                            "--package applies only to --lang go and --lang java");
    }
    return print_text(o, true, language, package);
}

/* --help succeeds even if the declarations cannot be read. It then prints only a short usage
 * text, so that the error stays visible. */
int command_call_help(const struct options *o)
{
    if (print_text(o, false, o->json ? NULL : "doc", NULL) == CLI_OK) return CLI_OK;
    return report_write(
        o->command, BYTES_LIT("usage: tidelock call RECIPE.FUNCTION [ARGS]\n"
                              "`tidelock recipe doc RECIPE` lists a recipe's functions, "
                              "and `tidelock call --help` lists the flags.\n"));
}
