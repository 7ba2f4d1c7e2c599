/* dependents.h -- checks a change of a library against the stored recipes that require it.
 *
 * The leader keeps an index from each library to its dependents in memory. Each committed put
 * updates it with the libraries that it has loaded. After an election or a failed migration, recipes
 * are stale, and a put first loads those that could require what it changes.
 *
 * Loading stale recipes or many dependents takes longer than one loop iteration may. The
 * request is then put off like one that waits for the disk (core/tree/io_budget.h), and the next
 * attempt continues with the results so far. */
#ifndef CORE_RESOLVER_DEPENDENTS_H
#define CORE_RESOLVER_DEPENDENTS_H

#include "core/base/bytes.h"

struct kv_overlay;
struct resolver;

/* Loads a source that the current transaction is about to store. The result is in r->out. A slow
 * load counts toward the attempt's time, and is not repeated by the next attempt. Many quick
 * loads put the transaction off. */
void dependents_check(struct resolver *r, struct bytes name, struct bytes source);

/* Call when the current transaction has changed the recipes in `names`, each as buf_put_bytes().
 * `set` has the same names as keys. Loads their dependents, updates the bindings that differ, and
 * appends the recipes with new bindings to `names`. With `unchecked`, the changed sources have not
 * been loaded yet.
 *
 * Returns 0, ERR_PENDING if the request is put off, or an error with its text in `why`. */
int dependents_update(struct resolver *r, struct buf *names, struct kv_overlay *set,
                      bool unchecked, struct buf *why);

/* Call after dependents_update(). Adds to `libraries`, as keys, the names that the recipe required
 * before the current transaction, except those of other owners. Returns false if the request is
 * put off. */
bool dependents_add_libraries(struct resolver *r, struct bytes name,
                              struct kv_overlay *libraries);

/* Call at the end of each attempt that ran dependents_update(), with its outcome. Keeps the results
 * only for ERR_PENDING. Returns `code`, or an error if the user has too many results. */
int dependents_end(struct resolver *r, int code, struct buf *why);

/* Call after these ops were committed. Outdates the results for the sources that they change. */
void dependents_follow(struct resolver *r, struct bytes ops);

/* Call when the transaction of dependents_update() is committed, with the `library_lists` that it
 * has left in `struct deployments`. */
void dependents_commit(struct resolver *r, struct bytes lists);

/* Call after the current transaction has restored a member of a failed migration. */
void dependents_restore(struct resolver *r, struct bytes name);

void dependents_forget(struct resolver *r);

struct dependents;

/* The size of the index, for tests. */
size_t dependents_entries(const struct dependents *d);

#endif
