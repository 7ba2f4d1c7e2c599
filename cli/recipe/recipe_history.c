/* recipe_history.c -- `tidelock recipe history` and `rollback`: the versions that the
 * servers keep of a recipe, by the zxid of the transaction that put them. */
#include <stdio.h>
#include <stdlib.h>

#include "cli/common/ask.h"
#include "cli/common/children.h"
#include "cli/commands.h"
#include "cli/common/confirm.h"
#include "cli/common/fetch.h"
#include "cli/recipe/bundle_store.h"
#include "cli/common/json.h"
#include "cli/recipe/migration.h"
#include "cli/recipe/recipe.h"
#include "cli/common/report.h"
#include "core/base/limits.h"
#include "core/machine/script.h"

struct version {
    uint64_t zxid;
    int64_t since_ms; /* when it was put, or, of a kept one, when it was replaced */
    struct fetched_node node; /* without data: from here on there was none in the tree */
};

static int read_version(const struct options *o, struct remote *remote, const char *path,
                        struct version *v)
{
    const int code = fetch_node(o, remote, &v->node, "%s", path);

    if (v->zxid == 0) v->zxid = v->node.mzxid;
    v->since_ms = (int64_t) v->node.mtime_ms;
    return code;
}

/* The recipe's own node. A source that a failed migration restored keeps its zxid and time. */
static int read_current(const struct options *o, struct remote *remote, const char *path,
                        struct version *v)
{
    struct recipe_stamp stamp;

    v->zxid = 0;
    int code = read_version(o, remote, path, v);

    if (code == 0) code = migration_read_stamp(o, remote, bytes_str(o->words[0]), &stamp);
    if (code != 0 || stamp.source_mzxid != v->zxid) return code;
    v->zxid = stamp.source_zxid;
    v->since_ms = (int64_t) stamp.source_ms;
    return 0;
}

struct kept_path {
    char text[sizeof SCRIPT_HISTORY + RECIPE_NAME_BYTES_MAX + 32];
};

static struct kept_path path_of_kept(const char *name, uint64_t zxid)
{
    struct kept_path path;

    snprintf(path.text, sizeof path.text, SCRIPT_HISTORY "/%s/%020llu", name,
             (unsigned long long) zxid);
    return path;
}

/* The version that was put by `zxid`, kept or the newest. ERR_NO_NODE: neither is. */
static int find_version(const struct options *o, struct remote *remote, const char *path,
                        uint64_t zxid, struct version *v)
{
    int code;

    v->zxid = zxid;
    code = read_version(o, remote, path_of_kept(o->words[0], zxid).text, v);
    if (code != ERR_NO_NODE) return code == 0 && !v->node.has_data ? ERR_NO_NODE : code;
    code = read_current(o, remote, path, v);
    return code == 0 && v->zxid != zxid ? ERR_NO_NODE : code;
}

/* The second word, if there is one, into *zxid. Returns 0, or the exit status of a mistake
 * that was told. */
static int read_zxid(const struct options *o, uint64_t *zxid)
{
    *zxid = 0;
    if (o->words_count < 2 || options_read_number(o->words[1], 1, UINT64_MAX, zxid)) return 0;
    return report_usage(
        o->command,
        "a version must be given as a zxid from `tidelock recipe history`, not '%s'",
        o->words[1]);
}

static int fail_no_version(const struct options *o)
{
    report_note(o->command, "%s: no such version is stored; see `tidelock recipe history`",
                o->words[0]);
    return CLI_NOT_FOUND;
}

int recipe_show_version(const struct options *o, struct remote *remote, const char *path)
{
    struct version v = { 0 };
    uint64_t zxid;
    int status = read_zxid(o, &zxid), code;

    if (status != 0) return status;
    code = find_version(o, remote, path, zxid, &v);
    status = code == ERR_NO_NODE ? fail_no_version(o)
             : code != 0         ? ask_fail(o, code, remote->message)
                                 : recipe_print_source(o, zxid, buf_bytes(&v.node.data));
    buf_fini(&v.node.data);
    return status;
}

/* --- history --- */

