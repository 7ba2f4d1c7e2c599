#include "cli/history/revert_plan.h"

#include <inttypes.h>
#include <search.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/common/ask.h"
#include "cli/common/confirm.h"
#include "cli/common/fields.h"
#include "cli/common/nodes_walk.h"
#include "cli/common/report.h"
#include "core/base/errors.h"
#include "core/base/escape.h"
#include "core/tree/path.h"

enum {
    STEP_PAUSE_MS_MAX = 60000, /* longer than the failover of a deleting client */
    PAGE_ENTRIES = 256,        /* the most that a server sends */
};

/* --- the undos --- */

static int compare_paths(const void *a, const void *b)
{
    return strcmp(((const struct undo *) a)->path, ((const struct undo *) b)->path);
}

static int compare_in_walk_order(const void *a, const void *b)
{
    return nodes_walk_cmp(bytes_str((*(struct undo *const *) a)->path),
                          bytes_str((*(struct undo *const *) b)->path));
}

static void undo_free(void *undo)
{
    struct undo *u = undo;

    free(u->path);
    buf_fini(&u->target.data);
    buf_fini(&u->deleted.data);
    free(u);
}

static char *text_of(struct bytes path)
{
    return memcpy(mem_zalloc(path.len + 1), path.ptr, path.len);
}

struct undo *plan_find(const struct plan *p, struct bytes path)
{
    const struct undo key = { .path = text_of(path) };
    struct undo *const *known = tfind(&key, &p->by_path, compare_paths);

    free(key.path);
    return known != NULL ? *known : NULL;
}

struct undo *plan_add(struct plan *p, struct bytes path)
{
    struct undo *u = mem_zalloc(sizeof *u);

    u->path = text_of(path);
    struct undo **known = tsearch(u, &p->by_path, compare_paths);

    CHECK(known != NULL);
    if (*known != u) {
        undo_free(u);
        return *known;
    }
    p->undos = mem_grow(p->undos, (p->count + 1) * sizeof p->undos[0]);
    return p->undos[p->count++] = u;
}

static void drop_undos(struct plan *p)
{
    tdestroy(p->by_path, undo_free);
    p->by_path = NULL;
    p->count = 0;
}

void plan_fini(struct plan *p)
{
    drop_undos(p);
    free(p->undos);
    buf_fini(&p->erased);
    buf_fini(&p->thinned);
    buf_fini(&p->parent);
}

bool paths_cover(const struct buf *paths, struct bytes path)
{
    for (struct reader all = reader_of(buf_bytes(paths)); reader_left(&all) > 0;) {
        if (path_is_within(path, read_bytes(&all, SIZE_MAX))) return true;
    }
    return false;
}

bool paths_have(const struct buf *paths, struct bytes path)
{
    for (struct reader all = reader_of(buf_bytes(paths)); reader_left(&all) > 0;) {
        if (bytes_equal(path, read_bytes(&all, SIZE_MAX))) return true;
    }
    return false;
}

int plan_refuse(struct plan *p, int code, const char *path, const char *format, ...)
{
    char why[sizeof p->remote.message / 2];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(why, sizeof why, format, arguments);
    va_end(arguments);
    snprintf(p->remote.message, sizeof p->remote.message, "%s %s",
             escape_text(bytes_str(path)).text, why);
    return code;
}

/* --- one entry; the newest comes first --- */

static void choose_change(struct plan *p, struct undo *u, const msgpack_object *entry)
{
    const struct bytes old = field_bytes(entry, "old");

    p->is_hidden |= field_is_true(entry, "hidden") && !entry_is(entry, "create");
    if (u->is_chosen && u->first_zxid == u->latest.zxid && !u->latest.exists &&
        !u->deleted.exists)
        u->deleted = u->target;
    else buf_fini(&u->target.data);
    u->target = (struct past_node){ .exists = !entry_is(entry, "create"),
                                    .is_null = old.ptr == NULL,
                                    .is_container = field_is_true(entry, "container"),
                                    .ttl_ms = field_uint(entry, "ttl") };
    buf_put_bytes_raw(&u->target.data, old);
    u->is_chosen = true;
    u->first_zxid = field_uint(entry, "zxid");
    u->is_private |= field_is_true(entry, "private");
    if (field_uint(entry, "sequence") > u->sequence)
        u->sequence = field_uint(entry, "sequence");
}

