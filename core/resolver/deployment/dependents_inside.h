/* dependents_inside.h -- shared by the files that implement dependents.h. */
#ifndef CORE_RESOLVER_DEPENDENTS_INSIDE_H
#define CORE_RESOLVER_DEPENDENTS_INSIDE_H

#include "core/resolver/deployment/dependents.h"
#include "core/resolver/deployment/deployments.h"
#include "core/resolver/deployment/library_pairs.h"

enum {
    PAIR_FUEL = 5,     /* to visit or write a pair of the index */
    OWNERS_FUEL = 100, /* to compare the owners of a pair */
};

struct dependents {
    struct library_pairs index;
    struct list kept; /* of struct kept_results */
    struct kv_overlay
        written; /* for each stored recipe: a number that each write changes */
    struct kv_overlay
        stale;          /* recipes to load before their pairs count: owner, '/', name */
    struct buf scanned; /* the last recipe that was marked as stale after an election */
    bool complete;      /* that scan */
    /* The current attempt at a request, from dependents_update() to dependents_end(). */
    uint64_t by;                     /* its sender */
    struct kv_overlay *results;      /* of that user: see loaded_key() */
    uint64_t hash;                   /* of the changed sources */
    uint64_t fuel_first, work_first; /* r->fuel and r->work at its start */
    uint32_t cpu_first_ms;
};

/* One attempt at dependents_update(). */
struct update {
    struct resolver *r;
    struct dependents *d;
    struct bytes changed;
    struct kv_overlay *changed_set;
    struct buf rebound; /* names that are not in `changed` */
    struct buf broken, first_error;
    uint32_t broken_count;
    struct buf *why;
};

/* How the recipe loaded before the transaction. It matters only if it fails now. */
enum earlier_load { EARLIER_LOADED, EARLIER_FAILED, EARLIER_UNKNOWN };

/* A recipe as it loads within the transaction. Borrowed from its results. */
struct loaded {
    uint64_t fingerprint;
    bool fails;
    enum earlier_load earlier;
    struct bytes value; /* the bindings, or the error message */
    struct bytes libraries;
};

/* --- dependents.c --- */

bool update_changes(const struct update *u, struct bytes name);
/* Whether, before the transaction, the recipe could load the library or its owner could add it. */
bool dependents_could_require(struct resolver *r, struct bytes name, struct bytes library);

/* --- dependents_index.c --- */

struct dependents *dependents_of(struct resolver *r);
/* Loads the stale recipes that can require a changed one. False: the request is put off. */
bool dependents_refresh(struct update *u);

/* --- dependents_loads.c --- */

/* Starts the time of an attempt, and selects the results of its sender. Returns true if a source
 * that it has checked hides a `require`. */
bool dependents_attempt_begin(struct resolver *r);
bool dependents_out_of_time(struct resolver *r);
/* The deadline may then have ended the latest load, whose result must not be kept. */
bool dependents_are_overdue(const struct resolver *r);
bool dependents_required_before(struct resolver *r, struct bytes name);
void loaded_key(struct buf *key, const struct dependents *d, struct bytes name);
/* The result may be out of date. */
bool loaded_read(struct update *u, struct bytes key, struct loaded *l);
bool loaded_find(struct update *u, struct bytes key, struct bytes name, struct loaded *l);
void loaded_compute(struct update *u, struct bytes key, struct bytes name);
/* Either load can take most of an election timeout, so the request may be put off between them. */
bool loaded_complete(struct update *u, struct bytes key, struct bytes name,
                     struct loaded *l);

#endif