static void put_line(const struct options *o, struct buf *text, const struct version *v,
                     bool newest)
{
    const unsigned long long zxid = v->zxid, bytes = v->node.data.len;
    const struct report_time since = report_time((uint64_t)v->since_ms);

    if (o->json) {
        if (text->ptr[text->len - 1] == '}') buf_put_u8(text, ',');
        buf_printf(text, "{\"zxid\":%llu,\"bytes\":", zxid);
        if (!v->node.has_data) buf_printf(text, "null,");
        else buf_printf(text, "%llu,", bytes);
        buf_printf(text, "\"newest\":%s,\"%s\":%lld}", newest ? "true" : "false",
                   newest ? "put_ms" : "replaced_ms", (long long) v->since_ms);
    } else if (!v->node.has_data) {
        buf_printf(text, "%llu removed\n", zxid);
    } else {
        buf_printf(text, "%llu %llu bytes, %s %s\n", zxid, bytes,
                   newest ? "the newest, stored" : "replaced", since.text);
    }
}

static int put_kept(const struct options *o, struct remote *remote, struct buf *text)
{
    struct kept_path directory = path_of_kept(o->words[0], 0);
    struct version v = { 0 };
    struct buf names = { 0 };
    int code;

    *strrchr(directory.text, '/') = '\0';
    code = children_ask(o, remote, bytes_str(directory.text), &names);
    struct reader r = reader_of(buf_bytes(&names));
    if (code == ERR_NO_NODE) code = 0;
    while (code == 0 && reader_left(&r) > 0) {
        char name[32];
        struct bytes one = read_bytes(&r, names.len);

        snprintf(name, sizeof name, "%.*s", (int) one.len, (const char *) one.ptr);
        v.zxid = strtoull(name, NULL, 10);
        code = read_version(o, remote, path_of_kept(o->words[0], v.zxid).text, &v);
        if (code == 0) put_line(o, text, &v, false);
        if (code == ERR_NO_NODE) code = 0; /* it made room meanwhile */
    }
    buf_fini(&names);
    buf_fini(&v.node.data);
    return code;
}

static int history(const struct options *o, struct remote *remote, const char *path)
{
    struct version newest = { 0 };
    struct buf text = { 0 };
    int code, status;

    if (o->json) buf_printf(&text, "{\"versions\":[");
    code = put_kept(o, remote, &text);
    const size_t kept = text.len;
    if (code == 0) code = read_current(o, remote, path, &newest);
    if (code == 0 && newest.node.has_data) put_line(o, &text, &newest, true);
    if (o->json) buf_printf(&text, "]}\n");
    if (code == ERR_NO_NODE && kept > (o->json ? strlen("{\"versions\":[") : 0)) code = 0;
    status = code == ERR_NO_NODE ? recipe_fail_missing(o, remote)
             : code != 0         ? ask_fail(o, code, remote->message)
                                 : report_write(o->command, buf_bytes(&text));
    buf_fini(&text);
    buf_fini(&newest.node.data);
    return status;
}

int command_recipe_history(const struct options *o)
{
    return recipe_with(o, 0, history);
}

/* --- rollback --- */

/* The newest version that is kept; 0: there is none. */
static int find_newest(const struct options *o, struct remote *remote, uint64_t *zxid)
{
    struct kept_path directory = path_of_kept(o->words[0], 0);
    struct buf names = { 0 };
    struct version v = { 0 };
    int code;

    *zxid = 0;
    *strrchr(directory.text, '/') = '\0';
    code = children_ask(o, remote, bytes_str(directory.text), &names);
    struct reader r = reader_of(buf_bytes(&names));
    while (code == 0 && reader_left(&r) > 0) {
        char name[32];
        struct bytes one = read_bytes(&r, names.len);
        uint64_t number;

        snprintf(name, sizeof name, "%.*s", (int) one.len, (const char *) one.ptr);
        number = strtoull(name, NULL, 10);
        code = read_version(o, remote, path_of_kept(o->words[0], number).text, &v);
        if (code == 0 && v.node.has_data) *zxid = number;
    }
    buf_fini(&names);
    buf_fini(&v.node.data);
    return code;
}

/* Storing the same source again would add a version, so it is left out. */
static int restore(const struct options *o, struct remote *remote, const char *path, uint64_t zxid)
{
    struct version v = { 0 };
    struct fetched_node now = { 0 };
    const int code = find_version(o, remote, path, zxid, &v);
    int status = 0;

    if (code != 0) {
        status = code == ERR_NO_NODE ? fail_no_version(o) : ask_fail(o, code, remote->message);
    } else if (fetch_node(o, remote, &now, "%s", path) == 0 &&
               bytes_equal(buf_bytes(&now.data), buf_bytes(&v.node.data))) {
        report_note(o->command, "there is nothing to undo: %s already has that source", o->words[0]);
    } else {
        status = recipe_store(o, remote, path, buf_bytes(&v.node.data));
    }
    buf_fini(&now.data);
    buf_fini(&v.node.data);
    return status;
}