static void take_change(struct plan *p, const msgpack_object *entry, bool is_in_scope)
{
    struct undo *u = plan_add(p, field_bytes(entry, "path"));
    const bool has_recipe = field_bytes(entry, "recipe").len > 0;
    const bool has_client = field_bytes(entry, "client").len > 0;

    if (u->latest.zxid == 0) {
        u->latest.exists = !entry_is(entry, "delete");
        u->latest.has_recipe = has_recipe;
        u->latest.has_client = has_client;
        u->latest.zxid = field_uint(entry, "zxid");
        u->latest.session = field_uint(entry, "session");
    } else if (u->earlier_call_zxid == 0 && (has_recipe || !has_client)) {
        u->earlier_call_zxid = field_uint(entry, "zxid");
    }
    u->has_returned |= entry_is(entry, "create") && !has_recipe;
    u->is_missing |=
        is_in_scope && entry_is(entry, "delete") && !has_recipe && !u->has_returned;
    plan_note_state(p, u, entry);
    if (is_in_scope && !u->is_complete) choose_change(p, u, entry);
    else if (u->is_chosen) u->is_complete = true;
    else u->has_later = true;
}

/* The marker of a series has '#' for the digits of its names. */
static struct bytes directory_of_series(const struct plan *p, struct bytes path)
{
    const uint8_t *digits = memmem(path.ptr, path.len, "##########", 10);

    if (digits == NULL || (size_t) (digits - path.ptr) < strlen(p->o->words[0]))
        return path;
    return path_parent(bytes_of(path.ptr, (size_t) (digits - path.ptr) + 1));
}

/* For an entry that is no change, and may stand for a chosen one. Returns false if reading is futile. */
static bool take_loss(struct plan *p, const msgpack_object *entry)
{
    const struct bytes path = directory_of_series(p, field_bytes(entry, "path"));

    if (entry_is(entry, "erased")) {
        p->erased_zxid = field_uint(entry, "zxid");
        if (!paths_have(&p->erased, path)) buf_put_bytes(&p->erased, path);
    } else if (p->is_recursive && !entry_is(entry, "gap")) {
        if (!paths_have(&p->thinned, path)) buf_put_bytes(&p->thinned, path);
    } else if (!entry_is(entry, "thinned") || p->lacks_moment) {
        p->is_incomplete = true;
    }
    return !p->is_incomplete;
}

static bool take_after_moment(void *ctx, const msgpack_object *entry)
{
    struct plan *p = ctx;

    p->has_entries |= !entry_is(entry, "gap");
    if (field_uint(entry, p->scope.at.field) <= p->scope.at.value) return false;
    if (!entry_is_change(entry)) return take_loss(p, entry);
    take_change(p, entry, true);
    return true;
}

static bool is_of_top(const struct plan *p, const msgpack_object *entry, const char *kind)
{
    return entry_is(entry, kind) &&
           bytes_equal(field_bytes(entry, "path"), bytes_str(p->o->words[0]));
}

static void note_step(struct plan *p, const msgpack_object *entry)
{
    p->change.zxid = field_uint(entry, "zxid");
    p->change.time_ms = field_uint(entry, "time_ms");
}

static bool is_step(const struct plan *p, const msgpack_object *entry)
{
    return entry_is(entry, "delete") && field_uint(entry, "session") == p->change.session &&
           field_bytes(entry, "recipe").len == 0;
}

/* An entry before the last transaction. Other clients' changes can lie between the steps. */
static bool take_earlier(struct plan *p, const msgpack_object *entry)
{
    if (p->scope.is_range) {
        if (field_uint(entry, "zxid") < p->scope.first) return false;
        if (!entry_is_change(entry)) return take_loss(p, entry);
    } else if (!p->change.is_traced || !p->is_recursive || is_of_top(p, entry, "create") ||
               field_uint(entry, "time_ms") + STEP_PAUSE_MS_MAX < p->change.time_ms) {
        return false;
    } else if (!entry_is_change(entry)) {
        p->change.may_have_more = !entry_is(entry, "erased");
        return !p->change.may_have_more;
    }
    if (is_step(p, entry)) note_step(p, entry);
    take_change(p, entry, is_step(p, entry));
    return true;
}

/* The traffic of workers is nobody's mistake, so it is not proposed as the latest change. */
static bool take_for_transactions(void *ctx, const msgpack_object *entry)
{
    struct plan *p = ctx;
    const uint64_t zxid = field_uint(entry, "zxid");

    if (p->scope.last == 0 && entry_is_change(entry) &&
        !(p->is_recursive && entry_is_coordination(entry)))
        p->scope.last = zxid;
    if (zxid < p->scope.last) return p->change.is_found && take_earlier(p, entry);
    if (entry_is(entry, "gap") && field_uint(entry, "from_zxid") > p->scope.last)
        return true;
    if (!entry_is_change(entry)) return take_loss(p, entry);
    if (zxid == p->scope.last) {
        p->change.is_found = true;
        p->change.is_traced |= is_of_top(p, entry, "delete");
        p->change.session = field_uint(entry, "session");
        note_step(p, entry);
    }
    take_change(p, entry, zxid == p->scope.last);
    return true;
}

