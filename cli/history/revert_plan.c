#include "cli/history/revert_plan.h"

#include <inttypes.h>
#include <search.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/common/fields.h"
#include "core/base/errors.h"
#include "core/base/escape.h"
#include "core/tree/path.h"

enum {
    STEP_PAUSE_MS_MAX = 60000, /* longer than the failover of a deleting client */
    PAGE_ENTRIES = 256,        /* the most that a server sends */
};

static int compare_paths(const void *a, const void *b)
{
    return strcmp(((const struct undo *) a)->path, ((const struct undo *) b)->path);
}

static int compare_pointers(const void *a, const void *b)
{
    return compare_paths(*(struct undo *const *) a, *(struct undo *const *) b);
}

static void undo_free(void *undo)
{
    struct undo *u = undo;

    free(u->path);
    buf_fini(&u->data);
    free(u);
}

static char *text_of(struct bytes path)
{
    return memcpy(mem_zalloc(path.len + 1), path.ptr, path.len);
}

static struct undo *undo_of(struct plan *p, const msgpack_object *entry)
{
    struct undo *u = mem_zalloc(sizeof *u);

    u->path = text_of(field_bytes(entry, "path"));
    u->exists = !entry_is(entry, "delete");
    u->zxid = field_uint(entry, "zxid");
    struct undo **known = tsearch(u, &p->by_path, compare_paths);

    CHECK(known != NULL);
    if (*known != u) {
        undo_free(u);
        return *known;
    }
    p->undos = mem_grow(p->undos, (p->count + 1) * sizeof p->undos[0]);
    return p->undos[p->count++] = u;
}

const struct undo *plan_find(const struct plan *p, struct bytes path)
{
    const struct undo key = { .path = text_of(path) };
    struct undo *const *known = tfind(&key, &p->by_path, compare_paths);

    free(key.path);
    return known != NULL ? *known : NULL;
}

static void note_step(struct plan *p, const msgpack_object *entry)
{
    p->deletion.session = field_uint(entry, "session");
    p->deletion.zxid = field_uint(entry, "zxid");
    p->deletion.time_ms = field_uint(entry, "time_ms");
}

static bool is_of_top(const struct plan *p, const msgpack_object *entry, const char *kind)
{
    return entry_is(entry, kind) &&
           bytes_equal(field_bytes(entry, "path"), bytes_str(p->o->words[0]));
}

static void choose_latest(struct plan *p, const msgpack_object *entry)
{
    p->at = (struct moment){ "zxid", field_uint(entry, "zxid") - 1 };
    p->deletion.is_traced = is_of_top(p, entry, "delete");
    note_step(p, entry);
}

/* Other clients' changes can lie between the steps. Returns false if there is no earlier step. */
static bool trace_deletion(struct plan *p, const msgpack_object *entry)
{
    if (entry_is(entry, "delete") && field_uint(entry, "session") == p->deletion.session)
        note_step(p, entry);
    if (is_of_top(p, entry, "create") ||
        field_uint(entry, "time_ms") + STEP_PAUSE_MS_MAX < p->deletion.time_ms)
        return false;
    p->is_incomplete = !entry_is_change(entry) && !entry_is(entry, "erased");
    return !p->is_incomplete;
}

bool plan_is_below_erasure(const struct plan *p, struct bytes path)
{
    for (struct reader all = reader_of(buf_bytes(&p->erased)); reader_left(&all) > 0;) {
        if (path_is_within(path, read_bytes(&all, SIZE_MAX))) return true;
    }
    return false;
}

bool plan_is_erased(const struct plan *p, struct bytes path)
{
    for (struct reader all = reader_of(buf_bytes(&p->erased)); reader_left(&all) > 0;) {
        if (bytes_equal(path, read_bytes(&all, SIZE_MAX))) return true;
    }
    return false;
}

static bool note_erasure(struct plan *p, const msgpack_object *entry)
{
    const struct bytes path = field_bytes(entry, "path");

    p->has_later_erasure |= p->at.field == NULL;
    p->erased_zxid = field_uint(entry, "zxid");
    if (!plan_is_erased(p, path)) buf_put_bytes(&p->erased, path);
    return true;
}

