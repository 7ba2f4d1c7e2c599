/* What event functions are bound to: patterns of paths.
 *
 * What a recipe's check found in its field `on` stands in SCRIPT_EVENTS/<name>, put with
 * the source, so that a leader runs nothing to know it. The leader keeps the bindings by
 * the first part of their pattern; without any a write costs one comparison. After each
 * transaction it reloads only the recipes whose nodes were written.
 *
 * A recursive delete removes a source and leaves its bindings, which must then neither run nor
 * count. Only a read of the whole source shows that it exists. A load or a reload therefore reads
 * up to SOURCE_BYTES_MAX of sources, and each of the others when it first needs the answer.
 * The bindings of a recipe that a failed migration would restore count, but do not run. */
#include <stdlib.h>

#include "core/access/owner.h"
#include "core/base/errors.h"
#include "core/machine/later.h"
#include "core/machine/migration_state.h"
#include "core/resolver/triggers/triggers.h"
#include "core/resolver/txn/pending_names.h"
#include "core/tree/path.h"

enum { SOURCE_BYTES_MAX = 16 << 20 }; /* about 20 ms */

/* --- the table --- */

static enum source_state source_find(struct resolver *r, struct bytes recipe, size_t *bytes_read)
{
    const struct bytes source = script_node_data(&r->pending.view, SCRIPT_DIRECTORY, recipe);

    *bytes_read += source.len;
    return source.ptr != NULL ? SOURCE_EXISTS : SOURCE_MISSING;
}

/* A write of the source replaces the binding, so the answer stays true. */
bool binding_has_source(struct resolver *r, const struct binding *b)
{
    size_t unused = 0;

    if (b->source == SOURCE_UNKNOWN)
        ((struct binding *) (uintptr_t) b)->source = source_find(r, b->recipe, &unused);
    return b->source == SOURCE_EXISTS;
}

static bool is_orphan(struct resolver *r, struct bytes recipe, enum source_state source)
{
    return source == SOURCE_MISSING && !migration_is_on(&r->pending.view, recipe);
}

static void binding_remove(struct resolver *r, struct binding **at)
{
    struct binding *b = *at;

    *at = b->next;
    r->triggers->newest[bindings_bucket(r, b->b.pattern) - r->triggers->bindings] = NULL;
    free(b);
    r->triggers->bindings_count--;
}

/* Null bytes: the triggers of all recipes. */
static void triggers_remove(struct resolver *r, struct bytes recipe)
{
    for (size_t i = 0; r->triggers->bindings_count > 0 && i <= EVENT_BUCKETS; i++) {
        for (struct binding **at = &r->triggers->bindings[i], *b; (b = *at) != NULL;) {
            if (recipe.ptr == NULL || bytes_equal(b->recipe, recipe)) binding_remove(r, at);
            else at = &b->next;
        }
    }
}

/* Removes the triggers that have no source. Returns false if the attempt gave way first; the next
 * one continues. A server that does not lead loads the table for each attempt, so it cannot. */
static bool orphans_remove(struct resolver *r)
{
    size_t bytes_read = 0;

    for (size_t i = 0; i <= EVENT_BUCKETS; i++) {
        for (struct binding **at = &r->triggers->bindings[i], *b; (b = *at) != NULL;) {
            if (bytes_read >= SOURCE_BYTES_MAX && r->started && r->tx.io_budget != NULL) {
                r->tx.io_budget->gave_way = true;
                return false;
            }
            if (b->source == SOURCE_UNKNOWN) b->source = source_find(r, b->recipe, &bytes_read);
            if (is_orphan(r, b->recipe, b->source)) binding_remove(r, at);
            else at = &b->next;
        }
    }
    return true;
}

struct triggers *triggers_new(void)
{
    struct triggers *t = mem_zalloc(sizeof *t);

    timers_init(&t->timers);
    return t;
}

void triggers_free(struct triggers *t)
{
    buf_fini(&t->event);
    buf_fini(&t->path);
    free(t);
}

void bindings_clear(struct resolver *r)
{
    triggers_remove(r, (struct bytes){ 0 });
    timers_clear(r);
    buf_fini(&r->triggers->loader.name);
    r->triggers->loader = (struct bindings_loader){ 0 };
}