static int rollback(const struct options *o, struct remote *remote, const char *path)
{
    uint64_t zxid;
    const int status = read_zxid(o, &zxid);

    return status != 0 ? status : restore(o, remote, path, zxid);
}

int recipe_fail_deployed(const struct options *o)
{
    report_note(o->command, "%s was deployed again meanwhile, so nothing was changed", o->words[0]);
    return CLI_CONFLICT;
}

/* Finds the previous version, and the node that it would replace. Returns the exit status. */
static int find_previous(const struct options *o, uint64_t *zxid, struct fetched_node *now)
{
    struct remote remote;
    int code = remote_open(&remote, o, 0), status;

    if (code != 0) return ask_fail(o, code, remote.message);
    code = fetch_node(o, &remote, now, SCRIPT_DIRECTORY "/%s", o->words[0]);
    buf_fini(&now->data);
    if (code == 0 || code == ERR_NO_NODE) code = find_newest(o, &remote, zxid);
    if (code == 0 || code == ERR_NO_NODE)
        status = migration_reject_late_abort(o, &remote, bytes_str(o->words[0]), 0, *zxid);
    else status = ask_fail(o, code, remote.message);
    remote_close(&remote);
    return status == 0 && *zxid == 0 ? fail_no_version(o) : status;
}

/* The rollback replaces only the version that the operator has seen, also as a printed command. */
static int propose(const struct options *o)
{
    struct options named = *o;
    struct fetched_node seen = { 0 }, now = { 0 };
    char change[24], version[24];
    uint64_t zxid = 0;
    int status = find_previous(o, &zxid, &seen);

    if (status != 0) return status;
    snprintf(change, sizeof change, "%llu", (unsigned long long) zxid);
    snprintf(version, sizeof version, "%llu", (unsigned long long) seen.version);
    report_note(o->command, "%s would return to its previous version, %s", o->words[0], change);
    named.words[named.words_count++] = change;
    if (seen.mzxid != 0 && !options_given(o, FLAG_VERSION)) {
        named.given |= FLAG_BIT(VERSION);
        named.text[FLAG_VERSION] = version;
        named.number[FLAG_VERSION] = seen.version;
    }
    status = confirm_undo(&named, change);
    if (status == 0) status = find_previous(o, &zxid, &now);
    if (status == 0 && now.mzxid != seen.mzxid) status = recipe_fail_deployed(o);
    return status != 0 ? status : recipe_with(&named, SESSION_TIMEOUT_DEFAULT_MS, rollback);
}

/* With *zxid 0, it only shows what would be restored, and sets *zxid unless that is nothing. */
static int rollback_folder(const struct options *o, uint64_t *zxid, bool was_proposed)
{
    struct bundle *f = mem_zalloc(sizeof *f);
    int status = bundle_open(o, o->words[0], f);

    if (status == 0) status = bundle_rollback(o, f, zxid, was_proposed);
    bundle_close(f);
    free(f);
    return status;
}

static int propose_folder(const struct options *o)
{
    char change[24];
    uint64_t zxid = 0;
    int status = rollback_folder(o, &zxid, false);

    if (status != 0 || zxid == 0) return status;
    snprintf(change, sizeof change, "%llu", (unsigned long long) zxid);
    status = confirm_undo(o, change);
    return status != 0 ? status : rollback_folder(o, &zxid, true);
}

/* A recipe has no slash in its name, so ./NAME is the folder. */
int command_recipe_rollback(const struct options *o)
{
    uint64_t zxid;
    const int status = read_zxid(o, &zxid);

    if (status != 0) return status;
    if (strchr(o->words[0], '/') != NULL)
        return zxid == 0 ? propose_folder(o) : rollback_folder(o, &zxid, false);
    if (zxid == 0 && recipe_name_is_legal(bytes_str(o->words[0]))) return propose(o);
    return recipe_with(o, SESSION_TIMEOUT_DEFAULT_MS, rollback);
}
