#include "core/machine/resolver/recipe_migrations.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/limits.h"
#include "core/machine/resolver/inside.h"
#include "core/machine/resolver/undo.h"
#include "core/tree/path.h"

enum {
    UNDO_FUEL = 300,    /* a change, twice what it cost to write it */
    FORGET_FUEL = 1000, /* a slice, beside what it holds */
    FORGET_BYTES_OF_FUEL = 8,
};

static const struct asker nobody = { 0 };

/* --- what stands in the tree --- */

struct migration_state {
    bool back;
    uint64_t from;   /* the version that the tree had */
    uint64_t slices; /* kept */
    struct bytes at; /* what the function answered last: MessagePack; borrowed */
};

static void join(struct buf *out, const char *directory, struct bytes name, const char *end)
{
    path_join(out, bytes_str(directory), name);
    buf_put_bytes_raw(out, bytes_str(end));
}

static bool state_read(struct kv_view *v, struct bytes name, struct migration_state *s)
{
    struct buf path = { 0 };
    struct node n;

    join(&path, SCRIPT_MIGRATIONS, name, "");
    const bool there = node_read(v, buf_bytes(&path), &n);
    struct reader reader = reader_of(there ? n.data : (struct bytes){ 0 });

    *s = (struct migration_state){ .back = read_u8(&reader) != 0,
                                   .from = read_uint(&reader) };
    s->slices = read_uint(&reader);
    s->at = read_bytes(&reader, SIZE_MAX);
    buf_fini(&path);
    return there && !reader.bad;
}

static int put(struct resolver *r, struct bytes path, struct bytes data)
{
    const int code = tx_set(&r->tx, path, data, -1);

    return code == ERR_NO_NODE ? tx_create(&r->tx, path, data, TX_PARENTS, &r->created)
                               : code;
}

static int state_put(struct resolver *r, struct bytes name, const struct migration_state *s)
{
    struct buf path = { 0 }, data = { 0 };

    buf_put_u8(&data, s->back);
    buf_put_uint(&data, s->from);
    buf_put_uint(&data, s->slices);
    buf_put_bytes(&data, s->at);
    join(&path, SCRIPT_MIGRATIONS, name, "");
    const int code = put(r, buf_bytes(&path), buf_bytes(&data));

    buf_fini(&path);
    buf_fini(&data);
    return code;
}

bool migration_is_on(struct kv_view *v, struct bytes name)
{
    struct migration_state s;

    return state_read(v, name, &s);
}

/* Of the recipe's tree; 0: nobody has said. */
static uint64_t version_read(struct kv_view *v, struct bytes name)
{
    struct buf path = { 0 };
    char text[24] = "";
    struct node n;

    join(&path, SCRIPT_VERSIONS, name, "");
    if (node_read(v, buf_bytes(&path), &n) && n.data.len < sizeof text) {
        memcpy(text, n.data.ptr, n.data.len);
    }
    buf_fini(&path);
    return strtoull(text, NULL, 10);
}

static int version_put(struct resolver *r, struct bytes name, uint64_t version)
{
    struct buf path = { 0 };
    char text[24];

    snprintf(text, sizeof text, "%llu", (unsigned long long) version);
    join(&path, SCRIPT_VERSIONS, name, "");
    const int code = put(r, buf_bytes(&path), bytes_str(text));

    buf_fini(&path);
    return code;
}

/* The function of the version next after `after`, among a recipe's bindings; 0: none. */
static uint64_t version_next(struct bytes bindings, uint64_t after, struct bytes *function)
{
    struct reader reader = reader_of(bindings);
    struct script_binding b;
    uint64_t next = 0;

    while (script_binding_next(&reader, &b)) {
        unsigned long long version;
        char text[40] = "";

        if (b.pattern.len >= sizeof text) continue;
        memcpy(text, b.pattern.ptr, b.pattern.len);
        if (sscanf(text, SCRIPT_VERSION_PATTERN, &version) != 1 || version <= after)
            continue;
        if (next != 0 && version > next) continue;
        next = version;
        *function = b.function;
    }
    return next;
}

static uint64_t version_newest(struct bytes bindings)
{
    struct bytes function;
    uint64_t newest = 0, next;

    while ((next = version_next(bindings, newest, &function)) != 0) newest = next;
    return newest;
}

