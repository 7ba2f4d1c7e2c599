/* recipe.c -- `tidelock recipe`: recipes in the tree, beside those compiled into the
 * servers. A recipe with data in the tree stands in for a shipped one of its name. */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "cli/common/ask.h"
#include "cli/commands.h"
#include "cli/common/fetch.h"
#include "cli/recipe/bundle_store.h"
#include "cli/recipe/declarations.h"
#include "cli/common/input.h"
#include "cli/common/json.h"
#include "cli/recipe/migration.h"
#include "cli/recipe/pending_timers.h"
#include "cli/recipe/recipe.h"
#include "cli/common/report.h"
#include "cli/common/shipped.h"
#include "core/base/limits.h"
#include "lua/host/shipped.h"

/* --- names --- */

static bool is_letter(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_';
}

bool recipe_name_is_legal(struct bytes name)
{
    if (name.len == 0 || name.len > RECIPE_NAME_BYTES_MAX || !is_letter((char) name.ptr[0])) {
        return false;
    }
    for (size_t i = 0; i < name.len; i++) {
        const char c = (char) name.ptr[i];
        if (!is_letter(c) && (c < '0' || c > '9') && c != '-') return false;
    }
    return true;
}

struct bytes recipe_name_of_file(const char *file)
{
    const char *slash = strrchr(file, '/');
    struct bytes name = bytes_str(slash == NULL ? file : slash + 1);

    if (name.len > 4 && strcasecmp((const char *) name.ptr + name.len - 4, ".lua") == 0) name.len -= 4;
    return name;
}

void recipe_match_extension(char *file)
{
    static const char spellings[][4] = { "lua", "LUA", "Lua", "lUA", "LUa", "LuA", "lUa", "luA" };
    char *extension = file + strlen(file) - 3;

    for (size_t i = 0; i < sizeof spellings / sizeof spellings[0]; i++) {
        memcpy(extension, spellings[i], 3);
        if (access(file, F_OK) == 0) return;
    }
    memcpy(extension, spellings[0], 3);
}

bool recipe_is_selected(const struct options *o, struct bytes function)
{
    const struct bytes word = bytes_str(o->words_count == 0 ? "" : o->words[0]);

    return word.len == 0 || (bytes_begin_with(function, word) &&
                             (function.len == word.len || function.ptr[word.len] == '.'));
}

struct recipe_path {
    char text[sizeof RECIPES_DIRECTORY + 1 + RECIPE_NAME_BYTES_MAX];
};

/* Returns 0, or the exit status of a mistake that was told. */
static int make_path(const struct options *o, struct bytes name, struct recipe_path *path)
{
    if (!recipe_name_is_legal(name)) {
        return report_usage(
            o->command,
            "a recipe name must start with a letter or _, contain only letters, digits, _ "
            "and -, and have at most %d characters; got '%.*s'",
            RECIPE_NAME_BYTES_MAX, (int) name.len, (const char *) name.ptr);
    }
    snprintf(path->text, sizeof path->text, RECIPES_DIRECTORY "/%.*s", (int) name.len,
             (const char *) name.ptr);
    return 0;
}

/* --- put --- */

const struct recipe_shipped *recipe_find_shipped(struct bytes name)
{
    const struct recipe_shipped *s = RECIPES_SHIPPED;

    while (s->name != NULL && !bytes_equal(bytes_str(s->name), name)) s++;
    return s->name == NULL ? NULL : s;
}

struct stored {
    uint64_t version, zxid;
};

static void on_stored(void *ctx, const msgpack_object *result)
{
    struct stored *s = ctx;

    s->version = rpc_uint(rpc_member(rpc_member(result, "stat"), "version"), 0);
    s->zxid = rpc_uint(rpc_member(result, "zxid"), 0);
}

