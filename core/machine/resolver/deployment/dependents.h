/* dependents.h -- checks a change of a library against the stored recipes that require it.
 *
 * The leader keeps an index from each library to its dependents in memory, and builds it for the
 * first put of its term. The index may contain pairs that are no longer true, or that come from a
 * rejected put. They are harmless, because each candidate is loaded before it counts.
 *
 * Building the index and loading many dependents take longer than one loop iteration may. The
 * request is then put off like one that waits for the disk (core/tree/io_budget.h), and the next
 * attempt continues with the results so far. */
#ifndef CORE_MACHINE_RESOLVER_DEPENDENTS_H
#define CORE_MACHINE_RESOLVER_DEPENDENTS_H

#include "core/base/bytes.h"

struct resolver;

/* Call when the current transaction has changed the recipes in `names`, each as buf_put_bytes().
 * Loads their dependents, updates the bindings that differ, and appends the recipes with new
 * bindings to `names`. With `unchecked`, the changed sources have not been loaded yet.
 *
 * Returns 0, ERR_PENDING if the request is put off, or an error with its text in `why`. */
int dependents_update(struct resolver *r, struct buf *names, bool unchecked,
                      struct buf *why);

/* Adds to `libraries` the names that the recipe required before the current transaction. */
void dependents_add_libraries(struct resolver *r, struct bytes name, struct buf *libraries);

/* Discards the index, for example because sources have changed without dependents_update(). */
void dependents_forget(struct resolver *r);

#endif
