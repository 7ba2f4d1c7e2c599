/* bundle_store.c -- `tidelock recipe put` and `rollback` for a directory, which change
 * all its recipes in one transaction. Each write is conditional on what was read, so no
 * concurrent change is lost. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/common/ask.h"
#include "cli/common/children.h"
#include "cli/recipe/bundle_store.h"
#include "cli/common/fetch.h"
#include "cli/common/fields.h"
#include "cli/recipe/declarations.h"
#include "cli/recipe/migration.h"
#include "cli/recipe/pending_timers.h"
#include "cli/common/report.h"
#include "cli/recipe/recipe.h"
#include "core/base/limits.h"
#include "core/machine/migration_state.h"
#include "core/machine/script.h"

struct path {
    char text[sizeof SCRIPT_HISTORY + RECIPE_NAME_BYTES_MAX + 32];
};

/* The stored state of one recipe. */
struct folder_standing {
    struct fetched_node node;
    /* The zxid that stored or removed the recipe, or 0 if the recipe never existed. */
    uint64_t since;
    struct pending_timers timers;
    bool removed;
};

struct folder_store {
    const struct options *o;
    const struct bundle *f;
    struct remote remote;
    struct folder_standing stand[BUNDLE_RECIPES_MAX];
    const char *done[BUNDLE_RECIPES_MAX]; /* the action to report; NULL: unchanged */
    struct buf ops;
    uint32_t ops_count;
    bool is_marked;
    uint64_t zxid;
};

/* --- reading the stored recipes --- */

/* A missing node is not an error. */
static int read_node(struct folder_store *s, const char *path, struct fetched_node *node)
{
    const int code = fetch_node(s->o, &s->remote, node, "%s", path);

    return code == ERR_NO_NODE ? 0 : code;
}

static struct path recipe_path(const struct bundle *f, size_t i)
{
    struct path path;

    snprintf(path.text, sizeof path.text, SCRIPT_DIRECTORY "/%.*s", PRINTED(f->at[i].name));
    return path;
}

static struct path history_path(const struct bundle *f, size_t i)
{
    struct path path;

    snprintf(path.text, sizeof path.text, SCRIPT_HISTORY "/%.*s", PRINTED(f->at[i].name));
    return path;
}

/* Finds the newest version in the history that is older than `zxid`, or 0. */
static int find_before(struct folder_store *s, size_t i, uint64_t zxid, uint64_t *before)
{
    const struct path directory = history_path(s->f, i);
    struct buf names = { 0 };
    const int code = children_ask(s->o, &s->remote, bytes_str(directory.text), &names);
    struct reader r = reader_of(buf_bytes(&names));

    *before = 0;
    while (code == 0 && reader_left(&r) > 0) {
        char name[32];
        const struct bytes one = read_bytes(&r, names.len);

        snprintf(name, sizeof name, "%.*s", PRINTED(one));
        const uint64_t kept = strtoull(name, NULL, 10);
        if (kept < zxid) *before = kept;
    }
    buf_fini(&names);
    return code == ERR_NO_NODE ? 0 : code;
}

static int read_all(struct folder_store *s)
{
    int code = 0;

    for (size_t i = 0; i < s->f->count && code == 0; i++) {
        struct folder_standing *at = &s->stand[i];

        code = read_node(s, recipe_path(s->f, i).text, &at->node);
        at->since = at->node.mzxid;
        if (code == 0 && !at->node.has_data)
            code = find_before(s, i, UINT64_MAX, &at->since);
    }
    return code;
}

/* A failed migration stores the recipe's previous source again, under a new zxid. This
 * function resets `since` to the source's original zxid, so that a rollback does not
 * mistake that write for the latest deployment. */
static int apply_stamps(struct folder_store *s)
{
    struct recipe_stamp stamp;
    int code = 0;

    for (size_t i = 0; i < s->f->count && code == 0; i++) {
        struct folder_standing *at = &s->stand[i];

        if (!at->node.has_data) continue;
        code = migration_read_stamp(s->o, &s->remote, s->f->at[i].name, &stamp);
        if (code == 0 && stamp.source_mzxid == at->since) at->since = stamp.source_zxid;
    }
    return code;
}

/* --- one transaction --- */

static void put_op(struct folder_store *s, size_t i, const char *kind, uint32_t parts)
{
    s->ops_count++;
    pack_array(&s->ops, parts);
    pack_cstr(&s->ops, kind);
    pack_cstr(&s->ops, recipe_path(s->f, i).text);
}

/* Without a check, the servers take the transaction for a program's, which may not bring back a
 * replaced source. */