static int write_source(const struct options *o, struct remote *remote, enum method method,
                        const char *path, struct bytes source, struct stored *s)
{
    struct ask a;

    ask_init(&a, o, method, true);
    pack_cstr(&a.params, path);
    pack_bin(&a.params, source);
    a.args_count = 2;
    if (method == METHOD_CREATE) {
        ask_option_true(&a, "parents");
    } else {
        ask_number(&a, FLAG_VERSION, "version");
    }
    return ask_send_once(&a, remote, on_stored, s);
}

/* Somebody may create it between our two attempts, and then we replace theirs. */
static int store(const struct options *o, struct remote *remote, const char *path,
                 struct bytes source, struct stored *s)
{
    int code = write_source(o, remote, METHOD_SET, path, source, s);

    if (code != ERR_NO_NODE || options_given(o, FLAG_VERSION)) return code;
    code = write_source(o, remote, METHOD_CREATE, path, source, s);
    if (code != ERR_NODE_EXISTS) return code;
    return write_source(o, remote, METHOD_SET, path, source, s);
}

static int print_stored(const struct options *o, struct bytes name, const struct stored *s)
{
    struct buf text = { 0 };

    if (o->json) {
        buf_put_bytes_raw(&text, BYTES_LIT("{\"name\":"));
        json_put_string(&text, name);
        buf_printf(&text, ",\"version\":%llu,\"zxid\":%llu}\n",
                   (unsigned long long) s->version, (unsigned long long) s->zxid);
    } else {
        buf_printf(&text, "%.*s %llu\n", (int) name.len, (const char *) name.ptr,
                   (unsigned long long) s->version);
    }
    return report_print(o->command, &text);
}

static int store_and_await(const struct options *o, struct remote *remote, struct bytes name,
                           const char *path, struct bytes source)
{
    struct stored s = { 0 };
    bool aborted = false;
    struct pending_timers timers;

    pending_timers_read(o, remote, name, &timers);
    const int code = store(o, remote, path, source, &s);
    const int status = code != 0 ? ask_fail(o, code, remote->message)
                                 : migration_await(o, remote, name, s.zxid, &aborted);

    if (status == 0) pending_timers_report_orphans(o, remote, name, &timers);
    pending_timers_fini(&timers);
    return status != 0 ? status : print_stored(o, name, &s);
}

int recipe_store(const struct options *o, struct remote *remote, const char *path,
                 struct bytes source)
{
    return store_and_await(o, remote, bytes_str(o->words[0]), path, source);
}

static int put_source(const struct options *o, struct bytes name, const char *path,
                      struct bytes source)
{
    struct remote remote;
    const int code = remote_open(&remote, o, SESSION_TIMEOUT_DEFAULT_MS);

    if (code != 0) return ask_fail(o, code, remote.message);
    int status = declarations_review(o, &remote, o->words[0], name, source);

    if (status == 0) status = store_and_await(o, &remote, name, path, source);
    remote_close(&remote);
    return status;
}

/* Whether the tree has a recipe at `path`. 0, or an exit status; errors were told. */
static int find_own(const struct options *o, const char *path, bool *found)
{
    struct fetched_node n = { 0 };
    struct remote remote;
    int code = remote_open(&remote, o, 0);

    *found = false;
    if (code != 0) return ask_fail(o, code, remote.message);
    code = fetch_node(o, &remote, &n, "%s", path);
    const int status = code == 0 || code == ERR_NO_NODE ? 0 : ask_fail(o, code, remote.message);

    *found = n.has_data;
    buf_fini(&n.data);
    remote_close(&remote);
    return status;
}

/* `tidelock lock` and others call the shipped ones: none is replaced by the way. But one that
 * stands in the tree was there before, or took the place already. */
static int check_shipped(const struct options *o, struct bytes name, const char *path)
{
    bool own;

    if (recipe_find_shipped(name) == NULL || options_given(o, FLAG_SHIPPED)) return 0;
    const int status = find_own(o, path, &own);

    if (status != 0 || own) return status;
    report_note(o->command,
                "%.*s is a built-in recipe that other clients may rely on; choose "
                "another name, or pass --shipped to override the built-in one",
                (int) name.len, (const char *) name.ptr);
    return CLI_CONFLICT;
}

