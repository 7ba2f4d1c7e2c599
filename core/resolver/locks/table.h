/* table.h -- the leader's table of locks, with their holders and statistics.
 *
 * Invariants: T1 every grant in the table has its node in the pending state. T2 a lock is in the table
 * while it has a grant there. Of the others, locks_trim() keeps the most recently used. */
#ifndef CORE_RESOLVER_LOCKS_TABLE_H
#define CORE_RESOLVER_LOCKS_TABLE_H

#include "core/resolver/calls/calls.h"
#include "core/resolver/locks/locks.h"

enum {
    LOCKS_BYTES_MAX = LIMIT(
        64 << 20, 1 << 20), /* about 150,000 held locks; further ones are not listed */
    /* Idle locks that had a waiter, and as many others, which therefore cannot displace them. */
    LOCKS_IDLE_MAX = LIMIT(1024, 16),
    DEADLOCKS_KEPT = 16,
};

struct known_lock {
    struct table_link link;
    struct list by_use; /* in locks.held or one of locks.idle */
    struct list grants;
    size_t grant_count;
    struct lock_stats stats;
    bool is_contended; /* the index in locks.idle */
    uint8_t kind, recipe_len, function_len;
    char recipe[SCRIPT_NAME_BYTES_MAX], function[SCRIPT_NAME_BYTES_MAX];
    uint64_t visit; /* the latest of locks.visits that has reached it */
    size_t slot;    /* belongs to that visit */
    struct bytes path;
};

struct known_grant {
    struct table_link link;
    struct list by_lock;
    struct known_lock *lock;
    uint64_t session, token;
    int64_t since_ms;
    struct bytes node, label;
};

struct deadlock {
    struct deadlock_row row; /* its paths are in `paths` */
    struct buf paths;
    bool is_taken;
};

struct locks {
    struct table by_path, by_node;
    struct list held, idle[2];
    size_t idle_count[2], bytes;
    bool has_overflowed; /* in this term */
    bool is_loaded;
    struct buf load_key; /* the last one that was visited */
    int64_t since_ms;
    uint64_t visits;
    struct work_item load, search;
    struct list starts; /* the newly blocked calls, from which the search continues */
    uint64_t search_due_ms;
    struct deadlock deadlocks[DEADLOCKS_KEPT]; /* a ring */
    size_t deadlock_count;
    struct lock_totals totals;
};

static inline struct bytes lock_recipe(const struct known_lock *l)
{
    return bytes_of(l->recipe, l->recipe_len);
}

static inline struct bytes lock_function(const struct known_lock *l)
{
    return bytes_of(l->function, l->function_len);
}

struct locks *locks_new(void);
void locks_free(struct locks *all); /* after locks_clear() */
void locks_clear(struct resolver *r);
void locks_poll(struct resolver *r);

struct known_lock *lock_find(const struct resolver *r, struct bytes path);
/* The lock is valid until locks_trim(). */
struct known_lock *lock_make(struct resolver *r, struct bytes path);
void lock_set_function(struct known_lock *l, struct bytes recipe, struct bytes function);
void locks_trim(struct resolver *r);
struct known_grant *grant_find(const struct resolver *r, struct bytes node);

/* The call's result, which is in r->out, has been committed. */
void locks_note_result(struct resolver *r, const struct parked_call *c,
                       const struct request *q);
void locks_note_abandoned(struct resolver *r, const struct parked_call *c);
void locks_follow(struct resolver *r, struct bytes ops);
/* Adds a grant that this leader has not made. `giver` is RECIPE.FUNCTION, RECIPE or empty. */
void locks_adopt(struct resolver *r, struct bytes lock, struct bytes giver,
                 struct bytes node, const struct node *n);

/* load.c */
void locks_load_some(struct resolver *r, struct work_item *w);
/* Finds the holders of one built-in lock, without waiting for that. */
void locks_load_one(struct resolver *r, struct bytes path);

#endif