static void mark_as_deliberate(struct folder_store *s, size_t i)
{
    if (s->is_marked) return;
    s->is_marked = true;
    put_op(s, i, "check", 2);
}

static void put_source(struct folder_store *s, size_t i, struct bytes source)
{
    if (s->stand[i].node.has_data) {
        pending_timers_read(s->o, &s->remote, s->f->at[i].name, &s->stand[i].timers);
        mark_as_deliberate(s, i);
        put_op(s, i, "set", 4);
        pack_bin(&s->ops, source);
        pack_uint(&s->ops, s->stand[i].node.version);
    } else {
        put_op(s, i, "create", 4);
        pack_bin(&s->ops, source);
        pack_map(&s->ops, 1);
        pack_cstr(&s->ops, "parents");
        pack_bool(&s->ops, true);
    }
}

static void put_delete(struct folder_store *s, size_t i)
{
    pending_timers_read(s->o, &s->remote, s->f->at[i].name, &s->stand[i].timers);
    s->stand[i].removed = true;
    put_op(s, i, "delete", 3);
    pack_uint(&s->ops, s->stand[i].node.version);
}

/* Makes the transaction fail if the recipe's migration has ended meanwhile. */
static void put_migration_check(struct folder_store *s, size_t i)
{
    struct buf path = { 0 };

    migration_path(&path, s->f->at[i].name, "");
    s->ops_count++;
    pack_array(&s->ops, 2);
    pack_cstr(&s->ops, "check");
    pack_str(&s->ops, buf_bytes(&path));
    buf_fini(&path);
}

static void on_stored(void *ctx, const msgpack_object *result)
{
    struct folder_store *s = ctx;

    s->zxid = field_uint(result, "zxid");
}

static int commit(struct folder_store *s)
{
    struct ask a;

    if (s->ops_count == 0) return 0;
    ask_init(&a, s->o, METHOD_MULTI, true);
    pack_array(&a.params, s->ops_count);
    buf_put_bytes_raw(&a.params, buf_bytes(&s->ops));
    a.args_count = 1;
    return ask_send_once(&a, &s->remote, on_stored, s);
}

/* --- output --- */

static int tell(const struct folder_store *s)
{
    struct buf text = { 0 };

    if (s->o->json) buf_printf(&text, "{\"zxid\":%" PRIu64 ",\"recipes\":[", s->zxid);
    for (size_t i = 0; i < s->f->count; i++) {
        /* The name is NUL-terminated. */
        const char *name = (const char *) s->f->at[i].name.ptr;

        if (s->o->json) {
            buf_printf(&text, "%s{\"name\":\"%s\",\"changed\":%s}", i > 0 ? "," : "", name,
                       s->done[i] != NULL ? "true" : "false");
        } else {
            buf_printf(&text, "%s %s\n", name,
                       s->done[i] != NULL ? s->done[i] : "unchanged");
        }
    }
    if (s->o->json) buf_printf(&text, "]}\n");
    return report_print(s->o->command, &text);
}

static int fail(const struct folder_store *s, int code)
{
    if (code == ERR_BAD_VERSION || code == ERR_NODE_EXISTS || code == ERR_NO_NODE) {
        report_note(s->o->command,
                    "nothing was stored because another client changed a recipe at the "
                    "same time; try again");
        return CLI_CONFLICT;
    }
    return ask_fail(s->o, code, s->remote.message);
}

static void drop(struct folder_store *s)
{
    remote_close(&s->remote);
    for (size_t i = 0; i < s->f->count; i++) {
        buf_fini(&s->stand[i].node.data);
        pending_timers_fini(&s->stand[i].timers);
    }
    buf_fini(&s->ops);
    free(s);
}

static void report_consequences(struct folder_store *s, size_t i)
{
    const struct folder_standing *at = &s->stand[i];
    const struct bytes name = s->f->at[i].name;

    if (at->removed) pending_timers_report_removal(s->o, name, &at->timers);
    else pending_timers_report_orphans(s->o, &s->remote, name, &at->timers);
}

static int finish(struct folder_store *s, int code)
{
    if (code == 0) code = commit(s);
    int status = code == 0 ? 0 : fail(s, code);
    bool aborted = false;

    for (size_t i = 0; i < s->f->count && status == 0; i++) {
        if (s->done[i] != NULL)
            status = migration_await(s->o, &s->remote, s->f->at[i].name, s->zxid, &aborted);
    }
    for (size_t i = 0; i < s->f->count && status == 0; i++) report_consequences(s, i);
    if (status == 0) status = tell(s);

    drop(s);
    return status;
}

