/* migration_restore.c -- the failure or abort of a migration, and what its end does to the members'
 * sources, data versions and stamps (core/machine/recipe_stamp.h). undo.c restores the data. */
#include <stdlib.h>

#include "core/base/check.h"
#include "core/machine/recipe_stamp.h"
#include "core/resolver/deployment/dependents.h"
#include "core/resolver/deployment/migration_inside.h"
#include "core/resolver/deployment/undo.h"
#include "core/tree/path.h"

/* The members that did not fail themselves get a shortened reason. */
enum { REASON_BYTES_MAX = 8192, SHORT_REASON_BYTES_MAX = 400 };

enum { ORPHAN_REASON_TTL_MS = 3600000 };

/* The next deployment of a recipe deletes its reason, but a new recipe may never have one. */
static bool is_new_recipe(struct tx *t, struct bytes member)
{
    struct migration_state s;

    return migration_state_read(&t->over.view, member, &s) && !s.legacy &&
           s.before.source_zxid == 0;
}

static void reason_put(struct tx *t, struct bytes member, struct bytes culprit,
                       struct bytes why)
{
    const bool own = bytes_equal(member, culprit);
    const size_t len_max = own ? REASON_BYTES_MAX : SHORT_REASON_BYTES_MAX;
    struct buf path = { 0 }, text = { 0 };
    struct node n;

    if (!own) buf_printf(&text, "%.*s: ", (int) culprit.len, (const char *) culprit.ptr);
    buf_put(&text, why.ptr, why.len < len_max ? why.len : len_max);
    migration_path(&path, member, SCRIPT_MIGRATION_FAILED);
    if (is_new_recipe(t, member) && !node_find(&t->over.view, buf_bytes(&path), &n)) {
        tx_append(t, &(struct op){ .kind = OP_CREATE,
                                   .path = buf_bytes(&path),
                                   .data = buf_bytes(&text),
                                   .life = NODE_TTL,
                                   .life_ms = ORPHAN_REASON_TTL_MS });
    } else {
        MAYBE(bookkeeping_put(t, buf_bytes(&path), buf_bytes(&text)));
    }
    buf_fini(&path);
    buf_fini(&text);
}

void migration_fail(struct resolver *r, struct migration *m, struct bytes why)
{
    struct reader members = reader_of(buf_bytes(&m->members));

    while (reader_left(&members) > 0) {
        reason_put(&r->tx, read_bytes(&members, SIZE_MAX), m->s.recipe, why);
    }
    m->s.phase = MIGRATION_UNDOING;
    m->s.failed = true;
    m->s.at = (struct bytes){ 0 };
    migration_store(&r->tx, m->s.lead, &m->s);
}

/* --- abort --- */

/* Finds the newest entry of the history; with `source_only`, one that does not mark a removal. */
static bool history_newest(struct kv_view *v, struct bytes name, bool source_only,
                           struct buf *path, struct node *n)
{
    struct buf directory = { 0 }, entry = { 0 };
    bool found = false;

    path_join(&directory, BYTES_LIT(SCRIPT_HISTORY), name);
    while (!found && node_child_next(v, buf_bytes(&directory), buf_bytes(&entry),
                                     KV_BACKWARD, &entry)) {
        path_join(path, buf_bytes(&directory), buf_bytes(&entry));
        found = node_read(v, buf_bytes(path), n) && (!source_only || n->data.ptr != NULL);
    }
    buf_fini(&directory);
    buf_fini(&entry);
    return found;
}

static bool asks_for_previous(struct kv_view *v, struct bytes name, const struct want *w)
{
    struct migration_state s;
    struct buf path = { 0 };
    struct node n;

    if (!migration_state_read(v, name, &s) || !node_read(v, w->path, &n)) return false;
    if (w->version != -1 && w->version != n.version) return false;
    if (w->kind == WANT_DELETE) return !s.legacy && s.before.source_zxid == 0;
    const bool same =
        history_newest(v, name, true, &path, &n) && bytes_equal(n.data, w->data);

    buf_fini(&path);
    return same;
}

static bool has_steps_left(struct resolver *r, struct bytes lead)
{
    struct migration_step step = { 0 };
    struct migration m;
    const bool runs = migration_load(r, lead, &m) && m.s.phase == MIGRATION_RUNNING &&
                      migration_next_step(r, &m, &step);

    buf_fini(&step.function);
    migration_fini(&m);
    return runs;
}

/* The answer takes a read of every member, and one request can ask for every member. */
static bool is_abortable(struct resolver *r, struct bytes lead)
{
    struct deployments *d = r->deployments;

    if (d->examined_zxid != r->zxid) {
        buf_clear(&d->examined);
        buf_clear(&d->abortable);
        d->examined_zxid = r->zxid;
    }
    if (!script_names_have(buf_bytes(&d->examined), lead)) {
        buf_put_bytes(&d->examined, lead);
        if (has_steps_left(r, lead)) buf_put_bytes(&d->abortable, lead);
    }
    return script_names_have(buf_bytes(&d->abortable), lead);
}

bool migration_is_aborted_by(struct resolver *r, const struct want *w)
{
    struct migration_state s;

    if (w->kind != WANT_SET && w->kind != WANT_DELETE) return false;
    const struct bytes name = script_name_of(SCRIPT_DIRECTORY, w->path);

    if (name.ptr == NULL || name.ptr + name.len != w->path.ptr + w->path.len) return false;
    return asks_for_previous(&r->pending.view, name, w) &&
           migration_state_read(&r->pending.view, name, &s) && is_abortable(r, s.lead);
}