/* Refused as a whole when one of them is not in order, or any test fails. */
static int put_folder(const struct options *o)
{
    struct trial_report report = { 0 };
    struct bundle *f = calloc(1, sizeof *f);
    int status = f == NULL ? CLI_FAILED : bundle_open(o, o->words[0], f);

    for (size_t i = 0; status == 0 && i < f->count && !options_given(o, FLAG_UNTESTED); i++) {
        status = recipe_own_check(o, f->read[i].file, bytes_str(f->read[i].name),
                                  buf_bytes(&f->read[i].source));
    }
    if (status == 0 && !options_given(o, FLAG_UNTESTED)) status = bundle_test(f, &report);
    if (status == 0 && report.failed > 0) {
        recipe_tell_failures(o, buf_bytes(&report.text));
        report_note(o->command,
                    "%u of %u tests failed, so nothing was stored; pass --untested to "
                    "store the recipe anyway",
                    report.failed, report.run);
        status = CLI_FAILED;
    }
    if (status == 0) status = bundle_put(o, f);
    if (f != NULL) bundle_close(f);
    free(f);
    buf_fini(&report.text);
    return status;
}

int command_recipe_put(const struct options *o)
{
    const char *file = o->words[0];
    if (bundle_is(file) && o->words_count == 1) return put_folder(o);
    const struct bytes name =
        o->words_count > 1 ? bytes_str(o->words[1]) : recipe_name_of_file(file);
    struct buf source = { 0 };
    struct recipe_path path;
    int status;

    if (strcmp(file, "-") == 0 && o->words_count < 2) {
        return report_usage(o->command,
                            "NAME is required when the recipe is read from standard input");
    }
    status = make_path(o, name, &path);
    if (status == 0) status = check_shipped(o, name, path.text);
    if (status == 0) status = recipe_read_file(o, file, &source, CLI_FAILED);
    if (status == 0 && !options_given(o, FLAG_UNTESTED)) {
        status = recipe_own_check(o, file, name, buf_bytes(&source));
    }
    if (status == 0 && !options_given(o, FLAG_UNTESTED)) {
        status = recipe_own_tests(o, file, name, buf_bytes(&source));
    }
    if (status == 0) status = put_source(o, name, path.text, buf_bytes(&source));
    buf_fini(&source);
    return status;
}

/* --- show, rm --- */

int recipe_fail_missing(const struct options *o, struct remote *remote)
{
    struct buf names = { 0 };
    const int code = shipped_ask(o, remote, &names);
    int status;

    if (code != 0) {
        status = ask_fail(o, code, remote->message);
    } else if (shipped_has(buf_bytes(&names), bytes_str(o->words[0]))) {
        report_note(o->command,
                    "%s is a built-in recipe and cannot be removed: it is compiled "
                    "into the servers",
                    o->words[0]);
        status = CLI_NOT_FOUND;
    } else {
        snprintf(remote->message, sizeof remote->message, "%s", o->words[0]);
        shipped_nearest(o, remote, o->words[0]);
        status = report_error(o->command, ERR_NO_RECIPE, remote->message);
    }
    buf_fini(&names);
    return status;
}

/* {"name", <what>, "source"}, or the source as it is. */
static int print_source(const struct options *o, const char *what, struct bytes source)
{
    struct buf text = { 0 };

    if (!o->json) return report_write(o->command, source);
    json_put_after(&text, "{\"name\":", o->words[0]);
    buf_printf(&text, ",%s,\"source\":", what);
    json_put_bytes(&text, source);
    buf_put_bytes_raw(&text, BYTES_LIT("}\n"));
    return report_print(o->command, &text);
}

