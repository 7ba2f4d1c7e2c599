/* recipe_new.c -- `tidelock recipe new` and `check`: nothing here needs a server. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/commands.h"
#include "cli/recipe/bundle.h"
#include "cli/recipe/editor_files.h"
#include "cli/common/input.h"
#include "cli/recipe/requires.h"
#include "cli/recipe/recipe.h"
#include "cli/common/report.h"
#include "core/base/json.h"
#include "lua/host/lint.h"

/* --- new --- */

/* Every NAME is replaced by the recipe's name. */
static const char RECIPE[] =
    "-- Tree      <path>   a description of this node\n"
    "\n"
    "---@type tidelock.Recipe\n"
    "local NAME <const> = {}\n"
    "\n"
    "NAME.about = {\n"
    "  _declarations = 1,\n"
    "  _doc = \"A one-line description of the recipe.\",\n"
    "  hello = {\n"
    "    doc = \"Counts its calls.\",\n"
    "    args = { path = { \"path\", doc = \"The counter's node, created on first use.\" } },\n"
    "    result = { count = \"integer\" },\n"
    "  },\n"
    "}\n"
    "\n"
    "---@param tx tidelock.Tx\n"
    "function NAME.hello(tx, args)\n"
    "  local count <const> = tonumber(tx:get(args.path) or \"0\") + 1\n"
    "  if tx:exists(args.path) then\n"
    "    tx:set(args.path, tostring(count))\n"
    "  else\n"
    "    tx:create(args.path, tostring(count), { parents = true })\n"
    "  end\n"
    "  return { count = count }\n"
    "end\n"
    "\n"
    "return NAME\n";

static const char TESTS[] =
    "-- NAME_test.lua -- tests of NAME.lua. Run: tidelock recipe test NAME.lua\n"
    "\n"
    "test(\"it counts its calls\", function(t)\n"
    "  t:equal(t:call(\"NAME.hello\", { path = \"/n\" }), { count = 1 })\n"
    "  t:equal(t:call(\"NAME.hello\", { path = \"/n\" }), { count = 2 })\n"
    "end)\n"
    "\n"
    "-- Runs the steps and faults in every order. Run: tidelock recipe explore NAME.lua\n"
    "explore(\"no call is lost\", {\n"
    "  depth = 5,\n"
    "  setup = function(t) t.model.calls = 0 end,\n"
    "  steps = {\n"
    "    hello = function(c, _, t)\n"
    "      c:call(\"NAME.hello\", { path = \"/n\" })\n"
    "      t.model.calls = t.model.calls + 1\n"
    "    end,\n"
    "  },\n"
    "  always = function(t) t:equal(tonumber(t:get(\"/n\") or \"0\"), t.model.calls) end,\n"
    "})\n";

static void fill(struct buf *out, const char *text, const char *name)
{
    const char *at;

    while ((at = strstr(text, "NAME")) != NULL) {
        buf_put(out, text, (size_t) (at - text));
        buf_put_bytes_raw(out, bytes_str(name));
        text = at + strlen("NAME");
    }
    buf_put_bytes_raw(out, bytes_str(text));
}

/* A file that is there is never written over. */
static int write_new(const struct options *o, const char *suffix, const char *text)
{
    char path[RECIPE_NAME_BYTES_MAX + 16];
    struct buf content = { 0 };
    ssize_t written = -1;
    int fd;

    snprintf(path, sizeof path, "%s%s", o->words[0], suffix);
    fill(&content, text, o->words[0]);
    fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
    if (fd >= 0) written = write(fd, content.ptr, content.len);
    if (fd >= 0 && close(fd) != 0) written = -1;
    const bool good = written == (ssize_t) content.len;
    buf_fini(&content);
    if (good) return CLI_OK;
    report_note(o->command, "%s: %s", path, strerror(errno));
    return CLI_FAILED;
}

/* The name becomes a variable, which must not be a keyword or hide what the template uses. */
static bool is_taken_in_lua(const char *name)
{
    static const char taken[] = " and break do else elseif end false for function goto if in local nil not or "
                                "repeat return then true until while tonumber tostring _ENV ";
    char word[RECIPE_NAME_BYTES_MAX + 3];

    snprintf(word, sizeof word, " %s ", name);
    return strstr(taken, word) != NULL;
}

