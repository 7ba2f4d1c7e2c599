/* library_pairs.h -- the index from each library to the recipes that may require it (dependents.h).
 *
 * Pairs are added when a recipe is loaded, and may be stale. Those of absent recipes are swept away
 * faster than they can be added. */
#ifndef CORE_MACHINE_RESOLVER_LIBRARY_PAIRS_H
#define CORE_MACHINE_RESOLVER_LIBRARY_PAIRS_H

#include "core/kv/kv.h"

struct library_pairs {
    struct kv_overlay pairs;   /* keys: library, '/', dependent */
    struct kv_overlay present; /* keys: the stored recipes that may have pairs */
    struct buf swept;          /* the last pair that a sweep has visited */
    uint64_t sweeps_due;       /* two visits for each added pair */
};

void pairs_init(struct library_pairs *p, uint64_t seed);
void pairs_fini(struct library_pairs *p);

/* Each of `libraries` is as buf_put_bytes(). */
void pairs_add(struct library_pairs *p, struct bytes recipe, struct bytes libraries);
void pairs_set_present(struct library_pairs *p, struct bytes recipe, bool is_present);
bool pairs_is_present(struct library_pairs *p, struct bytes recipe);

/* Moves `key`, which starts empty, to the library's next pair. `dependent` borrows from it. At the
 * end, returns false and frees `key`. */
bool pairs_next(struct library_pairs *p, struct bytes library, struct buf *key,
                struct bytes *dependent);

/* Returns the number of pairs that it has visited. It keeps those of the members of migrations in
 * `state`, which a failure would restore. NULL: there are no migrations. */
uint64_t pairs_sweep(struct library_pairs *p, struct kv_view *state);

#endif
