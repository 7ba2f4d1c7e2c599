/* library_pairs.h -- the index from each library to the recipes that require it (dependents.h).
 *
 * It follows committed transactions only, so a recipe has the pairs of one load. Lists of libraries
 * are names, each as buf_put_bytes(). */
#ifndef CORE_RESOLVER_LIBRARY_PAIRS_H
#define CORE_RESOLVER_LIBRARY_PAIRS_H

#include "core/kv/kv.h"

struct library_pairs {
    struct kv_overlay pairs; /* keys: library, '/', dependent */
    struct kv_overlay lists; /* for each recipe: its libraries */
};

void pairs_init(struct library_pairs *p, uint64_t seed);
void pairs_fini(struct library_pairs *p);

/* Replaces the recipe's libraries. Returns the number of pairs that it has written. */
uint64_t pairs_set(struct library_pairs *p, struct bytes recipe, struct bytes libraries);

/* Moves `key`, which starts empty, to the library's next pair. `dependent` borrows from it. At the
 * end, returns false and frees `key`. */
bool pairs_next(struct library_pairs *p, struct bytes library, struct buf *key,
                struct bytes *dependent);

#endif
