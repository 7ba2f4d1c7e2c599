#include "core/resolver/deployment/deployment.h"

#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/resolver/deployment/dependents.h"
#include "core/resolver/deployment/deployments.h"
#include "core/resolver/deployment/recipe_migrations.h"
#include "core/resolver/deployment/recipe_totals.h"
#include "core/resolver/deployment/replaced_sources.h"
#include "core/tree/path.h"

struct deployment {
    struct buf changed;            /* names of recipes, each as buf_put_bytes() */
    struct buf aborted;            /* likewise */
    bool unchecked;                /* sources may have been stored without recipe_check() */
    struct kv_overlay changed_set; /* the keys are the names in `changed` */
    struct buf why, details;
};

struct deployments *deployments_new(void)
{
    struct deployments *d = mem_zalloc(sizeof *d);

    d->totals_max = RECIPE_TOTALS_MAX;
    leads_init(&d->leads);
    return d;
}

void deployments_free(struct deployments *d)
{
    free(d);
}

void deployments_clear(struct resolver *r)
{
    dependents_forget(r);
    buf_fini(&r->deployments->library_lists);
    leads_fini(&r->deployments->leads);
    buf_fini(&r->deployments->examined);
    buf_fini(&r->deployments->abortable);
    buf_fini(&r->deployments->path);
    buf_fini(&r->deployments->source);
    *r->deployments = (struct deployments){ .totals_max = r->deployments->totals_max };
    leads_init(&r->deployments->leads);
}

static void wants_scan(struct resolver *r, const struct request *q, struct deployment *d)
{
    struct reader wants = reader_of(q->wants);
    struct want w;

    while (reader_left(&wants) > 0 && want_next(&wants, &w) == 0) {
        d->unchecked |= w.kind == WANT_COPY || (w.flags & TX_SEQUENTIAL) != 0;
        if (migration_is_aborted_by(r, &w)) buf_put_bytes(&d->aborted, path_name(w.path));
    }
}

/* M3: the nodes of a migration's members belong to the leader. */
static int check_not_migrating(struct resolver *r, struct bytes path, struct buf *why)
{
    static const char *const directories[] = { SCRIPT_DIRECTORY, SCRIPT_HISTORY,
                                               SCRIPT_EVENTS, SCRIPT_VERSIONS,
                                               SCRIPT_MIGRATIONS };

    for (size_t i = 0; i < sizeof directories / sizeof *directories; i++) {
        const struct bytes name = script_name_of(directories[i], path);

        if (name.ptr != NULL) return migration_check_member(r, name, why);
    }
    return 0;
}

/* Earlier releases let a copy create nodes whose names no recipe can have. */
static bool changes_source(struct resolver *r, const struct op *op)
{
    if (path_is_root(op->path)) return false;
    const struct bytes name = path_name(op->path);

    if (!bytes_equal(path_parent(op->path), BYTES_LIT(SCRIPT_DIRECTORY))) return false;
    if (op->data.ptr != NULL) return true;
    return name.len <= SCRIPT_NAME_BYTES_MAX && memchr(name.ptr, '.', name.len) == NULL &&
           script_node_data(&r->pending.view, SCRIPT_DIRECTORY, name).ptr != NULL;
}

static int ops_scan(struct resolver *r, struct deployment *d)
{
    struct bytes unused;
    int code = 0;

    for (size_t at = 0; code == 0 && at < r->tx.ops.len;) {
        const struct op op = event_op_at(&r->tx.ops, &at);

        if (op.kind != OP_CREATE && op.kind != OP_SET && op.kind != OP_DELETE) continue;
        code = check_not_migrating(r, op.path, &d->why);
        if (!changes_source(r, &op)) continue;
        const struct bytes name = path_name(op.path);

        if (kv_get(&d->changed_set.view, name, &unused)) continue;
        kv_put(&d->changed_set, name, BYTES_LIT(""), 0);
        buf_put_bytes(&d->changed, name);
    }
    return code;
}

/* Replaced sources are checked last: an older release starts only if it fits the stored data. */
static int sources_change(struct resolver *r, const struct request *q, struct deployment *d)
{
    int code = migration_check_pinned(r, &d->changed_set, &d->why);

    if (code == 0) {
        code = dependents_update(r, &d->changed, &d->changed_set, d->unchecked, &d->why);
        if (code == 0) code = recipe_totals_admit(r, buf_bytes(&d->changed), &d->why);
        if (code == 0) code = migration_begin(r, buf_bytes(&d->changed), &d->why);
        if (code == 0) code = replaced_sources_check(r, q, &d->why, &d->details);
        code = dependents_end(r, code, &d->why);
    }
    if (code != ERR_PENDING || is_put_off(r)) return code;
    buf_put_text(&d->why, "the server is still loading the affected recipes: retry");
    return ERR_BUSY;
}

static int deploy(struct resolver *r, const struct request *q, struct deployment *d)
{
    int code = ops_scan(r, d);

    if (code == 0) wants_scan(r, q, d);
    if (code == 0 && d->changed.len > 0) code = sources_change(r, q, d);
    for (struct reader names = reader_of(buf_bytes(&d->aborted));
         code == 0 && reader_left(&names) > 0 && txn_fits(r, 0);) {
        migration_abort(r, read_bytes(&names, SIZE_MAX));
    }
    return code;
}

static void reject(struct resolver *r, const struct asker *a, int code,
                   const struct deployment *d)
{
    script_result_clear(&r->out);
    r->out.code = code;
    buf_put_bytes_raw(&r->out.message, buf_bytes(&d->why));
    buf_put_bytes_raw(&r->out.value, buf_bytes(&d->details));
    txn_refuse_script(r, a);
}

bool deployment_finish(struct resolver *r, const struct asker *a, const struct request *q)
{
    if (r->scripts == NULL || r->scripts->check == NULL || !q->names_reserved) return true;
    struct deployment d = { 0 };

    buf_clear(&r->deployments->library_lists);
    kv_overlay_init(&d.changed_set, NULL, r->seed);
    const struct tx_unasked unasked = tx_unasked_begin(&r->tx);
    const int code = deploy(r, q, &d);

    tx_unasked_end(&r->tx, unasked);
    const bool put_off = is_put_off(r);

    if (code != 0 && !put_off) reject(r, a, code, &d);
    buf_fini(&d.changed);
    kv_overlay_fini(&d.changed_set);
    buf_fini(&d.aborted);
    buf_fini(&d.why);
    buf_fini(&d.details);
    return code == 0 && !put_off;
}

void deployment_committed(struct resolver *r)
{
    dependents_commit(r, buf_bytes(&r->deployments->library_lists));
    buf_fini(&r->deployments->library_lists);
}

void deployment_reject_own_hold(struct resolver *r)
{
    struct reader paths = reader_of(buf_bytes(&r->out.paths));

    if (!r->out.held || reader_left(&paths) == 0) return;
    const struct bytes name = path_name(read_bytes(&paths, SIZE_MAX));

    if (migration_is_on(&r->pending.view, name)) return;
    r->out.code = ERR_REFUSED;
    r->out.held = false;
    buf_clear(&r->out.message);
    buf_printf(&r->out.message,
               "deploy the recipe %.*s in a separate request: the deployment starts a "
               "data migration, so other writes in the same request must not fire the "
               "recipe's triggers",
               (int) name.len, (const char *) name.ptr);
}