static struct bytes copy(uint8_t **room, struct bytes from)
{
    struct bytes to = bytes_of(*room, from.len);

    memcpy(*room, from.ptr, from.len);
    *room += from.len;
    return to;
}

static void binding_add(struct resolver *r, struct bytes recipe,
                        const struct script_binding *from, enum source_state source)
{
    struct binding **at = bindings_bucket(r, from->pattern);
    struct binding **newest = &r->triggers->newest[at - r->triggers->bindings];
    struct binding *b =
        mem_zalloc(sizeof *b + recipe.len + from->pattern.len + from->function.len);
    uint8_t *room = (uint8_t *)(b + 1);

    (void) owner_read(&r->pending.view, recipe, &b->owner);
    b->source = source;
    b->b.validates = from->validates;
    b->recipe = copy(&room, recipe);
    b->b.pattern = copy(&room, from->pattern);
    b->literal_len = pattern_literal_len(from->pattern);
    b->b.function = copy(&room, from->function);
    if (*newest != NULL && bytes_cmp((*newest)->recipe, recipe) <= 0) at = &(*newest)->next;
    for (; *at != NULL && bytes_cmp((*at)->recipe, recipe) <= 0;)
        at = &(*at)->next;
    b->next = *at;
    *at = *newest = b;
    r->triggers->bindings_count++;
}

/* Schedules and migrations are stored among the bindings too, under patterns that are no paths. */
static bool is_trigger(const struct script_binding *b)
{
    return !bytes_begin_with(b->pattern, BYTES_LIT("/../"));
}

int64_t bindings_count_triggers(struct bytes bindings)
{
    struct reader reader = reader_of(bindings);
    struct script_binding b;
    int64_t count = 0;

    while (script_binding_next(&reader, &b)) count += is_trigger(&b);
    return count;
}

int64_t bindings_count(struct bytes bindings)
{
    struct reader reader = reader_of(bindings);
    struct script_binding b;
    int64_t count = 0;

    while (script_binding_next(&reader, &b)) count++;
    return count;
}

/* What stands there was made by recipe_bind(); a client may have written over it. */
static void recipe_load(struct resolver *r, struct bytes recipe, size_t *bytes_read)
{
    const bool reads_source = *bytes_read < SOURCE_BYTES_MAX;
    struct buf path = { 0 };
    struct script_binding b;
    struct node n;

    path_join(&path, BYTES_LIT(SCRIPT_EVENTS), recipe);
    if (!node_read(&r->pending.view, buf_bytes(&path), &n)) n.data = (struct bytes){ 0 };
    buf_fini(&path);
    if (r->started) schedules_load(r, recipe, n.data);
    if (bindings_count_triggers(n.data) == 0) return;
    const enum source_state source =
        reads_source ? source_find(r, recipe, bytes_read) : SOURCE_UNKNOWN;

    if (is_orphan(r, recipe, source)) return;
    struct reader reader = reader_of(n.data);

    /* The factor leaves room for the entries that are no triggers. */
    for (int i = 0; i < 4 * SCRIPT_BINDINGS_MAX && script_binding_next(&reader, &b); i++) {
        if (is_trigger(&b)) binding_add(r, recipe, &b, source);
    }
}

/* All are loaded, also beyond EVENT_BINDINGS_MAX: version 0.2.0 accepted any number.
 * False: the search has paused. */
static bool load_next(struct resolver *r, struct bindings_loader *l)
{
    const bool is_recipe = l->phase == LOADING_RECIPES;
    const struct bytes directory = bytes_str(is_recipe ? SCRIPT_EVENTS : LATER_DIRECTORY);
    const enum kv_step step = pending_next_name(r, directory, &l->name);

    if (step == KV_PAUSED) return false;
    if (step == KV_NONE) {
        buf_clear(&l->name);
        l->phase = is_recipe && r->started ? LOADING_QUEUES : LOADING_DONE;
    } else if (is_recipe) {
        recipe_load(r, buf_bytes(&l->name), &l->bytes_read);
    } else {
        timer_queue_changed(r, buf_bytes(&l->name));
    }
    return true;
}

void bindings_load_begin(struct resolver *r)
{
    bindings_clear(r);
    r->triggers->loader.phase = LOADING_RECIPES;
}