/* --- the beginning --- */

static int refuse(struct resolver *r, int code, const char *why)
{
    buf_clear(&r->tx.why);
    buf_put_bytes_raw(&r->tx.why, bytes_str(why));
    return code;
}

int migration_allows(struct resolver *r, struct bytes name)
{
    if (!migration_is_on(&r->tx.over.view, name)) return 0;
    return refuse(r, ERR_REFUSED,
                  "this recipe's data is being migrated to a new version: retry when the "
                  "migration is done");
}

/* A server of release 0.1.0 would run the new source at once. */
static bool all_know_migrations(const struct resolver *r)
{
    return r->level.number > LEVEL_FIRST;
}

/* One that was removed has left its tree. */
static bool was_there(struct resolver *r, struct bytes name)
{
    struct buf path = { 0 };
    struct node n;

    join(&path, SCRIPT_HISTORY, name, "");
    const bool was = node_read(&r->tx.over.view, buf_bytes(&path), &n) && n.children > 0;

    buf_fini(&path);
    return was;
}

/* Of the last time. */
static void forget_failure(struct resolver *r, struct bytes name)
{
    struct buf path = { 0 };

    join(&path, SCRIPT_MIGRATIONS, name, SCRIPT_MIGRATION_FAILED);
    MAYBE(tx_delete(&r->tx, buf_bytes(&path), -1) != 0);
    buf_fini(&path);
}

int migration_begin(struct resolver *r, struct bytes name, struct bytes bindings,
                    bool replaces)
{
    const uint64_t newest = version_newest(bindings);
    uint64_t from = version_read(&r->tx.over.view, name);
    char why[200];

    if (newest == 0 && from == 0) return 0;
    forget_failure(r, name);
    if (from == 0 && !replaces && !was_there(r, name)) return version_put(r, name, newest);
    if (from == 0) from = 1;
    if (newest == from || (newest == 0 && from == 1)) return 0;
    if (newest < from) {
        snprintf(
            why, sizeof why,
            "the recipe's data is at version %llu, but this source is written for version "
            "%llu: migrate the data back with the migration function of a version %llu",
            (unsigned long long) from, (unsigned long long) (newest == 0 ? 1 : newest),
            (unsigned long long) from + 1);
        return refuse(r, ERR_REFUSED, why);
    }
    if (!all_know_migrations(r)) {
        return refuse(r, ERR_NOT_ALL_READY,
                      "migrations require format level 2: run `tidelock upgrade finish`");
    }
    return state_put(r, name, &(struct migration_state){ .from = from });
}

/* --- slices --- */

static void slice_path(struct buf *out, struct bytes name, uint64_t slice)
{
    char end[24];

    snprintf(end, sizeof end, "/%010llu", (unsigned long long) slice);
    join(out, SCRIPT_MIGRATIONS, name, end);
}

/* --- forward --- */

/* All calls that wait: they, or what they call, may wait for nodes that are others by now.
 */
static void tell_calls(struct resolver *r)
{
    LIST_EACH(at, &r->lanes_all)
    {
        LIST_EACH(call, &CONTAINER_OF(at, struct lane, by_all)->calls)
        {
            struct parked_call *c = CONTAINER_OF(call, struct parked_call, by_lane);

            if (list_empty(&c->by_ready)) call_ready(r, c); /* else it is on its way */
        }
    }
}

static void commit(struct resolver *r)
{
    tx_finish(&r->tx);
    txn_commit(r, &nobody, TXN_FINAL, (struct bytes){ 0 });
}

static void finish(struct resolver *r, struct bytes name)
{
    struct buf path = { 0 };
    struct tx_deleted deleted;

    join(&path, SCRIPT_MIGRATIONS, name, "");
    MAYBE(tx_delete_tree(&r->tx, buf_bytes(&path), false, &deleted) != 0);
    commit(r);
    buf_fini(&path);
    tell_calls(r);
}

