/* migration_triggers.c -- keeps the paths of a member's previous triggers bound during a migration.
 *
 * A failure brings these triggers back, and they must not have missed a write. Each one that the new
 * source lacks is therefore bound to MIGRATION_PLACEHOLDER, whose runs are held like those of any
 * other trigger.
 *
 * A failure cannot be rejected, so what it would bring back must keep counting against the limits.
 * Placeholders that match no path therefore fill the bindings up to their previous number. */
#include "core/base/check.h"
#include "core/resolver/deployment/migration_inside.h"
#include "core/tree/path.h"

static bool is_bound(struct bytes bindings, const struct script_binding *wanted)
{
    struct script_binding b;

    for (struct reader r = reader_of(bindings); script_binding_next(&r, &b);) {
        if (b.validates == wanted->validates && bytes_equal(b.pattern, wanted->pattern))
            return true;
    }
    return false;
}

static void bindings_put(struct tx *t, struct bytes name, struct bytes bindings)
{
    struct buf path = { 0 };

    if (bytes_equal(bindings, script_node_data(&t->over.view, SCRIPT_EVENTS, name))) return;
    path_join(&path, BYTES_LIT(SCRIPT_EVENTS), name);
    if (bindings.len == 0) bookkeeping_delete(t, buf_bytes(&path));
    else if (bindings.len <= REQUEST_BYTES_MAX)
        MAYBE(bookkeeping_put(t, buf_bytes(&path), bindings));
    buf_fini(&path);
}

static void fill(struct buf *bindings, struct bytes old, struct bytes pattern,
                 int64_t (*count)(struct bytes bindings))
{
    const struct script_binding b = { .pattern = pattern,
                                      .function = BYTES_LIT(MIGRATION_PLACEHOLDER) };

    for (int64_t i = count(old) - count(buf_bytes(bindings)); i > 0; i--)
        script_binding_put(bindings, &b);
}

void migration_placeholders_add(struct resolver *r, struct bytes name)
{
    struct buf bindings = { 0 };
    struct script_binding b;

    const struct bytes old = script_node_data(&r->pending.view, SCRIPT_EVENTS, name);

    buf_put_bytes_raw(&bindings, script_node_data(&r->tx.over.view, SCRIPT_EVENTS, name));
    for (struct reader all = reader_of(old); script_binding_next(&all, &b);) {
        if (path_check(b.pattern) != 0 || is_bound(buf_bytes(&bindings), &b)) continue;
        b.function = BYTES_LIT(MIGRATION_PLACEHOLDER);
        script_binding_put(&bindings, &b);
    }
    fill(&bindings, old, BYTES_LIT("/./"), bindings_count_triggers);
    fill(&bindings, old, BYTES_LIT("/../"), bindings_count); /* timers and migrations */
    bindings_put(&r->tx, name, buf_bytes(&bindings));
    buf_fini(&bindings);
}

void migration_placeholders_remove(struct resolver *r, const struct migration *m)
{
    struct buf bindings = { 0 };
    struct script_binding b;

    for (struct reader members = reader_of(buf_bytes(&m->members));
         reader_left(&members) > 0;) {
        const struct bytes name = read_bytes(&members, SIZE_MAX);
        struct reader all =
            reader_of(script_node_data(&r->pending.view, SCRIPT_EVENTS, name));

        buf_clear(&bindings);
        while (script_binding_next(&all, &b)) {
            if (bytes_equal(b.function, BYTES_LIT(MIGRATION_PLACEHOLDER))) continue;
            script_binding_put(&bindings, &b);
        }
        if (r->tx.ops.len + bindings.len > TXN_BYTES_MAX / 2)
            break; /* a leftover has no effect */
        bindings_put(&r->tx, name, buf_bytes(&bindings));
    }
    buf_fini(&bindings);
}