bool bindings_load_some(struct resolver *r)
{
    struct bindings_loader *l = &r->triggers->loader;

    for (int i = 0; i < LOADED_RECIPES_MAX && l->phase != LOADING_DONE; i++) {
        if (!load_next(r, l)) break;
    }
    return l->phase == LOADING_DONE;
}

/* The pending state has the whole transaction, so one reload of a recipe covers all its ops. */
static void follow_write(struct resolver *r, struct bytes path, struct kv_overlay *reloaded,
                         size_t *bytes_read)
{
    const struct bytes parent = path_parent(path), name = path_name(path);
    struct bytes unused;

    if (bytes_equal(parent, BYTES_LIT(SCRIPT_EVENTS)) ||
        bytes_equal(parent, BYTES_LIT(SCRIPT_DIRECTORY)) ||
        bytes_equal(parent, BYTES_LIT(RECIPE_OWNERS))) {
        if (kv_get(&reloaded->view, name, &unused)) return;
        kv_put(reloaded, name, BYTES_LIT(""), 0);
        triggers_remove(r, name);
        recipe_load(r, name, bytes_read);
        timer_queues_recipe_changed(r, name);
    } else if (bytes_begin_with(parent, BYTES_LIT(LATER_DIRECTORY "/"))) {
        timer_queue_changed(r, path_name(parent));
    }
}

void bindings_follow(struct resolver *r, struct bytes ops)
{
    const struct bytes reserved = BYTES_LIT("/tidelock/");
    struct reader reader = reader_of(ops);
    struct kv_overlay reloaded;
    size_t bytes_read = 0;
    struct op op;

    if (r->tally.internal_zxid != r->zxid) return; /* almost every transaction ends here */
    kv_overlay_init(&reloaded, NULL, r->seed);
    while (reader_left(&reader) > 0 && op_decode_valid(&reader, &op) == 0) {
        const bool writes = op.kind == OP_CREATE || op.kind == OP_SET || op.kind == OP_DELETE;

        if (writes && bytes_begin_with(op.path, reserved))
            follow_write(r, op.path, &reloaded, &bytes_read);
    }
    kv_overlay_fini(&reloaded);
}

/* --- the index in the tree --- */

int recipe_bind(struct resolver *r, struct bytes name, struct bytes bindings)
{
    struct buf path = { 0 }, old = { 0 };
    struct node n;

    path_join(&path, BYTES_LIT(SCRIPT_EVENTS), name);
    const bool exists = tx_read(&r->tx, buf_bytes(&path), &n);

    if (exists) buf_put_bytes_raw(&old, n.data);
    *txn_counter(r, &r->triggers->added) +=
        bindings_count_triggers(bindings) - bindings_count_triggers(buf_bytes(&old));
    int code = schedules_forget(r, name, buf_bytes(&old), bindings);

    if (code == 0 && exists) code = tx_delete(&r->tx, buf_bytes(&path), -1);
    if (code == 0 && bindings.len > 0) {
        code = tx_create(&r->tx, buf_bytes(&path), bindings, TX_PARENTS, &r->created);
    }
    buf_fini(&path);
    buf_fini(&old);
    return code;
}

static int64_t triggers_total(const struct resolver *r)
{
    return (int64_t) r->triggers->bindings_count + *txn_counter(r, &r->triggers->added);
}

int bindings_admit(struct resolver *r)
{
    if (*txn_counter(r, &r->triggers->added) <= 0) return 0;
    if (triggers_total(r) <= EVENT_BINDINGS_MAX) return 0;
    if (!orphans_remove(r)) return ERR_PENDING;
    if (triggers_total(r) <= EVENT_BINDINGS_MAX) return 0;
    script_result_clear(&r->out);
    r->out.outcome = SCRIPT_ERROR;
    r->out.code = ERR_OVER_QUOTA;
    buf_printf(&r->out.message,
               "a cluster is limited to %d triggers that watch nodes, and this "
               "deployment would raise the total to %" PRId64 ". Remove unused recipes, "
               "or merge triggers with a path pattern such as /jobs/*",
               EVENT_BINDINGS_MAX, triggers_total(r));
    return r->out.code;
}