int command_recipe_new(const struct options *o)
{
    int status;

    if (!recipe_name_is_legal(bytes_str(o->words[0])) || strchr(o->words[0], '-') != NULL) {
        return report_usage(o->command,
                            "the name of a new recipe must start with a letter or _ and "
                            "contain only letters, digits and _, not '%s'",
                            o->words[0]);
    }
    if (is_taken_in_lua(o->words[0])) {
        return report_usage(o->command, "'%s' has a meaning in Lua: choose another name for the recipe",
                            o->words[0]);
    }
    status = write_new(o, ".lua", RECIPE);
    if (status == CLI_OK) status = write_new(o, "_test.lua", TESTS);
    if (status == CLI_OK) status = editor_files_write(o);
    return status;
}

/* --- check --- */

/* The servers report other load errors, because they may have libraries that are not here. Of a
 * cycle they would see only the first missing recipe. */
static bool is_cycle(struct buf *findings)
{
    buf_put_u8(findings, '\0');
    findings->len--;
    return strstr((const char *) findings->ptr, HOST_REQUIRE_CYCLE) != NULL;
}

/* An error message is one line. */
static void report_not_stored(const struct options *o, struct bytes findings)
{
    struct buf line = { 0 };

    for (size_t i = 0; i < findings.len; i++) {
        if (findings.ptr[i] == '\n') buf_printf(&line, "; ");
        else buf_put_u8(&line, findings.ptr[i]);
    }
    buf_put_u8(&line, 0);
    report_note(o->command,
                "%sthe recipe was not stored: fix the problems that `tidelock recipe "
                "check` reports, or pass --untested to store the recipe anyway",
                (const char *) line.ptr);
    buf_fini(&line);
}

int recipe_own_check(const struct options *o, const char *file, struct bytes name,
                     struct bytes source)
{
    struct libraries libraries;
    const struct host_beside beside = libraries_begin(&libraries, file);
    struct buf findings = { 0 };
    int status = CLI_OK;

    if (lint_loads(name, source, beside, &findings)
            ? lint_run(name, source, beside, &findings) > 0
            : is_cycle(&findings)) {
        report_not_stored(o, buf_bytes(&findings));
        status = CLI_FAILED;
    }
    libraries_fini(&libraries);
    buf_fini(&findings);
    return status;
}

/* Appends what is found in one source; returns how much. */
static unsigned check_one(const char *file, struct bytes name, struct bytes source,
                          struct buf *findings)
{
    struct libraries libraries;
    const struct host_beside beside = libraries_begin(&libraries, file);
    const unsigned count = lint_run(name, source, beside, findings);

    libraries_fini(&libraries);
    return count;
}

static int check_folder(const struct options *o, unsigned *count, struct buf *findings)
{
    struct bundle *f = calloc(1, sizeof *f);
    const int status = f == NULL ? CLI_FAILED : bundle_open(o, o->words[0], f);

    for (size_t i = 0; status == 0 && i < f->count; i++) {
        *count += check_one(f->read[i].file, bytes_str(f->read[i].name),
                            buf_bytes(&f->read[i].source), findings);
    }
    if (f != NULL) bundle_close(f);
    free(f);
    return status;
}

static int print_findings(const struct options *o, struct bytes lines)
{
    struct buf object = { 0 };

    if (!o->json) return report_write(o->command, lines);
    buf_put_text(&object, "{\"findings\":[");
    while (lines.len > 0) {
        json_put_string(&object, bytes_cut(&lines, '\n'));
        if (lines.len > 0) buf_put_u8(&object, ',');
    }
    buf_put_text(&object, "]}\n");
    return report_print(o->command, &object);
}

int command_recipe_check(const struct options *o)
{
    const char *file = o->words[0];
    const struct bytes name =
        strcmp(file, "-") == 0 ? BYTES_LIT("stdin") : recipe_name_of_file(file);
    struct buf source = { 0 }, findings = { 0 };
    unsigned count = 0;
    int status;

    if (bundle_is(file)) {
        status = check_folder(o, &count, &findings);
    } else {
        status = input_read(o, file, &source);
        if (status == CLI_OK) count = check_one(file, name, buf_bytes(&source), &findings);
    }
    if (status == CLI_OK) status = print_findings(o, buf_bytes(&findings));
    if (status == CLI_OK && count > 0) status = CLI_FAILED;
    buf_fini(&source);
    buf_fini(&findings);
    return status;
}
