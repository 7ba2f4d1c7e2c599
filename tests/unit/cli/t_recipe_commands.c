/* What the commands for declarations, documentation and exploration request, print and write.
 *
 * Method: fake_remote.h, in a temporary directory. */
#include <sys/stat.h>

#include "cli/commands.h"
#include "cli/diagnose/migration_check.h"
#include "cli/recipe/declarations.h"
#include "cli/recipe/editor_files.h"
#include "cli/recipe/stored_sources.h"
#include "core/base/os_file.h"
#include "tests/lib/process/fake_remote.h"
#include "tests/lib/scratch.h"

#define DECLARED(args)                                                                     \
    "return { f = function() end, about = { _declarations = 1, f = { args = { " args       \
    " } } } }"

static char directory[200];
static const char *stored, *new_source; /* `stored` is the source of every recipe */

/* A query of the declarations returns those of `stored`. */
static void respond(const struct client_request *request, struct buf *result)
{
    pack_map(result, 1);
    if (request->method == METHOD_GET) {
        IS(request->args_count, 1);
        pack_cstr(result, "data");
        pack_bin(result, bytes_str(stored));
    } else {
        pack_cstr(result, stored[0] != '\0' ? "value" : "other");
        if (!host_about(BYTES_LIT("r"), bytes_str(stored), (struct host_beside){ 0 },
                        result, NULL))
            pack_nil(result);
    }
}

static void write_file(const char *name, const char *text)
{
    const int fd = creat(name, 0600);

    OK(os_write_all(fd, bytes_str(text)));
    close(fd);
}

static void begin(void)
{
    fake_begin();
    fake.respond = respond;
    options.servers = "a:1";
    stored = DECLARED("");
    OK(scratch_make(directory, sizeof directory, "recipes") && chdir(directory) == 0);
}

static void end(void)
{
    IS(chdir("/"), 0);
    os_remove_tree(directory);
}

static int run(int (*command)(const struct options *o), const char *first,
               const char *second)
{
    options.words[0] = first;
    options.words[1] = second;
    options.words_count = second != NULL ? 2 : 1;
    fake.trace_len = fake.asks = 0;
    fake.trace[0] = '\0';
    return run_command(command);
}

/* --- before a put --- */

static int review_command(const struct options *o)
{
    static struct remote remote;

    return declarations_review(o, &remote, "r.lua", BYTES_LIT("r"), bytes_str(new_source));
}

static int review(const char *source)
{
    new_source = source;
    return run(review_command, "r.lua", NULL);
}

static void a_breaking_change_is_a_warning_unless_a_flag_says_otherwise(void)
{
    for (int flags = 0; flags < 4; flags++) {
        const bool compatible = flags & 1, shipped = flags & 2;

        begin();
        if (compatible) give_flag(FLAG_COMPATIBLE, NULL);
        if (shipped) give_flag(FLAG_SHIPPED, NULL);
        IS(review(DECLARED("x = 'any', y = 'path'")), compatible ? CLI_CONFLICT : CLI_OK);
        IS(strstr(fake.err, "r.f") != NULL, compatible || !shipped);
        IS(strstr(fake.err, "--compatible") != NULL, compatible);
        IS(review(DECLARED("x = 'path?'")), CLI_OK);
        STR(fake.err, "");
        end();
    }
}

static void compatible_fails_if_the_stored_version_cannot_be_read(void)
{
    static const int codes[] = { ERR_NO_RECIPE, ERR_SCRIPT_FAILED, ERR_NOT_PERMITTED };

    for (size_t i = 0; i < COUNT_OF(codes); i++) {
        begin();
        fake.ask_codes[0] = codes[i];
        IS(review(DECLARED("y = 'path'")), CLI_OK);
        give_flag(FLAG_COMPATIBLE, NULL);
        IS(review(DECLARED("y = 'path'")), i == 2 ? CLI_NOT_PERMITTED : CLI_OK);
        end();
    }
}

static void a_library_is_taken_from_its_file_or_else_from_the_cluster(void)
{
    begin();
    IS(review("return require 'lib'"), CLI_OK);
    HAS(fake.trace, "get 1000;");
    HAS(fake.trace, "query 1000;");
    write_file("lib.lua", DECLARED(""));
    IS(review("return require 'lib'"), CLI_OK);
    LACKS(fake.trace, "get");
    HAS(fake.trace, "query 1000;");
    end();
}

