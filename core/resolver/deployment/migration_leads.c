#include "core/resolver/deployment/migration_leads.h"

#include <stdlib.h>

#include "core/base/hash.h"
#include "core/machine/migration_state.h"
#include "core/resolver/deployment/deployments.h"
#include "core/resolver/txn/shares.h"
#include "core/resolver/txn/pending_names.h"
#include "core/tree/path.h"

enum { CHILD_FUEL = 100, BYTES_PER_FUEL = 64 };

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
    r->fuel += s.at.len / BYTES_PER_FUEL;
    if (!bytes_equal(s.lead, name)) return;
    struct lead *lead = mem_zalloc(sizeof *lead);
    struct user_usage *owner = owner_usage(r, name);

    buf_put_bytes_raw(&lead->name, name);
    if (all->by_name.count == 0) {
        list_init(&all->by_age);
        list_init(&all->by_turn);
    }
    list_push(&all->by_age, &lead->by_age);
    lead->turns = owner == NULL ? NULL : &owner->migrations;
    user_turns_push(lead->turns, &all->by_turn, &lead->by_turn);
    table_add(&all->by_name, &lead->by_name, hash);
}

bool leads_load_some(struct resolver *r)
{
    struct leads *all = &r->deployments->leads;
    const uint64_t fuel_max = r->fuel + TURN_FUEL_MAX;

    while (!all->complete && r->fuel < fuel_max) {
        const enum kv_step step =
            pending_next_name(r, BYTES_LIT(SCRIPT_MIGRATIONS), &all->walked);

        all->complete = step == KV_NONE;
        if (step != KV_FOUND) continue;
        r->fuel += CHILD_FUEL;
        add_if_lead(r, buf_bytes(&all->walked));
    }
    return all->complete;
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

struct lead *leads_first(struct leads *all)
{
    return LIST_FIRST(&all->by_turn, struct lead, by_turn);
}

void leads_skip(struct leads *all)
{
    struct lead *lead = leads_first(all);

    list_remove(&lead->by_turn);
    list_push(&all->by_turn, &lead->by_turn);
}

void leads_rotate(struct leads *all)
{
    struct lead *lead = leads_first(all);

    user_turns_remove(lead->turns, &all->by_turn, &lead->by_turn);
    user_turns_push(lead->turns, &all->by_turn, &lead->by_turn);
}

void leads_keep(struct leads *all, struct lead *lead)
{
    user_turns_keep(lead->turns != NULL ? lead->turns
                                        : &(struct user_turns){ .queued = &lead->by_turn },
                    &all->by_turn);
}

void leads_remove(struct leads *all, struct lead *lead)
{
    user_turns_remove(lead->turns, &all->by_turn, &lead->by_turn);
    list_remove(&lead->by_age);
    table_remove(&all->by_name, &lead->by_name);
    buf_fini(&lead->name);
    buf_fini(&lead->steps.zxids);
    free(lead);
}

void leads_fini(struct leads *all)
{
    while (all->by_name.count > 0) leads_remove(all, leads_first(all));
    table_fini(&all->by_name);
    buf_fini(&all->walked);
}
