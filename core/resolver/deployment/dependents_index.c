/* dependents_index.c -- keeps the index from each library to its dependents. */
#include "core/resolver/deployment/dependents_inside.h"

#include <stdlib.h>

#include "core/machine/recipe_owner.h"
#include "core/resolver/deployment/kept_results.h"
#include "core/resolver/txn/pending_names.h"
#include "core/tree/path.h"

struct dependents *dependents_of(struct resolver *r)
{
    struct dependents *d = r->deployments->dependents;

    if (d != NULL) return d;
    r->deployments->dependents = d = mem_zalloc(sizeof *d);
    pairs_init(&d->index, r->seed);
    list_init(&d->kept);
    kv_overlay_init(&d->written, NULL, r->seed);
    kv_overlay_init(&d->stale, NULL, r->seed);
    return d;
}

void dependents_forget(struct resolver *r)
{
    struct dependents *d = r->deployments->dependents;

    if (d == NULL) return;
    pairs_fini(&d->index);
    kept_expire(&d->kept, UINT64_MAX);
    kv_overlay_fini(&d->written);
    kv_overlay_fini(&d->stale);
    buf_fini(&d->scanned);
    free(d);
    r->deployments->dependents = NULL;
}

size_t dependents_entries(const struct dependents *d)
{
    return d->index.pairs.count + d->index.lists.count + d->written.count + d->stale.count;
}

static void stale_add(struct resolver *r, struct kv_view *owners, struct bytes name)
{
    struct recipe_owner owner;
    struct buf key = { 0 };

    (void) owner_read(owners, name, &owner);
    buf_printf(&key, "%s/", owner.name);
    buf_put_bytes_raw(&key, name);
    kv_put(&r->deployments->dependents->stale, buf_bytes(&key), BYTES_LIT(""), 0);
    kv_overlay_order(&r->deployments->dependents->stale); /* a few at a time */
    buf_fini(&key);
    r->fuel += OWNERS_FUEL;
}

void dependents_restore(struct resolver *r, struct bytes name)
{
    struct dependents *d = r->deployments->dependents;
    struct buf key = { 0 };

    if (d == NULL) return;
    if (script_node_data(&r->tx.over.view, SCRIPT_DIRECTORY, name).ptr != NULL)
        stale_add(r, &r->tx.over.view, name);
    else (void) pairs_set(&d->index, name, BYTES_LIT(""));
    for (struct bytes dependent; pairs_next(&d->index, name, &key, &dependent);)
        stale_add(r, &r->pending.view, dependent);
}

static void note_written(struct resolver *r, struct bytes name)
{
    uint8_t room[KV_ID_KEY_BYTES];

    kv_put(&r->deployments->dependents->written, name, kv_id_key(room, 'z', r->zxid), 0);
}

static bool index_scan(struct resolver *r, struct dependents *d)
{
    while (!d->complete && !dependents_out_of_time(r)) {
        const enum kv_step step =
            pending_next_name(r, BYTES_LIT(SCRIPT_DIRECTORY), &d->scanned);

        d->complete = step == KV_NONE;
        if (step == KV_PAUSED && r->tx.io_budget != NULL) {
            r->tx.io_budget->gave_way = true;
            break;
        }
        if (step != KV_FOUND) continue;
        note_written(r, buf_bytes(&d->scanned));
        stale_add(r, &r->pending.view, buf_bytes(&d->scanned));
    }
    return d->complete;
}

/* If one user owns all changed recipes, before and after the change, only that user's recipes can
 * require them. `owner` then gets that user. */
static bool has_one_owner(const struct update *u, struct recipe_owner *owner)
{
    struct recipe_owner before, after;
    struct bytes unused;

    owner->name[0] = '\0';
    if (u->r->permissions.mode != ACCESS_CLOSED) return false;
    for (struct reader names = reader_of(u->changed); reader_left(&names) > 0;) {
        const struct bytes name = read_bytes(&names, SIZE_MAX);

        if (!owner_read(&u->r->tx.over.view, name, &after)) return false;
        (void) owner_read(&u->r->pending.view, name, &before);
        if (kv_get(&u->d->written.view, name, &unused) &&
            strcmp(before.name, after.name) != 0)
            return false;
        if (owner->name[0] != '\0' && strcmp(owner->name, after.name) != 0) return false;
        *owner = after;
    }
    return true;
}

bool dependents_refresh(struct update *u)
{
    struct buf prefix = { 0 }, key = { 0 };
    struct recipe_owner owner;
    bool in_time = index_scan(u->r, u->d);

    if (in_time && u->d->stale.count > 0 && has_one_owner(u, &owner))
        buf_printf(&prefix, "%s/", owner.name);
    while (in_time && kv_next(&u->d->stale.view, buf_bytes(&prefix), &key) &&
           (in_time = !dependents_out_of_time(u->r))) {
        const struct bytes name = path_name(buf_bytes(&key));
        const bool has_libraries = dependents_required_before(u->r, name);

        in_time = !dependents_are_overdue(u->r);
        if (!in_time) break;
        (void) pairs_set(&u->d->index, name,
                         has_libraries ? buf_bytes(&u->r->out.paths) : BYTES_LIT(""));
        kv_delete(&u->d->stale, buf_bytes(&key), 0);
    }
    buf_fini(&prefix);
    buf_fini(&key);
    return in_time;
}

/* A new owner changes what the recipe and others can require. A put loads them again itself. */
static bool changes_owner_alone(struct resolver *r, struct bytes ops)
{
    uint8_t room[KV_ID_KEY_BYTES];
    struct bytes zxid;
    struct op op;

    for (struct reader reader = reader_of(ops);
         reader_left(&reader) > 0 && op_decode_valid(&reader, &op) == 0;) {
        const struct bytes name = script_name_of(RECIPE_OWNERS, op.path);

        if (name.ptr != NULL &&
            kv_get(&r->deployments->dependents->written.view, name, &zxid) &&
            !bytes_equal(zxid, kv_id_key(room, 'z', r->zxid)))
            return true;
    }
    return false;
}

void dependents_follow(struct resolver *r, struct bytes ops)
{
    struct dependents *d = r->deployments->dependents;
    struct reader reader = reader_of(ops);
    struct op op;

    if (d == NULL) return;
    if (!list_empty(&d->kept)) kept_expire(&d->kept, r->now_ms);
    if (r->tally.internal_zxid != r->zxid) return;
    while (reader_left(&reader) > 0 && op_decode_valid(&reader, &op) == 0) {
        if (op.path.len == 0 || !path_is_reserved(op.path)) continue;
        const struct bytes parent = path_parent(op.path), name = path_name(op.path);

        if (!bytes_equal(parent, BYTES_LIT(SCRIPT_DIRECTORY))) continue;
        if (op.kind == OP_DELETE) kv_delete(&d->written, name, 0);
        else if (op.kind == OP_CREATE || op.kind == OP_SET) note_written(r, name);
    }
    if (changes_owner_alone(r, ops)) dependents_forget(r);
}

void dependents_commit(struct resolver *r, struct bytes lists)
{
    if (r->deployments->dependents == NULL) return;
    for (struct reader l = reader_of(lists); reader_left(&l) > 0;) {
        const struct bytes name = read_bytes(&l, SIZE_MAX),
                           libraries = read_bytes(&l, SIZE_MAX);

        r->fuel +=
            PAIR_FUEL * pairs_set(&r->deployments->dependents->index, name, libraries);
    }
}
