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

struct resolver;

struct lead {
    struct table_link by_name;
    struct list by_age, by_turn;
    uint64_t pass;            /* of migrations_run() that visited it last */
    struct user_turns *turns; /* of its owner; may be NULL */
    struct buf name;
    struct undo_steps steps;
    uint32_t pauses; /* of its seeks and deferred work, in consecutive visits */
};

/* It may still have a lead whose migration has ended, until that lead's next turn. */
struct leads {
    struct table by_name;
    struct list by_age;  /* all; both lists are valid only while the table has an entry */
    struct list by_turn; /* only one of each owner */
    uint64_t pass;
    struct buf walked; /* the last child of SCRIPT_MIGRATIONS that was examined */
    bool complete;
};

/* Continues the walk for about one turn. Returns true once all leads are known. */
bool leads_load_some(struct resolver *r);
/* Call after `ops` have been committed. */
void leads_follow(struct resolver *r, struct bytes ops);
/* The lead whose turn it is. There must be one. */
struct lead *leads_first(struct leads *all);
/* The owner of the first lead goes last, and that lead remains its next one. */
void leads_skip(struct leads *all);
/* The owner of the first lead goes last, and continues with another lead. */
void leads_rotate(struct leads *all);
/* After leads_rotate() has passed `lead`: its owner comes first again. */
void leads_keep(struct leads *all, struct lead *lead);
void leads_remove(struct leads *all, struct lead *lead);
void leads_fini(struct leads *all);

#endif