/* What the slice did is dropped; from here on the way leads back. */
static void turn_back(struct resolver *r, struct bytes name, struct migration_state *s,
                      uint64_t version)
{
    struct buf path = { 0 }, why = { 0 };
    char text[40];

    snprintf(text, sizeof text, "version %llu: ", (unsigned long long) version);
    buf_put_bytes_raw(&why, bytes_str(text));
    buf_put_bytes_raw(&why, buf_bytes(&r->out.message));
    txn_begin(r, 0, 0);
    r->tx.reserved_allowed = true;
    join(&path, SCRIPT_MIGRATIONS, name, SCRIPT_MIGRATION_FAILED);
    MAYBE(put(r, buf_bytes(&path), buf_bytes(&why)) != 0);
    s->back = true;
    s->at = (struct bytes){ 0 };
    MAYBE(state_put(r, name, s) != 0);
    commit(r);
    buf_fini(&path);
    buf_fini(&why);
}

/* Behind a run that did well: what it changed is kept, and where it goes on. `at` is nil
 * when the version is reached. */
static int slice_end(struct resolver *r, struct bytes name, struct migration_state *s,
                     uint64_t version)
{
    const bool reached = s->at.len == 0 || s->at.ptr[0] == 0xc0;
    struct buf kept = { 0 }, path = { 0 };
    int code = changes_keep(r, &kept);

    r->tx.reserved_allowed = true;
    r->tx.ops_max += 8;
    slice_path(&path, name, s->slices++);
    if (code == 0 && kept.len > 0) {
        code = tx_create(&r->tx, buf_bytes(&path), buf_bytes(&kept), 0, &r->created);
    }
    if (reached) s->at = (struct bytes){ 0 };
    if (code == 0 && reached) code = version_put(r, name, version);
    if (code == 0) code = state_put(r, name, s);
    if (code == 0 && !txn_fits(r, 0))
        code = refuse(r, ERR_TOO_LARGE,
                      "one migration step writes too much: process fewer nodes per step");
    buf_fini(&kept);
    buf_fini(&path);
    return code;
}

static void forward(struct resolver *r, struct bytes name, struct migration_state *s,
                    uint64_t version, struct bytes function)
{
    const struct script_event event = { .cause = SCRIPT_MIGRATES,
                                        .due_ms = (int64_t) version,
                                        .data = s->at };
    const struct binding binding = { .b = { .function = function }, .recipe = name };
    struct events e = { .r = r, .fuel = SCRIPT_FUEL_MAX };
    struct buf at = { 0 };
    struct migration_state next = *s;
    int code;

    try_begin(r, r->due_tries);
    txn_begin_try(r, 0, CALL_OPS_MAX);
    code = event_run(&e, &r->tx, &binding, &event);
    buf_put_bytes_raw(&at, buf_bytes(&r->out.value));
    next.at = buf_bytes(&at);
    if (code == 0) code = events_hear(&e, &r->tx);
    if (try_end_due(r)) {
        buf_fini(&at);
        return;
    }
    if (code == 0) {
        buf_clear(&r->tx.why);
        code = slice_end(r, name, &next, version);
        buf_clear(&r->out.message);
        buf_put_bytes_raw(&r->out.message, r->tx.why.len > 0 ? buf_bytes(&r->tx.why)
                                                             : bytes_str(error_text(code)));
        if (code != 0) script_undone(r, name, function);
    }
    if (code == 0) commit(r);
    else turn_back(r, name, s, version);
    buf_fini(&at);
}

/* All is done: nobody will go back. They may hold much, so that this takes its turns, too.
 */
static void forget_slices(struct resolver *r, struct bytes name, struct migration_state *s)
{
    struct buf path = { 0 };
    uint64_t fuel = 0;
    struct node n;

    txn_begin(r, 0, CALL_OPS_MAX);
    r->tx.reserved_allowed = true;
    while (s->slices > 0 && fuel < SCRIPT_FUEL_MAX / 2) {
        slice_path(&path, name, --s->slices);
        fuel += FORGET_FUEL;
        if (!node_read(&r->pending.view, buf_bytes(&path), &n))
            continue; /* it changed nothing */
        fuel += n.data.len / FORGET_BYTES_OF_FUEL;
        MAYBE(tx_delete(&r->tx, buf_bytes(&path), -1) != 0);
    }
    MAYBE(state_put(r, name, s) != 0);
    r->fuel += fuel;
    commit(r);
    buf_fini(&path);
}

/* --- back --- */