int recipe_print_source(const struct options *o, uint64_t zxid, struct bytes source)
{
    char what[40];

    snprintf(what, sizeof what, "\"zxid\":%llu", (unsigned long long) zxid);
    return print_source(o, what, source);
}

static int print_shipped(const struct options *o, const struct recipe_shipped *s)
{
    return print_source(o, "\"shipped\":true", bytes_of(s->source, s->len));
}

static int show(const struct options *o, struct remote *remote, const char *path)
{
    const struct recipe_shipped *s = recipe_find_shipped(bytes_str(o->words[0]));
    struct fetched_node n = { 0 };
    char what[40];

    if (o->words_count > 1) return recipe_show_version(o, remote, path);
    const int code = fetch_node(o, remote, &n, "%s", path);

    if (s != NULL && (code == ERR_UNREACHABLE || code == ERR_NOT_PERMITTED)) {
        report_note(o->command, "%s, so this is the built-in source; the cluster may override it",
                    code == ERR_UNREACHABLE ? "no server is reachable" : "you may not read stored recipes");
        return print_shipped(o, s);
    }
    if (code != 0 && code != ERR_NO_NODE) return ask_fail(o, code, remote->message);
    if (!n.has_data && s == NULL) return recipe_fail_missing(o, remote);
    if (!n.has_data) return print_shipped(o, s);
    snprintf(what, sizeof what, "\"version\":%llu", (unsigned long long) n.version);
    const int status = print_source(o, what, buf_bytes(&n.data));

    buf_fini(&n.data);
    return status;
}

static int rm(const struct options *o, struct remote *remote, const char *path)
{
    struct stored s = { 0 };
    struct pending_timers timers;
    struct ask a;
    int code;

    pending_timers_read(o, remote, bytes_str(o->words[0]), &timers);
    pending_timers_fini(&timers); /* only the count is needed */
    ask_init_with(&a, o, METHOD_DELETE, true, bytes_str(path));
    ask_number(&a, FLAG_VERSION, "version");
    code = ask_send_once(&a, remote, on_stored, &s);
    if (code == ERR_NO_NODE) return recipe_fail_missing(o, remote);
    if (code != 0) return ask_fail(o, code, remote->message);
    bool aborted = false;
    const int awaited = migration_await(o, remote, bytes_str(o->words[0]), s.zxid, &aborted);

    if (awaited == 0) pending_timers_report_removal(o, bytes_str(o->words[0]), &timers);
    if (awaited != 0 || !o->json) return awaited;

    struct buf text = { 0 };
    buf_printf(&text, "{\"name\":\"%s\",\"zxid\":%llu}\n", o->words[0],
               (unsigned long long) s.zxid);
    return report_print(o->command, &text);
}

int recipe_with(const struct options *o, uint32_t session_timeout_ms,
                       int (*fn)(const struct options *o, struct remote *remote,
                                 const char *path))
{
    struct recipe_path path;
    struct remote remote;
    int status = make_path(o, bytes_str(o->words[0]), &path), code;

    if (status != 0) return status;
    code = remote_open(&remote, o, session_timeout_ms);
    if (code != 0) return ask_fail(o, code, remote.message);
    status = fn(o, &remote, path.text);
    remote_close(&remote);
    return status;
}

int command_recipe_show(const struct options *o)
{
    const struct recipe_shipped *s = recipe_find_shipped(bytes_str(o->words[0]));

    if (!options_given(o, FLAG_BUILT_IN)) return recipe_with(o, 0, show);
    if (o->words_count > 1) return report_usage(o->command, "a built-in recipe has no ZXID");
    if (s != NULL) return print_shipped(o, s);
    report_note(o->command, "%s is not a built-in recipe", o->words[0]);
    return CLI_NOT_FOUND;
}

int command_recipe_rm(const struct options *o)
{
    return recipe_with(o, SESSION_TIMEOUT_DEFAULT_MS, rm);
}