/* --- all entries --- */

/* The server rejects a moment that the cluster never had. */
static int check_moment(struct plan *p)
{
    const int code = moment_read_value(p->o, &p->remote, p->scope.at, NULL, NULL);

    p->lacks_moment = code == ERR_LAGGED;
    return code == ERR_NO_NODE || code == ERR_LAGGED || code == ERR_NOT_PERMITTED ? 0
                                                                                  : code;
}

/* A deleted directory is read with its subtree, which may have gone with it. */
static int read_changes(struct plan *p)
{
    struct entries e = { .each = p->scope.at.field != NULL ? take_after_moment
                                                           : take_for_transactions,
                         .ctx = p,
                         .page_size = p->is_recursive ? PAGE_ENTRIES : 0,
                         .recursive = p->is_recursive };
    const int code = entries_read(p->o, &p->remote, &e);

    if (code != 0) return code;
    if (e.is_partial)
        return plan_refuse(p, ERR_NOT_PERMITTED, p->o->words[0],
                           "has changes that you may not read");
    const struct undo *top = plan_find(p, bytes_str(p->o->words[0]));

    if (p->is_recursive || !undo_is_restored(top) || top->latest.exists ||
        top->sequence == 0)
        return 0;
    drop_undos(p);
    p->is_recursive = true;
    return read_changes(p);
}

/* Without --recursive, only the parts of its recipe's state go with a node. */
static int leave_children(struct plan *p)
{
    const struct undo *top = plan_find(p, bytes_str(p->o->words[0]));

    buf_clear(&p->thinned);
    for (size_t i = 0; i < p->count; i++) {
        struct undo *u = p->undos[i];

        if (!u->is_chosen || u == top || u->root == top) continue;
        if (p->scope.at.field == NULL)
            return plan_refuse(p, ERR_REFUSED, top->path,
                               "was deleted with its children: pass --recursive");
        u->is_chosen = false;
    }
    return 0;
}

/* One session can also have deleted nodes on purpose, so the operator decides about earlier steps. */
static int refuse_step(struct plan *p)
{
    struct buf command = { 0 };
    char range[48];

    snprintf(range, sizeof range, "%" PRIu64 "..%" PRIu64, p->change.zxid, p->scope.last);
    confirm_put_command(&command, p->o, range);
    (void) plan_refuse(
        p, ERR_REFUSED, p->o->words[0], "%s, run `%.*s`",
        p->change.may_have_more
            ? "has an incomplete history, so its deletion may have had earlier "
              "steps: to undo the recorded ones"
            : "was deleted in several steps: to undo all of them",
        PRINTED(command));
    buf_fini(&command);
    return ERR_REFUSED;
}

static int check_history(struct plan *p)
{
    const char *top = p->o->words[0];

    if (p->is_hidden)
        return plan_refuse(p, ERR_NOT_PERMITTED, top,
                           "has past values that need the permission `write`");
    if (p->is_incomplete)
        return plan_refuse(p, ERR_LAGGED, top,
                           "has an incomplete history: see `tidelock history`");
    if (p->scope.at.field != NULL && !p->has_entries &&
        ask_about(p->o, &p->remote, METHOD_STAT, bytes_str(top), NULL, NULL) == ERR_NO_NODE)
        return plan_refuse(p, ERR_NO_NODE, top,
                           "does not exist, and has no recorded change");
    if (p->scope.at.field != NULL || p->change.is_found) return 0;
    if (p->erased.len > 0)
        return plan_refuse(p, ERR_LAGGED, top,
                           "has an incomplete history: an administrator has erased it");
    return plan_refuse(p, ERR_NO_NODE, top,
                       p->scope.last == 0 ? "has no recorded change"
                                          : "has no recorded change with that zxid: see "
                                            "`tidelock history`");
}

int plan_read(struct plan *p)
{
    int code = p->scope.at.field != NULL ? check_moment(p) : 0;

    if (code == 0) code = read_changes(p);
    if (code == 0) code = check_history(p);
    if (code != 0) return code;
    plan_group(p);
    if (p->count > 0) qsort(p->undos, p->count, sizeof p->undos[0], compare_in_walk_order);
    if (!options_given(p->o, FLAG_RECURSIVE)) code = leave_children(p);
    if (code != 0 || p->scope.at.field != NULL || p->scope.is_range) return code;
    const bool has_steps = p->change.zxid < p->scope.last || p->change.may_have_more;

    if (has_steps && p->scope.first != 0) return refuse_step(p);
    p->scope.first = p->change.zxid;
    p->scope.is_range = has_steps;
    return 0;
}