/* On failure, prints the error, sets *status and returns NULL. */
static struct folder_store *begin(const struct options *o, const struct bundle *f,
                                  int *status)
{
    struct folder_store *s = mem_zalloc(sizeof *s);

    s->o = o;
    s->f = f;
    const int code = remote_open(&s->remote, o, SESSION_TIMEOUT_DEFAULT_MS);

    if (code == 0) return s;
    *status = ask_fail(o, code, s->remote.message);
    free(s);
    return NULL;
}

/* --- put --- */

int bundle_put(const struct options *o, const struct bundle *f)
{
    int status = 0, code;
    struct folder_store *s = begin(o, f, &status);

    if (s == NULL) return status;
    code = read_all(s);
    for (size_t i = 0; i < f->count && code == 0; i++) {
        const struct folder_standing *at = &s->stand[i];

        if (!at->node.has_data && recipe_find_shipped(f->at[i].name) != NULL &&
            !options_given(o, FLAG_SHIPPED)) {
            report_note(o->command,
                        "%.*s is a built-in recipe that other clients may rely on; rename "
                        "your recipe, or pass --shipped to override the built-in one",
                        PRINTED(f->at[i].name));
            drop(s);
            return CLI_CONFLICT;
        }
        if (at->node.has_data && bytes_equal(buf_bytes(&at->node.data), f->at[i].source))
            continue;
        /* All recipes share one directory, so the first file's path is enough to locate
         * their libraries. */
        const int review = declarations_review(o, &s->remote, f->read[0].file,
                                               f->at[i].name, f->at[i].source);

        if (status == 0) status = review;
        put_source(s, i, f->at[i].source);
        s->done[i] = "stored";
    }
    if (status == 0) return finish(s, code);
    drop(s);
    return status;
}

/* --- rollback --- */

/* Restores the version that the recipe had after the transaction `zxid`. */
static int restore(struct folder_store *s, size_t i, uint64_t zxid)
{
    struct fetched_node before = { 0 };
    struct path path = history_path(s->f, i);
    bool migrates = false;
    uint64_t kept;
    int code = find_before(s, i, zxid + 1, &kept);

    snprintf(path.text + strlen(path.text), 24, "/%020" PRIu64, kept);
    if (code == 0) code = read_node(s, path.text, &before);
    if (code == 0) code = migration_find(s->o, &s->remote, s->f->at[i].name, &migrates);
    if (code == 0 && migrates) put_migration_check(s, i);
    if (code == 0 && before.has_data) {
        if (migrates ||
            !bytes_equal(buf_bytes(&before.data), buf_bytes(&s->stand[i].node.data))) {
            put_source(s, i, buf_bytes(&before.data));
            s->done[i] = "put back";
        }
    } else if (code == 0 && s->stand[i].node.has_data) {
        put_delete(s, i);
        s->done[i] = "removed";
    }
    buf_fini(&before.data);
    return code;
}

static int reject_late_abort(struct folder_store *s, uint64_t newest)
{
    const uint64_t advised = s->ops_count > 0 ? newest - 1 : 0;
    int status = 0;

    for (size_t i = 0; i < s->f->count && status == 0; i++)
        status = migration_reject_late_abort(s->o, &s->remote, s->f->at[i].name, newest,
                                             advised);
    return status;
}

static int preview(struct folder_store *s, uint64_t newest, uint64_t *zxid)
{
    int status = reject_late_abort(s, newest);

    if (status == 0 && s->ops_count == 0) status = tell(s);
    for (size_t i = 0; i < s->f->count && status == 0; i++) {
        if (s->done[i] == NULL) continue;
        report_note(s->o->command, "%.*s would be %s", PRINTED(s->f->at[i].name),
                    s->done[i]);
        *zxid = newest - 1;
    }
    drop(s);
    return status;
}

int bundle_rollback(const struct options *o, const struct bundle *f, uint64_t *zxid,
                    bool was_proposed)
{
    int status = 0, code;
    struct folder_store *s = begin(o, f, &status);
    uint64_t newest = 0;

    if (s == NULL) return status;
    code = read_all(s);
    if (code == 0) code = apply_stamps(s);
    for (size_t i = 0; i < f->count; i++) {
        if (s->stand[i].since > newest) newest = s->stand[i].since;
    }
    if (code == 0 && was_proposed && newest != *zxid + 1) {
        drop(s);
        return recipe_fail_deployed(o);
    }
    const uint64_t target = *zxid != 0 || newest == 0 ? *zxid : newest - 1;

    for (size_t i = 0; i < f->count && code == 0; i++) {
        if (s->stand[i].since > target) code = restore(s, i, target);
    }
    return code == 0 && *zxid == 0 ? preview(s, newest, zxid) : finish(s, code);
}
