/* undo.h -- what a transaction replaces, kept so that a later one can put it back. For
 * nodes that people have; the service's own have their bookkeeping elsewhere.
 *
 *     change = kind u8 | path | data before, null for none | whether it was a container u8
 */
#ifndef CORE_MACHINE_RESOLVER_UNDO_H
#define CORE_MACHINE_RESOLVER_UNDO_H

#include "core/base/bytes.h"

struct resolver;

/* Appends all changes of the transaction at hand. 0, or a code for what could not be
 * brought back; r->tx.why says more. */
int changes_keep(struct resolver *r, struct buf *kept);

/* The newest first, into the transaction at hand. Where others wrote since, as far as it
 * goes. */
void changes_undo(struct resolver *r, struct bytes kept);

#endif