static void at_most_17_stored_sources_are_read_at_a_time(void)
{
    static struct remote remote;
    struct stored_sources s = { .o = &options, .remote = &remote };
    struct bytes source;

    begin();
    for (int i = 0; i <= STORED_SOURCES_MAX; i++)
        IS(stored_sources_find(&s, BYTES_LIT("lock"), &source), i < STORED_SOURCES_MAX);
    BYTES(source, stored);
    stored_sources_fini(&s);
    stored = "";
    OK(!stored_sources_find(&s, BYTES_LIT("r"), &source));
    OK(stored_sources_find(&s, BYTES_LIT("lock"), &source) && source.len > 1000);
    stored_sources_fini(&s);
    end();
}

/* --- documentation --- */

static void only_an_unreachable_cluster_is_replaced_by_the_built_in_recipe(void)
{
    begin();
    fake.ask_codes[0] = ERR_UNREACHABLE;
    IS(run(command_recipe_doc, "counter", NULL), CLI_OK);
    OK(fake.out[0] != '\0' && fake.err[0] != '\0');
    fake.ask_codes[0] = ERR_NOT_PERMITTED;
    IS(run(command_recipe_doc, "counter", NULL), CLI_NOT_PERMITTED);
    fake.open_codes[fake.opens] = ERR_CONFIG;
    IS(run(command_recipe_doc, "counter", NULL), CLI_USAGE);
    STR(fake.trace, "open a:1;");
    end();
}

static void a_word_names_a_recipe_a_function_or_a_file(void)
{
    static const char *const invalid[] = { "1r", "r.1f", "r.f.g", "./1r.lua" };

    begin();
    write_file("r", DECLARED("from_file = 'path'"));
    write_file("broken.lua", "error('reason')");
    for (size_t i = 0; i < COUNT_OF(invalid); i++)
        IS(run(command_recipe_doc, invalid[i], NULL), CLI_USAGE);
    IS(run(command_recipe_doc, "./r", NULL), CLI_OK);
    HAS(fake.out, "from_file");
    IS(run(command_recipe_doc, "broken.lua", NULL), CLI_FAILED);
    HAS(fake.err, "reason");
    IS(run(command_recipe_doc, "missing.lua", NULL), CLI_FAILED);
    STR(strchr(fake.err, '\n'), "\n");
    IS(run(command_call_help, "./r", NULL), CLI_OK);
    HAS(fake.out, "usage:");
    IS(run(command_call_help, "r.f", NULL), CLI_OK);
    LACKS(fake.out, "usage:");
    end();
}

static void each_format_has_its_own_flags(void)
{
    begin();
    stored = "return { f = type, _hidden = type, n = 1, type, "
             "about = { _declarations = 1, _doc = 'Text.', f = {} } }";
    options.json = true;
    IS(run(command_recipe_doc, "r", NULL), CLI_OK);
    HAS(fake.out, "\"_doc\":\"Text.\"");
    HAS(fake.out, "}\n");
    OK(strstr(fake.out, "_hidden") == NULL && strstr(fake.out, "\"n\"") == NULL);
    stored = "return { f = type, about = { _doc = 'Private.', f = 'Private.' } }";
    IS(run(command_recipe_doc, "r", NULL), CLI_OK);
    STR(fake.out, "{\"f\":false}\n");
    stored = "return { f = type, about = 5 }";
    IS(run(command_recipe_doc, "r", NULL), CLI_OK);
    STR(fake.out, "{\"f\":false}\n");
    give_flag(FLAG_MARKDOWN, NULL);
    IS(run(command_recipe_doc, "r", NULL), CLI_USAGE);
    stored = DECLARED("");
    give_flag(FLAG_PACKAGE, "mine");
    for (int has_packages = 0; has_packages <= 1; has_packages++) {
        give_flag(FLAG_LANG, has_packages ? "go" : "ts");
        IS(run(command_recipe_client, "r", NULL), has_packages ? CLI_OK : CLI_USAGE);
    }
    HAS(fake.out, "package mine");
    end();
}

/* --- files for editors --- */

