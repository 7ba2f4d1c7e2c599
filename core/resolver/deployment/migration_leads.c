#include "core/resolver/deployment/migration_leads.h"

#include <stdlib.h>

#include "core/base/hash.h"
#include "core/machine/migration_state.h"
#include "core/resolver/deployment/deployments.h"
#include "core/resolver/deployment/recipe_migrations.h"
#include "core/resolver/txn/shares.h"
#include "core/resolver/txn/pending_names.h"
#include "core/tree/path.h"

static void add_if_lead(struct resolver *r, struct bytes name)
{
    struct leads *all = &r->deployments->leads;
    const uint64_t hash = hash_keyed(name, r->seed);
    struct migration_state s;

    for (struct table_link *l = table_chain(&all->by_name, hash); l != NULL; l = l->next) {
        if (bytes_equal(buf_bytes(&CONTAINER_OF(l, struct lead, by_name)->name), name))
            return;
    }
    if (!migration_state_read(&r->pending.view, name, &s)) return;
    if (!bytes_equal(s.lead, name)) return;
    struct lead *lead = mem_zalloc(sizeof *lead);

    buf_put_bytes_raw(&lead->name, name);
    if (all->by_name.count == 0) list_init(&all->by_age);
    list_push(&all->by_age, &lead->by_age);
    lead->owner = owner_usage(r, name);
    work_init(&lead->work, migration_visit);
    work_add(r, &lead->work, lead->owner, WORK_MIGRATIONS);
    table_add(&all->by_name, &lead->by_name, hash);
}

bool leads_load_some(struct resolver *r)
{
    struct leads *all = &r->deployments->leads;

    for (uint32_t i = 0; i < STEP_NODES_MAX && !all->complete; i++) {
        const enum kv_step step =
            pending_next_name(r, BYTES_LIT(SCRIPT_MIGRATIONS), &all->walked);

        all->complete = step == KV_NONE;
        if (step != KV_FOUND) break;
        add_if_lead(r, buf_bytes(&all->walked));
    }
    return all->complete;
}

static void load_step(struct resolver *r, struct work_item *w)
{
    if (leads_load_some(r)) return;
    if (r->name_pauses > 0) work_put_off(r, w, false);
    else work_continue(r, w);
}

void leads_init(struct leads *all)
{
    *all = (struct leads){ 0 };
    work_init(&all->loading, load_step);
}

void leads_follow(struct resolver *r, struct bytes ops)
{
    struct reader reader = reader_of(ops);
    struct op op;

    if (r->tally.internal_zxid != r->zxid) return;
    while (reader_left(&reader) > 0 && op_decode_valid(&reader, &op) == 0) {
        const struct bytes name = script_name_of(SCRIPT_MIGRATIONS, op.path);

        if (name.ptr != NULL) add_if_lead(r, name);
    }
}

void leads_remove(struct leads *all, struct lead *lead)
{
    work_remove(&lead->work);
    list_remove(&lead->by_age);
    table_remove(&all->by_name, &lead->by_name);
    buf_fini(&lead->name);
    buf_fini(&lead->steps.zxids);
    free(lead);
}

void leads_fini(struct leads *all)
{
    while (all->by_name.count > 0)
        leads_remove(all, LIST_FIRST(&all->by_age, struct lead, by_age));
    table_fini(&all->by_name);
    buf_fini(&all->walked);
    work_remove(&all->loading);
    leads_init(all);
}