void migration_abort(struct resolver *r, struct bytes member)
{
    struct migration_state s, now;
    struct migration m = { 0 };

    if (migration_state_read(&r->pending.view, member, &s) &&
        migration_state_read(&r->tx.over.view, s.lead, &now) && !now.failed &&
        migration_load_lead(r, member, &m)) {
        migration_fail(r, &m, BYTES_LIT("the migration was aborted by a rollback"));
    }
    migration_fini(&m);
}

/* --- the end --- */

static void stamp_put(struct tx *t, struct bytes name, const struct recipe_stamp *stamp)
{
    struct buf path = { 0 }, data = { 0 };

    path_join(&path, BYTES_LIT(SCRIPT_HISTORY), name);
    recipe_stamp_encode(&data, stamp);
    MAYBE(bookkeeping_put(t, buf_bytes(&path), buf_bytes(&data)));
    buf_fini(&path);
    buf_fini(&data);
}

void migration_stamp_success(struct resolver *r, const struct migration *m)
{
    struct reader members = reader_of(buf_bytes(&m->members));

    while (reader_left(&members) > 0) {
        const struct bytes name = read_bytes(&members, SIZE_MAX);
        struct recipe_stamp stamp = recipe_stamp_read(&r->pending.view, name);

        stamp.migrated_zxid = r->tx.zxid;
        stamp_put(&r->tx, name, &stamp);
    }
}

static void version_restore(struct tx *t, struct bytes name,
                            const struct migration_state *s)
{
    const uint64_t version = data_version_read(&t->over.view, name);
    struct buf path = { 0 };

    if (s->legacy || (s->before.has_version && version != s->from)) {
        if (s->legacy || version != 0 || s->before.source_zxid != 0) {
            data_version_put(t, name, s->from);
        }
    } else if (!s->before.has_version) {
        path_join(&path, BYTES_LIT(SCRIPT_VERSIONS), name);
        bookkeeping_delete(t, buf_bytes(&path));
    }
    buf_fini(&path);
}

static void member_restore(struct tx *t, struct bytes name, const struct migration_state *s)
{
    struct recipe_stamp stamp = { .source_zxid = s->before.source_zxid,
                                  .source_ms = s->before.source_ms,
                                  .migrated_zxid = s->before.migrated_zxid };
    struct node n;

    version_restore(t, name, s);
    if (script_node_read(&t->over.view, SCRIPT_VERSIONS, name, &n))
        stamp.version_mzxid = n.mzxid;
    if (script_node_read(&t->over.view, SCRIPT_DIRECTORY, name, &n) &&
        stamp.source_zxid != 0) {
        stamp.source_mzxid = n.mzxid;
        if (s->before.czxid != 0 && s->before.czxid != n.czxid) {
            stamp.source_czxid = n.czxid;
            stamp.first_czxid = s->before.czxid;
        }
    }
    if (stamp.source_mzxid != 0 || stamp.version_mzxid != 0) stamp_put(t, name, &stamp);
}

/* Release 0.2.0 keeps no record of the put, so the previous source comes from the history. */
static void legacy_restore(struct resolver *r, struct migration_state s)
{
    struct buf entry = { 0 }, path = { 0 };
    struct node n;

    path_join(&path, BYTES_LIT(SCRIPT_DIRECTORY), s.lead);
    if (history_newest(&r->pending.view, s.lead, false, &entry, &n)) {
        const struct want w = { .kind = WANT_SET,
                                .path = buf_bytes(&path),
                                .data = n.data };
        const bool loads = recipe_check(r, &w, r->fuel) == 0 && n.data.ptr != NULL;

        MAYBE(
            recipe_bind(r, s.lead, loads ? buf_bytes(&r->out.value) : (struct bytes){ 0 }));
        if (n.data.ptr == NULL) {
            bookkeeping_delete(&r->tx, w.path);
        } else {
            MAYBE(bookkeeping_put(&r->tx, w.path, n.data));
            bookkeeping_delete(&r->tx, buf_bytes(&entry));
            const struct bytes number = path_name(buf_bytes(&entry));

            buf_clear(&path);
            buf_printf(&path, "%.*s%c", (int) number.len, (const char *) number.ptr, '\0');
            s.before.source_zxid = strtoull((const char *) path.ptr, NULL, 10);
            s.before.source_ms = (uint64_t) r->tx.time_ms;
        }
    }
    s.before.migrated_zxid = r->tx.zxid;
    member_restore(&r->tx, s.lead, &s);
    buf_fini(&entry);
    buf_fini(&path);
}

void migration_restore_sources(struct resolver *r, const struct migration *m)
{
    struct reader members = reader_of(buf_bytes(&m->members));
    struct migration_state s;

    if (m->s.legacy) {
        legacy_restore(r, m->s);
        dependents_restore(r, m->s.lead);
        return;
    }
    undo_put(r, &m->s);
    while (reader_left(&members) > 0) {
        const struct bytes name = read_bytes(&members, SIZE_MAX);

        if (migration_state_read(&r->pending.view, name, &s))
            member_restore(&r->tx, name, &s);
        dependents_restore(r, name);
    }
}