static void editor_files_are_rewritten_quietly_and_never_through_a_link(void)
{
    begin();
    for (int i = 0; i < 2; i++) {
        IS(run_command(editor_files_write), CLI_OK);
        STR(fake.err, "");
    }
    OK(unlink(".luarc.json") == 0 && symlink("target", ".luarc.json") == 0);
    IS(run_command(editor_files_write), CLI_FAILED);
    HAS(fake.err, ".luarc.json: ");
    OK(access("target", F_OK) != 0 && unlink(".luarc.json") == 0);
    os_remove_tree(".tidelock");
    write_file(".tidelock", "");
    IS(run_command(editor_files_write), CLI_FAILED);
    STR(strchr(fake.err, '\n'), "\n");
    os_remove_tree(directory);
    IS(run_command(editor_files_write), CLI_FAILED);
    HAS(fake.err, ".tidelock: ");
    end();
}

/* --- exploring --- */

static int explore(const char *path, const char *tests)
{
    give_flag(FLAG_STEPS, NULL);
    give_flag(FLAG_SEEDS, NULL);
    options.number[FLAG_STEPS] = 1;
    return run(command_recipe_explore, path, tests);
}

static void explore_stops_at_the_first_argument_that_it_cannot_use(void)
{
    static const struct {
        const char *path, *tests, *from;
        int status;
        const char *text;
    } cases[] = {
        { "d", "t.lua", NULL, CLI_USAGE, "TESTS" },
        { "d", NULL, "d/a.lua", CLI_USAGE, "--from" },
        { "empty", NULL, "d", CLI_USAGE, "empty" },
        { "d", NULL, "empty", CLI_USAGE, "empty" },
        { "d/a.lua", NULL, "missing", CLI_FAILED, "missing" },
        { "missing.lua", NULL, "gone", CLI_FAILED, "missing" },
        { "d/a.lua", "missing", NULL, CLI_FAILED, "missing" },
        { "d/a.lua", NULL, "d/a.lua", CLI_USAGE, "identical" },
    };

    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        begin();
        OK(mkdir("d", 0700) == 0 && mkdir("empty", 0700) == 0);
        write_file("d/a.lua", DECLARED(""));
        if (cases[i].from != NULL) give_flag(FLAG_FROM, cases[i].from);
        IS(explore(cases[i].path, cases[i].tests), cases[i].status);
        HAS(fake.err, cases[i].text);
        STR(strchr(fake.err, '\n'), "\n");
        STR(fake.out, "");
        end();
    }
}

static void explore_reports_each_recipe_of_a_directory_once_and_uses_named_tests(void)
{
    begin();
    IS(mkdir("d", 0700), 0);
    write_file("d/a.lua", DECLARED(""));
    write_file("d/b.lua", DECLARED(""));
    write_file("t.lua", "explore('named', {})");
    IS(explore("d", NULL), CLI_OK);
    const char *second = strstr(fake.out, "ok b");

    OK(strstr(fake.out, "ok a") != NULL && second != NULL);
    LACKS(strstr(fake.out, "ok a") + 1, "ok a");
    STR(fake.err, "");
    IS(explore("d/a.lua", "t.lua"), CLI_OK);
    HAS(fake.out, "ok named");
    end();
}

/* --- doctor --- */

static void the_check_for_migrations_takes_at_most_two_seconds(void)
{
    static struct findings findings;

    for (uint32_t timeout_ms = 1999; timeout_ms <= 2001; timeout_ms += 2) {
        fake_begin();
        options.timeout_ms = timeout_ms;
        migration_check(&findings, &options);
        STR(fake.trace, formatted("open a:1,b:2,c:3;children %d;close;",
                                  timeout_ms < 2000 ? 1999 : 2000));
    }
}

int main(void)
{
    TEST(a_breaking_change_is_a_warning_unless_a_flag_says_otherwise);
    TEST(compatible_fails_if_the_stored_version_cannot_be_read);
    TEST(a_library_is_taken_from_its_file_or_else_from_the_cluster);
    TEST(at_most_17_stored_sources_are_read_at_a_time);
    TEST(only_an_unreachable_cluster_is_replaced_by_the_built_in_recipe);
    TEST(a_word_names_a_recipe_a_function_or_a_file);
    TEST(each_format_has_its_own_flags);
    TEST(editor_files_are_rewritten_quietly_and_never_through_a_link);
    TEST(explore_stops_at_the_first_argument_that_it_cannot_use);
    TEST(explore_reports_each_recipe_of_a_directory_once_and_uses_named_tests);
    TEST(the_check_for_migrations_takes_at_most_two_seconds);
    return tap_done();
}
