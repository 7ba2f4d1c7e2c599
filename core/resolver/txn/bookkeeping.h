/* bookkeeping.h -- writes that must not fail: the leader's records of a migration, and the undo
 * of a migration. Quotas, permissions and the full-disk rule do not apply to them, because
 * otherwise a migration that fills the disk could never be undone. The caller limits their
 * size. */
#ifndef CORE_RESOLVER_BOOKKEEPING_H
#define CORE_RESOLVER_BOOKKEEPING_H

#include "core/tree/tx.h"

/* Creates the missing ancestors of `path` with this life. False: one is ephemeral. */
bool bookkeeping_make_parents(struct tx *t, struct bytes path, enum node_life life);

/* Sets or creates the node. False: `data` exceeds REQUEST_BYTES_MAX or an ancestor is ephemeral,
 * and nothing was written. */
bool bookkeeping_put(struct tx *t, struct bytes path, struct bytes data);

/* Deletes the node if it exists and has no children. */
void bookkeeping_delete(struct tx *t, struct bytes path);

#endif