static bool take_entry(void *ctx, const msgpack_object *entry)
{
    struct plan *p = ctx;

    if (p->at.field == NULL && entry_is(entry, "gap")) return p->has_skipped_gap = true;
    if (entry_is(entry, "erased") &&
        (p->at.field == NULL || field_uint(entry, p->at.field) > p->at.value))
        return note_erasure(p, entry);
    if (p->at.field == NULL) choose_latest(p, entry);
    if (field_uint(entry, p->at.field) <= p->at.value)
        return p->deletion.is_traced && p->is_recursive && trace_deletion(p, entry);
    p->is_incomplete = !entry_is_change(entry);
    if (p->is_incomplete) return false;
    struct undo *u = undo_of(p, entry);
    const struct bytes old = field_bytes(entry, "old");

    u->existed = !entry_is(entry, "create");
    u->first_zxid = field_uint(entry, "zxid");
    u->is_null = old.ptr == NULL;
    u->is_container = field_is_true(entry, "container");
    u->is_private |= field_is_true(entry, "private");
    u->ttl_ms = field_uint(entry, "ttl");
    if (field_uint(entry, "sequence") > u->sequence)
        u->sequence = field_uint(entry, "sequence");
    buf_clear(&u->data);
    buf_put_bytes_raw(&u->data, old);
    return true;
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

int plan_require_moment(struct plan *p, int code, const char *why, uint64_t zxid)
{
    const char *top = p->o->words[0];

    return plan_refuse(p, code, top,
                       "%s, run `tidelock revert %s --recursive --at %" PRIu64 "`", why,
                       escape_text(bytes_str(top)).text, zxid);
}

/* The value does not matter: the server rejects a moment that the cluster never had. */
static int check_moment(struct plan *p)
{
    const int code = moment_read_value(p->o, &p->remote, p->at, NULL, NULL);

    return code == ERR_NO_NODE || code == ERR_LAGGED || code == ERR_NOT_PERMITTED ? 0
                                                                                  : code;
}

/* A deleted directory is read with its subtree, which may have gone with it. */
static int read_changes(struct plan *p)
{
    struct entries e = { .each = take_entry,
                         .ctx = p,
                         .page_size = p->is_recursive ? PAGE_ENTRIES : 0,
                         .recursive = p->is_recursive };
    const int code = entries_read(p->o, &p->remote, &e);

    if (code != 0) return code;
    if (e.is_partial)
        return plan_refuse(p, ERR_NOT_PERMITTED, p->o->words[0],
                           "has changes that you may not read");
    if (p->is_recursive || !p->deletion.is_traced || p->undos[0]->sequence == 0) return 0;
    p->is_recursive = true;
    return read_changes(p);
}

static int check_deletion(struct plan *p)
{
    if (p->deletion.zxid <= p->at.value)
        return plan_require_moment(p, ERR_REFUSED,
                                   "was deleted in several steps: to undo all of them",
                                   p->deletion.zxid - 1);
    if (p->count == 1 || options_given(p->o, FLAG_RECURSIVE)) return 0;
    return plan_refuse(p, ERR_REFUSED, p->o->words[0],
                       "was deleted with its children: pass --recursive");
}

int plan_refuse_erased(struct plan *p)
{
    return plan_refuse(p, ERR_LAGGED, p->o->words[0],
                       "has an incomplete history: an administrator has erased it");
}

/* Whether the latest recorded change is one to undo without --at. */
static int check_latest(struct plan *p)
{
    if (p->at.field == NULL && p->erased.len > 0) return plan_refuse_erased(p);
    if (p->at.field == NULL)
        return plan_refuse(p, ERR_NO_NODE, p->o->words[0], "has no recorded change");
    if (p->deletion.is_traced) return check_deletion(p);
    if (!p->has_later_erasure) return 0;
    return plan_require_moment(
        p, ERR_LAGGED,
        "has an erased history, which may include its latest change: to "
        "undo the latest recorded one",
        p->at.value);
}

int plan_read(struct plan *p)
{
    int code = p->at.field != NULL ? check_moment(p) : 0;

    if (code == 0) code = read_changes(p);
    if (code != 0) return code;
    if (p->is_incomplete && p->deletion.is_traced)
        return plan_require_moment(
            p, ERR_LAGGED,
            "has an incomplete history, so its deletion may have had "
            "earlier steps: to undo the recorded ones",
            p->deletion.zxid - 1);
    if (p->is_incomplete || (p->at.field == NULL && p->has_skipped_gap))
        return plan_refuse(p, ERR_LAGGED, p->o->words[0],
                           "has an incomplete history: see `tidelock history`");
    if (p->count > 0) qsort(p->undos, p->count, sizeof p->undos[0], compare_pointers);
    return check_latest(p);
}

void plan_fini(struct plan *p)
{
    tdestroy(p->by_path, undo_free);
    free(p->undos);
    buf_fini(&p->erased);
    buf_fini(&p->parent);
}