/* The source that the new one replaced, as `recipe history` has it. */
static void restore_source(struct resolver *r, struct bytes name)
{
    struct buf directory = { 0 }, path = { 0 }, newest = { 0 }, source = { 0 };
    struct node n;

    join(&directory, SCRIPT_HISTORY, name, "");
    if (node_child_next(&r->pending.view, buf_bytes(&directory), (struct bytes){ 0 },
                        KV_BACKWARD, &newest)) {
        path_join(&path, buf_bytes(&directory), buf_bytes(&newest));
        if (node_read(&r->pending.view, buf_bytes(&path), &n))
            buf_put_bytes_raw(&source, n.data);
    }
    join(&path, SCRIPT_DIRECTORY, name, "");
    const struct want w = { .kind = WANT_SET,
                            .path = buf_bytes(&path),
                            .data = buf_bytes(&source) };

    if (source.len > 0) {
        MAYBE(recipe_check(r, &w, r->fuel) != 0);
        MAYBE(tx_set(&r->tx, w.path, w.data, -1) != 0);
        MAYBE(recipe_bind(r, name, buf_bytes(&r->out.value)) != 0);
    }
    buf_fini(&directory);
    buf_fini(&path);
    buf_fini(&newest);
    buf_fini(&source);
}

static void back(struct resolver *r, struct bytes name, struct migration_state *s)
{
    struct buf path = { 0 };
    struct node n;

    txn_begin(r, 0, 2 * CALL_OPS_MAX);
    r->tx.reserved_allowed = true;
    if (s->slices == 0) {
        restore_source(r, name);
        MAYBE(version_put(r, name, s->from) != 0);
        finish(r, name);
        return;
    }
    slice_path(&path, name, --s->slices);
    if (node_read(&r->pending.view, buf_bytes(&path), &n)) {
        changes_undo(r, n.data);
        MAYBE(tx_delete(&r->tx, buf_bytes(&path), -1) != 0);
    }
    MAYBE(state_put(r, name, s) != 0);
    r->fuel += (uint64_t) r->tx.ops_count * UNDO_FUEL;
    commit(r);
    buf_fini(&path);
}

/* --- the leader's part --- */

/* One slice, or the end of it. */
static void step(struct resolver *r, struct bytes name, struct migration_state *s)
{
    const uint64_t version = version_read(&r->pending.view, name);
    struct buf path = { 0 };
    struct bytes function;
    struct node n = { 0 };

    join(&path, SCRIPT_EVENTS, name, "");
    (void) node_read(&r->pending.view, buf_bytes(&path), &n);
    const uint64_t next = version_next(n.data, version == 0 ? s->from : version, &function);

    if (s->back) {
        back(r, name, s);
    } else if (next != 0) {
        struct buf kept = { 0 }; /* the cell moves when others change */

        buf_put_bytes_raw(&kept, function);
        forward(r, name, s, next, buf_bytes(&kept));
        buf_fini(&kept);
    } else if (s->slices > 0) {
        forget_slices(r, name, s);
    } else {
        txn_begin(r, 0, 0);
        r->tx.reserved_allowed = true;
        finish(r, name);
    }
    buf_fini(&path);
}

/* The first one that is under way; those that failed have a dot in their name. */
static bool find(struct resolver *r, struct buf *name, struct migration_state *s)
{
    const struct bytes directory = BYTES_LIT(SCRIPT_MIGRATIONS);
    struct buf next = { 0 };
    struct node n;
    bool found = false;

    if (!node_read(&r->pending.view, directory, &n)) return false;
    while (!found && node_child_next(&r->pending.view, directory, buf_bytes(name),
                                     KV_FORWARD, &next)) {
        buf_clear(name);
        buf_put_bytes_raw(name, buf_bytes(&next));
        found = memchr(name->ptr, '.', name->len) == NULL &&
                state_read(&r->pending.view, buf_bytes(name), s);
    }
    buf_fini(&next);
    return found;
}

void migrations_run(struct resolver *r)
{
    struct buf name = { 0 }, at = { 0 };
    struct migration_state s;

    while (r->scripts != NULL && resolver_room(r) && !r->due_put_off) {
        buf_clear(&name);
        if (!find(r, &name, &s)) break;
        if (r->events_changed) bindings_load(r);
        buf_clear(&at);
        buf_put_bytes_raw(&at, s.at);
        s.at = buf_bytes(&at);
        step(r, buf_bytes(&name), &s);
    }
    buf_fini(&name);
    buf_fini(&at);
}
