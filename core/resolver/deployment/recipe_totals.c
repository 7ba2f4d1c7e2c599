#include "core/resolver/deployment/recipe_totals.h"

#include "core/base/errors.h"
#include "core/resolver/deployment/dependents_inside.h"
#include "core/resolver/triggers/triggers.h"
#include "core/resolver/txn/shares.h"

/* A number before and after the current transaction. */
struct total {
    uint64_t before, after;
};

static int total_admit(struct total total, uint32_t max, const char *what, struct buf *why)
{
    if (total.after <= total.before || total.after <= max) return 0;
    buf_printf(why,
               "a cluster is limited to %u %s. Remove unused recipes, or merge similar "
               "ones into one that takes arguments",
               max, what);
    return ERR_OVER_QUOTA;
}

static uint64_t bound_count(struct kv_view *v)
{
    struct node n;

    return node_read(v, BYTES_LIT(SCRIPT_EVENTS), &n) ? n.children : 0;
}

static uint64_t names_count(struct bytes names)
{
    uint64_t count = 0;

    for (struct reader l = reader_of(names); reader_left(&l) > 0; count++)
        (void) read_bytes(&l, SIZE_MAX);
    return count;
}

/* The leader's other timers count too: one or two for each recipe with pending one-shot timers. */
static struct total schedules_total(struct resolver *r, struct bytes names)
{
    uint64_t added = 0, removed = 0;

    for (struct reader l = reader_of(names); reader_left(&l) > 0;) {
        const struct bytes name = read_bytes(&l, SIZE_MAX);

        added += schedules_count(script_node_data(&r->tx.over.view, SCRIPT_EVENTS, name));
        removed += schedules_count(script_node_data(&r->pending.view, SCRIPT_EVENTS, name));
    }
    const uint64_t timers = r->triggers->timers.by_recipe.count;

    return (struct total){ timers, timers + (added > removed ? added - removed : 0) };
}

int recipe_totals_admit(struct resolver *r, struct bytes names, struct buf *why)
{
    if (principal_usage(r, &(struct asker){ .by = r->tx.by }) != NULL) return 0;
    const struct recipe_totals max = r->deployments->totals_max;
    struct library_pairs *index = &dependents_of(r)->index;
    const struct total bound = { bound_count(&r->pending.view),
                                 bound_count(&r->tx.over.view) };
    struct total lists = { index->lists.count, index->lists.count },
                 pairs = { index->pairs.count, index->pairs.count };

    for (struct reader l = reader_of(buf_bytes(&r->deployments->library_lists));
         reader_left(&l) > 0;) {
        const struct bytes name = read_bytes(&l, SIZE_MAX),
                           libraries = read_bytes(&l, SIZE_MAX);
        struct bytes old;

        if (kv_get(&index->lists.view, name, &old)) {
            lists.after--;
            pairs.after -= names_count(old);
        }
        lists.after += libraries.len > 0;
        pairs.after += names_count(libraries);
    }
    int code = total_admit(bound, max.recipes, "recipes with an `on` table", why);

    if (code == 0)
        code = total_admit(lists, max.recipes, "recipes that use `require`", why);
    if (code == 0)
        code = total_admit(schedules_total(r, names), max.schedules, "scheduled functions",
                           why);
    if (code == 0)
        code = total_admit(pairs, max.pairs, "library names in all its recipes", why);
    return code;
}
