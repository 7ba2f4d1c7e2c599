/* migration_leads.h -- the leader's list of running migrations, by their lead recipes.
 *
 * SCRIPT_MIGRATIONS also holds every member, and any number of records of failures. A leader
 * therefore walks it only once, over several loop iterations, and then follows its writes. */
#ifndef CORE_RESOLVER_MIGRATION_LEADS_H
#define CORE_RESOLVER_MIGRATION_LEADS_H

#include "core/base/bytes.h"
#include "core/base/list.h"
#include "core/base/table.h"
#include "core/resolver/deployment/undo.h"
#include "core/resolver/txn/work.h"

struct resolver;

struct lead {
    struct table_link by_name;
    struct list by_age;
    struct work_item work;
    struct user_usage *owner; /* may be NULL */
    struct buf name;
    struct undo_steps steps;
    uint32_t pauses; /* of its seeks and deferred work, in consecutive visits */
    uint32_t tries;  /* of its function that were put off in a row */
};

/* It may still have a lead whose migration has ended, until that lead's next turn. */
struct leads {
    struct table by_name;
    struct list by_age; /* valid only while the table has an entry */
    struct work_item loading;
    struct buf walked; /* the last child of SCRIPT_MIGRATIONS that was examined */
    bool complete;
};

/* Continues the walk for one step. Returns true once all leads are known. */
bool leads_load_some(struct resolver *r);
/* Call after `ops` have been committed. */
void leads_follow(struct resolver *r, struct bytes ops);
void leads_remove(struct leads *all, struct lead *lead);
void leads_init(struct leads *all);
void leads_fini(struct leads *all); /* it can be used again */

#endif
